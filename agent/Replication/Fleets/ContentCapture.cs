using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Applications;
using Cheops.Agent.Fleets;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Watching;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>Reads a resource at the author as for a copy, and records it in the draft with the containers that it needs.</summary>
internal sealed class ContentCapture(
    ReplicationContext context, ResourceIndex index, LocalInstance instance, BlobStore blobs, FleetRecords records,
    WriteObserver observer, WriterBook book)
{
    // The kinds that have no definition, since the service has them built in. Each write would ask again.
    private readonly ExpiringMap<ReplicantKey, bool> _builtIn = new(256, TimeSpan.FromMinutes(1), context.Time);

    /// <summary>Records a resource that a write has left.</summary>
    /// <param name="author">The author.</param>
    /// <param name="write">The write, whose user reads.</param>
    /// <param name="replica">The resource here, and the user for whom followers act.</param>
    /// <param name="isMade">Whether the write has created it.</param>
    /// <param name="outcome">Its outcome; null when that is not known.</param>
    /// <returns>A step that is done has a warning for the client as its detail.</returns>
    /// <exception cref="IOException">The service cannot be asked now, or the disk fails.</exception>
    public async Task<StepResult> RecordAsync(
        Author author, DecodedOperation write, HeldReplica replica, bool isMade, ExecutionOutcome? outcome)
    {
        var (record, kind) = (replica.Record, context.ResourceOf(replica.Record)!);
        var original = await ReadAsync(write, record);
        if (original.IsGone) return new(StepState.Missing, original.Refusal);
        if (WhyNotCopied(original, kind) is { } refusal) return refusal;

        var (address, body) = (records.AddressOf(record.Key), original.Read!.Reply.Response!.Body);
        var role = kind.Rules.Resources.RoleInRelease(address, original.Content.Item);
        if (StaysAtAuthor(role, author.Draft))
            return new(StepState.Shared, $"{record.Key.MetaId} is a hook that stays at {context.Site}: no other site of the fleet runs it");

        var known = author.Draft.Find(address);
        var before = known is null ? null : FleetContent.Decode(author.Fleet.Editions.Read(known.Content));
        var observed = ObservedIn(outcome, record) ?? observer.Recover(write, record, original.Read);
        var content = await ContentOfAsync(original, observed, replica.Actor, isMade ? null : before);
        var (writers, warning) = ((Writers?)null, "");
        if (outcome is not { Kind: OutcomeKind.Done } && IfUnchanged(kind, record, before, content) is { } kept)
            (content, writers) = (kept, Writers.In(before!));
        if (writers is null) (writers, warning) = await book.AfterAsync(author, write, observed, content, isMade ? null : known);
        content = WithWriters(content, writers);
        var needs = NeedsOf(write.Profile, content.Create);
        foreach (var container in needs.Where(static need => need.Reference is null))
            await BringAsync(author, write, content.Actor, container.Key, container.Kind);

        var hash = IsSame(kind, record, before, content, writers) ? known!.Content : Store(author, content);
        if (hash.IsNone)
            return new(StepState.Failed, $"{record.Key} has more than {Edition.DocumentSizeMax} bytes. Make it smaller, or delete it");
        if (author.Draft.IsGrownBy(address, isMade) && author.WhyNoRoomFor(1) is { } full) return new(StepState.Failed, full);
        var marks = MarksOf(kind, original, role);
        var entry = new Entry(address, hash, marks)
        {
            Release = ReleaseOf(address, marks, role),
            Revision = role.Revision,
            Containers = [.. needs.Where(static need => need.Reference is null).Take(Entry.ContainersMax).Select(NameOf)],
            Needs = [.. needs.Where(static need => need.Reference is not null).Take(Entry.NeedsMax).Select(NameOf)],
        };
        var expires = RequestMarks.AnyIn(kind, kind.ExpiresIf, body);
        var change = new DraftChange(isMade ? DraftChangeKind.Create : DraftChangeKind.Update, entry)
        {
            Release = role.State,
            Chart = Quotes.Cut(Printable.Line(kind.Rules.Resources.ChartOf(address, original.Content.Item)), EditionNote.TextLengthMax),
            IsReturn = IsReturn(author, entry, role),
        };
        author.Write(change, (replica with { Actor = content.Actor, Expires = expires }).Encode());
        return known?.Content == hash ? Unchanged(write, kind) : new(StepState.Done, warning);

        long NameOf(Need need) => Entry.NameOf(records.AddressOf(need.Key));
    }

    /// <summary>How many entries a write will add at most: a new resource, and the containers that it brings along.</summary>
    public int EntriesAddedBy(Author author, DecodedOperation write)
    {
        if (write.Kind == OperationKind.Delete) return 0;
        var key = write.Replicant;
        var isNew = key.MetaId.Length == 0 || author.Draft.IsGrownBy(records.AddressOf(key), write.Kind == OperationKind.Create);
        return isNew ? 1 + NeedsOf(write.Profile, write).Count(need => need.Reference is null && IsToBeBrought(author, need.Key)) : 0;
    }

    /// <summary>Has the edition bring a container along, unless it has it. One that does not exist here is each site's own.</summary>
    public async Task BringAsync(Author author, DecodedOperation write, Actor actor, ReplicantKey key, ResourceProfile kind)
    {
        var address = records.AddressOf(key);
        if (!IsToBeBrought(author, key) || author.WhyNoRoomFor(1) is not null) return;
        var record = records.NewRecord(
            author.Head.Name, write with { Replicant = key, Resource = kind.RecordedName }, key.MetaId, "", isMade: false);
        var original = await ReadAsync(write, record);
        if (original.IsGone && kind.Defines.Length > 0) _builtIn.Set(key, true);
        if (instance.Copier.WhyNotCopyable(original).Length > 0) return;

        var hash = Store(author, await ContentOfAsync(original, null, actor, null));
        if (!hash.IsNone) author.Write(new(DraftChangeKind.Update, new(address, hash, EntryMarks.Lasting | EntryMarks.Brought)), default);
    }

    // A hook may be for upgrades and for the uninstall.
    private static bool StaysAtAuthor(ReleaseRole role, Draft draft) => role.IsOtherHook || (role.IsHook && draft.IsUninstalling);

    private static string ReleaseOf(string address, EntryMarks marks, ReleaseRole role) =>
        role.SyncHook is { } name && marks.HasFlag(EntryMarks.Run)
            ? $"{Entry.SyncPrefix}{address[..(address.LastIndexOf('/') + 1)]}{name}"
            : role.Release ?? "";

    // The rollback of a revision that has failed here goes back to what is rolling out already.
    private static bool IsReturn(Author author, Entry entry, ReleaseRole role)
    {
        if (author.Head.IsStable) return false;
        if (role.IsRollback)
            return !author.Draft.Holds.Any(hold => hold.Record.Release == role.Release && hold.State == ReleaseState.Failed);
        return author.Review.IsReturn(entry.Address, entry);
    }

    // The executor's record of a new resource is not the fleet's.
    private static ObservedWrite? ObservedIn(ExecutionOutcome? outcome, ReplicantRecord record) =>
        outcome?.Observed is { After.Fields: not null } seen ? seen with { Replicant = record } : null;

    // A user who has no value in the resource, as after an empty patch, has shown no right to it.
    private static FleetContent WithWriters(FleetContent content, Writers writers)
    {
        var repair = writers.Into(content.Repair);
        return content with
        {
            Actor = writers.IndexOf(content.Actor) >= 0 ? content.Actor : writers.Users[0],
            Repair = repair.WithBody(Shortened(repair.Body)),
        };
    }

    // A parameter that no profile names may have chosen another tenant. A service that records writers takes their names as parameters.
    private static StepResult Unchanged(DecodedOperation write, ResourceProfile kind) =>
        write.Query.Length <= 1 || kind.Traits.RecordsWriters ? StepResult.Done : new(
            StepState.Done,
            $"the other sites get no change: a read without this request's query shows {write.Replicant.DisplayPath()} as before");

    private bool IsToBeBrought(Author author, ReplicantKey key) => author.Draft.Find(records.AddressOf(key)) is null && !_builtIn.Find(key);

    private List<Need> NeedsOf(ServiceProfile profile, Operation create) =>
        RequestReferences.Of(profile, create).Needs(context.Profiles).FindAll(need => need.Key.Service == create.Replicant.Service);

    private static EntryMarks MarksOf(ResourceProfile kind, Original original, ReleaseRole role)
    {
        var isRun = kind.Runs && (kind.RunsIf.IsEmpty || RequestMarks.AnyIn(kind, kind.RunsIf, original.Read!.Reply.Response!.Body));
        var rollsOut = !isRun && (kind.Rest is not null || kind.Rules.Status?.MayRollOut(original.Content.Item) == true);
        return (kind.IsContainer || kind.Copy.HoldsData == true ? EntryMarks.Lasting : 0)
            | (isRun ? EntryMarks.Run : 0) | (rollsOut ? EntryMarks.RollsOut : 0)
            | (role.IsHook ? EntryMarks.Hook : 0) | (role.Release is null ? 0 : EntryMarks.Record)
            | (kind.Owners is null ? EntryMarks.Cascades : 0);
    }

    private ObjectHash Store(Author author, FleetContent content)
    {
        var key = content.Create.Replicant;
        var bytes = content.Encode(isSecret: context.ProfileOf(key).MayHoldCredentials(Encoding.UTF8.GetBytes(key.ItemPath())));
        return bytes is null ? default : author.Fleet.Editions.Put(bytes);
    }

    private StepResult? WhyNotCopied(Original original, ResourceProfile kind)
    {
        if (kind.Rest is { } rest && original.Read?.Reply.Response is { Status: 200 } item
            && ResourceReadiness.Of(rest, item.Body) is { Kind: ReadinessKind.Busy } busy)
            return new(StepState.Waiting, $"{original.Record.Key} is {busy.Said}");

        var note = index.Notes.Of(original.Record.Key);
        var reason = instance.Copier.WhyNotCopyable(original) is { Length: > 0 } refusal ? refusal
            : note.Has(NoteMarks.WriteOnly) && !kind.Traits.EchoesWrites
                ? $"{original.Record.Key} has a password or secret that no read shows, so a copy would lack it"
            : note.Has(NoteMarks.WithHeaders)
                ? $"{original.Record.Key} was written with headers that the service keeps, and a copy would lack them"
            : null;
        return reason is null ? null : new(StepState.Failed, reason);
    }

    // A role may allow a write without the read.
    private async Task<Original> ReadAsync(DecodedOperation write, ReplicantRecord record)
    {
        var template = write with
        {
            Kind = OperationKind.Update,
            Replicant = record.Key,
            Resource = record.Resource,
            Method = "GET",
            Target = record.Key.ItemPath(),
            Headers = HeaderLines.Where(write.Headers.Span, name => Actor.IsOfUser(name, write.Profile)),
            Body = default,
            BodyHash = default,
            BodySize = 0,
            HasBody = false,
            Options = CallOptions.None,
        };
        var original = await instance.Copier.ReadAsync(template, record, withData: false, context.Closing);
        return original.Read?.Reply.Response is { Status: 403 } && write.User.Length > 0 && Principal.HasOperators(write.Profile)
            ? await instance.Copier.ReadAsync(
                instance.Operations.Read(Principal.OperatorOf(record, write.Profile), record), record, false, context.Closing)
            : original;
    }

    private async Task<FleetContent> ContentOfAsync(Original original, ObservedWrite? write, Actor actor, FleetContent? before)
    {
        using var lease = new BlobLease(blobs);
        original.Content.ForgetOwn();
        var (create, repair) = await instance.Copier.InMemoryAsync(original, lease, context.Closing);
        var (kind, pins) = (create.ResourceProfile!, new JsonObject());
        repair = OfWrittenFields(repair, kind, original, write, before);

        var earlier = JsonTree.TryParse((before?.Pins ?? default).Span) as JsonObject;
        if (write is not null && !kind.Choosable.IsEmpty && JsonTree.TryParse(create.Body.Span) is JsonObject copy)
        {
            var chosen = PinnedFields.WithChosen(kind, copy.DeepClone().AsObject(), original.Content.Item, write.Request, earlier ?? []);
            if ((pins = PinnedFields.Beyond(chosen, copy)).Count > 0) create = create.WithBody(JsonTree.BytesOf(chosen));
        }

        if (write is not null && PinnedFields.MayBeUncompared(kind) && original.Content.IsJson
            && ResourceContent.Decode((before?.Repair.Body ?? default).Span) is { } former)
        {
            var views = new PinnedFields.Views(former.Item, original.Content.Item, Compared(former), Compared(original.Content));
            PinnedFields.AddUncompared(pins, earlier, PinnedFields.PinnableIn(kind, write.Body.Span), views);
        }

        // What is put again byte for byte stays as it is.
        if (!create.Body.Span.SequenceEqual(original.Read!.Reply.Response!.Body.Span)) create = create.WithBody(Shortened(create.Body));
        repair = repair.WithBody(Shortened(repair.Body));
        var whole = new FleetContent(actor, Bare(create), Bare(repair), pins.Count == 0 ? default : Shortened(JsonTree.BytesOf(pins)));
        return kind.Traits.RecordsWriters ? whole.Edited(kind.Rules.Resources.RemoveToolState) : whole;

        JsonObject Compared(ResourceContent content) =>
            ContentComparison.FieldsOf(kind, AdoptedRecord.IsNamedByClients(kind, original.Record.Key.MetaId), [], content);
    }

    // What a service makes for itself differs at each site, and must not fail a follower.
    private DecodedOperation OfWrittenFields(
        DecodedOperation repair, ResourceProfile kind, Original original, ObservedWrite? write, FleetContent? before)
    {
        var note = index.Notes.Of(original.Record.Key);
        if (kind is not { Traits.RecordsWriters: false, Copy.Fields.IsEmpty: true } || !original.Content.IsJson
            || !note.Has(NoteMarks.Written)) return repair;
        var named = note.Fields.Select(static field => field.Name).Union(PatchedBy(write));
        return repair.Repairing(named.Union(before?.Repair.RepairedFields() ?? []).Order());
    }

    // A small document keeps the bytes that earlier agents gave it, so that writing it again begins no edition.
    private static ReadOnlyMemory<byte> Shortened(ReadOnlyMemory<byte> json) =>
        json.Length > Edition.DocumentSizeMax / 4 ? JsonEscapes.Shorten(json.Span) : json;

    // A baseline watches a field once a write has altered it. But a follower may have another value also where the author's has stayed.
    // A PUT does not count, since it returns what its client has read, with the service's own values.
    private static IEnumerable<uint> PatchedBy(ObservedWrite? write) => write is { Request.Method: "PATCH", After.Fields: { } after }
        ? write.Written.Paths.Where(path => after[path] is { LooksOwn: false } && write.Written.IsAsWritten(path))
            .Take(Baseline.FieldsMax).Select(FieldNames.Of)
        : [];

    private static Operation Bare(DecodedOperation request) =>
        request.AsRecorded() with { Headers = HeaderLines.Where(request.Headers.Span, name => !Actor.IsOfUser(name, request.Profile)) };

    // It keeps its former user: nothing shows that this one may write the resource, and followers would act as that user.
    private FleetContent? IfUnchanged(ResourceProfile kind, ReplicantRecord record, FleetContent? before, FleetContent now) =>
        before is not null && now with { Actor = before.Actor } is var kept && IsSame(kind, record, before, kept) ? kept : null;

    private bool IsSame(ResourceProfile kind, ReplicantRecord record, FleetContent? before, FleetContent now, Writers writers) =>
        before is not null && IsSame(kind, record, before, now) && Writers.In(before)?.IsSameAs(writers) == true;

    // A repair has the whole read, whose status and version change by themselves.
    private bool IsSame(ResourceProfile kind, ReplicantRecord record, FleetContent before, FleetContent now) =>
        before.Actor.IsSameAs(now.Actor) && before.Create.Target == now.Create.Target
            && before.Create.Body.Span.SequenceEqual(now.Create.Body.Span)
        && before.Pins.Span.SequenceEqual(now.Pins.Span)
        && (before.Repair.RepairedFields() is not { } named || now.Repair.RepairedFields()?.IsSubsetOf(named) == true)
        && ResourceContent.Decode(before.Repair.Body.Span) is { } former && ResourceContent.Decode(now.Repair.Body.Span) is { } present
        && instance.Contents.Compare(kind, record.Key, null, [], former, present).Differences().IsEmpty;
}
