using System.Collections.Immutable;
using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Translation.Text;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Health;

/// <summary>The routes behind <c>cheops incidents</c> and its <c>dismiss</c>.</summary>
internal sealed class IncidentsApi(string site, IncidentBook book) : IApiSection
{
    public const string Path = "/_cheops/v1/incidents";

    /// <inheritdoc/>
    public ImmutableArray<string> Paths => [Path];

    /// <inheritdoc/>
    public ValueTask<ApiAnswer> AnswerAsync(ApiRequest request) => new((request.Method, request.Path[Path.Length..].Split('/')) switch
    {
        (HttpMethod.Get or HttpMethod.Head, [""]) => List(),
        (HttpMethod.Post, _) when !request.MayChange => ApiAnswer.Failure(
            site, 403, "not-from-elsewhere", "Changes are accepted only from the agent's own machine", $"run the command at {site}"),
        (HttpMethod.Post, ["", "dismiss"]) => Dismiss(book.All),
        (HttpMethod.Post, ["", var id, "dismiss"]) => book.All.RemoveAll(one => one.Id != id) is { IsEmpty: false } found
            ? Dismiss(found)
            : ApiAnswer.Failure(
                site, 404, "no-incident", "There is no such incident here",
                $"{site} has no incident {Shown.Of(id)}. Run 'cheops incidents' for the list"),
        _ => ApiAnswer.Failure(
            site, 404, "not-found", "The path does not exist", $"{Path} takes GET, and POST at /dismiss and /ID/dismiss"),
    });

    private ApiAnswer List() => ApiAnswer.Json(200, new IncidentsResponse
    {
        Site = site,
        Incidents = book.All.Select(static one => new IncidentInfo { Id = one.Id, At = one.At, Summary = one.Summary }),
    });

    private ApiAnswer Dismiss(ImmutableArray<Incident> incidents)
    {
        try
        {
            book.Dismiss(incidents);
        }
        catch (IOException e)
        {
            var detail = $"no incident was dismissed: the file '{IncidentBook.FileName}' cannot be written at {site}: {e.Message}";
            return ApiAnswer.Failure(site, 507, "disk-full", "The dismissal cannot be recorded", detail);
        }

        return ApiAnswer.Json(200, new IncidentsEndedResponse { Ended = [.. incidents.Select(static one => one.Id)] });
    }
}
