using System.Buffers.Binary;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Fleets;
using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Replication.Execution;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Watching;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Settings;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>Composes the fleets of one site with replication's means. It has no other logic.</summary>
internal sealed class SiteFleets : IEditionComparer
{
    private readonly ProtocolParts _shared;
    private readonly FleetRecords _records;
    private readonly AuthorWrites _writes;

    public SiteFleets(
        ProtocolParts shared, FleetSurroundings around, ReplicaRepairer repairer, DirectSender sender, WriteObserver observer,
        BroadWrites broad, Func<string, DriftMode> driftOf, Action<string> warn, bool hasBegunEmpty, bool isCopy)
    {
        var (context, instance) = (shared.Context, shared.Instance);
        (_shared, _records) = (shared, new(context, shared.Index, shared.Journal));
        var book = new WriterBook(context, shared.Blobs, broad, new(context, repairer));
        var capture = new ContentCapture(context, shared.Index, instance, shared.Blobs, _records, observer, book);
        _writes = new(context, instance, shared.Executor, sender, _records, capture, isCopy);
        var requests = new FollowerRequests(context, instance, shared.Executor);
        var following = new FollowerParts(
            context.Site, new(context, instance, sender, _records), requests, repairer,
            new(context, instance, sender, new(context, instance, sender)));
        Site = _records.Site = new(new()
        {
            Trust = around.Trust,
            Links = new MeshFleetLinks(context.Mesh, context.Deadlines, around.IsMetered),
            Resources = new FleetResources(
                context, instance, shared.Executor, following, sender, _records, _writes, new(context, instance), broad,
                new(context.Site, _records, shared.Runs.OtherGroups)),
            Contents = new FleetContents(context, shared.Index),
            Labels = around.Labels,
            Files = around.Files,
            Time = context.Time,
            Random = () => BinaryPrimitives.ReadInt64LittleEndian(instance.Operations.Random()),
            DriftOf = driftOf,
            HasBegunEmpty = hasBegunEmpty,
            IsCopy = isCopy,
            Tell = around.Tell,
            Warn = warn,
            RaiseIncident = summary => context.Events.Publish(new DataDamaged(summary)),
            Closing = context.Closing,
        });
        Commands = new(Site);
        Service = new FleetService(Site.Parts, new(Site, Commands), context.Mesh);
    }

    public FleetSite Site { get; }

    public FleetCommands Commands { get; }

    public IAgentService Service { get; }

    /// <summary>The fleets' changes, for the deletions of groups and other fleets.</summary>
    public IEnumerable<IChangeLog> Logs() => Site.All.Select(fleet => new FleetChangeLog(_shared.Context.Site, fleet, Site.Parts));

    /// <inheritdoc cref="FleetRecords.IsReleased"/>
    public bool IsReleased(ReplicantKey key) => _records.IsReleased(key);

    /// <inheritdoc/>
    public IStandingStep WorkloadStep => field ??= new WorkloadStep(Site);

    /// <inheritdoc cref="DriftWatch.NoteOwnFields"/>
    public void NoteOwnFields(ReplicantRecord record, bool areAccepted) =>
        _records.FleetOf(record)?.Follower.Drift.NoteOwnFields(_records.AddressOf(record.Key), areAccepted);

    public OperatorPolicy PolicyBeside(IReplicationProtocol protocol) =>
        new FleetPolicy(
            _shared.Context.Site, protocol, _records, new(_shared.Instance.Naming), new(_shared.Context, _records),
            new(_shared.Context, _records, _writes), new(_shared.Context, _shared.Instance, sendsRequest: false));

    /// <inheritdoc/>
    public void Notice(ReplicantRecord record, bool isSuspect)
    {
        if (!_records.IsAbandoned(record)) _records.FleetOf(record)?.Follower.Drift.Notice(_records.AddressOf(record.Key), isSuspect);
    }
}
