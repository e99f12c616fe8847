using Cheops.Agent.Fleets;
using Cheops.Agent.Membership.State;
using Cheops.Proto;

namespace Cheops.Agent.Thefts;

/// <summary>Words what a person has to do after a theft.</summary>
/// <param name="parts">This site.</param>
/// <param name="stolen">The stolen site.</param>
/// <param name="plan">Null for a site of <c>CHEOPS_PEERS</c>.</param>
/// <param name="survey">What the sites have reported.</param>
/// <param name="unheard">The neighbours whose labels and editions this site has not got before the list.</param>
internal sealed class TheftRemains(TheftParts parts, string stolen, TheftPlan? plan, TheftSurvey survey, string[] unheard)
{
    /// <summary>Most sites that one sentence names.</summary>
    private const int NamedMax = 8;

    /// <summary>The resources of replicants and fleets whose contents the thief may know.</summary>
    public string[] Resources =>
    [
        .. survey.Reports.Values.SelectMany(static one => one.Resources).Concat(KnownFleets.SelectMany(ResourcesOf))
            .Distinct().Order(StringComparer.Ordinal),
    ];

    // An admin has every fleet. A thief may also have labelled a box to get one. A site keeps the resources when it loses its labels.
    private IEnumerable<Fleet> KnownFleets => plan is null ? [] : parts.Fleets()?.Site.Living.Where(fleet =>
        parts.Mesh.Policy.Honours(stolen, isProven: true) || fleet.Matches(stolen)
        || (parts.Labels.MayHaveChanged(stolen) && parts.Labels.Of(stolen).IsEmpty)
        || plan.Unlinked.Any(one => fleet.Matches(one.Site)) || plan.SuspendedLabels.Any(fleet.Head.Matches)) ?? [];

    /// <summary>The steps, each without its last full stop.</summary>
    /// <param name="taken">The fleets that this site takes.</param>
    public IEnumerable<string> Steps(string[] taken)
    {
        foreach (var step in plan is null ? [] : StepsOfMembers(plan.Review)) yield return step;
        yield return $"Rotate every secret that {stolen} knew: those in its resources, keys that sites share, its stand-ins' credentials, "
            + "and the tokens of users whose requests were sent to it. "
            + (survey.Gaps.Length > 0 ? "First close the gaps: those sites may pass new secrets on"
                : survey.Unconfirmed.Count > 0
                    ? "First repeat this command until every site has confirmed: the others may pass new secrets on"
                : "Then review the audit logs");
        foreach (var step in StepsOfFleets()) yield return step;
        if (survey.Reports.Where(static one => one.Value.IsCut).Select(static one => one.Key).ToArray() is [_, ..] cut)
            yield return $"Only {TheftCalls.ResourcesMax} resources are listed of {Names(cut)}. 'cheops replicants' there has all";
        if (survey.Reports.Values.Any(static one => one.Resources.Length > 0))
            yield return $"For each replicant, run 'cheops replicants remove-site PATH {stolen} --keep-replica', and give it another site "
                + $"with 'add-site'. Then run 'cheops replicants check'. Review those of &~, which {stolen} can change through any "
                + "site that has not heard of the theft";
        foreach (var setting in survey.Reports.SelectMany(one => one.Value.Settings.Select(name => new[] { name, one.Key }))
            .GroupBy(static pair => pair[0], static pair => pair[1]))
        {
            yield return $"Delete {stolen} from {setting.Key} at {Names(setting)}, unless a new machine is to have its name and rights";
        }

        foreach (var (site, report) in survey.Reports)
        {
            // After a take, a site reports the stolen head until it hears the new one.
            var followed = parts.Fleets()?.Site.All.Where(one => !one.IsStolen && one.Matches(site)).Select(static one => one.Name) ?? [];
            foreach (var fleet in report.Fleets.Except(taken).Except(followed))
                yield return $"{site} has a fleet {fleet} from {stolen}, and follows it no further. Review or delete its resources there";
        }
    }

