using Cheops.Agent.Mesh;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Membership.State;

/// <summary>Explains to a person where sites disagree on who is a member, and what to do.</summary>
internal static class Disagreements
{
    /// <summary>The setting that decides whose invitations and removals count here.</summary>
    public static string SettingOf(SitePolicy policy) =>
        policy is { Admins: null, Narrows: true } ? "CHEOPS_ADMINS is unset, so only sites that may write count" : "CHEOPS_ADMINS";

    /// <summary>Why a site of which this one has heard is no member here.</summary>
    public static string OfStranger(MemberState state, SiteEntry stranger, SitePolicy policy)
    {
        var (name, key) = (stranger.Site, stranger.Key[..8]);
        var deed = state.DeedsAbout(stranger.Key, DeedKind.Invited).FirstOrDefault();
        var removal = $"To remove it, run 'cheops sites remove {name} --key {key}'";
        if (deed is not null && state.Distrust.Has(deed.Signer) && !state.Catalog.Called(name).Any())
            return $"not linked here: only {state.Heard.Of(deed.Signer)!.Site} has invited it, which is stolen or suspended. "
                + $"If it is a site of yours, invite it at an admin site. {removal}";

        if (deed?.SharedInvitation is { } id
            && state.Heard.Deeds.Any(one => state.Distrust.IsStolen(one.Key) && one.SharedInvitation == id))
            return "not linked here: it has joined with a stolen site's invitation. "
                + $"If it is a site of yours, invite it by name. {removal}";

        var why = deed is null ? "its invitation is unsigned, as those of version 0.1.0 are"
            : state.Catalog.Of(deed.Signer) is { } inviter ? $"it was invited by {inviter.Site}, whose invitations are not accepted"
            : $"it was invited by a non-member that calls itself {state.Heard.Of(deed.Signer)!.Site}";
        return state.Catalog.Called(name).Any()
            ? $"another machine ({key}) has joined elsewhere as {name}, and is not linked here ({SettingOf(policy)}). {removal}"
            : $"not linked here: {why} ({SettingOf(policy)}). To link it, add its inviter to CHEOPS_ADMINS and reload, or invite it at "
                + $"an admin site. {removal}";
    }

    /// <summary>Why another site does not link with this one, which it has heard of.</summary>
    public static string OfRefusal(string site, string other) =>
        $"{other} does not accept the invitation of {site}. Add the inviter to CHEOPS_ADMINS at {other}, "
            + $"or run 'cheops invite {site}' at one of its admin sites and join with that line";

    /// <summary>That a member is suspended, and what to do; null when it is not.</summary>
    public static string? OfSuspension(MemberState state, SiteEntry member)
    {
        if (!state.Distrust.IsSuspended(member.Key)) return null;
        var stolen = state.Catalog.Removed.Where(one => state.Distrust.IsStolen(one.Key))
            .MaxBy(one => one.Site == TheftReview.InviterOf(member) ? long.MaxValue : one.At)?.Site ?? "SITE";
        return $"{member.Site} is suspended, since only a stolen site or its invitation vouches for it. At an admin site, keep it with "
            + $"'cheops sites remove {stolen} --stolen --keep {member.Site}', or end it with 'cheops sites remove {member.Site}'";
    }

    /// <summary>That a member counts as removed elsewhere; null when it does not.</summary>
    public static string? OfRemoval(MemberState state, SiteEntry member) => state.Heard.RemovalOf(member.Key) is not { } mark
        ? null
        : state.IsRemovedByThief(member.Key)
            ? $"the stolen {Shown.Of(mark.By)} has signed its removal. A site that heard that first needs "
                + "'cheops leave' and a new invitation"
        : $"its removal by {Shown.Of(mark.By)} is not accepted here (CHEOPS_ADMINS), but other sites may have unlinked it. "
            + $"To accept the removal, run '{(member.Key == state.Own.Key ? "cheops leave" : $"cheops sites remove {member.Site}")}'";

    /// <summary>The lines for the log after a change of the membership.</summary>
    public static void Report(MemberState before, MemberState after, SitePolicy policy, Action<string> warn, Action<string> tell)
    {
        if (!ReferenceEquals(before.Distrust, after.Distrust)) ReportThefts(before, after, warn, tell);
        foreach (var entry in after.Heard.Members)
        {
            if (after.Catalog.Of(entry.Key) is not { } member)
            {
                if (before.Heard.Of(entry.Key) is null && after.IsStranger(entry))
                    warn($"{entry.Site}: {OfStranger(after, entry, policy)}");
            }
            else if (before.Catalog.Of(entry.Key) is null && before.Heard.Of(entry.Key) is not null)
            {
                tell($"the invitation of {member.Site} is now accepted");
            }
            else if (OfRemoval(after, member) is { } removal && before.Heard.RemovalOf(entry.Key) is null)
            {
                warn($"{member.Site}: {removal}");
            }
        }
    }

    private static void ReportThefts(MemberState before, MemberState after, Action<string> warn, Action<string> tell)
    {
        var stolen = after.Catalog.Removed.Where(one => after.Distrust.IsStolen(one.Key) && !before.Distrust.IsStolen(one.Key));
        foreach (var site in stolen.Select(static one => one.Site).Distinct()) warn($"{site} is shut out as stolen");
        foreach (var member in after.Catalog.Members)
        {
            if (before.Distrust.IsSuspended(member.Key) == after.Distrust.IsSuspended(member.Key)) continue;
            if (OfSuspension(after, member) is { } suspension) warn(suspension);
            else tell($"{member.Site} is no longer suspended");
        }

        var wasOpen = before.Invitations.Where(static one => !one.IsClosed).Select(static one => one.Id).ToHashSet();
        foreach (var one in after.Invitations.Where(one => one.IsClosed && wasOpen.Contains(one.Id)))
            warn($"the invitation for {one.Site} is closed, since a thief may have it. Issue a new one with 'cheops invite'");
    }
}
