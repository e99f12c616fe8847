using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Proto;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Planning;

/// <summary>
/// One evaluation of a location for one service. A site that cannot carry the service out (it does not offer it, or in
/// another major version) refuses the plan, except as an alternative of <c>;</c>, <c>around</c>, <c>fastest</c> or <c>everywhere</c>:
/// there it is left out, with a note, since it was not reached and nothing is left behind.
/// </summary>
internal sealed class PlanEvaluation(string service, SiteTable table, FastestOrders? orders = null, string? continued = null)
{
    private const int NoteCountMax = 32;

    private readonly ImmutableArray<string>.Builder _notes = ImmutableArray.CreateBuilder<string>();
    private int _siteCount;

    /// <summary>Why there is no plan; null when there is one.</summary>
    public PlanRefusal? Refusal { get; private set; }

    public ImmutableArray<string> Notes => _notes.ToImmutable();

    /// <summary>The plan; null when <see cref="Refusal"/> is set.</summary>
    public Plan? Evaluate(Location location) => location switch
    {
        SiteLocation { Labels.IsEmpty: false } labelled => EvaluateLabelled(labelled),
        FleetLocation fleet => new FleetPlan(fleet.Name, fleet.Labels),
        SiteLocation { Name: SiteLocation.EverywhereName } => EvaluateEverywhere(),
        SiteLocation site => EvaluateSite(NameOf(site)),
        AroundLocation around => EvaluateAround(around),
        FastestLocation fastest => EvaluateFastest(fastest),
        EachLocation each => EvaluateEachOf(each),
        FirstLocation first => EvaluateFirst(first.Alternatives, Evaluate),
        AllLocation all => EvaluateEach(all.Replicas) is { } replicas ? PlanShape.All(all.Operator, replicas) : null,
        SpreadLocation spread => EvaluateEach(spread.Parts) is { } parts ? PlanShape.Spread(parts) : null,
        _ => throw new InvalidOperationException($"A location of a kind nobody plans: {location.GetType().Name}."),
    };

    private Plan? EvaluateEachOf(EachLocation each)
    {
        var operators = OperatorsIn(each.Of).Distinct().ToList();
        if (operators is not ([] or [ReplicationOperator.Eventual or ReplicationOperator.Mergeable]))
        {
            const string Mixed = "'each' joins sites with '&', or with '&~' if no other operator is inside. "
                + "For '&&', list the sites without 'each'";
            return Refuse(new PlanRefusal(PlanRefusalKind.MixedOperators, Mixed));
        }

        return Evaluate(each.Of) is { } any ? Composition.AtEach(any, operators.FirstOrDefault()) : null;

        static IEnumerable<ReplicationOperator> OperatorsIn(Location location) =>
            location.Operands.SelectMany(OperatorsIn).Concat(location is AllLocation all ? [all.Operator] : []);
    }

    private Plan? EvaluateLabelled(SiteLocation labelled)
    {
        var sites = table.NearestFirst().RemoveAll(site => !table.LabelsOf(site).Include(labelled.Labels));
        if (!sites.IsEmpty) return EvaluateFitting(sites, EvaluateSite) is { } plans ? PlanShape.Spread(plans) : null;
        return Refuse(
            new PlanRefusal(PlanRefusalKind.NotOffered, $"no site has the labels {labelled.Labels}. Run 'cheops sites' to see all labels"));
    }

    private string NameOf(SiteLocation site) => site.MentionsHere ? table.Here : site.Name;

    private SitePlan? EvaluateSite(string name)
    {
        if (++_siteCount > Bounds.PlanSiteCountMax)
            return Refuse(
                new PlanRefusal(PlanRefusalKind.TooLarge, $"the scope expands to more than {Bounds.PlanSiteCountMax} sites. Name fewer"));
        if (!table.Knows(name))
            return Refuse(ScopeCheck.RefuseSite(name, table));
        if (name == table.Here)
            return table.LacksInstance(service) ? Refuse(NoInstance()) : new SitePlan(name, IsLocal: true);
        return Unfit(table.Find(name)!) is { } unfit ? Refuse(unfit) : new SitePlan(name, IsLocal: false);
    }

