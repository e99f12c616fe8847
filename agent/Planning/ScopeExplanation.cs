using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Agent.Settings;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Planning;

/// <summary>What <c>cheops scope explain</c> prints: a scope's tree, and the plan as this site would carry it out now.</summary>
/// <param name="IsPlanned">Whether the scope is well-formed and can be planned.</param>
/// <param name="Text">For people: tree, plan, latencies used with their age, notes. Ends with a line feed.</param>
/// <param name="Json">The same for programs: one JSON object.</param>
public sealed record ScopeExplanation(bool IsPlanned, string Text, string Json)
{
    /// <summary>Explains a scope.</summary>
    /// <param name="text">The scope as the user wrote it.</param>
    /// <param name="service">The service a client would address.</param>
    /// <param name="planner">The planner of this site.</param>
    /// <param name="sites">What is known of the sites.</param>
    /// <param name="now">The time from which ages count.</param>
    /// <param name="isLive">Whether the sites are known as they are now: it is then told when the plan cannot work.</param>
    /// <param name="profile">What is known of the service: it is then told which of its requests are refused.</param>
    /// <param name="defaults">The scopes of its creates that come without one.</param>
    public static ScopeExplanation Explain(
        string text, string service, Planner planner, ImmutableArray<SiteStatus> sites, DateTimeOffset now, bool isLive = true,
        ServiceProfile? profile = null, ImmutableArray<DefaultScope> defaults = default)
    {
        if (!ScopeParser.TryParse(text, out var scope, out var error))
            return Mistaken(text, error);
        var request = new PlanRequest { Service = service, Scope = scope, Origin = RequestOrigin.Client };
        var result = planner.Plan(request, sites);
        var notes = result.Plan is { } plan ? [.. result.Notes, .. NotesOn(plan, scope, service, planner, sites, profile)] : result.Notes;
        if (!defaults.IsDefaultOrEmpty) notes = notes.Add($"creates in {service} without a scope use {string.Join(", ", defaults)}");
        if (result.Plan is { } first) notes = [.. notes, .. FailoverNotes.Of(first, service, planner, sites)];
        if (isLive) notes = [.. notes, .. OfferingSites.Notes(service, planner.TableOf(sites))];
        var obstacle = isLive && result.Plan is not null ? PlanObstacle.Of(result.Plan, service, sites) : null;
        if (result.Plan is { } limited && obstacle is null) notes = [.. notes, .. PlanObstacle.Limits(limited, service, sites)];
        var measured = result.Plan is null ? [] : MeasurementsOf(result.Plan, scope.LocationOf(service), planner.Site, sites, now);
        var fastest = result.IsPlanned ? scope.LocationOf(service)?.WithHere(planner.Site).FastestParts() : null;
        var speeds = (fastest ?? []).SelectMany(part => planner.Fastest?.SpeedsOf(service, part) ?? []).ToList();
        return new ScopeExplanation(
            result.IsPlanned,
            TextOf(scope, service, planner.Site, result, obstacle, measured, speeds, notes),
            JsonOf(ResponseOf(scope, service, planner.Site, result, obstacle, measured, speeds, notes)));
    }

    // What the plan means for new resources, and for other services.
    private static IEnumerable<string> NotesOn(
        Plan plan, Scope scope, string service, Planner planner, ImmutableArray<SiteStatus> sites, ServiceProfile? profile)
    {
        var chosen = Composition.Chosen(plan, sites);
        if (Composition.WhyNotDivided(chosen) is { } why) yield return $"new resources that would be divided are refused: {why.Detail}";
        if (plan is AllPlan && GroupSize.WhyTooLarge(Composition.SitesOf(chosen).Length) is { } limit)
            yield return $"creates are refused: {limit}";
        if (profile is null) yield break;
        foreach (var note in new Companions(planner).Explain(profile, service, plan, scope, sites)) yield return note;
    }

    private sealed record Measurement(string From, string To, TimeSpan RoundTrip, TimeSpan? Age, SiteState State);

    private static ScopeExplanation Mistaken(string text, ScopeError error)
    {
        var json = JsonOf(new ScopeMistakeResponse
        {
            Error = error.Message,
            Kind = error.Kind.ToString(),
            Column = error.ColumnFromOne,
            Found = error.Found,
            Expected = error.Expected,
        });
        return new ScopeExplanation(
            false, $"{error.Message}\n  {error.Caret(text).Replace("\n", "\n  ", StringComparison.Ordinal)}\n", json);
    }

