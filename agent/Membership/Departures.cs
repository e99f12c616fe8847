using Cheops.Agent.Membership.State;
using Cheops.Agent.Mesh;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Membership;

/// <summary>Takes sites out of the mesh: another one that is removed, or this one when it leaves.</summary>
internal sealed class Departures(MembersParts parts, KeptMembership kept, MemberLinks links, MemberTalk talk)
{
    /// <summary>Sites that were removed from the mesh, and whose names nobody has now: they count in no group any more.</summary>
    public IEnumerable<string> Gone => kept.State is { } state ? state.Catalog.Gone() : [];

    /// <summary>
    /// Removes a site's key, for ever: its links end, here and at every site that hears of it. The name is free then.
    /// </summary>
    /// <param name="name">The site.</param>
    /// <param name="key">What the key begins with, where several machines joined with the name; empty for all of them.</param>
    /// <returns>Whether it is removed, now or before; false when no invited site is called so.</returns>
    public async Task<bool> RemoveAsync(string name, string key)
    {
        if (kept.State is not { } state) return false;
        var gone = state.Others.Where(other => SiteNames.AreSame(other.Site, name) && other.Key.StartsWith(key, StringComparison.Ordinal))
            .ToArray();
        if (gone.Length == 0) return key.Length == 0 && Gone.Contains(name);
        if (key.Length > 0 && gone.Length > 1) return false;
        if (key.Length == 0) await parts.Mesh.ReachAllAsync([name]);
        var up = gone.Where(other => parts.Mesh.Sites.Any(one => one.Name == other.Site && one.IsOccasional && one.Through.Length > 0))
            .Concat(kept.UpNow(state)).ToArray();
        var news = gone.Aggregate(Catalog.Empty, (all, one) => all.Without(new RemovedKey(one.Key, one.Site, parts.Site, kept.NowMs)));
        kept.Change(now => now.Learn(news));

        // Also the site itself, while its link is still there.
        await Task.WhenAll(up.Select(other => talk.News.TellAsync(other.Site, news, compares: false)));
        await links.StepAsync();
        parts.Tell(
            key.Length == 0
                ? $"{name} was removed"
                : $"the machine with the key {gone[0].Key[..8]} was removed, which had joined as {name}");
        return true;
    }

    /// <summary>
    /// Leaves the mesh. First this site's groups let it go, so that the others have what only it had; then another site marks it as
    /// removed, which all others hear in time; then all is forgotten here.
    /// </summary>
    /// <param name="leaveGroups">Takes this site out of its groups; returns the obstacle, or nothing.</param>
    /// <param name="evenIfAlone">Whether it is forgotten here also when no other site can be notified, or a group cannot decide.</param>
    /// <returns>The sites that are unreachable, and learn of it when they are back.</returns>
    /// <exception cref="JoinException">No site could be notified, or a group does not let it go.</exception>
    public async Task<string[]> LeaveAsync(Func<Task<string>> leaveGroups, bool evenIfAlone)
    {
        if (kept.State is not { } state) throw new JoinException("this site is in no mesh of invited sites", isFinal: true);
        var why = await leaveGroups();
        if (why.Length > 0 && !evenIfAlone)
            throw new JoinException(
                $"groups of replicas still need this site ({why}): say it again later; --force leaves all the same", isFinal: false);
        var isTold = !state.Others.Any();
        why = "none of them is up";
        foreach (var other in kept.UpNow(state))
        {
            try
            {
                var response = await parts.CallAsync(other.Site, MemberCalls.LeavePath, default);
                if (isTold = response.Status == 200 && response.Body.IsEmpty) break;
                why = $"{other.Site} answered {response.Status}";
            }
            catch (IOException e)
            {
                why = $"{other.Site}: {e.Message}";
            }
        }

        if (!isTold && !evenIfAlone)
            throw new JoinException(
                $"no other site can be told ({why}): say it again later; or say --force here, "
                    + $"and cheops sites remove {parts.Site} at one of them",
                isFinal: false);
        var away = parts.Mesh.Sites.Where(site => !site.IsSelf && site.State is not (SiteState.Up or SiteState.Draining))
            .Select(site => site.Name).Intersect(state.Others.Select(other => other.Site)).ToArray();
        await Scheduling.Yield();
        await links.Turn.WaitAsync();
        try
        {
            await links.ForgetAsync();
            parts.Tell("left the mesh");
            return away;
        }
        finally
        {
            links.Turn.Release();
        }
    }

    /// <summary>Lets another site leave. The response is sent before the link ends.</summary>
    public ReadOnlyMemory<byte>? HandleLeave(string from)
    {
        _ = RemoveSoonAsync();
        return ReadOnlyMemory<byte>.Empty;

        async Task RemoveSoonAsync()
        {
            await Task.Delay(TimeSpan.FromMilliseconds(Bounds.MemberTickMs), parts.Time);
            try
            {
                await RemoveAsync(from, "");
            }
            catch (IOException e)
            {
                parts.Warn($"{from} has left, and is still known here ({e.Message}): cheops sites remove {from}");
            }
        }
    }
}
