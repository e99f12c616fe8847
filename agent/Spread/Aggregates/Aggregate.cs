using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Applications;
using Cheops.Agent.Profiles;
using Cheops.Agent.Requests;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Shares;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Spread.Aggregates;

/// <summary>What a site says of its share or replica.</summary>
internal enum PartKind
{
    /// <summary>It has one.</summary>
    Found,
    /// <summary>It has none.</summary>
    None,
    /// <summary>It is away, refuses the user, or has a resource of its own under the name.</summary>
    LeftOut,
    /// <summary>It is up, and does not say.</summary>
    Silent,
}

/// <summary>One site's share or replica. <paramref name="body"/> is its JSON, where it is found.</summary>
internal sealed class AggregatePart(PartKind kind, ReadOnlyMemory<byte> body = default)
{
    private JsonNode? _json;

    public PartKind Kind => kind;

    public ReadOnlyMemory<byte> Text => body;

    /// <summary>The tree, which is made at its first use.</summary>
    public JsonNode? Json => _json ??= kind == PartKind.Found ? JsonTree.TryParse(body.Span) : null;

    /// <summary>Lets go of the tree.</summary>
    public void DropTree() => _json = null;
}

/// <summary>
/// One look at a replicant as people see it: one site's representation, with the sum of all shares, and finished only when each site is.
/// How far the sites have executed its changes is noted before they are asked, so that no old state passes for the latest.
/// </summary>
/// <remarks>
/// In lists and watches, a resource that shows no progress gets a status while a change waits. A single read does not, since clients write
/// that back. A single read of what has failed elsewhere also has an unobserved generation: Helm 3 polls so, and knows no failure.
/// </remarks>
/// <param name="sites">The sites that count.</param>
internal sealed class Aggregate(ServiceProfile profile, byte[] path, ImmutableArray<string> sites)
{
    private readonly ResourceProfile? _resource = profile.Paths.Match(path).Resource;

    // Null until an agent was consulted.
    private ReplicaStates? _states;

    public byte[] Path => path;

    public ImmutableArray<string> Sites { get; } = sites;

    /// <summary>The sites whose unfinished changes count. Another site's list does not name those that have yet to create theirs.</summary>
    public ImmutableArray<string> Executing { get; init; } = sites;

    /// <summary>Whether what is shown is not the replicant, but what one site's share has made.</summary>
    public bool IsOfOwned { get; set; }

    /// <summary>Who has which share; null for replicas.</summary>
    public Division? Division { get; init; }

    /// <summary>Whether the share of a site that is left out holds up no client that waits, as with replicas.</summary>
    public bool GoesOnWithoutAbsent { get; init; }

    /// <summary>Is told what <see cref="Combine"/> has shown; null for nobody.</summary>
    public Action<ShownAggregate>? Shown { get; init; }

    /// <summary>Whether this site's index has it.</summary>
    public bool IsKnown { get; init; }

    /// <summary>Whether a site that is up has yet to execute a change.</summary>
    public bool IsUnderWay { get; init; }

    /// <summary>Whether it is being deleted, so that a site may have no replica any more.</summary>
    public bool IsEnding { get; init; }

    /// <summary>Whether this site has deleted its replica, and no longer counts it as a replicant.</summary>
    public bool IsDeletedHere => IsEnding && !IsKnown;

    /// <summary>The identity of this site's replica, which another site's takes in its place; empty when it is not known.</summary>
    public string Identity { get; init; } = "";

    /// <summary>Whether it is read by its own path. Clients write that back, and some judge it without looking for failures.</summary>
    public bool IsAlone { get; set; }

    /// <summary>What the sites other than the shown one have said. A site that is not in it was not asked.</summary>
    public Dictionary<string, AggregatePart> Parts { get; } = [];

    /// <summary>Whether other sites have kept it from being finished, so that a watch must tell when that ends.</summary>
    public bool IsHeld { get; private set; }

    /// <summary>Whether the reason for that may end without an event, and without a change in this site's index.</summary>
    public bool IsUnsure { get; private set; }

    /// <summary>The warnings of faults, of sites that hold it back, and of values that are left out.</summary>
    public List<string> Warnings { get; } = [];

