using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Mesh;

namespace Cheops.Agent.Thefts;

/// <summary>Finds out where the removal of a stolen site holds: by asking the sites that are up, and else by their entries.</summary>
internal sealed class TheftSurvey(TheftParts parts, TheftCalls calls)
{
    private readonly SortedDictionary<string, string> _gaps = new(StringComparer.Ordinal);

    /// <summary>The sites that were linked before the removal has interrupted the links.</summary>
    private readonly HashSet<string> _up =
        [.. from site in parts.Mesh.Sites where site is { IsIdle: false, State: SiteState.Up or SiteState.Draining } select site.Name];

    /// <summary>The reports of this site and of those that have responded.</summary>
    public SortedDictionary<string, TheftReport> Reports { get; } = new(StringComparer.Ordinal);

    public SortedSet<string> Unconfirmed { get; } = new(StringComparer.Ordinal);

    public IEnumerable<string> Confirmed =>
        Reports.Where(one => one.Key != parts.Site && one.Value.Holds && !_gaps.ContainsKey(one.Key)).Select(static one => one.Key);

    public UnaskedSiteInfo[] Gaps => [.. _gaps.Select(static one => new UnaskedSiteInfo { Site = one.Key, Reason = one.Value })];

    /// <summary>Notes that the removal cannot hold at a site. The first reason stays.</summary>
    public void NoteGap(string site, string reason) => _gaps.TryAdd(site, reason);

    /// <param name="key">The stolen key; empty for a site of <c>CHEOPS_PEERS</c>.</param>
    /// <param name="names">The stolen site, and then those that are suspended with it.</param>
    /// <param name="isDone">Whether the removal was signed. Before that, no site confirms it.</param>
    public async Task RunAsync(string key, string[] names, bool isDone)
    {
        var (stolen, dissenting) = (names[0], parts.Members.NotHonouredBy.ToHashSet());
        var others = parts.Mesh.Sites.Where(one => !one.IsSelf && !names.Contains(one.Name)).ToArray();
        var reports = await Task.WhenAll(others.Select(other => _up.Contains(other.Name) && IsRecent(other)
            ? calls.AskAsync(other.Name, key, names, isExpected: isDone && IsMember(other) && !dissenting.Contains(other.Name))
            : Task.FromResult<TheftReport?>(null)));
        Reports[parts.Site] = calls.ReportOn(key, names);
        foreach (var (other, report) in others.Zip(reports))
        {
            if (report is not null) Reports[other.Name] = report;
            if (!IsMember(other) || report is { Holds: true }) continue;
            if (WhyNot(other, stolen, dissenting, hasDeclined: isDone && report is not null) is { } reason) NoteGap(other.Name, reason);
            else if (isDone) Unconfirmed.Add(other.Name);
        }

        var mayHavePeers = others.Select(static one => one.Name)
            .Where(site => dissenting.Contains(site) || Reports.GetValueOrDefault(site) is not { Unproven: [] });
        NoteNonMembers(stolen, key.Length == 0 ? mayHavePeers.Append(parts.Site) : []);

        bool IsMember(SiteStatus site) => key.Length > 0 && parts.Members.State?.Other(site.Name) is not null && !IsSuspended(site);
    }

    // A stolen site of CHEOPS_PEERS may have a link with any site.
    private void NoteNonMembers(string stolen, IEnumerable<string> linkedWithoutProof)
    {
        var peers = Reports.Values.SelectMany(static one => one.Unproven).Where(one => one != stolen);
        foreach (var site in peers.Concat(linkedWithoutProof))
            NoteGap(site, $"links of CHEOPS_PEERS know no removal. If it lists {stolen} there, delete that, and replace their CA");
        foreach (var stranger in parts.Members.State?.Strangers.Where(IsOfOtherAdmin) ?? [])
            NoteGap(stranger.Site, "it was invited by a site that is no admin here. Run the command at one of its admin sites");
    }

    private bool IsSuspended(SiteStatus site) => parts.Trust.Distrust.IsSuspended(parts.Members.State!.Other(site.Name)!.Key);

    private bool IsOfOtherAdmin(SiteEntry stranger) => parts.Members.State is { } state
        && state.DeedsAbout(stranger.Key, DeedKind.Invited)
            .Any(one => state.Catalog.Of(one.Signer) is { } signer && !state.Distrust.Has(one.Signer) && !parts.Trust.IsAdmin(signer.Site));

    private bool IsRecent(SiteStatus site) => PeerFeatures.Includes(
        Math.Max(site.EntryVersion, parts.Members.State?.Other(site.Name)?.Facts.ForGroups.EntryVersion ?? 0), PeerFeature.Thefts);

    private string? WhyNot(SiteStatus site, string stolen, HashSet<string> dissenting, bool hasDeclined) =>
        dissenting.Contains(site.Name)
            ? $"its CHEOPS_ADMINS lacks {parts.Site}. Run the command there too, or at one of its admin sites"
        : !IsRecent(site)
            ? $"its agent is of an earlier release. It unlinks {stolen}, but may keep and pass on what that site has signed. "
                + "Upgrade it, and repeat the command"
        : hasDeclined ? "it has not accepted the removal. Run 'cheops sites' there to see why, and then the command"
        : parts.Members.State is { } state && state.IsRemovedByThief(state.Own.Key)
            ? $"it has not responded, and may have heard a removal of {parts.Site} that the thief has signed. "
                + $"If 'cheops sites' there lacks {parts.Site}, run 'cheops leave' there, and invite it again"
        : null;
}
