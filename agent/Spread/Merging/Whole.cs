using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Applications;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Shares;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Spread.Merging;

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
internal sealed class WholePart(PartKind kind, ReadOnlyMemory<byte> body = default)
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
/// <param name="profile">The profile of its service.</param>
/// <param name="path">Its path.</param>
/// <param name="sites">The sites that count.</param>
internal sealed class Whole(ServiceProfile profile, byte[] path, ImmutableArray<string> sites)
{
    private readonly ResourceProfile? _resource = profile.Paths.Match(path).Resource;
    private string _states = "";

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

    /// <summary>Gets the combined representation, <see cref="IsHeld"/>, and whether the whole has failed; null for nobody.</summary>
    public Action<ReadOnlyMemory<byte>, bool, bool>? Shown { get; init; }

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
    public Dictionary<string, WholePart> Parts { get; } = [];

    /// <summary>Whether other sites have kept it from being finished, so that a watch must tell when that ends.</summary>
    public bool IsHeld { get; private set; }

    /// <summary>Whether the reason for that may end without an event, and without a change in this site's index.</summary>
    public bool IsUnsure { get; private set; }

    /// <summary>What a person has to mend.</summary>
    public List<string> Warnings { get; } = [];

    /// <summary>Notes how far the sites are, in the form of <c>Cheops-Replicas</c>.</summary>
    public void Note(string states) => _states += $"; {states}";

    /// <summary>Notes what a site has told in an event. It stands where the site has deleted the resource since, or is silent.</summary>
    public void Fallback(string site, ReadOnlyMemory<byte> told)
    {
        if (Division is null) Parts[site] = new WholePart(PartKind.Found, told.ToArray());
    }

    /// <summary>Whether an agent has given a site a word of <c>Cheops-Replicas</c>.</summary>
    public bool Says(string site, string word) => _states.Contains($"; {site}={word}", StringComparison.Ordinal);

    /// <summary>Whether a representation, table or row shows how far its site has come.</summary>
    public static bool HasProgress(ServiceProfile service, ResourceProfile? resource, ReadOnlyMemory<byte> element) =>
        RestStatus.RulesOf(service, resource) is { } rules && JsonTree.TryParse(element.Span) is { } json
        && rules.HasProgress(Sums.CellsIn(json, service.Lists.Table) ?? Wrapped(resource!, json));

    /// <summary>Whether the other sites must be asked before one site's representation can be shown.</summary>
    public bool NeedsParts(ReadOnlyMemory<byte> own) => Division is not null
        || (!IsDeletedHere && (HasProgress(profile, _resource, own) || Sites.Any(site => Says(site, "missing"))));

    /// <summary>One site's representation as the whole.</summary>
    /// <param name="own">The representation, a table of it, or a row.</param>
    /// <param name="site">Its site.</param>
    /// <param name="here">This site.</param>
    /// <param name="columns">The columns of <paramref name="own"/>, if that is a row.</param>
    public ReadOnlyMemory<byte> Combine(ReadOnlyMemory<byte> own, string site, string here, TableColumns? columns = null)
    {
        if (_resource is null || JsonTree.TryParse(own.Span) is not { } shown) return own;
        var (before, table) = (shown.DeepClone(), profile.Lists.Table);
        var rules = RestStatus.RulesOf(profile, _resource) ?? _resource.Rules.Status;
        if (IsOfOwned)
        {
            AddOwnersShares(shown, Division!, site, rules!);
            return Encoding.UTF8.GetBytes(shown.ToJsonString());
        }

        var cells = Sums.CellsIn(shown, table);
        if (cells is not null) columns ??= new TableColumns(table!, own.ToArray());
        var whole = cells is null ? Wrapped(_resource, shown) : shown;

        // A client that writes the resource back would be refused for a status that its kind does not have.
        if (IsAlone && Division is null && rules?.HasProgress(cells ?? whole) == false) rules = null;
        if (Division is { } division) AddShares(whole, division, site, rules, columns);
        else if (rules is not null && !IsDeletedHere) AddReplicas(cells ?? whole, site, rules, columns);
        if (!IsDeletedHere) AddStates(whole, site, cells is null ? rules : null);
        IsHeld |= IsDeletedHere || (Division is null && !JsonNode.DeepEquals(before, shown));
        IsUnsure |= IsDeletedHere;
        Shown?.Invoke(own, IsHeld, rules?.HasFailed(whole) == true);
        if (site != here) Identify(whole);
        return JsonNode.DeepEquals(before, shown) ? own : Encoding.UTF8.GetBytes(shown.ToJsonString());
    }

    /// <summary>A site's representation with the identity of this site's replica, and nothing else of the whole.</summary>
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

    private void AddReplicas(JsonNode whole, string site, IStatusRules rules, TableColumns? columns)
    {
        foreach (var other in FailedFirst(Sites, site, rules))
        {
            if (Parts.GetValueOrDefault(other)?.Json is not { } json) continue;
            columns?.FitRows(json);
            var replica = Sums.CellsIn(json, profile.Lists.Table) ?? Wrapped(_resource!, json);
            var hasFailed = rules.HasFailed(replica);

            // The change that waits there may mend it.
            if (hasFailed && IsPending(other)) continue;
            rules.AddReplica(whole, replica, other);
            if (hasFailed && IsAlone) rules.HoldUnfinished(whole, evenIfFailed: true);
        }
    }

    // What no site's representation tells. Without rules it is only noted.
    private void AddStates(JsonNode whole, string site, IStatusRules? rules)
    {
        var name = Encoding.ASCII.GetString(path.AsSpan(path.AsSpan().LastIndexOf((byte)'/') + 1));
        foreach (var other in Executing)
        {
            if (!Says(other, "failed")) continue;
            var why = $"a change of {name} has failed at {other}: see 'cheops operations'";
            Warnings.Add(why);
            rules?.Fail(whole, why);
            if (IsAlone) rules?.HoldUnfinished(whole, why, evenIfFailed: true);
            (IsHeld, IsUnsure) = (true, IsUnsure || !IsKnown);
        }

        foreach (var other in Executing)
        {
            var kind = Parts.GetValueOrDefault(other)?.Kind;
            var isLost = kind == PartKind.None && _resource!.Rules.Status?.Expires(whole) != true
                && (Division is null || (_states.Length > 0 && HasShare(Division, other)));
            var why = IsPending(other) ? $"{other} has yet to execute the latest change"
                : kind == PartKind.Silent && Division is null ? $"{other} does not say how far it is"
                : isLost ? $"{name} has no replica at {other}"
                : null;
            if (why is null) continue;
            if (isLost && IsKnown && !IsEnding && !Says(other, "failed") && !Sites.Any(IsPending))
                Warnings.Add($"{why}: 'cheops replicants repair' brings one there");
            rules?.HoldUnfinished(whole, why, evenIfFailed: other == site);
            (IsHeld, IsUnsure) = (true, IsUnsure || !IsKnown || kind == PartKind.Silent);
        }

        if (IsUnderWay) rules?.HoldUnfinished(whole, "a site has yet to execute the latest change");
        IsHeld |= IsUnderWay;
    }

    private static bool HasShare(Division division, string site) => division.Totals.Any(total => division.ShareOf(site, total.Name) > 0);

    private bool IsPending(string site) => Says(site, "pending") || Says(site, "behind");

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