    private Plan? EvaluateAround(AroundLocation around)
    {
        var center = NameOf(around.Center);
        if (!table.Knows(center))
            return Refuse(ScopeCheck.RefuseSite(center, table));
        var near = table.Around(center, around.Within, out var measured);
        if (!measured)
            Note($"around({center}, …): no round-trip time from {center} is known yet, so only {center} is used");
        return EvaluateFirst([center, .. near], EvaluateSite);
    }

    private Plan? EvaluateFastest(FastestLocation fastest)
    {
        if (EvaluateFitting(fastest.Sites, Evaluate) is not { } plans)
            return null;
        List<string> sites = [.. Composition.SitesOf(PlanShape.Spread(plans))];
        if (orders is null)
            Note($"{fastest}: only a running agent knows the order");
        else
            sites = orders.Order(service, fastest, sites, table, continued);
        return PlanShape.First(sites.Select(site => new SitePlan(site, site == table.Here)));
    }

    // As with 'around', a site that cannot carry the service out is no part of it.
    private Plan? EvaluateEverywhere()
    {
        if (table.Knows(SiteLocation.EverywhereName))
        {
            Note($"a site is called {SiteLocation.EverywhereName}: the scope means that one site, not all sites");
            return EvaluateSite(SiteLocation.EverywhereName);
        }

        return EvaluateFitting(table.NearestFirst(), EvaluateSite) is { } plans ? PlanShape.Spread(plans) : null;
    }

    private Plan? EvaluateFirst<T>(ImmutableArray<T> alternatives, Func<T, Plan?> evaluate) =>
        EvaluateFitting(alternatives, evaluate) is { } plans ? PlanShape.First(plans) : null;

    // Alternatives that are unfit are left out; when all are, the first one's refusal stands. A wrong name is never
    // left out: it is a mistake of the user's, who should learn of it.
    private List<Plan>? EvaluateFitting<T>(ImmutableArray<T> alternatives, Func<T, Plan?> evaluate)
    {
        var plans = new List<Plan>(alternatives.Length);
        PlanRefusal? unfit = null;
        foreach (var alternative in alternatives)
        {
            if (evaluate(alternative) is { } plan)
                plans.Add(plan);
            if (Refusal is null)
                continue;
            if (Refusal.Kind is not (PlanRefusalKind.NotOffered or PlanRefusalKind.VersionMismatch))
                return null;
            Note($"left out: {Refusal.Detail}");
            unfit ??= Refusal;
            Refusal = null;
        }

        if (plans.Count > 0) return plans;
        Refusal = unfit;
        return null;
    }

    private List<Plan>? EvaluateEach(ImmutableArray<Location> locations)
    {
        var plans = new List<Plan>(locations.Length);
        foreach (var location in locations)
        {
            if (Evaluate(location) is not { } plan)
                return null;
            plans.Add(plan);
        }

        return plans;
    }

    // A site that was not heard from may offer anything; whether it can be reached is found out by trying.
    private PlanRefusal? Unfit(SiteStatus site)
    {
        if (!site.Services.TryGetValue(service, out var there))
        {
            if (table.Offers(site, service) != false) return null;
            var others = site.Offers(service) is null ? " as it was last heard" : $"; it offers {Offers(site)}";
            return new PlanRefusal(PlanRefusalKind.NotOffered, $"{site.Name} does not offer {service}{others}");
        }

        var here = table.Find(table.Here)?.Services.GetValueOrDefault(service) ?? "";
        if (here.Length == 0 || there.Length == 0 || Major(here).SequenceEqual(Major(there)))
            return null;
        return new PlanRefusal(
            PlanRefusalKind.VersionMismatch,
            $"{service} at {site.Name} has version {there}, but this site has {here}. Both need the same major version");
    }

    private PlanRefusal NoInstance() =>
        new(PlanRefusalKind.NotOffered, $"{table.Here} has no instance of {service}. Name a site that offers it: see 'cheops sites'");

    private static string Offers(SiteStatus site) =>
        site.Services.IsEmpty ? "nothing" : string.Join(", ", site.Services.Keys.Order(StringComparer.Ordinal));

    private static ReadOnlySpan<char> Major(string version) =>
        version.IndexOf('.', StringComparison.Ordinal) is >= 0 and var dot ? version.AsSpan(0, dot) : version;

    private void Note(string note)
    {
        if (_notes.Count < NoteCountMax)
            _notes.Add(note);
    }

    private SitePlan? Refuse(PlanRefusal refusal)
    {
        Refusal = refusal;
        return null;
    }
}
