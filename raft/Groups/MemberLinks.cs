namespace Cheops.Raft.Groups;

/// <summary>Finds out which other members reach each other now, and so who can lead for whom.</summary>
/// <remarks>
/// A leader serves the sites that it reaches. By itself the lead goes only to a member that serves all of those too. So under a cut that
/// lasts it never goes back.
/// </remarks>
internal sealed class MemberLinks(GroupSite site, GroupMembers members)
{
    private IEnumerable<string> OtherSites => members.Remaining.Remove(site.Name);

    /// <summary>Whether this member reaches a site that is cut off from the leader, and every site that is not.</summary>
    public async Task<bool> ServesMoreAsync(string leader, string cutOff)
    {
        var unserved = OtherSites.Where(other => !members.IsReachable(other)).Append(cutOff);
        var areCut = await Task.WhenAll(unserved.Select(other => AreCutAsync(leader, other)));
        return members.IsReachable(cutOff) && Array.TrueForAll(areCut, static isCut => isCut);
    }

    /// <summary>Whether another member is cut off from a site that this one reaches.</summary>
    public async Task<bool> ServesLessAsync(string member)
    {
        var served = OtherSites.Where(other => other != member && members.IsReachable(other));
        var areCut = await Task.WhenAll(served.Select(other => AreCutAsync(member, other)));
        return Array.Exists(areCut, static isCut => isCut);
    }

    // A bar is no cut: no leader is to carry entries past it, and one of the two leaves the group.
    private async Task<bool> AreCutAsync(string one, string other)
    {
        if (site.Transport.Bars(one, other) || site.Transport.Bars(other, one)) return false;
        var misses = await Task.WhenAll(MissesAsync(one, other), MissesAsync(other, one));
        return misses[0] || misses[1];
    }

    // An older version says that it reaches nobody, not even the site that asks.
    private async Task<bool> MissesAsync(string at, string other) =>
        await site.AskOfAsync(at, other, site.Closing) is { IsReached: false }
        && await site.AskOfAsync(at, site.Name, site.Closing) is { IsReached: true };
}
