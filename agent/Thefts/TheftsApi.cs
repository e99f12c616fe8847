using System.Collections.Immutable;
using Cheops.Agent.Api;
using Cheops.Agent.Fleets;
using Cheops.Agent.Membership;
using Cheops.Agent.Support;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Thefts;

/// <summary>Stolen sites in the agent's API.</summary>
internal sealed class TheftsApi(string site, Func<TheftCommand> command) : IApiSection
{
    /// <summary>POST with <c>?site=…&amp;key=…&amp;keep=…&amp;listing=…&amp;preview=1</c> shuts a site out.</summary>
    public const string StolenPath = "/_cheops/v1/stolen-sites";

    /// <inheritdoc/>
    public ImmutableArray<string> Paths { get; } = [StolenPath];

    /// <inheritdoc/>
    public async ValueTask<ApiAnswer> AnswerAsync(ApiRequest request)
    {
        if (request.Path != StolenPath) return ApiAnswer.Failure(site, 404, "not-found", "The path does not exist", $"use {StolenPath}");
        if (request.Method != HttpMethod.Post)
            return ApiAnswer.Failure(site, 405, "method-not-allowed", "The method is not allowed", $"{StolenPath} takes POST");
        if (!request.MayChange)
            return ApiAnswer.Failure(site, 403, "not-local", "Only from this machine", "remove a site on the agent's own machine");
        try
        {
            await Scheduling.Yield();
            return ApiAnswer.Json(200, await command().RunAsync(Read(request.Query)));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            var status = e switch { FleetException refusal => refusal.Status, JoinException => 422, _ => 500 };
            var detail = status == 500 ? $"{e.Message}. Repeat the command" : e.Message;
            return ApiAnswer.Failure(site, status, "not-removed", "The site is not removed", detail);
        }
    }

    private static TheftRequest Read(ImmutableDictionary<string, string> query) => new(
        query.GetValueOrDefault("site", ""),
        query.GetValueOrDefault("key", ""),
        query.GetValueOrDefault("keep", ""),
        query.GetValueOrDefault("listing", ""),
        query.GetValueOrDefault("preview", "0") is not ("0" or "false"));
}
