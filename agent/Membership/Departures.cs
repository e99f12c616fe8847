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
        var gone = KeysOf(state, name, key);
        if (gone.Length == 0 || (key.Length > 0 && gone.Length > 1)) return false;
        if (key.Length == 0) await parts.Mesh.ReachAllAsync([name]);
        var site = (state.Catalog.Of(gone[0]) ?? state.Heard.Of(gone[0]))?.Site ?? name;

        // A removal makes its name a proven one. A machine that only claims the name of a site of CHEOPS_PEERS must not shut that one out.
        if (state.Catalog.Of(gone[0]) is null && parts.Named().Contains(site, StringComparer.OrdinalIgnoreCase))
            site = $"key-{gone[0][..8]}";
        await EndAsync(state, [.. gone.Select(one => kept.Sign(state, DeedKind.Removed, one, site))]);
        parts.Tell(
            key.Length == 0
                ? $"{name} was removed"
                : $"the machine with the key {gone[0][..8]}, which had joined as {name}, was removed");
        return true;
    }

    /// <summary>Why this site may not remove a site; null when it may. Its removal would count nowhere else, and only cut it off.</summary>
    /// <param name="name">The site.</param>
    /// <param name="key">As for <see cref="RemoveAsync"/>.</param>
    /// <param name="isStolen">Whether the site is stolen, so that its own settings say nothing.</param>
    public string? WhyNotRemover(string name, string key, bool isStolen)
    {
        var isUp = parts.Mesh.Sites.Any(site => site.Name == name && site.State is SiteState.Up or SiteState.Draining);
        var admins = parts.Mesh.Policy.Admins;

        // The settings of a site of CHEOPS_PEERS are not known here.
        var mayRemove = kept.State is { } state && KeysOf(state, name, key) is [_, ..] keys
            ? keys.All(one => IsEndedElsewhere(state, one, isStolen)) || IsAdminOver(state, name, isStolen, isUp)
            : !isUp || isStolen || admins is null || admins.Contains(parts.Site) || !admins.Contains(name);
        return mayRemove ? null
            : $"{parts.Site} is not an admin site (CHEOPS_ADMINS), so nothing was changed. Run the command at an admin site. "
                + $"If none is left, add {parts.Site} to CHEOPS_ADMINS at each site";
    }

    // Any site may accept what another has signed, and may end a machine that it does not link anyway.
    private static bool IsEndedElsewhere(MemberState state, string key, bool isStolen) => isStolen
        ? !state.Distrust.IsStolen(key) && state.Heard.Deeds.Any(one => one.Kind == DeedKind.Stolen && one.Key == key)
        : state.Catalog.Of(key) is null || state.Heard.RemovalOf(key) is not null;

    private bool IsAdminOver(MemberState state, string name, bool isStolen, bool isUp)
    {
        var policy = parts.Mesh.Policy;
        var isLast = policy.Admins is null && (isStolen || !isUp) && state.Others.All(one => one.Site == name);

        // A third site with the defaults makes no shop the admin of its office.
        var isOutranked = !isStolen && policy.Narrows && policy.Admins?.Contains(parts.Site) != true && kept.Honours(name)
            && kept.NotHonouredBy(state).Contains(name);
        return (kept.IsAdmin(state, policy) || isLast) && !isOutranked;
    }

    /// <summary>What a stolen site has done to the membership; null when no member is or was called so.</summary>
    /// <param name="name">The site.</param>
    /// <param name="key">As for <see cref="RemoveAsync"/>.</param>
    /// <exception cref="JoinException">The name alone does not say which machine is meant.</exception>
    public TheftReview? Review(string name, string key)
    {
        if (kept.State is not { } state || Array.FindAll(KeysOf(state, name, key), state.Catalog.Knows) is not [_, ..] keys) return null;

        // Earlier boxes of that name were not stolen.
        if (state.Catalog.RemovalOf(keys[0]) is not null) keys = [keys.MaxBy(one => state.Catalog.RemovalOf(one)!.At)!];
        var former = state.Catalog.Removed
            .Where(one => one.By != one.Site && SiteNames.AreSame(one.Site, name) && state.Distrust.IsStolen(one.Key))
            .MaxBy(static one => one.At);
        if (key.Length == 0 && former is not null && state.Catalog.Of(keys[0]) is not null)
            throw new JoinException(
                $"a new machine has the name of the stolen {name}, so nothing was changed. "
                    + $"Add --key {former.Key[..8]} for the stolen machine, or --key {keys[0][..8]} if the new one is stolen too",
                isFinal: true);
        return key.Length > 0 && keys.Length > 1 ? null : new(state, parts.Mesh.Policy, keys);
    }

    /// <summary>Removes a stolen site, and suspends the members that it alone has admitted, except those that are kept.</summary>
    /// <exception cref="IOException">It cannot be stored.</exception>
    public async Task ShutOutAsync(TheftReview review, IReadOnlyCollection<SiteEntry> staying)
    {
        var state = kept.State ?? throw new IOException($"{parts.Site} has left the mesh");
        await EndAsync(state, [.. kept.Sign(state, review, staying)]);
    }

    // A key that is removed already is signed for again: other sites may honour this one, and not the one that removed it.
    private static string[] KeysOf(MemberState state, string name, string key)
    {
        var entries = key.Length > 0 ? state.Others.Concat(state.Heard.Members.Where(state.IsStranger)) : state.Others;
        string[] keys = [.. entries.Where(one => IsMeant(one.Site, one.Key)).Select(one => one.Key)];
        return keys.Length > 0 ? keys :
        [
            .. state.Catalog.Removed.Where(one => one.By != one.Site && IsMeant(one.Site, one.Key) && Deed.IsKey(one.Key))
                .Select(one => one.Key),
        ];

        bool IsMeant(string site, string whole) => SiteNames.AreSame(site, name) && whole.StartsWith(key, StringComparison.Ordinal);
    }

    private async Task EndAsync(MemberState state, Deed[] deeds)
    {
        var up = state.Others.Where(other => deeds.Any(deed => deed.Key == other.Key)
                && parts.Mesh.Sites.Any(one => one.Name == other.Site && one.IsOccasional && one.Through.Length > 0))
            .Concat(kept.UpNow(state)).ToArray();
        var news = Catalog.Unjudged.With(deeds);
        var members = kept.Learn(news).Catalog;
        foreach (var deed in deeds) news = members.RemovalOf(deed.Key) is { } mark ? news.Without(mark) : news;

        // Also the site itself, while its link is still there.
        await Task.WhenAll(up.Select(other => talk.News.TellAsync(other.Site, news, compares: false)));
        await links.StepAsync();
    }

    /// <summary>
    /// Leaves the mesh. First this site's groups let it go, so that the others have what only it had; then it tells its neighbours
    /// with a signature, which all others hear in time; then all is forgotten here.
    /// </summary>
    /// <param name="leaveGroups">Takes this site out of its groups; returns the obstacle, or nothing.</param>
    /// <param name="evenIfAlone">Whether it is forgotten here also when no other site can be notified, or a group cannot decide.</param>
    /// <returns>The sites that are unreachable, and learn of it when they are back.</returns>
    /// <exception cref="JoinException">No site could be notified, or a group does not let it go.</exception>
    public async Task<string[]> LeaveAsync(Func<Task<string>> leaveGroups, bool evenIfAlone)
    {
        if (kept.State is not { } state) throw new JoinException("this site is not in a mesh of invited sites", isFinal: true);
        var why = await leaveGroups();
        if (why.Length > 0 && !evenIfAlone)
            throw new JoinException(
                $"groups still need this site ({why}). Retry later, or add --force to leave anyway", isFinal: false);

        // All are told, since a released agent would pass the removal on without the signature.
        byte[] farewell = [.. kept.Sign(kept.State ?? state, DeedKind.Left, state.Own.Key, parts.Site).Written];
        var failures = await Task.WhenAll(kept.UpNow(state).Select(other => TellLeftAsync(other.Site, farewell)));
        var isTold = !state.Others.Any() || failures.Contains("");
        why = failures.LastOrDefault("all are down");
        if (!isTold && !evenIfAlone)
            throw new JoinException(
                $"no other site can be notified ({why}). Retry later, or add --force "
                    + $"and run 'cheops sites remove {parts.Site}' at another site",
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

    private async Task<string> TellLeftAsync(string other, byte[] farewell)
    {
        try
        {
            var response = await parts.CallAsync(other, MemberCalls.LeavePath, farewell);
            return response.Status == 200 && response.Body.IsEmpty ? "" : $"{other} responded with {response.Status}";
        }
        catch (IOException e)
        {
            return $"{other}: {e.Message}";
        }
    }

    /// <summary>
    /// Lets another site leave. A released agent signs nothing: its link proves its wish, and this site removes it. The response is sent
    /// before the link ends.
    /// </summary>
    public ReadOnlyMemory<byte>? HandleLeave(string from, ReadOnlyMemory<byte> request)
    {
        if (kept.State?.Other(from) is not { } leaver) return null;
        var farewell = Deed.Read(request);
        if (!request.IsEmpty && (farewell is not { Kind: DeedKind.Left } || farewell.Key != leaver.Key || !farewell.IsSignedBy(leaver)))
            return null;
        _ = RemoveSoonAsync();
        return ReadOnlyMemory<byte>.Empty;

        async Task RemoveSoonAsync()
        {
            await Task.Delay(TimeSpan.FromMilliseconds(Bounds.MemberTickMs), parts.Time);
            try
            {
                if (kept.State is not { } state) return;
                await EndAsync(state, [farewell ?? kept.Sign(state, DeedKind.Removed, leaver.Key, from)]);
                parts.Tell($"{from} has left");
            }
            catch (IOException e)
            {
                parts.Warn($"{from} has left, but could not be removed here ({e.Message}). Run 'cheops sites remove {from}'");
            }
        }
    }
}
