using System.Collections.Immutable;
using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Mesh;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Pinging;

/// <summary>Tells the way to a site with its figures, or the step at which it fails.</summary>
/// <param name="agent">Knows the sites.</param>
/// <param name="meter">Measures a link that is up.</param>
/// <param name="dialingOf">How the direct link with a site is made; null for a site that is not to be linked.</param>
internal sealed class PingApi(IAgentStatus agent, LinkMeter meter, Func<string, Dialing?> dialingOf) : IApiSection
{
    /// <summary>POST with <c>?site=…</c>; <c>&amp;rate=0</c> measures no rate.</summary>
    public const string Path = "/_cheops/v1/ping";

    private static readonly string[] Steps = ["name", "connection", "TLS", "packet size", "agent"];

    /// <inheritdoc/>
    public ImmutableArray<string> Paths { get; } = [Path];

    /// <inheritdoc/>
    public async ValueTask<ApiAnswer> AnswerAsync(ApiRequest request)
    {
        // It costs bytes on a line that may be paid for, so it is guarded as a change is.
        if (request.Path != Path) return ApiAnswer.Failure(agent.Site, 404, "not-found", "Not found", Path);
        if (request.Method != HttpMethod.Post)
            return ApiAnswer.Failure(agent.Site, 405, "method-not-allowed", "Method not allowed", $"{Path} takes POST");
        var name = request.Query.GetValueOrDefault("site", "");
        if (Find(name) is not { IsSelf: false } site)
        {
            var detail = name == agent.Site
                ? $"{name} is this site: name another one"
                : $"no site is called '{Shown.Of(name)}'{NearestName.Hint(name, [.. agent.Sites.Select(one => one.Name)])}";
            return ApiAnswer.Failure(agent.Site, 422, "bad-query", "Invalid site", detail);
        }

        var withRates = request.Query.GetValueOrDefault("rate", "") is not ("0" or "false");
        var figures = await meter.MeasureAsync(name, withRates);
        await Scheduling.Yield();
        var dialing = dialingOf(name);
        if (figures is { RoundTrip: null, Failure: { } silence })
        {
            // Sites that are linked on demand never dial each other.
            figures.Failure = dialing is null ? new(PingStep.Agent, site.Reason.Length > 0 ? site.Reason : silence.Detail)
                : site.IsOccasional ? new(PingStep.Connection, dialing.Trouble ?? silence.Detail)
                : await dialing.WhyNotAsync(agent.Site, name, silence.Detail);

            // The link may have come up meanwhile.
            if (site.State != SiteState.Up && Find(name) is { State: SiteState.Up }) figures = await meter.MeasureAsync(name, withRates);
        }

        site = Find(name) ?? site;
        var notDirect = figures.Failure is null && site is { Through.Length: > 0, IsOccasional: false } && dialing is not null
            ? await dialing.WhyNotAsync(agent.Site, name, "there is no direct link")
            : null;
        return ApiAnswer.Json(200, new PingResponse
        {
            Site = name,
            Ok = figures.Failure is null,
            Way = WayTo(site, dialing),
            Through = Omitted.IfEmpty(site.Through),
            RoundTripMs = figures.RoundTrip is { } roundTrip ? Math.Round(roundTrip.TotalMilliseconds, 3) : null,
            Sending = InfoOf(figures.Sending),
            Receiving = InfoOf(figures.Receiving),
            Bytes = figures.Bytes,
            Note = figures.Note,
            Failed = InfoOf(figures.Failure),
            NotDirect = InfoOf(notDirect),
        });
    }

    private SiteStatus? Find(string name) => agent.Sites.FirstOrDefault(site => site.Name == name);

    private static string WayTo(SiteStatus site, Dialing? dialing) =>
        site.Through.Length > 0 ? $"through {site.Through}"
        : dialing is null ? "none"
        : site.IsOccasional ? "through another site"
        : $"direct: {dialing.Describe(site.Name)}";

    private static RateInfo? InfoOf(LinkRate? rate) =>
        rate is null ? null : new() { BitsPerSecond = rate.BitsPerSecond, AtLeast = rate.IsLeast };

    private static PingFailureInfo? InfoOf(PingFailure? failure) =>
        failure is null ? null : new() { Step = Steps[(int)failure.Step], Detail = failure.Detail };
}