    private string Name => Encoding.ASCII.GetString(path.AsSpan(path.AsSpan().LastIndexOf((byte)'/') + 1));

    /// <summary>Notes how far the sites are, as one agent reports it.</summary>
    public void Note(ReplicaStates states) => _states = _states?.With(states) ?? states;

    /// <summary>Notes what a site has told in an event. It stands where the site has deleted the resource since, or is silent.</summary>
    public void Fallback(string site, ReadOnlyMemory<byte> told)
    {
        if (Division is null) Parts[site] = new AggregatePart(PartKind.Found, told.ToArray());
    }

    /// <summary>Whether an agent has reported a site in one of the states of <paramref name="any"/>.</summary>
    public bool Is(string site, ReportedState any) => _states?.Is(site, any) == true;

    /// <summary>Whether a site is reported without a replica, so that a resource of that name there is its own.</summary>
    public bool LacksReplica(string site) => Is(site, ReportedState.Missing);

    /// <summary>Whether what a site has responded is its replica or share, and not a resource of its own.</summary>
    public bool HasPartIn(SiteObservation site) => site.Has && (IsKnown ? !LacksReplica(site.Site) : site.HasReplica);

    /// <summary>Whether what a site has responded may stand for the aggregate.</summary>
    public bool MayBeShownBy(SiteObservation site) =>
        site.Has && Sites.Contains(site.Site) && (HasPartIn(site) || (IsKnown && Division is not null));

    /// <summary>Whether a representation, table or row shows how far its site has come.</summary>
    public static bool HasProgress(ServiceProfile service, ResourceProfile? resource, byte[] path, ReadOnlyMemory<byte> element) =>
        RestStatus.RulesOf(service, resource)?.At(path) is { } rules && JsonTree.TryParse(element.Span) is { } json
        && rules.HasProgress(Sums.CellsIn(json, service.Lists.Table) ?? Wrapped(resource!, json));

    /// <summary>Whether the other sites must be asked before one site's representation can be shown.</summary>
    public bool NeedsParts(ReadOnlyMemory<byte> own) => Division is not null
        || (!IsDeletedHere && (HasProgress(profile, _resource, path, own) || Sites.Any(LacksReplica)));

    /// <summary>One site's representation as the aggregate.</summary>
    /// <param name="own">The representation, a table of it, or a row.</param>
    /// <param name="site">Its site.</param>
    /// <param name="columns">The columns of <paramref name="own"/>, if that is a row.</param>
    public ReadOnlyMemory<byte> Combine(ReadOnlyMemory<byte> own, string site, string here, TableColumns? columns = null)
    {
        if (_resource is null || JsonTree.TryParse(own.Span) is not { } shown) return own;
        var (before, table) = (shown.DeepClone(), profile.Lists.Table);
        var rules = RulesOf(_resource);
        if (IsOfOwned)
        {
            AddOwnersShares(shown, Division!, site, rules!);
            return Encoding.UTF8.GetBytes(shown.ToJsonString());
        }

        var cells = Sums.CellsIn(shown, table);
        if (cells is not null) columns ??= new TableColumns(table!, own.ToArray());
        var aggregate = cells is null ? Wrapped(_resource, shown) : shown;

        // A client that writes the resource back would be refused for a status that its kind does not have.
        if (IsAlone && Division is null && rules?.HasProgress(cells ?? aggregate) == false) rules = null;
        AddOtherSites(aggregate, cells, site, rules, columns);
        if (rules is not null) Explain(cells ?? aggregate, StatusAtEach(before, site), rules);
        IsHeld |= Division is null && !JsonNode.DeepEquals(before, shown);
        if (site != here) Identify(aggregate);
        var combined = JsonNode.DeepEquals(before, shown) ? own : Encoding.UTF8.GetBytes(shown.ToJsonString());
        Shown?.Invoke(new(own, combined, IsHeld, rules?.HasFailed(aggregate) == true));
        return combined;
    }

    /// <summary>A site's representation with the identity of this site's replica, and nothing else of the aggregate.</summary>
    public ReadOnlyMemory<byte> Identified(ReadOnlyMemory<byte> own, string site, string here) =>
        site != here && JsonTree.TryParse(own.Span) is { } shown && Identify(shown) ? Encoding.UTF8.GetBytes(shown.ToJsonString()) : own;

