using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Fleets.State;
using Cheops.Proto;

namespace Cheops.Agent.Fleets;

/// <summary>Carries out <c>cheops fleets delete</c> at the author, in the fleet's turn.</summary>
internal sealed class FleetDeletion(FleetParts parts, Author author)
{
    /// <summary>Whether nothing is lost with a fleet: it has no resource and no override, and no site may still have one.</summary>
    public static bool IsEmpty(Author author)
    {
        var (draft, stable) = (author.Snapshot(), author.Review.Stable);
        return draft.Overrides.IsEmpty && !draft.Entries.Any(IsResource) && !author.IsUnsettled
            && (author.Waves.Sites(author.Head).Count == 0
                || (author is { HasUnsigned: false, Head.IsStable: true } && !stable.Entries.Any(IsResource)));
    }

    /// <exception cref="FleetException">The request does not say what becomes of the resources, or a pin is in the way.</exception>
    public FleetChangedResponse Run(FleetChangeRequest request)
    {
        var (head, isEmpty, draft) = (author.Head, IsEmpty(author), author.Snapshot());
        var sites = author.Waves.Sites(head).ConvertAll(static site => site.Name);
        var resources = draft.Entries.Concat(author.Review.Stable.Entries).Where(IsResource).DistinctBy(static entry => entry.Address)
            .ToList();
        var where = $"at {Plural.Of(sites.Count, "site")} and at {parts.Site}";
        if (request.Resources is not (FleetChangeRequest.Keep or FleetChangeRequest.Remove) && (request.Resources is not null || !isEmpty))
        {
            throw new FleetException(
                422, $"the fleet {head.Name} has {Plural.Of(resources.Count, "resource")} and "
                    + $"{Plural.Of(draft.Overrides.Length, "override")}. "
                    + $"Add --keep to leave the resources {where}, or --remove to delete them there");
        }

        var removes = request.Resources is null ? AreAllDeletedByUsers(head) : request.Resources == FleetChangeRequest.Remove;
        if (removes && sites.FindAll(head.Settings.IsPinned) is [_, ..] pinned)
        {
            throw new FleetException(
                409, $"the removal would reach pinned sites too ({SettingCommands.Some(pinned)}). "
                    + $"Run 'cheops fleets unpin {head.Name} SITE' first");
        }

        var lasting = resources.Count(static entry => entry.Is(EntryMarks.Lasting));
        var effect = isEmpty
                ? $"it is empty, and has {Plural.Of(sites.Count, "site")}. "
                    + $"They {(removes ? "delete" : "keep")} what they may still have of it"
            : !removes ? $"its {Plural.Of(resources.Count, "resource")} will stay {where}, as their own"
            : $"{Plural.Of(resources.Count - lasting, "resource")} will be deleted {where}, without waves"
                + (lasting > 0 ? $". {lasting} with data or other resources will stay" : "");
        var response = new FleetChangedResponse
        {
            IsDone = isEmpty || !request.DryRun,
            Sites = sites.Count,
            Warnings = removes && !isEmpty ? SettingCommands.OfEarlier(parts, sites, "They keep the resources until then") : [],
        };
        response.Changes = [$"the fleet {head.Name} {(response.IsDone ? "is" : "would be")} deleted: {effect}"];
        if (response.IsDone) author.End(removes);
        return response;
    }

    // A site that was down may still have what users have deleted. But a fleet may also be empty because a take has lost its editions.
    // And a pinned site still runs what the others have deleted.
    private bool AreAllDeletedByUsers(Head head) => head is { Epoch.IsFounding: true, Settings.Pins: [] }
        && author.Waves.Sites(head).TrueForAll(static site => site.State != FollowState.Differs);

    private static bool IsResource(Entry entry) => entry.Removed == 0 && !entry.Is(EntryMarks.Brought);
}
