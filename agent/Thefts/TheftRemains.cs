using Cheops.Agent.Fleets;
using Cheops.Agent.Membership.State;
using Cheops.Proto;

namespace Cheops.Agent.Thefts;

/// <summary>Words what a person has to do after a theft.</summary>
/// <param name="parts">This site.</param>
/// <param name="stolen">The stolen site.</param>
/// <param name="plan">Null for a site of <c>CHEOPS_PEERS</c>.</param>
/// <param name="survey">What the sites have reported.</param>
internal sealed class TheftRemains(TheftParts parts, string stolen, TheftPlan? plan, TheftSurvey survey)
{
    /// <summary>Most sites that one sentence names.</summary>
    private const int NamedMax = 8;

    /// <summary>The resources of replicants and fleets whose contents the thief may know.</summary>
    public string[] Resources =>
    [
        .. survey.Reports.Values.SelectMany(static one => one.Resources).Concat(KnownFleets.SelectMany(ResourcesOf))
            .Distinct().Order(StringComparer.Ordinal),
    ];

    // An admin has every fleet. A thief may also have labelled a box to get one.
    private IEnumerable<Fleet> KnownFleets => plan is null ? [] : parts.Fleets()?.Site.All.Where(fleet =>
        parts.Mesh.Policy.Honours(stolen, isProven: true) || fleet.Matches(stolen)
        || plan.Unlinked.Any(one => fleet.Matches(one.Site)) || plan.SuspendedLabels.Any(one => one.Include(fleet.Head.Labels))) ?? [];

    public IEnumerable<string> Steps()
    {
        yield return $"Rotate every secret that {stolen} knew: those in its resources, keys that sites share, its stand-ins' credentials, "
            + "and the tokens of users whose requests were sent to it. "
            + (survey.Gaps.Length > 0 ? "First close the gaps: those sites may pass new secrets on" : "Then review the audit logs");
        if (KnownFleets.Select(static one => one.Name).ToArray() is [_, ..] fleets)
            yield return $"{stolen} could read these fleets: {string.Join(", ", fleets)}";
        if (survey.Reports.Where(static one => one.Value.IsCut).Select(static one => one.Key).ToArray() is [_, ..] cut)
            yield return $"Only {TheftCalls.ResourcesMax} resources are listed of {Names(cut)}. 'cheops replicants' there has all";
        if (survey.Reports.Values.Any(static one => one.Resources.Length > 0))
            yield return $"For each replicant, run 'cheops replicants remove-site PATH {stolen} --keep-replica', and give it another site "
                + "with 'add-site'. Then run 'cheops replicants check'";
        foreach (var setting in survey.Reports.SelectMany(one => one.Value.Settings.Select(name => new[] { name, one.Key }))
            .GroupBy(static pair => pair[0], static pair => pair[1]))
        {
            yield return $"Delete {stolen} from {setting.Key} at {Names(setting)}, unless a new machine is to have its name and rights";
        }

        foreach (var step in plan is null ? [] : StepsOfMembers(plan.Review)) yield return step;
    }

    private IEnumerable<string> StepsOfMembers(TheftReview review)
    {
        var state = parts.Members.State!;
        if (plan!.Unlinked.Any(review.MayKeep) || plan.SuspendedLabels.Any())
            yield return "To keep what is suspended, repeat the command with --keep. Remove the other suspended sites";
        if (review.Removed.Select(static one => one.Site).Where(site => !state.Catalog.Called(site).Any()).ToArray() is [_, ..] removed)
            yield return $"{stolen} has removed {Names(removed)}. Invite those again that should be members";

        // The first site has no inviter. A thief's box can claim the same.
        var first = review.Unsigned.Where(static one => one.Facts.AdmittedBy.Length == 0).ToArray();
        if (review.Unsigned.Except(first.Length == 1 ? first : []).Select(static one => one.Site).ToArray() is [_, ..] unsigned)
            yield return $"Nobody has signed the admission of {Names(unsigned)}. Remove those that you do not know";
        foreach (var step in StepsOfInvitation(state, review)) yield return step;
    }

    // The disk has the line with which the site has joined, and the thief may have started boxes with it.
    private IEnumerable<string> StepsOfInvitation(MemberState state, TheftReview review)
    {
        var joined = state.Heard.Deeds.Where(static one => one is { Kind: DeedKind.Invited, Details: [_, _] }).ToArray();
        if (joined.FirstOrDefault(one => review.IsStolen(one.Key)) is not { } own) yield break;
        var inviter = state.Heard.Of(own.Signer)?.Site ?? "its inviter";
        yield return $"The disk of {stolen} has an invitation for many sites, which {inviter} closes. Issue a new one for the image";
        var later = joined.Where(one => one.Details[0] == own.Details[0] && one.At > own.At && state.Catalog.Of(one.Key) is not null);
        if (later.OrderByDescending(static one => one.At).Select(static one => one.Site).ToArray() is [_, ..] sites)
            yield return $"These sites have joined with that invitation since, the latest first: {Names(sites)}. "
                + "Remove any that you do not know";
    }

    private static IEnumerable<string> ResourcesOf(Fleet fleet) =>
        (fleet.Author?.Snapshot() ?? fleet.Editions.Outline(fleet.Head.Newest.Root))?.Entries
            .Select(entry => $"{fleet.Head.Service} {Printable.Line(entry.Address)}") ?? [];

    private static string Names(IEnumerable<string> sites) => sites.ToArray() is var all && all.Length > NamedMax
        ? $"{string.Join(", ", all[..NamedMax])} and {Plural.Of(all.Length - NamedMax, "other site")}"
        : string.Join(", ", all);
}