    // A client that waits for a deletion takes another identity for another resource, and so the first one for gone.
    private bool Identify(JsonNode? node)
    {
        if (Identity.Length == 0 || _resource?.Sameness is not [var field]) return false;
        foreach (var name in field.Segments.AsSpan()[..^1]) node = (node as JsonObject)?[name];
        if (node is not JsonObject holder || !holder.ContainsKey(field.Segments[^1])) return false;
        holder[field.Segments[^1]] = Identity;
        return true;
    }

    // An element of a list lacks the member that wraps a single resource.
    private static JsonNode Wrapped(ResourceProfile resource, JsonNode json) => json.Parent
        ?? (BodyFields.WrapperOf(resource) is { } wrapper && json is JsonObject element && element[wrapper] is not JsonObject
            ? new JsonObject { [wrapper] = json } : json);

    private IStatusRules? RulesOf(ResourceProfile resource) => RestStatus.RulesOf(profile, resource)?.At(path) ?? resource.Rules.Status;

    // What each site that counts says, the shown one first. A site that lacks a change says nothing of that change.
    private List<StatusAtSite> StatusAtEach(JsonNode own, string site)
    {
        var all = new List<StatusAtSite>();
        foreach (var one in IsDeletedHere ? [] : Executing.Prepend(site).Distinct())
        {
            var part = one == site ? null : Parts.GetValueOrDefault(one);
            var json = one == site ? own : part?.Json;
            var isLost = part?.Kind == PartKind.None && ShouldHavePart(one, own);
            if (Is(one, ReportedState.Failed) || WhyUnfinished(one, part?.Kind, isLost) is not null)
                all.Add(new(one, null, IsPending(one)));
            else if (json is not null) all.Add(new(one, Sums.CellsIn(json, profile.Lists.Table) ?? json));
        }

        return all;
    }

    private void Explain(JsonNode aggregate, List<StatusAtSite> sites, IStatusRules rules)
    {
        if (IsEnding) return;
        Warnings.AddRange(rules.FindHolding(sites).Select(one => $"{Name} is held back by {one.Site}: {one.Why}"));
        if (Division is null && rules.LeaveOutDisputed(aggregate, sites) is { } disputed)
            Warnings.Add($"the sites disagree on {Name}, so this status matches no single site: {disputed}");
    }

    private void AddOtherSites(JsonNode aggregate, JsonNode? cells, string site, IStatusRules? rules, TableColumns? columns)
    {
        if (Division is { } division) AddShares(aggregate, division, site, rules, columns);
        if (IsDeletedHere)
        {
            (IsHeld, IsUnsure) = (true, true);
            return;
        }

        if (Division is null && rules is not null) AddReplicas(cells ?? aggregate, site, rules, columns);

        // Failed and unfinished changes show in no site's representation. A table's row has no place for them, so they are only noted.
        var ofStatus = cells is null ? rules : null;
        AddFailures(aggregate, ofStatus);
        AddUnfinished(aggregate, site, ofStatus);
    }

    private void AddShares(JsonNode sum, Division division, string site, IStatusRules? rules, TableColumns? columns)
    {
        var table = profile.Lists.Table;
        foreach (var other in FailedFirst(division.Whole(site, name => Parts.GetValueOrDefault(name)?.Json is not null), site, rules))
        {
            var part = Parts.GetValueOrDefault(other);
            if (part?.Kind == PartKind.None) continue;
            var found = part?.Json is { } json ? Wrapped(_resource!, json) : null;

            // Work that is done once, such as a Job's, is never taken for done.
            if (GoesOnWithoutAbsent && part?.Kind == PartKind.LeftOut && _resource!.Divisible is [var only]
                && Sums.CellsIn(sum, table) is null)
            {
                rules?.AddAsDone(sum, division.ShareOf(other, only.Text));
            }
            else if (found is not null || HasShare(division, other))
            {
                rules?.AddShare(sum, found);
            }

            if (found is not null) columns?.FitRows(found);
            if (found is not null) Sums.Add(sum, found, _resource!, table);
            else Sums.AddMissing(sum, division, other, _resource!, table);
        }
    }

