using System.Collections.Concurrent;
using System.Collections.Immutable;
using Cheops.Agent.Fleets;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Execution;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Store;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>A client's write as the author's service has taken it.</summary>
/// <param name="Outcome">The outcome at the service.</param>
/// <param name="Recorded">What has become of it in the fleet. Its detail is for the client.</param>
internal sealed record AuthorWrite(ExecutionOutcome Outcome, StepResult Recorded = default);

/// <summary>Carries a client's write out at the author, and brings its result into the draft. The caller has the fleet's turn.</summary>
internal sealed class AuthorWrites(
    ReplicationContext context, LocalInstance instance, OperationExecutor executor, DirectSender sender, FleetRecords records,
    ContentCapture capture, bool isCopy)
{
    // The last write of each fleet while it is not settled. Only this has its credential.
    private readonly ConcurrentDictionary<string, Unsettled> _unsettled = new(StringComparer.Ordinal);

    // Of each fleet's last write, if it is a deletion: the ids of the dependents whose reads were refused before it.
    private readonly ConcurrentDictionary<string, ImmutableArray<long>> _hidden = new(StringComparer.Ordinal);

    private sealed record Unsettled(DecodedOperation Write, ExecutionOutcome? Outcome);

    /// <exception cref="FleetException">Nothing was sent.</exception>
    /// <exception cref="IOException">The disk fails.</exception>
    public async Task<AuthorWrite> MakeAsync(Author author, DecodedOperation write)
    {
        var fleet = author.Head.Name;
        RequireOwnPath(fleet, write);
        RequireOwner(author, write);
        if (write.Kind == OperationKind.Delete) RequireEnding(author, write);
        else WriterBook.RequireRoom(author, records.AddressOf(write.Replicant), write);
        if (write.Kind != OperationKind.Delete) RequireCommonValues(author, records.AddressOf(write.Replicant));
        var hidden = write.Kind == OperationKind.Delete ? await LookAtDependentsAsync(author, write) : [];
        var evidence = write.Kind == OperationKind.Delete ? await ReadBeforeAsync(fleet, write) : null;
        try
        {
            await author.IntendAsync(IntentOf(write, hidden), capture.EntriesAddedBy(author, write));
        }
        catch (IOException e) when (DiskErrors.IsFull(e))
        {
            throw new FleetException(507, $"the disk of {context.Site} is full, so the change was not made. Free space there, and retry");
        }

        _hidden[fleet] = hidden;
        _unsettled[fleet] = new(write, null);
        if (write.Kind == OperationKind.Delete) author.NoteDeletion(write.AtUnixMs, string.Join(' ', write.Marks()));
        var outcome = await SendAsync(fleet, write);
        if (evidence is null || await WhyKeptAsync(author, evidence, outcome) is not { } reason)
            return await RecordAsync(author, write, outcome);
        End(author, write).NoteSettled();
        return new(outcome, new(StepState.Failed, reason));
    }

    /// <summary>Sends a write, and records nothing.</summary>
    public async Task<ExecutionOutcome> SendAsync(string fleet, DecodedOperation write)
    {
        var record = OwnRecord(fleet, write.Replicant);
        if (record is not null && !(write is { Kind: OperationKind.Create, Method: "POST" }))
        {
            var change =
                write with { Kind = write.Kind == OperationKind.Delete ? write.Kind : OperationKind.Update, Replicant = record.Key };
            var outcome = await executor.RunAsync(FleetExecution.Deciding(context.Site, record.Group, change, record));
            if (outcome.Result.Status != ServiceResult.NoReplica) return outcome;

            // The resource was lost past the agent, so the write makes it anew or finds nothing.
            records.Release(record);
        }

        if (write.Kind != OperationKind.Delete)
            return await executor.RunAsync(
                FleetExecution.Deciding(context.Site, HeldReplica.GroupOf(fleet), write with { Kind = OperationKind.Create }, null));

        var reply = await sender.SendAsync(write, null, write.Options.Spools);
        return reply.Response is { } response
            ? new(response.Status < 300 ? OutcomeKind.Done : OutcomeKind.Refused, new(response.Status, "", ""), "", response)
            : reply.MayBeExecuted() ? ExecutionOutcome.InDoubt(reply.Detail)
            : ExecutionOutcome.Without(OutcomeKind.NotExecuted, 503, reply.Detail);
    }

    /// <summary>Records what a write has done. If no read shows that now, the author goes on trying.</summary>
    public async Task<AuthorWrite> RecordAsync(Author author, DecodedOperation write, ExecutionOutcome outcome)
    {
        _unsettled[author.Head.Name] = new(write, outcome);
        StepResult recorded;
        try
        {
            using var documents = context.Documents.OpenUnlessWithin();
            recorded = await SettleAsync(author, write, Actor.Of(write), outcome);
        }
        catch (IOException e)
        {
            recorded = new(StepState.Waiting, e.Message);
        }

        if (recorded.State != StepState.Waiting) End(author, write).NoteSettled();
        else if (!author.IsUnsettled) await author.IntendAsync(IntentOf(write, []), addedEntries: 0);
        return new(outcome, recorded);
    }

    /// <inheritdoc cref="IFleetResources.SettleAsync"/>
    /// <remarks>No credential is stored. After a start, a write that had one is looked for with the site's own, or its stand-in.</remarks>
    public async Task<StepResult> SettleAsync(Author author, ReadOnlyMemory<byte> intent)
    {
        if (ReadIntent(intent) is not var (stored, actor, hidden))
            return new(StepState.Failed, "the record of the write is damaged. Apply the fleet's resources again");
        _hidden[author.Head.Name] = hidden;
        var (write, outcome) = _unsettled.GetValueOrDefault(author.Head.Name) is { } live && live.Write.Id == stored.Id
            ? live
            : new(stored, null);
        var isOfEarlierRun = ReferenceEquals(write, stored);
        if (isOfEarlierRun) await instance.Client.InFlight.EarlierRunOverAsync();
        var lacksCredential = isOfEarlierRun && IsNamed(actor) && !HasSiteCredential(stored)
            && instance.StandIns.For(stored) is not { Withheld: null };

        // The service may have taken other users' writes after the copy was made, and a read would give their values to this user.
        var isOutdated = isCopy && isOfEarlierRun && write.Kind != OperationKind.Delete;
        var result = lacksCredential
            ? new(StepState.Failed, $"the agent stopped during the write, and has no credential of {actor.Name} to look for its result")
            : isOutdated ? new(StepState.Failed, "the data directory was copied during the write, and later writes may hide its result")
            : await SettleAsync(author, write, actor, outcome);
        if (result.State != StepState.Waiting) End(author, write);
        return result.State == StepState.Failed ? result with { Detail = $"{result.Detail}. {AdviceOn(write)}" } : result;
    }

    /// <exception cref="FleetException">Another fleet or replicant has the write's path, or another fleet has its release.</exception>
    public void RequireOwnPath(string fleet, DecodedOperation write)
    {
        // Each revision has a new record, and an upgrade leaves alone what it does not change. So no path need be in its way.
        if (write.Profile.Rules.Resources.ReleaseOfRecord(write.Replicant.ItemPath()) is { } release
            && records.OwnerOf(release, write.Replicant.Service, but: fleet) is { } other)
        {
            throw new FleetException(
                409, $"the release {release} belongs to the fleet {other.Name}, and cannot move to another. "
                    + $"Use the scope fleet({other.Name}). "
                    + $"To change its sites, run 'cheops fleets set {other.Name} --labels KEY=VALUE'");
        }

        if (records.At(write.Replicant) is not { } owner || owner.Group == HeldReplica.GroupOf(fleet)) return;
        if (write.ResourceProfile is { IsContainer: true } && write.Kind != OperationKind.Delete && owner.Operator == Operation.OfFleet)
            return;
        throw new FleetException(
            409, $"{owner.Key.DisplayPath()} belongs to {records.Describe(owner)} at {context.Site}, and a path has one owner");
    }

    // After a take, the replica may still have this site's overrides. The edition would carry them to all sites.
    private void RequireCommonValues(Author author, string address)
    {
        if (author.Fleet.Holdings.At(address) is { } held && (held.Entry.Is(EntryMarks.Overridden)
            || (held.IsStale
                && author.Draft.Overrides.Keys.Any(key => key.Address == address && key.IsFor(context.Site, records.OwnLabels)))))
        {
            throw new FleetException(
                409, $"{address} may still have the overrides that {context.Site} had as a follower, and a write would spread them. "
                    + $"See 'cheops fleets {author.Head.Name}', and retry when {context.Site} is ready");
        }
    }

    // Without an identity, no read tells a user's own resource from its namesake in the fleet. Followers would change the latter.
    private void RequireOwner(Author author, DecodedOperation write)
    {
        if (write.ResourceProfile is not { IsOfUser: true } || OwnRecord(author.Head.Name, write.Replicant) is not { } record
            || record.Identities.GetValueOrDefault(context.Site, "") is not ("" or ResourceIdentity.ByName)
            || author.Fleet.Holdings.At(records.AddressOf(record.Key)) is not { Exists: true } held
            || HeldReplica.Of(held).Actor.Name == Actor.Of(write).Name)
        {
            return;
        }

        throw new FleetException(
            409, $"each user has their own {record.Resource}, and {record.Key.MetaId} in the fleet {author.Head.Name} is another user's. "
                + "Nothing was changed. Send the request as that user, or name the kind's \"sameness\" in the profile");
    }

    // An author that lacks the resource takes a DELETE that keeps it for a deletion. Followers would end it.
    private void RequireEnding(Author author, DecodedOperation deletion)
    {
        if (ItemEndings.Elsewhere(deletion.Profile, deletion.Path) is not { } ending
            || author.Draft.Find(records.AddressOf(deletion.Replicant)) is null) return;
        throw new FleetException(
            422, $"this request keeps {deletion.Replicant.DisplayPath()}, and the other sites of a fleet can only delete it for good. "
                + $"Nothing was changed. For that, send {ending.Method} {ending.Target}");
    }

    // A second POST might make a second resource.
    private string AdviceOn(DecodedOperation write)
    {
        if (write is not { Kind: OperationKind.Create, Method: "POST" }) return $"Write {write.Replicant} again";
        var name = instance.Ids.NaturalKeyOf(write)?.Key.Text.Trim().Replace('\n', ' ') ?? write.Replicant.MetaId;
        return $"Look for {(name.Length > 0 ? $"'{Printable.Line(name)}'" : "the new resource")} in {write.Path}. "
            + "If it exists, change it with the fleet's scope. Otherwise create it again";
    }

    private Author End(Author author, DecodedOperation write)
    {
        _unsettled.TryRemove(author.Head.Name, out _);
        records.Forget(write.Id);
        return author;
    }

    private ReplicantRecord? OwnRecord(string fleet, ReplicantKey key) =>
        records.At(key) is { } record && record.Group == HeldReplica.GroupOf(fleet) ? record : null;

    private async Task<StepResult> SettleAsync(Author author, DecodedOperation write, Actor actor, ExecutionOutcome? outcome)
    {
        var (fleet, isKnown) = (author.Head.Name, outcome is { Kind: not OutcomeKind.InDoubt });
        author.User = actor.Name;
        if (write.Kind == OperationKind.Delete) return await SettleDeletionAsync(author, write, isKnown ? outcome : null);
        if (isKnown && outcome!.Kind != OutcomeKind.Done) return StepResult.Done;

        var own = OwnRecord(fleet, write.Replicant);
        if (!isKnown && own is null && write.Kind == OperationKind.Create)
        {
            outcome = await executor.FindOutcomeAsync(
                FleetExecution.Deciding(context.Site, HeldReplica.GroupOf(fleet), write, null, mayBeExecuted: true));
            if (outcome is { Kind: OutcomeKind.InDoubt }) return new(StepState.Failed, Excerpts.Quoted(outcome.Result));
            if (outcome is null && write.Method == "POST") return StepResult.Done;

            // Each look draws another meta-id for a number, and the draft would have the resource under both.
            if (outcome is not null && HalfRecordedIdOf(author, write) is { } id) outcome = outcome with { MetaId = id };
        }

        // A client may remove the finalizer of what it has deleted. The fleet has that deletion already.
        if (own is null && outcome?.Response is { } response && context.IsTerminating(write, response)) return StepResult.Done;
        var result = await CaptureAsync(author, write, actor, outcome, own);
        return result.State != StepState.Missing ? result : isKnown ? result with { State = StepState.Failed } : StepResult.Done;
    }

    private string? HalfRecordedIdOf(Author author, DecodedOperation create) =>
        create.Replicant.MetaId.Length == 0 && author.HalfRecorded is { } address && address[(address.LastIndexOf('/') + 1)..] is var id
        && records.AddressOf(create.Replicant with { MetaId = id }) == address
            ? id
            : null;

    // Claims the path of the resource that a write has left, and brings that resource into the draft.
    private async Task<StepResult> CaptureAsync(
        Author author, DecodedOperation write, Actor actor, ExecutionOutcome? outcome, ReplicantRecord? own)
    {
        var isMade = HasCreated(write, outcome);
        var record = own is null || isMade ? NewRecord(author.Head.Name, write, outcome, isMade) : own;
        if (record.Key.ExceededLimit() is { } limit) return new(StepState.Failed, $"the new resource cannot be a replicant: {limit}");
        if (!ReferenceEquals(record, own) && await WhyNotInDefaultTenantAsync(write, record) is { } elsewhere) return elsewhere;
        if (!records.Claim(record))
        {
            await capture.BringAsync(author, write, actor, record.Key, write.ResourceProfile!);
            return new(
                StepState.Shared, $"{record.Key.MetaId} belongs to another fleet, so the other sites keep their existing copy unchanged");
        }

        StepResult result;
        try
        {
            result = await capture.RecordAsync(author, write, new(record, actor), isMade, outcome);
        }
        catch (CommandException e) when (e.Status < 500)
        {
            // A limit of copies. Another attempt would meet it too, and no write is taken until this one is settled.
            result = new(StepState.Failed, e.Message);
        }

        if (result.State != StepState.Done && own is null) records.Release(record);
        return result;
    }

    private static bool HasCreated(DecodedOperation write, ExecutionOutcome? outcome) => outcome is { Kind: OutcomeKind.Done }
        && (outcome.Result.Status == 201 || write is { Method: "POST", Kind: OperationKind.Create });

    // The edition gets what a read without the write's marks shows, which may be another resource with the same id.
    private async Task<StepResult?> WhyNotInDefaultTenantAsync(DecodedOperation write, ReplicantRecord record) =>
        await instance.Tenants.FindAsync(write, record.Key.ItemPath(record.LocalIds[context.Site])) switch
        {
            (Tenant.Other, var marks, _) => new StepResult(
                StepState.Failed, $"with {marks}, the resource is another tenant's, and only those of the default tenant are replicated"),
            (Tenant.Unavailable, _, var failure) => new StepResult(StepState.Waiting, failure),
            _ => null,
        };

    private async Task<DeletionEvidence> ReadBeforeAsync(string fleet, DecodedOperation deletion)
    {
        using var documents = context.Documents.OpenUnlessWithin();
        var record = OwnRecord(fleet, deletion.Replicant);
        return new(deletion, record, record is null ? null : await ReadInOwnTenantAsync(deletion, record));
    }

    private Task<ContentRead> ReadInOwnTenantAsync(DecodedOperation deletion, ReplicantRecord record) =>
        ReadAsync(instance.Tenants.InTenantOf(record.Key, deletion), record);

    // The deletion of a replica that is refused, or whose response is lost, is settled by a read anyway.
    private async Task<string?> WhyKeptAsync(Author author, DeletionEvidence evidence, ExecutionOutcome outcome)
    {
        var (deletion, record, _) = evidence;
        if (record is null)
        {
            var isInFleet = author.Draft.IsChangedBy(DraftChange.Of(DraftChangeKind.Delete, records.AddressOf(deletion.Replicant)));
            return isInFleet ? evidence.WhyKept(context, outcome, null) : null;
        }

        using var documents = context.Documents.OpenUnlessWithin();
        return outcome.Kind == OutcomeKind.Done ? evidence.WhyKept(context, outcome, await ReadInOwnTenantAsync(deletion, record)) : null;
    }

    private ReplicantRecord NewRecord(string fleet, DecodedOperation write, ExecutionOutcome? outcome, bool isMade)
    {
        var key = outcome is { MetaId.Length: > 0 } ? write.Replicant with { MetaId = outcome.MetaId } : write.Replicant;
        var localId = outcome is { Kind: OutcomeKind.Done, Result.LocalId: { Length: > 0 } given } ? given : key.MetaId;

        // A number in a path means another resource at each site.
        if (write.Method != "POST" && !isMade) key = key with { MetaId = instance.Ids.NewMetaId(key, write.Resource, localId) };
        return records.NewRecord(fleet, write with { Replicant = key }, localId, outcome?.Result.Identity ?? "", isMade);
    }

    // An author that has taken the fleet lacks some of its resources. Their deletion gets 404, and is meant all the same.
    private async Task<StepResult> SettleDeletionAsync(Author author, DecodedOperation write, ExecutionOutcome? outcome)
    {
        if (outcome is { Kind: not OutcomeKind.Done, Result.Status: not (404 or 410) }) return StepResult.Done;
        var (address, record) = (records.AddressOf(write.Replicant), OwnRecord(author.Head.Name, write.Replicant));

        // A service may hide a resource from a user by a 404.
        if (outcome?.Kind != OutcomeKind.Done && record is not null)
        {
            var read = await ReadAsync(write, record);
            if (read.Content is null && !read.IsGone) return outcome is null ? FollowerRequests.ResultOf(read.Reply) : StepResult.Done;
            if (read.Content is not null && !context.IsTerminating(write, read.Reply.Response!)) return StepResult.Done;
        }
        else if (outcome is null)
        {
            return StepResult.Done;
        }

        var isInFleet = author.Draft.IsChangedBy(DraftChange.Of(DraftChangeKind.Delete, address));
        var isLasting = write.ResourceProfile is { IsContainer: true } or { Copy.HoldsData: true };
        var seen = new HashSet<string> { address };
        if (await RecordCascadeAsync(author, write, address, seen) is { State: not StepState.Done } unread) return unread;
        var unkept = author.Draft.Find(address) is { IsSyncHook: true, Revision: 0 }
            ? $"the fleet does not keep this hook, since {context.Site} has not seen it succeed. Sites that have not run it skip it"
            : "";
        author.Delete(address);
        var why = isInFleet
            ? "the resource holds data or other resources, so a fleet does not delete it at other sites"
            : $"the resource is not in the fleet {author.Head.Name}";
        string[] warnings = [unkept, WarningOfHidden(author), WriterBook.WarningOfDeletion(author, Actor.Of(write), seen)];
        return outcome?.Kind != OutcomeKind.Done || (isInFleet && !isLasting)
            ? new(StepState.Done, string.Join(". ", warnings.Where(static one => one.Length > 0)))
            : new(StepState.Shared, $"{write.Replicant.MetaId} is deleted at {context.Site} alone: {why}");
    }

    private ImmutableArray<long> HiddenAt(Author author) => _hidden.GetValueOrDefault(author.Head.Name, []);

    private string WarningOfHidden(Author author) =>
        HiddenAt(author).Select(author.Fleet.Holdings.Find).FirstOrDefault(static held => held?.Finding == DriftWatch.Missing)
            is { Entry.Address: var address }
            ? $"{address} stays in the fleet: its read was refused before the deletion, so its 404 now does not show that it is deleted. "
                + "If it is, delete it with the fleet's scope too"
            : "";

    // A service that records owners deletes only what is owned, and that is in no fleet. No user deletes what was missing before.
    private static IEnumerable<Holding> DependentsOf(Author author, DecodedOperation deletion, string address, HashSet<string> seen) =>
        deletion.ResourceProfile?.Owners is not null ? [] : author.Draft.DependentsOf(address).Where(one => seen.Add(one.Address))
            .Select(one => author.Fleet.Holdings.Find(one.Id)).OfType<Holding>()
            .Where(static held => held is { Exists: true, Finding: not DriftWatch.Missing });

    // Afterwards, nothing tells what the service has deleted from what it had lost, or hides from this user.
    // It notes those that are missing, and returns the ids of those whose reads are refused.
    private async Task<ImmutableArray<long>> LookAtDependentsAsync(Author author, DecodedOperation deletion)
    {
        var hidden = ImmutableArray.CreateBuilder<long>();
        using var documents = context.Documents.OpenUnlessWithin();
        var first = records.AddressOf(deletion.Replicant);
        var (seen, open) = (new HashSet<string> { first }, new Queue<string>([first]));
        while (open.TryDequeue(out var address))
        {
            foreach (var held in DependentsOf(author, deletion, address, seen))
            {
                var read = await ReadAsync(deletion, HeldReplica.Of(held).Record);
                if (read.IsGone) author.Fleet.Follower.Drift.NoteMissing(held);
                else if (read.Content is null && FollowerRequests.ResultOf(read.Reply) is { State: StepState.Waiting } unread)
                    throw Unread(held, unread.Detail);
                else open.Enqueue(held.Entry.Address);
                if (read is { IsGone: false, Content: null, Reply.IsTooLarge: false }) hidden.Add(held.Id);
            }
        }

        return hidden.ToImmutable();

        FleetException Unread(Holding dependent, string reason) => new(
            503,
            $"{deletion.Replicant.DisplayPath()} is not deleted, since its dependent {dependent.Entry.Address} cannot be read at "
            + $"{context.Site}: {reason}. Retry when the service responds");
    }

    // Only a read shows what else the service has deleted. The cause is recorded last, so that a start can go on with this.
    private async Task<StepResult> RecordCascadeAsync(Author author, DecodedOperation write, string address, HashSet<string> seen)
    {
        foreach (var held in DependentsOf(author, write, address, seen))
        {
            var read = await ReadAsync(write, HeldReplica.Of(held).Record);
            var result = read.IsGone ? await RecordCascadeAsync(author, write, held.Entry.Address, seen)
                : read.Content is null ? FollowerRequests.ResultOf(read.Reply)
                : StepResult.Done;
            if (result.State == StepState.Waiting) return result;
            if (!read.IsGone) continue;
            if (HiddenAt(author).Contains(held.Id)) author.Fleet.Follower.Drift.NoteMissing(held);
            else author.Delete(held.Entry.Address);
        }

        return StepResult.Done;
    }

    private Task<ContentRead> ReadAsync(DecodedOperation write, ReplicantRecord record)
    {
        var reader = Principal.HasOperators(write.Profile) || HasSiteCredential(write)
            ? instance.Operations.Read(Principal.OperatorOf(record, write.Profile), record)
            : write with { Replicant = record.Key, Resource = record.Resource };
        return instance.Contents.ReadAsync(
            new(reader, record.LocalIds[context.Site], ReadOptions.WithFallback | ReadOptions.ForAgent), context.Closing);
    }

    private static bool IsNamed(Actor actor) => actor is { User: "", Name: not "" };

    private bool HasSiteCredential(Operation request) => instance.Client.HasSiteCredential(request.Replicant.Service);

    private static ReadOnlyMemory<byte> IntentOf(DecodedOperation write, ImmutableArray<long> hidden)
    {
        var bare = write with { Headers = HeaderLines.Where(write.Headers.Span, name => !Actor.IsOfUser(name, write.Profile)) };
        var intent = FleetContent.Write(Actor.Of(write).Write(new EntryWriter().Id(write.Id).Number(write.AtUnixMs)), bare);
        return (hidden.IsEmpty ? intent : Numbers.Write(intent, hidden)).Written;
    }

    private (DecodedOperation Write, Actor Actor, ImmutableArray<long> Hidden)? ReadIntent(ReadOnlyMemory<byte> intent)
    {
        var reader = new EntryReader(intent);
        var (id, at, actor, request) = (reader.Id(), reader.Number(), Actor.Read(ref reader), FleetContent.Read(ref reader));
        var hidden = reader.IsWhole ? [] : Numbers.Read(ref reader, Edition.EntriesMax);
        if (!reader.IsWhole) return null;
        var reading = actor;
        if (IsNamed(actor) && HasSiteCredential(request))
        {
            // A request with any header of a client gets no credential of the site.
            var site = Principal.Operator(request.Replicant.Service, context.ProfileOf(request.Replicant));
            reading = new(context.Site, site.User, site.Groups, site.Headers);
            request = request with { Headers = HeaderLines.Where(request.Headers.Span, DecodedHeaders.FitsSiteOperation) };
        }

        return (context.Decode(reading.Make(request, id) with { AtUnixMs = at }), actor, hidden);
    }
}
