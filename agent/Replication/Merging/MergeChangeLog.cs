using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Steps;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Merging;

/// <summary>A mergeable group's changes for the deletions of other groups. A place is a <see cref="Dot"/>.</summary>
internal sealed class MergeChangeLog(MergeGroup group, MergeBacklog backlog, StepRunner runner) : GroupLog(group)
{
    /// <inheritdoc/>
    public override LeftChange? FindLeft(string service, Func<IEnumerable<LeftChange>, LeftChange?> choose) =>
        group.Store.Read(() => choose(runner.Left(service)));

    /// <inheritdoc/>
    /// <remarks>Each start of a site is a writer, so only the writers of open changes are named.</remarks>
    public override IReadOnlyList<LogPlace> PlacesOf(IReadOnlyList<OperationView>? changes) => group.Store.Read(() =>
        PlacesIn((changes is null ? backlog.OpenDots() : changes.Select(change => backlog.Locate(change.Id)?.Change.Dot).OfType<Dot>())
            .Aggregate(VersionVector.Empty, static (all, dot) => all.With(dot))));

    /// <inheritdoc/>
    public override bool HasReceived(IReadOnlyList<LogPlace> places) =>
        group.Store.Read(() => group.Store.LongTransaction is null && places.All(place => group.Store.Seen[place.Writer] >= place.Number));

    /// <inheritdoc/>
    public override async Task<IReadOnlyList<LogPlace>> AskForEndAsync(string? site, CancellationToken cancellation)
    {
        var asked = group.Store.Read(() => group.Peers.Where(peer => group.RemainingSites.Contains(peer.Site)
            && (site is null ? group.Routes.To(peer.Site) is null : peer.Site == site)).ToList());
        if (asked.Count == 0) return [];

        var end = (VersionVector?)null;
        foreach (var peer in asked.Where(static peer => peer.IsReachable))
        {
            var question = peer.AskAsync();
            await question.OrCancelled(cancellation);
            end = (await question).With(end ?? VersionVector.Empty);
        }

        return PlacesIn(end ?? throw new IOException("no other site of the group is up"));
    }

    private static LogPlace[] PlacesIn(VersionVector vector) => [.. vector.Dots.Select(static dot => new LogPlace(dot.Writer, dot.Number))];
}