    private void AddOwnersShares(JsonNode owned, Division division, string site, IStatusRules rules)
    {
        var (shares, absent, total) = (new List<JsonNode>(), 0L, _resource!.Divisible[0].Text);
        foreach (var other in division.Whole(site, name => Parts.GetValueOrDefault(name)?.Json is not null))
        {
            if (other == site || Parts.GetValueOrDefault(other) is not { } part) continue;
            if (part.Json is { } share) shares.Add(share);
            else if (GoesOnWithoutAbsent && part.Kind == PartKind.LeftOut) absent += division.ShareOf(other, total);
        }

        rules.AddOwnersShares(owned, division.ShareOf(site, total), absent, shares);
    }

    private void AddReplicas(JsonNode aggregate, string site, IStatusRules rules, TableColumns? columns)
    {
        foreach (var other in FailedFirst(Sites, site, rules))
        {
            if (Parts.GetValueOrDefault(other)?.Json is not { } json) continue;
            columns?.FitRows(json);
            var replica = Sums.CellsIn(json, profile.Lists.Table) ?? Wrapped(_resource!, json);
            var hasFailed = rules.HasFailed(replica);

            // The change that waits there may mend it.
            if (hasFailed && IsPending(other)) continue;
            rules.AddReplica(aggregate, replica, other);
            if (hasFailed && IsAlone) rules.HoldUnfinished(aggregate, evenIfFailed: true);
        }
    }

    private void AddFailures(JsonNode aggregate, IStatusRules? rules)
    {
        foreach (var other in Executing)
        {
            if (!Is(other, ReportedState.Failed)) continue;
            var why = $"a change of {Name} has failed at {other}: see 'cheops operations'";
            Warnings.Add(why);
            rules?.Fail(aggregate, why);
            if (IsAlone) rules?.HoldUnfinished(aggregate, why, evenIfFailed: true);
            (IsHeld, IsUnsure) = (true, IsUnsure || !IsKnown);
        }
    }

    private void AddUnfinished(JsonNode aggregate, string site, IStatusRules? rules)
    {
        foreach (var other in Executing)
        {
            var kind = Parts.GetValueOrDefault(other)?.Kind;
            var isLost = kind == PartKind.None && ShouldHavePart(other, aggregate);
            if (WhyUnfinished(other, kind, isLost) is not { } why) continue;
            if (isLost && NeedsRepair(other)) Warnings.Add($"{why}. Run 'cheops replicants repair' to create one");
            rules?.HoldUnfinished(aggregate, why, evenIfFailed: other == site);
            (IsHeld, IsUnsure) = (true, IsUnsure || !IsKnown || kind == PartKind.Silent);
        }

        if (IsUnderWay) rules?.HoldUnfinished(aggregate, "a site has yet to execute the latest change");
        IsHeld |= IsUnderWay;
    }

    private string? WhyUnfinished(string site, PartKind? kind, bool isLost)
    {
        if (IsPending(site)) return $"{site} has yet to execute the latest change";
        if (kind == PartKind.Silent && Division is null) return $"{site} does not report its status";
        return isLost ? $"{Name} has no replica at {site}" : null;
    }

    // A Job that a site has deleted by its time to live counts as finished there.
    private bool ShouldHavePart(string site, JsonNode aggregate) => _resource!.Rules.Status?.Expires(aggregate) != true
        && (Division is null || (_states is not null && HasShare(Division, site)));

    // A change that is open may still bring the replica, and one that has failed has its own warning.
    private bool NeedsRepair(string site) => IsKnown && !IsEnding && !Is(site, ReportedState.Failed) && !Sites.Any(IsPending);

    private static bool HasShare(Division division, string site) => division.Totals.Any(total => division.ShareOf(site, total.Name) > 0);

    private bool IsPending(string site) => Is(site, ReportedState.Pending | ReportedState.Behind);

    private List<string> FailedFirst(IEnumerable<string> all, string but, IStatusRules? rules)
    {
        var ordered = new List<string>();
        foreach (var site in all)
        {
            var hasFailed = Parts.GetValueOrDefault(site)?.Json is { } json && rules?.HasFailed(Wrapped(_resource!, json)) == true;
            if (site != but) ordered.Insert(hasFailed ? 0 : ordered.Count, site);
        }

        return ordered;
    }
}
