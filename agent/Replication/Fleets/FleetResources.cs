using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Cheops.Agent.Fleets;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Execution;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>This site's services for its fleets. Creates, repairs and deletions are the executor's, as for any other replica.</summary>
/// <remarks>
/// A container that a write only brings along is no replicant. A follower creates it if it is missing, and never changes it.
/// Of fleets that share a container, only the one that has written it first changes it at the followers.
/// </remarks>
internal sealed class FleetResources(
    ReplicationContext context, LocalInstance instance, OperationExecutor executor, FollowerParts parts, DirectSender sender,
    FleetRecords records, AuthorWrites writes, Adoption adoption, BroadWrites broad, FollowerDeletions order) : IFleetResources
{
    private readonly FollowerRequests _requests = parts.Requests;
    private readonly FollowedReplicas _replicas = parts.Replicas;
    private readonly ReplicaRepairer _repairer = parts.Repairer;

    // The resources whose create with all users' values was forbidden last.
    private readonly ConcurrentDictionary<long, bool> _refusedWhole = new();

    /// <inheritdoc/>
    public Task<StepResult> CreateAsync(Head head, Holding begun, ReadOnlyMemory<byte> content, bool overwrites) =>
        WithAsync(head, content, async copy =>
        {
            var create = CreateOf(copy, begun);
            var (key, kind) = (create.Replicant, create.ResourceProfile!);
            var owner = records.At(key);
            if (owner is not null && (owner.Group != HeldReplica.GroupOf(head.Name) || kind.IsContainer))
            {
                return kind.IsContainer
                    ? new(StepState.Shared)
                    : new(StepState.Failed, $"the path belongs to {records.Describe(owner)} at {context.Site}");
            }

            if (await AdoptAnyAsync(head, begun, copy, overwrites) is { } adopted) return adopted;
            if (await TryUsersAsync(head, begun, copy) is { } tried) return tried;

            var policy = overwrites ? NameConflictPolicy.Replace : NameConflictPolicy.AdoptIfEqual;
            var (result, outcome) = await _requests.AttemptAsync(head.Name, ShareOf(create, begun, copy).With(policy), null);
            if (result.State == StepState.Failed) records.Forget(create.Id);
            NoteCreate(begun, copy, result);
            return result.State == StepState.Done
                ? Created(head, begun, copy, outcome!.Result)
                : FollowerRequests.As(Actor.Of(create), result);
        });

    /// <inheritdoc/>
    public Task<StepResult> FindAsync(Head head, Holding begun, ReadOnlyMemory<byte> content) => WithAsync(head, content, async copy =>
    {
        await instance.Client.InFlight.EarlierRunOverAsync();
        var create = CreateOf(copy, begun);
        if (AdoptedRecord.IsNamedByClients(create.ResourceProfile, create.Replicant.MetaId))
            return records.At(create.Replicant) is null
                ? await AdoptAnyAsync(head, begun, copy, overwrites: false) ?? new(StepState.Missing)
                : new(StepState.Missing);

        var execution = FleetExecution.Following(context.Site, HeldReplica.GroupOf(head.Name), create, null, mayBeExecuted: true);
        var outcome = await executor.FindOutcomeAsync(execution);
        if (outcome is { Kind: OutcomeKind.Done, Result: var made }) return Created(head, begun, copy, made);
        if (outcome is { Kind: OutcomeKind.InDoubt })
        {
            if (await AdoptAnyAsync(head, begun, copy, overwrites: false) is { State: not StepState.Failed } equal) return equal;
            context.Events.Publish(new DataDamaged(
                $"{create.Replicant} of the fleet {head.Name} may exist twice at {context.Site}: {Excerpts.Quoted(outcome.Result)}"));
        }

        records.Forget(create.Id);
        return new(StepState.Missing);
    });

    /// <inheritdoc/>
    public Task<StepResult> ChangeAsync(Head head, Holding held, ReadOnlyMemory<byte> content, bool overwrites) =>
        CheckAsync(head, held, content, copy => ChangeAsync(head, held, copy, overwrites));

    private async Task<StepResult> ChangeAsync(Head head, Holding held, FleetContent copy, bool overwrites)
    {
        var (former, writers, before) = (HeldReplica.Of(held), WritersOf(copy), ContentOf(head, held));
        if (held.Entry.Is(EntryMarks.Overridden) && JsonTree.TryParse((before?.Pins ?? default).Span) is JsonObject pinned)
        {
            var (pins, common) = (JsonTree.TryParse(copy.Pins.Span) as JsonObject, JsonTree.TryParse(copy.Create.Body.Span) as JsonObject);
            copy = copy with { Pins = JsonTree.BytesOf(PinnedFields.Undoing(pins ?? [], pinned, common)) };
        }

        (copy, var read) = await ReadAsAnyAsync(copy, writers, former.Record);
        var (replica, repair) = (former with { Actor = copy.Actor, Refused = [] }, RepairSince(before, copy));
        if (WhyNotHeld(head, held, read, copy, repair) is { } unread)
        {
            return unread.State == StepState.Missing && !overwrites
                && SharedCreate.WhyNotAgain(context.Site, writers, former.Refused) is { } reason
                ? new(StepState.Failed, reason)
                : unread;
        }

        if (writers.Users.Length > 1)
        {
            var change = new SharedChange(parts, head.Name, copy, writers, repair, replica.Record, read);
            if (await change.RunAsync(overwrites) is { State: not StepState.Done } undone)
                return change.Refused is [] ? undone : undone with { Local = (former with { Refused = [.. change.Refused] }).Encode() };
            if (WhyUnread(repair, replica.Record, read = await ReadAsync(repair, replica.Record)) is { } lost) return lost;
        }

        var result = FollowerRequests.As(copy.Actor, await RepairAsync(head, copy, repair, replica.Record, read));
        return result.State == StepState.Done
            ? result with { Local = replica.Encode(), Own = OwnPlaces.In(read.Content!, before, copy) }
            : result;
    }

    // A replica that is taken over from a former resource, or is restored, must lose what users had set only before.
    private DecodedOperation RepairSince(FleetContent? before, FleetContent copy)
    {
        var repair = RepairOf(copy);
        return repair.RepairedFields() is not { } named || before is null ? repair
            : before.Repair.RepairedFields() is { } former ? repair.Repairing(named.Union(former).Order())
            : repair.RepairingAll();
    }

    private StepResult? WhyNotHeld(Head head, Holding held, ContentRead read, FleetContent copy, DecodedOperation repair) =>
        WhyUnread(repair, HeldReplica.Of(held).Record, read)
        ?? (IsAnother(head, held, read, copy) ? LeaveToSite(head, held, StepState.Missing) : null);

    // A user whom the service refuses must not keep the other users' values away.
    private async Task<(FleetContent Copy, ContentRead Read)> ReadAsAnyAsync(FleetContent copy, Writers writers, ReplicantRecord record)
    {
        var read = await ReadAsync(RepairOf(copy), record);
        foreach (var other in writers.Users.Where(user => !user.IsSameAs(copy.Actor)).Select(user => copy with { Actor = user }))
        {
            if (read.Reply.Response is not { Status: 401 or 403 }) break;
            if (WhyNotActing(other) is null && await ReadAsync(RepairOf(other), record) is { Reply.Response.Status: not (401 or 403) } seen)
                return (other, seen);
        }

        return (copy, read);
    }

    // A repair also tells the fields that are this site's own their common values, which a reset brings back.
    private async Task<StepResult> RepairAsync(
        Head head, FleetContent copy, DecodedOperation repair, ReplicantRecord record, ContentRead read)
    {
        if (instance.Contents.OwnFields is { } own && own.OverwrittenIn(record, read.Content!).Count > 0) await own.RestoreAsync(record);
        if (read.Content!.OwnPaths.Any() || !_repairer.DifferencesOf(repair, record, read.Content).IsEmpty)
        {
            if ((await _requests.AttemptAsync(head.Name, repair, record)).Result is { State: not StepState.Done } undone) return undone;
        }
        else if (FollowedReplicas.HasPins(copy.Pins, read) && !AreWritersDue(copy, repair, read))
        {
            return StepResult.Done;
        }

        return await CompleteAsync(head, copy, repair, record);
    }

    private DecodedOperation ShareOf(DecodedOperation create, Holding begun, FleetContent copy) =>
        (_refusedWhole.ContainsKey(begun.Id) ? SharedCreate.MakersShare(create, WritersOf(copy)) : null) ?? create;

    // The whole create and its maker's share take turns. A run would begin with the share alone.
    private void NoteCreate(Holding begun, FleetContent copy, StepResult result)
    {
        if (result.State == StepState.Waiting || _refusedWhole.TryRemove(begun.Id, out _)) return;
        if (result.IsForbidden && Writers.CountIn(copy) > 1 && !begun.Entry.Is(EntryMarks.Run)) _refusedWhole[begun.Id] = true;
    }

    // Null when the resource is to be created. A service that creates by PATCH has made it of one user's values.
    private async Task<StepResult?> TryUsersAsync(Head head, Holding begun, FleetContent copy)
    {
        if (Writers.CountIn(copy) == 1) return null;
        var id = copy.Repair.Replicant.MetaId;
        var absent = records.NewRecord(head.Name, RepairOf(copy), id, "", isMade: false);
        var tried = await SharedCreate.TryUsersAsync(parts, copy, WritersOf(copy), absent);
        return tried is { State: StepState.Done } ? await AdoptAsync(head, begun, copy, id, overwrites: true) : tried;
    }

    /// <inheritdoc/>
    public Task<StepResult> CompareAsync(Head head, Holding held, ReadOnlyMemory<byte> content) =>
        CheckAsync(head, held, content, copy => CompareAsync(head, held, copy, RepairOf(copy)), unfit: StepState.Waiting);

    /// <inheritdoc/>
    public IDisposable BeginRepair(Holding held, out string cause)
    {
        var repair = broad.BeginRepair(HeldReplica.Of(held).Record.Key);
        cause = repair.Cause;
        return repair;
    }

    /// <inheritdoc/>
    public Task<StepResult> CompareWholeAsync(Head head, Holding held, ReadOnlyMemory<byte> content) =>
        WithAsync(head, content, copy => CompareAsync(head, held, copy, RepairOf(copy).RepairingAll()), unfit: StepState.Waiting);

    /// <inheritdoc/>
    public Task<StepResult> ObserveAsync(Head head, Holding held) => GuardedAsync(async () =>
    {
        var replica = HeldReplica.Of(held);
        var reader = RequestFor(replica, "GET");
        var read = await ReadAsync(reader, replica.Record);
        if (WhyUnread(reader, replica.Record, read) is { } unread)
            return unread.State == StepState.Missing && replica.Expires ? StepResult.Done : unread;

        var (kind, body) = (reader.ResourceProfile!, read.Reply.Response!.Body);
        var state = kind.Rest is { } rest ? ResourceReadiness.Of(rest, body)
            : kind.Rules.Status?.LagOf(read.Content!.AsItIs().Item) is var (why, hasFailed)
                ? new(hasFailed ? ReadinessKind.Failed : ReadinessKind.Busy, why)
            : new(ReadinessKind.Ready, "");
        if (held.Entry.Is(EntryMarks.Run))
        {
            return RequestMarks.AnyIn(kind, kind.FailedIf, body)
                ? new(StepState.Failed, $"the run has failed{(state.Said.Length > 0 ? $" ({state.Said})" : "")}")
                : RequestMarks.AnyIn(kind, kind.SucceededIf, body) ? StepResult.Done
                : new(StepState.Waiting, "the run has not finished");
        }

        return state.Kind == ReadinessKind.Ready
            ? StepResult.Done
            : new(state.Kind == ReadinessKind.Busy ? StepState.Waiting : StepState.Failed, state.Said);
    });

    /// <inheritdoc/>
    public async Task<Availability> ReadAvailabilityAsync(Head head, Holding held)
    {
        long? instances = null;
        var result = await GuardedAsync(async () =>
        {
            var replica = HeldReplica.Of(held);
            var reader = RequestFor(replica, "GET");
            var read = await ReadAsync(reader, replica.Record);
            if (WhyUnread(reader, replica.Record, read) is { } unread)
                return unread.State == StepState.Missing ? unread : unread with { State = StepState.Waiting };

            var found = reader.ResourceProfile!.Rest is not { } rest
                ? reader.ResourceProfile.Rules.Status?.AvailabilityOf(read.Content!.AsItIs().Item)
                : ResourceReadiness.Of(rest, read.Reply.Response!.Body) is { Kind: ReadinessKind.Failed } failed ? (0, failed.Said)
                : (1, null);
            instances = found?.Instances;
            return found?.Shortfall is { } shortfall ? new(StepState.Failed, shortfall) : StepResult.Done;
        });
        return new(result.State, instances, result.Detail);
    }

    /// <inheritdoc/>
    /// <remarks>This site's own profile has the last word on what holds data or other resources.</remarks>
    public Task<StepResult> DeleteAsync(Head head, Holding held) => GuardedAsync(async () =>
    {
        var replica = HeldReplica.Of(held);
        var deletion = RequestFor(replica, "DELETE") with { Kind = OperationKind.Delete };
        if (deletion.ResourceProfile is null or { IsContainer: true } or { Copy.HoldsData: true }) return StepResult.Done;
        if (_requests.WhyNotActing(deletion) is { } refusal) return new(StepState.Failed, refusal);

        var read = await ReadAsync(deletion, replica.Record);
        if (WhyUnread(deletion, replica.Record, read) is { } unread) return unread.State == StepState.Missing ? StepResult.Done : unread;
        if (IsAnother(head, held, read, null)) return LeaveToSite(head, held, StepState.Done);
        if (await order.WhyWaitingAsync(head, held, deletion) is { } wait) return new(StepState.Waiting, wait);
        if (deletion.ResourceProfile!.Owners is not null && deletion.Rules.Writes.DeletionWithDependents() is { } options)
            deletion = deletion.WithHeader("Content-Type", "application/json").WithBody(options) with { HasBody = true };

        var (result, outcome) = await _requests.AttemptAsync(head.Name, deletion.AsDeletion(), replica.Record);
        if (outcome is null) return result;

        // Some services go on showing for days what they have deleted. That is in nobody's way unless it keeps a name, or is busy.
        var kind = deletion.ResourceProfile!;
        var isAwaited = outcome.IsTerminating && (kind.Rest is not null || AdoptedRecord.IsNamedByClients(kind, replica.Record.Key.MetaId));
        return isAwaited ? new(StepState.Waiting, "the resource is being deleted") : StepResult.Done;
    });

    /// <inheritdoc/>
    public Task<StepResult> SettleAsync(Author author, ReadOnlyMemory<byte> intent) =>
        GuardedAsync(() => writes.SettleAsync(author, intent));

    /// <inheritdoc/>
    public bool Claim(Head head, Holding held)
    {
        var record = HeldReplica.Of(held).Record;
        records.Forget(record.CreatedBy);
        return records.Claim(record);
    }

    /// <inheritdoc/>
    public void NoteInterrupted(Holding held) => instance.Client.InFlight.NoteEarlierRun(HeldReplica.Of(held).Record.Key);

    /// <inheritdoc/>
    public void Release(Head head, Holding held) => records.Release(HeldReplica.Of(held).Record);

    private async Task<StepResult> GuardedAsync(Func<Task<StepResult>> step)
    {
        try
        {
            using var documents = context.Documents.OpenUnlessWithin();
            return await step();
        }
        catch (IOException e)
        {
            return new(StepState.Waiting, e.Message);
        }
    }

    private Task<StepResult> WithAsync(
        Head head, ReadOnlyMemory<byte> content, Func<FleetContent, Task<StepResult>> step, StepState unfit = StepState.Failed) =>
        GuardedAsync(async () =>
        {
            await Support.DocumentShare.CoverAsync(content);
            var copy = WithActingUser(FleetContent.Decode(content));
            if (WhyUnfit(head, copy) is { } reason) return new(unfit, reason);
            var result = await step(copy!);
            var isNamed = AdoptedRecord.IsNamedByClients(context.ResourceOf(copy!.Create), copy.Create.Replicant.MetaId);
            return result with { MayClash = result.State == StepState.Failed && !isNamed };
        });

    // A step that is done has read the resource as its content has it.
    private Task<StepResult> CheckAsync(
        Head head, Holding held, ReadOnlyMemory<byte> content, Func<FleetContent, Task<StepResult>> step,
        StepState unfit = StepState.Failed) => WithAsync(head, content, unfit: unfit, step: async copy =>
        {
            var lastWrite = broad.LastIn(head.Service);
            var result = await step(copy);
            if (result.State == StepState.Done) broad.NoteClean(HeldReplica.Of(held).Record.Key, lastWrite);
            return result;
        });

    private async Task<StepResult> CompareAsync(Head head, Holding held, FleetContent copy, DecodedOperation repair)
    {
        var record = HeldReplica.Of(held).Record;
        var read = await ReadAsync(repair, record);
        if (WhyUnread(repair, record, read) is { } unread)
            return unread.State == StepState.Missing ? unread : unread with { State = StepState.Waiting };
        if (IsAnother(head, held, read, copy)) return new(StepState.Missing);
        var overwritten = instance.Contents.OwnFields?.OverwrittenIn(record, read.Content!) ?? [];
        var fields = _repairer.DifferencesOf(repair, record, read.Content!).AddRange(overwritten.Select(FieldPointer.Display));
        var result = fields.IsEmpty && FollowedReplicas.HasPins(copy.Pins, read) ? StepResult.Done
            : new(StepState.Failed, $"differs in {(fields.IsEmpty ? FollowedReplicas.NamesOf(copy.Pins) : string.Join(", ", fields))}");
        return result with { Own = OwnPlaces.In(read.Content!) };
    }

    // The author is allowed to write this one service.
    private string? WhyUnfit(Head head, FleetContent? copy) =>
        copy is null || copy.Create.Replicant.Service != head.Service || copy.Repair.Replicant.Service != head.Service
            ? $"the content comes from a newer version of Cheops: upgrade {context.Site}"
        : context.Mesh.Sites.Named(context.Site) is { } self && !self.Services.ContainsKey(head.Service)
            ? $"{context.Site} has no service {head.Service}"
        : context.ResourceOf(copy.Create) is null ? $"the profile at {context.Site} does not name its kind, {copy.Create.Resource}"
        : WhyNotActing(copy);

    private string? WhyNotActing(FleetContent copy) => _requests.WhyNotActing(RepairOf(copy));

    // Any user for whom this site acts may read.
    private FleetContent? WithActingUser(FleetContent? copy) => copy is null || Writers.CountIn(copy) == 1 || WhyNotActing(copy) is null
        ? copy
        : WritersOf(copy).Users.Select(user => copy with { Actor = user }).FirstOrDefault(other => WhyNotActing(other) is null, copy);

    private Writers WritersOf(FleetContent copy) => Writers.CountIn(copy) == 1
        ? Writers.Only(copy.Actor)
        : Writers.In(copy) ?? throw new IOException($"the content comes from a newer version of Cheops: upgrade {context.Site}");

    private FleetContent? ContentOf(Head head, Holding held) =>
        FleetContent.Decode(records.Site.Find(head.Name)?.Editions.Read(held.Entry.Content));

    private DecodedOperation CreateOf(FleetContent copy, Holding begun)
    {
        var attempt = new EntryReader(begun.Local);
        return context.Decode(WritersOf(copy).Users[0].Make(copy.Create, attempt.Id()) with { AtUnixMs = attempt.Number() });
    }

    private DecodedOperation RepairOf(FleetContent copy) => _replicas.As(copy.Actor, copy.Repair);

    private DecodedOperation RequestFor(HeldReplica replica, string method)
    {
        var read = instance.Operations.Read(new("", [], default, static _ => []), replica.Record);
        return context.Decode(replica.Actor.Make(read.AsRecorded(), read.Id) with { Method = method });
    }

    private Task<ContentRead> ReadAsync(DecodedOperation reader, ReplicantRecord record) => _replicas.ReadAsync(reader, record);

    private StepResult? WhyUnread(DecodedOperation reader, ReplicantRecord record, ContentRead read) =>
        _replicas.WhyUnread(reader, record, read);

    // A service that is restored from a backup gives its ids out again. Without an identity, only the natural key shows that.
    private bool IsAnother(Head head, Holding held, ContentRead read, FleetContent? wanted)
    {
        var record = HeldReplica.Of(held).Record;
        var kind = context.ResourceOf(record)!;
        var isKnown = AdoptedRecord.IsNamedByClients(kind, record.Key.MetaId) || read.Content!.OwnPaths.Any()
            || context.Digests.AreSame(record.Identities.GetValueOrDefault(context.Site, ""), read.Identity) is not null;
        if (isKnown || NaturalKey.Of(kind, read.Reply.Response!.Body.Span) is not { } own) return false;
        var former = ContentOf(head, held);
        return former is not null && !HasKeyOf(former) && (wanted is null || !HasKeyOf(wanted));

        bool HasKeyOf(FleetContent content) => instance.Ids.NaturalKeyOf(context.Decode(content.Create))?.Key.IsIn(own) != false;
    }

    // Nothing tells a reused id from a resource that was renamed past the agent, so a person must look.
    private StepResult LeaveToSite(Head head, Holding held, StepState state)
    {
        context.Events.Publish(new DataDamaged(
            $"{held.Entry.Address} of the fleet {head.Name} has another natural key at {context.Site}, and is left to that site. "
            + "If it was only renamed, delete it there"));
        return new(state);
    }

    // No copy is read at a guessed path. The create stays begun, and each look for its result checks the guess again.
    private StepResult Created(Head head, Holding begun, FleetContent copy, ServiceResult made) =>
        ReplicaAddress.Parse(made.LocalId).Kind == AddressKind.Unconfirmed
            ? new(StepState.Waiting, made.Excerpt.Length > 0 ? made.Excerpt : "the new resource cannot be read yet") { IsSent = true }
            : Made(head, begun, copy, made.LocalId, made.Identity);

    private StepResult Made(Head head, Holding begun, FleetContent copy, string localId, string identity)
    {
        var create = CreateOf(copy, begun);
        var expires = RequestMarks.AnyIn(create.ResourceProfile!, create.ResourceProfile!.ExpiresIf, create.Body);
        var replica = new HeldReplica(records.NewRecord(head.Name, create, localId, identity, isMade: true), copy.Actor, expires);
        instance.Tenants.NoteCreated(replica.Record.Key, replica.Record.CreatedBy, create);
        return new(begun.Entry.Is(EntryMarks.Brought) ? StepState.Shared : StepState.Done) { Local = replica.Encode() };
    }

    // An id such as n2 passes for a name, although each site's service counts its own.
    private bool HasOnlyIdOf(FleetContent copy, string localId, ContentRead read) =>
        context.Decode(copy.Create) is { Method: "POST", ResourceProfile: { IdChosenBy: IdChooser.Service } kind } create
        && localId == create.Replicant.MetaId && NaturalKey.Of(kind, read.Reply.Response!.Body.Span) is { } own
        && instance.Ids.NaturalKeyOf(create)?.Key.IsIn(own) == false;

    private Task<StepResult?> AdoptAnyAsync(Head head, Holding begun, FleetContent copy, bool overwrites) =>
        adoption.TryAsync(
            head.Name, CreateOf(copy, begun), RepairOf(copy), (id, replaces) => AdoptAsync(head, begun, copy, id, replaces), overwrites);

    private async Task<StepResult?> AdoptAsync(Head head, Holding begun, FleetContent copy, string localId, bool overwrites)
    {
        var repair = RepairOf(copy);
        var record = records.NewRecord(head.Name, repair, localId, "", isMade: false);
        var read = await ReadAsync(repair, record);

        // The kind may come with a definition that is not served yet. The create waits for that.
        if (read.IsGone || read.Reply.Kind == ReplyKind.Unreachable) return null;
        if (WhyUnread(repair, record, read) is { } unread) return unread;

        if (HasOnlyIdOf(copy, localId, read))
        {
            return new(
                StepState.Failed,
                $"the service at {context.Site} has given the id {localId} to a resource with another natural key, which no repair "
                    + "overwrites. A fleet needs ids that are numbers or UUIDs, or that clients choose");
        }

        var fields = _repairer.DifferencesOf(repair, record, read.Content!);
        if (repair.ResourceProfile!.IsContainer && (begun.Entry.Is(EntryMarks.Brought) || !fields.IsEmpty)) return new(StepState.Shared);
        if (overwrites && !fields.IsEmpty)
            context.Events.Publish(new ReplicaRemark(record.Key, $"a repair overwrites {context.Site}'s own resource of that name"));
        return fields.IsEmpty || overwrites || IsBlank(repair, read)
            ? Made(head, begun, copy, localId, read.Identity)
            : new(
                StepState.Failed,
                $"{context.Site} has its own resource of that name, which differs in {string.Join(", ", fields)}. "
                + $"To overwrite it, run 'cheops replicants repair --site {context.Site}'");
    }

    // Nobody has written a field of it, as of the account that each new namespace gets.
    private static bool IsBlank(DecodedOperation reader, ContentRead read) => reader.ResourceProfile!.Traits.RecordsWriters
        && reader.Rules.Resources is var rules && read.Reply.Response!.Body is var body
        && rules.HasWritersOf(null, body) && !rules.IsOfControllers(body);

    // Where a service records who has written each field, the next author's apply needs the managers of the last one's.
    private static bool AreWritersDue(FleetContent copy, DecodedOperation repair, ContentRead read) =>
        repair.ResourceProfile!.Traits.RecordsWriters
            && !repair.Rules.Resources.HasWritersOf(JsonTree.TryParse(copy.Create.Body.Span), read.Reply.Response!.Body);

    // What a repair leaves out. A controller may change the resource in between, and the next attempt reads again.
    private async Task<StepResult> CompleteAsync(Head head, FleetContent copy, DecodedOperation repair, ReplicantRecord record)
    {
        var (pinned, read) = await _replicas.PinAsync(repair, record, copy.Pins);
        if (pinned.State != StepState.Done) return pinned;
        var path = _replicas.PathOf(record, read);

        // The service takes a patch that also changes a field for one more writer's, which a second patch undoes.
        for (var left = 2; left > 0 && AreWritersDue(copy, repair, read); left--)
        {
            var writers = repair.Rules.Resources.PatchOfWriters(JsonTree.TryParse(copy.Create.Body.Span), read.Reply.Response!.Body);
            if (writers is null) break;
            var reply = await sender.PatchAsync(repair, path, writers, context.Closing);
            if (reply.Response?.Status is not { } status || status == 409 || ServiceStatus.IsBusy(status))
                return new(StepState.Waiting, reply.Describe());

            // Only the author's service takes applies, and a take writes each resource again.
            if (ServiceStatus.IsRefusal(status) && head.Author == context.Site)
                return new(StepState.Failed, $"its field managers cannot be recorded for an apply: {FollowerRequests.Describe(reply)}");
            if (WhyUnread(repair, record, read = await ReadAsync(repair, record)) is { } lost) return lost;
        }

        return StepResult.Done;
    }
}