    private static string TextOf(
        Scope scope, string service, string here, PlanResult result, string? obstacle, List<Measurement> measured, List<SiteSpeed> speeds,
        ImmutableArray<string> notes)
    {
        var text = new StringBuilder();
        text.Append("scope    ").Append(scope).Append('\n');
        text.Append("request  to ").Append(service).Append(" at ").Append(here).Append('\n');
        text.Append("tree\n");
        foreach (var binding in scope.Bindings)
        {
            var name =
                binding.Service switch { Binding.Addressed => service, Binding.AnyOther => "* (every other service)", var other => other };
            text.Append("  ").Append(name).Append(TreeText.MeaningOf(binding.Mode)).Append('\n');
            TreeText.Append(text, binding.Location, "  ");
        }

        if (result.IsPlanned)
        {
            text.Append("plan\n");
            TreeText.Append(text, result.Plan, "  ");
        }
        else
        {
            text.Append("refused  ").Append(CultureInfo.InvariantCulture, $"{result.Refusal.Status} {result.Refusal.Detail}\n");
        }

        if (obstacle is not null)
            text.Append("now      the plan cannot work: ").Append(obstacle).Append('\n');
        foreach (var (from, to, roundTrip, age, state) in measured)
        {
            text.Append("latency  ").Append(from).Append(" - ").Append(to).Append(": ").Append(ScopePrinter.PrintDuration(Round(roundTrip)))
                .Append(age is { } known ? string.Create(CultureInfo.InvariantCulture, $", measured {known.TotalSeconds:0.0} s ago") : "")
                .Append(state == SiteState.Up ? "" : $" ({to} is {state.ToString().ToLowerInvariant()})").Append('\n');
        }

        SpeedText.Append(text, speeds);
        foreach (var note in notes)
            text.Append("note     ").Append(note).Append('\n');
        return text.ToString();
    }

    private static ExplainResponse ResponseOf(
        Scope scope, string service, string here, PlanResult result, string? obstacle, List<Measurement> measured, List<SiteSpeed> speeds,
        ImmutableArray<string> notes) => new()
        {
            Scope = scope.ToString(),
            Service = service,
            Site = here,
            Tree = scope.Bindings.ToDictionary(binding => binding.Service.Length == 0 ? service : binding.Service, TreeInfos.Of),
            Plan = result.IsPlanned ? TreeInfos.Of(result.Plan) : null,
            Refusal = result.IsPlanned
                ? null
                : new() { Kind = result.Refusal.Kind.ToString(), Status = result.Refusal.Status, Detail = result.Refusal.Detail },
            Obstacle = obstacle,
            Latencies = measured.ConvertAll(InfoOf),
            Speeds = speeds.Count == 0 ? null : speeds.Select(SpeedText.InfoOf),
            Notes = [.. notes],
        };

    private static LatencyInfo InfoOf(Measurement measured) => new()
    {
        From = measured.From,
        To = measured.To,
        RoundTripMs = measured.RoundTrip.TotalMilliseconds,
        AgeSeconds = measured.Age is { } age ? Math.Round(age.TotalSeconds, 3) : null,
        State = measured.State.ToString().ToLowerInvariant(),
    };

    private static string JsonOf(ApiBody body) => ApiJson.Print(body).TrimEnd('\n');

    // Round-trip times from here to every site of the plan, and those that decided an around() elsewhere.
    private static List<Measurement> MeasurementsOf(
        Plan plan, Location? location, string here, ImmutableArray<SiteStatus> sites, DateTimeOffset now)
    {
        var planned = new HashSet<string>();
        CollectSites(plan, planned);
        var measured = new List<Measurement>();
        foreach (var site in sites)
        {
            if (planned.Contains(site.Name) && site.Name != here && site.RoundTrip is { } roundTrip)
                measured.Add(new Measurement(here, site.Name, roundTrip, site.RoundTripAt is { } at ? now - at : null, site.State));
        }

        var centers = new HashSet<string>();
        CollectCenters(location, centers);
        foreach (var center in sites.Where(site => site.Name != here && centers.Contains(site.Name)))
        {
            var age = center.HeardAt is { } heard ? now - heard : (TimeSpan?)null;
            foreach (var (to, roundTrip) in center.RoundTripsFromThere.OrderBy(pair => pair.Value)
                .ThenBy(pair => pair.Key, StringComparer.Ordinal))
            {
                if (planned.Contains(to))
                    measured.Add(new Measurement(center.Name, to, roundTrip, age, SiteState.Up));
            }
        }

        return measured;
    }

    private static void CollectSites(Plan plan, HashSet<string> sites)
    {
        if (plan is SitePlan site)
            sites.Add(site.Site);
        foreach (var inner in TreeText.PartsOf(plan))
            CollectSites(inner, sites);
    }

    private static void CollectCenters(Location? location, HashSet<string> centers)
    {
        if (location is AroundLocation around)
            centers.Add(around.Center.Name);
        foreach (var inner in TreeText.PartsOf(location))
            CollectCenters(inner, centers);
    }

    private static TimeSpan Round(TimeSpan roundTrip) => TimeSpan.FromTicks(roundTrip.Ticks / 100 * 100);
}
