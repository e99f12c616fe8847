using Cheops.Agent.Fleets;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>A fleet's changes for the deletions of groups and other fleets. A place is one in the order of an epoch's author.</summary>
/// <remarks>
/// Only the changes of resources that a site has count: a cascade destroys nothing of a resource that is still to be created.
/// No site knows how far the others are, so each of them may have any change left.
/// </remarks>
internal sealed class FleetChangeLog(string self, Fleet fleet, FleetParts parts) : IChangeLog
{
    /// <inheritdoc/>
    public GroupId Id { get; } = HeldReplica.GroupOf(fleet.Name);

    /// <inheritdoc/>
    public string Name => $"the fleet {fleet.Name}";

    private Edition? Newest => fleet.Editions.Find(fleet.Head.Newest.Root);

    /// <inheritdoc/>
    public bool Reaches(string site) => site == fleet.Head.Author || fleet.Matches(site);

    /// <inheritdoc/>
    public LeftChange? FindLeft(string service, Func<IEnumerable<LeftChange>, LeftChange?> choose)
    {
        var head = fleet.Head;
        if (head.Service != service || !fleet.HoldsPaths || fleet.Author is not null || fleet.Ending.IsDue) return null;
        var allowed = fleet.Follower.IsInWindow ? head.EditionFor(self, parts.Labels.Of(self)) : default;
        if (fleet.Follower.Progress.Edition.IsAfter(allowed)) allowed = fleet.Follower.Progress.Edition;

        var hasFailed = fleet.Follower.Progress.State == FollowState.Failed;
        var isHeld = head.Halt != Halt.None || head.Settings.IsPaused || head.Settings.IsPinned(self) || !fleet.Follower.IsInWindow;
        var later = head.Newest.IsAfter(allowed) ? LeftIn(head.Newest, hasFailed || isHeld) : [];
        return choose(LeftIn(allowed, hasFailed).Concat(later.Select(static change => change with { FollowsOtherSites = true })));
    }

    /// <inheritdoc/>
    public IEnumerable<OperationView>? LeftAt(string service, IReadOnlyList<string>? sites) => fleet.Head.Service != service
        ? []
        : fleet.Holdings.All.Where(static held => held.Exists && held.Entry.Changed != held.Entry.Created)
            .OrderByDescending(static held => held.Entry.Changed)
            .Select(held => ViewOf(held, held.Entry.Changed, 0, sites ?? [])).OfType<OperationView>();

    /// <inheritdoc/>
    /// <remarks>Each deletion would read every content from the disk.</remarks>
    public Task<Operation?> TryReadAsync(OperationView change) => Task.FromResult<Operation?>(null);

    /// <inheritdoc/>
    public IReadOnlyList<LogPlace> PlacesOf(IReadOnlyList<OperationView>? changes) => changes is null
        ? [new(fleet.Head.Newest.Epoch.Count, long.MaxValue), new(fleet.Head.Stable.Epoch.Count, long.MaxValue)]
        : [new((fleet.Author?.Head.Epoch ?? fleet.Follower.Progress.Edition.Epoch).Count, changes.Max(static one => one.Position))];

    /// <inheritdoc/>
    /// <remarks>
    /// What an author has not signed before another takes the fleet is a conflict, and no site executes it. A site that has never begun an
    /// edition has nothing of the fleet to lose.
    /// </remarks>
    public bool HasReceived(IReadOnlyList<LogPlace> places) => fleet.Author is not null || !fleet.HoldsPaths || fleet.Ending.IsDue
        || (Newest is { Ancestry: var ancestry } && places.All(place => fleet.Head.Epoch.Count > place.Writer
            || (fleet.Head.Epoch.Count == place.Writer && ancestry.Any(written => written.Place >= place.Number))));

    /// <inheritdoc/>
    /// <remarks>A site hears its neighbours' heads without asking. Those say nothing of the author's draft.</remarks>
    public Task<IReadOnlyList<LogPlace>> AskForEndAsync(string? site, CancellationToken cancellation) =>
        site is null && fleet.HasHeardNeighbours
            ? Task.FromResult<IReadOnlyList<LogPlace>>([])
            : Task.FromException<IReadOnlyList<LogPlace>>(new IOException($"the end of {Name} is not known here"));

    private IEnumerable<LeftChange> LeftIn(EditionName name, bool isStopped)
    {
        // An edition has no times. It is signed a moment after its last write, and its stamp is in seconds.
        var (count, writtenUnixMs) = (0, (name.Stamp * 1000) - Author.QuietMs - Bounds.HeartbeatMs);
        foreach (var entry in fleet.Editions.Find(name.Root)?.Entries ?? [])
        {
            if (fleet.Holdings.Find(entry.Id) is not { Exists: true } held || held.IsAt(entry)) continue;
            if (ViewOf(held, entry.Changed, writtenUnixMs, [self]) is not { } view) continue;
            var content = count++ < Bounds.EarlierReadMax ? FleetContent.Decode(fleet.Editions.Read(entry.Content)) : null;

            // An edition's steps have one order that no position shows, so each counts as being behind all others.
            yield return new(view, content?.Create, new(name.Epoch.Count, entry.Changed), long.MaxValue)
            {
                Fleet = fleet.Name,
                IsStopped = isStopped,
            };
        }
    }

    private OperationView? ViewOf(Holding held, long place, long atUnixMs, IReadOnlyList<string> sites)
    {
        if (HeldReplica.TryRead(held)?.Record is not { } record) return null;
        var change = new Operation
        {
            Id = record.CreatedBy,
            Kind = OperationKind.Update,
            Operator = Operation.OfFleet,
            Origin = fleet.Head.Author,
            Replicant = record.Key,
            Resource = record.Resource,
            Method = "PUT",
            Target = record.Key.ItemPath(),
            AtUnixMs = atUnixMs,
        };
        return new(change, place, change.Origin, [.. sites]) { Decision = Decision.Accepted };
    }
}
