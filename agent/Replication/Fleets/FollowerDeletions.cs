using Cheops.Agent.Fleets.State;
using Cheops.Agent.Replication.Execution.Ordering;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>Keeps a follower's deletion behind the earlier changes of this site's groups and other fleets.</summary>
internal sealed class FollowerDeletions(string site, FleetRecords records, CrossGroupWaits waits)
{
    /// <summary>Why a resource is not to be deleted yet; null when it is.</summary>
    public async Task<string?> WhyWaitingAsync(Head head, Holding held, DecodedOperation deletion)
    {
        if (records.Site.Find(head.Name) is not { } fleet) return null;

        // An author of an earlier release writes no notes. Its deletions were made before their edition was signed.
        var edition = fleet.Follower.Progress.Edition;
        var place = fleet.Editions.Find(edition.Root)?.Deletions.LastOrDefault(one => one.Id == held.Id)?.At.Place;
        var note = (place is null ? null : DeletionNote.Of(head.DeletionNotes, place.Value)) ?? new(0, edition.Stamp * 1000, "");

        // Each attempt is a request with a new id, and the wait needs one id.
        var request = deletion.Following(LogMark.ParseAll(note.Marks)) with
        {
            Id = HeldReplica.Of(held).Record.CreatedBy,
            Origin = head.Author,
            AtUnixMs = note.AtUnixMs,
        };
        var view = new OperationView(request, 0, head.Author, [site]) { Decision = Decision.Accepted };
        return await waits.WhyWaitingAsync(HeldReplica.GroupOf(head.Name), view, request) is { } reason
            ? $"its deletion waits: {reason}"
            : null;
    }
}
