using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Scopes;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Fleets;

/// <summary>Labels and fleets in the agent's API. <paramref name="open"/> gives null while the agent has no other site.</summary>
internal sealed class FleetsApi(IFleetTrust trust, LabelBook labels, Func<FleetCommands?> open) : IApiSection
{
    /// <summary>
    /// GET lists the fleets. Below a name, GET asks the author, or the site of <c>?site=</c>; <c>?view=all</c> names all sites and
    /// editions.
    /// GET of <c>/overrides</c> lists those. <c>/proceed</c> and <c>/take</c> take POST, and so do <c>/set</c>, <c>/pause</c>,
    /// <c>/resume</c>, <c>/pin</c>, <c>/unpin</c>, <c>/override</c>, <c>/drop-hook</c> and <c>/delete</c>, with a JSON body.
    /// </summary>
    public const string FleetsPath = "/_cheops/v1/fleets";

    /// <summary>POST with <c>?labels=KEY=VALUE,…</c> labels the sites of the body, which has white space between them.</summary>
    public const string LabelsPath = "/_cheops/v1/labels";

    private static readonly string[] Below = ["proceed", "take", "overrides", .. FleetChanges.Verbs];

    /// <inheritdoc/>
    public ImmutableArray<string> Paths { get; } = [FleetsPath, LabelsPath];

    /// <inheritdoc/>
    public async ValueTask<ApiAnswer> AnswerAsync(ApiRequest request)
    {
        var below = request.Path == LabelsPath ? null
            : request.Path.StartsWith(FleetsPath, StringComparison.Ordinal)
                ? request.Path[FleetsPath.Length..].Split('/', StringSplitOptions.RemoveEmptyEntries)
            : ["", ""];
        if (below is not (null or [] or [_]) && (below is not [_, var last] || !Below.Contains(last)))
            return ApiAnswer.Failure(
                trust.Site, 404, "not-found", "The path does not exist", $"{FleetsPath}/NAME has /{string.Join(", /", Below)}");

        var isRead = below is [] or [_] or [_, "overrides"];
        if (isRead ? request.Method is not (HttpMethod.Get or HttpMethod.Head) : request.Method != HttpMethod.Post)
            return ApiAnswer.Failure(
                trust.Site, 405, "method-not-allowed", "The method is not allowed", $"{request.Path} takes {(isRead ? "GET" : "POST")}");
        if ((below is null or [_, _] || request.Query.GetValueOrDefault("site", "").Length > 0) && !request.MayChange)
            return ApiAnswer.Failure(
                trust.Site, 403, "not-local", "Only from this machine", "run the command on the agent's own machine");

        try
        {
            await Scheduling.Yield();
            return ApiAnswer.Json(200, below is null ? Label(request) : await RunAsync(below, request), request);
        }
        catch (IOException e)
        {
            return ApiAnswer.Failure(trust.Site, (e as FleetException)?.Status ?? 500, "not-done", "The command has failed", e.Message);
        }
    }

    private async Task<ApiBody> RunAsync(string[] below, ApiRequest request)
    {
        var commands = open();
        if (below is [])
        {
            var all = await Task.WhenAll(
                commands?.Site.All.Select(fleet => FleetInfos.OfAsync(commands.Site.Parts, fleet, FleetView.Polled)) ?? []);
            return new FleetsResponse { Site = trust.Site, Fleets = [.. all.Where(static one => one.State != FleetInfo.Deleted)] };
        }

        if (commands is null) throw new FleetException(
                404, $"{trust.Site} is linked to no other site, so it has no fleets. "
                    + "If it has lost its disk, invite it again, or restore its backup");
        var (name, at) = (Uri.UnescapeDataString(below[0]), request.Query.GetValueOrDefault("site", ""));
        var view = request.Query.GetValueOrDefault("view") switch
        {
            "all" => FleetView.Whole,
            "polled" => FleetView.Polled,
            _ => FleetView.Summary,
        };
        return below switch
        {
            [_, "take"] => await commands.TakeAsync(name),
            [_, "proceed"] => await commands.ProceedAsync(await commands.RequireAsync(name)),
            [_, "overrides"] => await commands.ListOverridesAsync(await commands.RequireAsync(name)),
            [_, var verb] => await commands.Changes.RunAsync(name, verb, ChangeIn(request)),
            _ when at.Length > 0 => await commands.DescribeAtAsync(await commands.RequireAsync(name), at),
            _ => await commands.DescribeAsync(await commands.RequireAsync(name), view),
        };
    }

    private static FleetChangeRequest ChangeIn(ApiRequest request) =>
        request.Body.Length > Bounds.ApiBodySizeMax ? throw new FleetException(413, $"a request has at most {Bounds.ApiBodySizeMax} bytes")
        : request.Body.IsEmpty ? new()
        : ApiJson.TryRead<FleetChangeRequest>(Encoding.UTF8.GetString(request.Body.Span))
            ?? throw new FleetException(422, "the body is not the JSON of a change to a fleet");

    private LabelsResponse Label(ApiRequest request)
    {
        var sites = Encoding.UTF8.GetString(request.Body.Span).Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
        var change = request.Query.GetValueOrDefault("labels", "");
        if (trust.Key.Length == 0)
            throw new FleetException(422, "only sites that have joined by invitation have labels: see 'cheops invite'");
        labels.RequireAdmin();
        if (sites.Length == 0 || change.Length == 0)
            throw new FleetException(422, "name sites and labels, as in: cheops sites label Site2 kind=shop");

        var (members, changed) = (trust.Members.ToHashSet(), new Dictionary<string, Labels>(StringComparer.Ordinal));
        foreach (var site in sites)
        {
            if (!members.Contains(site))
                throw new FleetException(
                    422, $"nothing was labelled: no invited site is called '{Printable.Line(site)}'{NearestName.Hint(site, [.. members])}");
            var before = labels.AreVoid(site) ? Labels.None : labels.Of(site);
            changed[site] = before.TryChange(change, out var now) is { } mistake ? throw new FleetException(422, mistake) : now;
        }

        Labels.None.TryChange(change, out var named);
        labels.Sign(changed, named);
        var texts = changed.ToDictionary(static one => one.Key, static one => one.Value.ToString());
        return new() { Sites = texts, NotHonouredBy = [.. trust.Dissenting] };
    }
}
