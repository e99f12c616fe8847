using System.Collections.Immutable;
using Cheops.Agent.Api;
using Cheops.Proto.Scopes;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Trying;

/// <summary>The routes behind <c>cheops profile try</c>. All are POSTs, since a run shows other users' paths.</summary>
internal sealed class TriesApi(string site, Tries tries, TimeProvider time) : IApiSection
{
    public const string Path = "/_cheops/v1/tries";

    /// <summary>How long the end of a run waits for requests whose clients have their responses, or have gone.</summary>
    private const int EndWaitMs = 1_000;

    private const int PauseMs = 20;

    /// <inheritdoc/>
    public ImmutableArray<string> Paths => [Path];

    /// <inheritdoc/>
    public async ValueTask<ApiAnswer> AnswerAsync(ApiRequest request) => (request.Method, request.Path[Path.Length..].Split('/')) switch
    {
        (HttpMethod.Post, _) when !request.MayChange => ApiAnswer.Failure(
            site, 403, "not-from-elsewhere", "Changes are accepted only from the agent's own machine", $"run the command at {site}"),
        (HttpMethod.Post, [""]) => Begin(request.Query.GetValueOrDefault("scope", "")),
        (HttpMethod.Post, ["", var id]) when tries.Find(id) is { } run => ApiAnswer.OfCommand(200, run.Take()),
        (HttpMethod.Post, ["", var id, "end"]) when tries.Find(id) is { } run => await EndAsync(run),
        (HttpMethod.Post, ["", _] or ["", _, "end"]) => ApiAnswer.Failure(
            site, 404, "no-try", "There is no such run here", "the run has ended, or the agent has restarted. Run the command again"),
        _ => ApiAnswer.Failure(site, 404, "not-found", "The path does not exist", $"{Path} takes POST, also at /ID and /ID/end"),
    };

    private ApiAnswer Begin(string text)
    {
        if (!ScopeParser.TryParse(text, out var scope, out var error))
            return ApiAnswer.Failure(site, 400, "bad-request", "The scope cannot be read", error.Message);
        return tries.Begin(scope) is { } run
            ? ApiAnswer.OfCommand(200, run.Take())
            : ApiAnswer.Failure(
                site, 409, "try-running", "Another run is under way",
                "another 'cheops profile try' watches this scope, or too many are running. "
                + $"A run that was killed ends after {Tries.SilenceMaxMs / 1000} s");
    }

    private async Task<ApiAnswer> EndAsync(TryRun run)
    {
        tries.End(run);
        for (var waitedMs = 0; run.IsBusy && waitedMs < EndWaitMs; waitedMs += PauseMs)
            await Task.Delay(TimeSpan.FromMilliseconds(PauseMs), time);
        return ApiAnswer.OfCommand(200, run.Conclude());
    }
}