    private IEnumerable<string> StepsOfFleets()
    {
        var known = KnownFleets.Select(static one => one.Name).ToArray();
        if (known.Length > 0) yield return $"{stolen} could read these fleets: {string.Join(", ", known)}";
        var others = parts.Fleets()?.Site.Living.Select(static one => one.Name).Except(known).ToArray();
        if (others is [_, ..] && parts.Labels.MayHaveChanged(stolen))
            yield return $"{stolen} may have had other labels. With those it may have read: {string.Join(", ", others)}";
    }

    private IEnumerable<string> StepsOfMembers(TheftReview review)
    {
        var state = parts.Members.State!;
        if (plan!.Unlinked.Any(review.MayKeep) || plan.SuspendedLabels.Any())
            yield return "To keep what is suspended, repeat the command with --keep. Remove the other suspended sites";
        if (unheard.Length > 0 && parts.Mesh.Policy.Honours(stolen, isProven: true))
            yield return $"{Names(unheard)} did not respond in time, so this site may lack the last labels and editions of {stolen}. "
                + "Check the labels and the fleets' resources";
        var expelled = review.Removed.Where(one => !state.Distrust.IsStolen(one.Key) && !state.Catalog.Called(one.Site).Any());
        if (expelled.Select(static one => one.Site).ToArray() is [_, ..] removed)
            yield return $"{stolen} has removed {Names(removed)}. Invite those again that should be members";
        var strangers = state.Strangers
            .Where(one => state.DeedsAbout(one.Key, DeedKind.Invited).Any(deed => plan.IsDistrusted(deed.Signer)));
        if (strangers.Select(static one => one.Site).ToArray() is [_, ..] invited)
            yield return $"{stolen} has also invited {Names(invited)}, which no site links that has heard of the theft";
        if (plan.Unlabelled.Length > 0)
            yield return $"{stolen} has removed the labels of {Names(plan.Unlabelled)}. Label those again that should follow a fleet";
        if (review.Unvouched.Select(static one => one.Site).ToArray() is [_, ..] unvouched)
            yield return $"No signatures show who has admitted {Names(unvouched)}. Remove those that you do not know";
        foreach (var step in StepsOfInvitation(state, review)) yield return step;
    }

    // The disk has the line with which the site has joined. The thief may have started boxes with it, and joined anew under this name.
    private IEnumerable<string> StepsOfInvitation(MemberState state, TheftReview review)
    {
        var joined = state.Heard.Deeds.Where(static one => one is { Kind: DeedKind.Invited, Details: [_, _] }).ToArray();
        if (joined.FirstOrDefault(one => review.IsStolen(one.Key)) is not { } own) yield break;
        var inviter = state.Heard.Of(own.Signer)?.Site ?? "its inviter";
        yield return $"The disk of {stolen} has an invitation for many sites, which {inviter} closes. Issue a new one for the image";

        var alike = joined.Where(one => one.Details[0] == own.Details[0]).OrderBy(static one => one.At);
        var later = alike.SkipWhile(one => one.Site != stolen).Where(one => one.Site != stolen && state.Catalog.Called(one.Site).Any());
        if (later.Reverse().DistinctBy(static one => one.Site).Select(static one => one.Site).ToArray() is [_, ..] sites)
            yield return $"The thief may have started boxes with it. These have joined since, the latest first: {Names(sites)}. "
                + "Before you rotate, remove with --stolen any that you do not know";
    }

    private static IEnumerable<string> ResourcesOf(Fleet fleet) =>
        (fleet.Author?.Snapshot() ?? fleet.Editions.Outline(fleet.Head.Newest.Root))?.Entries
            .Select(entry => $"{fleet.Head.Service} {Printable.Line(entry.Address)}") ?? [];

    private static string Names(IEnumerable<string> sites) => sites.ToArray() is var all && all.Length > NamedMax
        ? $"{string.Join(", ", all[..NamedMax])} and {Plural.Of(all.Length - NamedMax, "other site")}"
        : string.Join(", ", all);
}
