using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Differences;

/// <summary>
/// Keeps a replica's own fields through common changes: those that its site's controllers wrote, and those that were changed at this
/// site alone. A change gets their present values before it is sent. Where its body cannot say that, they are written again after it.
/// </summary>
/// <remarks>
/// Each site keeps its values in the paths of <c>Cheops-Spared</c>, and in its own controllers' fields outside those of
/// <c>Cheops-Changed</c>. A copy that replaces a lost replica gets the own values after its create.
/// </remarks>
internal sealed class OwnFieldKeeper(DifferenceParts parts) : IOwnFields, IReplicaVariant
{
    private readonly ReplicationContext _context = parts.Context;

    /// <inheritdoc/>
    public bool HasAny(ReplicantKey key) => RecordWithOwn(key) is not null;

    /// <inheritdoc/>
    public void ToCommon(ReplicantKey key, ResourceContent content)
    {
        if (!content.IsJson || RecordWithOwn(key) is not { } record) return;
        var fields = parts.FieldsOf(record, parts.Documents.ShapeOf(record.Key, record.Resource).Read(content.Item));
        content.NoteOwn(fields.ConvertAll(static field => field.Path));
        FieldValues.PutAll(content.Item, fields, own: false);
    }

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> ToCommon(ReplicantKey key, ReadOnlyMemory<byte> representation)
    {
        if (!HasAny(key) || ResourceContent.Of(representation.Span) is not { IsJson: true } content) return representation;
        ToCommon(key, content);
        return JsonTree.BytesOf(content.Item);
    }

    /// <inheritdoc/>
    public ResourceContent Align(ResourceProfile resource, ResourceContent own, ResourceContent wanted)
    {
        var (shape, replica) = (DocumentShape.Of(resource), own.AsItIs().Item);
        List<string> paths =
        [
            .. own.OwnPaths, .. wanted.OwnPaths,
            .. Uncompared(shape, replica), .. Uncompared(shape, wanted.Item),
        ];
        paths.RemoveAll(path => !path.StartsWith('/') || !FieldValues.HasPlaceFor(replica, path));
        if (paths.Count == 0) return wanted;

        // An element goes out first, so that it comes back at the place that it has here.
        var (fields, aligned) = (paths.ConvertAll(path => FieldValues.In(replica, path)), wanted.Item.DeepClone().AsObject());
        FieldValues.PutAll(aligned, fields.FindAll(static field => field.Position >= 0), own: false);
        FieldValues.PutAll(aligned, fields, own: true);
        return wanted.With(aligned);
    }

    /// <inheritdoc/>
    public List<string> OverwrittenIn(ReplicantRecord record, ResourceContent content) =>
        content.IsJson && parts.Table.Find(record) is { Fields.Count: > 0, Before: "", IsOverwritten: false } entry
        && !parts.Restored.Awaits(entry)
            ? Overwritten(record, entry.Fields, content.AsItIs().Item).ConvertAll(static field => field.Path)
            : [];

    /// <inheritdoc/>
    public async Task RestoreAsync(ReplicantRecord record)
    {
        using var turn = await parts.Turns.TakeAsync(record.Key, _context.Closing);
        if (parts.Table.Find(record) is not { Fields.Count: > 0, Before: "" } entry) return;

        var user = parts.Documents.AsOperator(record);
        var replica = entry.IsOverwritten || parts.Restored.Awaits(entry) ? null : (await parts.Documents.ReadAsync(record, user)).Document;
        var lost = replica is null ? [] : Overwritten(record, entry.Fields, replica.Json);
        if (lost.Count == 0 && !entry.IsOverwritten) return;

        var fields = entry.Fields.ConvertAll(field => replica is null || lost.Contains(field)
            ? field.With(field.Written, field.Common)
            : FieldValues.Present([field], replica.Json)[0]);
        await SettleAsync(record, user, fields);
    }

    /// <inheritdoc/>
    public async Task AcceptAsync(ReplicantRecord record)
    {
        using var turn = await parts.Turns.TakeAsync(record.Key, _context.Closing);
        if (parts.Table.Find(record) is not { Fields.Count: > 0, Before: "", IsOverwritten: false } entry || parts.Restored.Awaits(entry)
            || (await parts.Documents.ReadAsync(record, parts.Documents.AsOperator(record))).Document is not { } replica)
        {
            return;
        }

        var present = FieldValues.Present(entry.Fields, replica.Json);
        await parts.SaveAsync(record, present.ConvertAll(static field => field.WrittenAs(field.Own)));
    }

    private List<OwnField> Overwritten(ReplicantRecord record, List<OwnField> fields, JsonObject replica) =>
        FieldValues.Overwritten(parts.Documents.ShapeOf(record.Key, record.Resource), fields, replica);

    // A change leaves alone what a controller may have set. But a value that the checks compare must also be repaired.
    private static List<string> Uncompared(DocumentShape shape, JsonObject item)
    {
        List<string> paths = [.. FieldValues.OfControllers(shape, item)];
        if (paths.Count == 0) return paths;
        var whole = JsonTree.BytesOf(item);
        var compared = JsonTree.TryParse(shape.Kind.Rules.Resources.WithoutControllerFields(whole, whole).Span) as JsonObject ?? [];
        return paths.FindAll(path => !path.StartsWith('/') || DocumentEditor.At(compared, path) is not JsonValue);
    }

    /// <inheritdoc/>
    public DecodedOperation? FitUnchanging(DecodedOperation change, ReplicantRecord record, ReadOnlyMemory<byte> replica)
    {
        if (parts.Table.Find(record) is not { HasOwn: true } entry) return change;
        var shape = parts.Documents.ShapeOf(record.Key, record.Resource);
        var form = new RequestForm(_context.ProfileOf(record.Key), shape, change, change.Body);
        if (entry is not { Before: "", IsOverwritten: false } || ChangeBody.Of(form) is not { } body) return null;
        if (JsonTree.TryParse(replica.Span) is not JsonObject actual) return null;
        var fields = FieldValues.Present(entry.Fields, actual);
        return body.After(FieldValues.With(actual, fields, own: false)) is { } after
            && fields.TrueForAll(field => Field.AreSame(FieldValues.At(after, field.Path), field.Common))
                ? body.Sparing(fields, actual)
                : null;
    }

    /// <inheritdoc/>
    public async Task<ServiceReply> SendAsync(
        DecodedOperation change, ReplicantRecord record, Func<DecodedOperation, ReplicantRecord, Task<ServiceReply>> send)
    {
        ServiceReply reply = default;
        var job = ExecutionJob.Direct(change, _context.Site, record);
        await KeepAsync(job, ofControllers: false, async (fitted, _) =>
            (reply = await send(fitted, record)).Response is { } response && ServiceStatus.IsSuccess(response.Status));
        return reply;
    }

    /// <inheritdoc/>
    public Task<AttemptResult> RunAsync(Attempt attempt, Func<Attempt, Task<AttemptResult>> run)
    {
        var (operation, record) = (attempt.Operation, attempt.Job.Replicant);
        if (operation.Kind == OperationKind.Create) record = ActedOn(operation) ?? record;
        var isChange = operation.Kind != OperationKind.Delete && record?.LocalIds.ContainsKey(_context.Site) == true
            && (record.Operator != Operation.Divided || operation.ChangedFields() is not null);
        return isChange || (operation.Kind == OperationKind.Create && parts.Table.Count > 0)
            ? RunAsync(attempt, run, isChange ? record : null)
            : run(attempt);
    }

    // Where no profile says what a POST just below a replicant makes, it may be an action on that replicant. It needs the turn
    // before the replica has own fields too, or the first change with 'only' would take the action's effect for its own.
    private ReplicantRecord? ActedOn(DecodedOperation create) =>
        create is { Method: "POST", Replicant: var key } && FieldPointer.Parent(key.Collection) is { Length: > 0 } item
        && parts.Index.Find(new(key.Service, FieldPointer.Parent(item), Uri.UnescapeDataString(FieldPointer.LastSegment(item))))
            is { } above
        && above.Resource == create.Resource
            ? above
            : null;

    private async Task<AttemptResult> RunAsync(Attempt attempt, Func<Attempt, Task<AttemptResult>> run, ReplicantRecord? changed)
    {
        var (job, result) = (attempt.Job, AttemptResult.RetryLater);
        if (changed is null)
        {
            result = await run(attempt);
        }
        else
        {
            var kept = job with { Replicant = changed, MayBeExecuted = attempt.Retry.MayBeExecuted };
            var unread = await KeepAsync(kept, ofControllers: true, async (fitted, read) =>
                (result = await run(attempt with { Job = job with { Operation = fitted, FittedTo = read } })).Outcome
                    is { Kind: OutcomeKind.Done });
            if (unread is not null) attempt.Context.ReportWaiting(unread);
        }

        // A new replica has the common values. One that replaces a lost replica of the same replicant is to get the own ones again.
        if (result.Outcome is { Kind: OutcomeKind.Done } done && changed?.Key != job.View.Key && RecordWithOwn(job.View.Key) is { } former
            && HasMadeReplica(job.View, done, former))
        {
            await NoteNewReplicaAsync(former, job.View).IgnoringErrors();
        }

        return result;
    }

    // Many services respond to a create with 200 or 204, as to a change.
    private bool HasMadeReplica(OperationView create, ExecutionOutcome done, ReplicantRecord former) => done.Result.Status == 201
        || (!done.IsAdopted && (create.Makes != create.Id || !former.LocalIds.ContainsKey(_context.Site)));

    private async Task NoteNewReplicaAsync(ReplicantRecord former, OperationView create)
    {
        var kept = create.Makes == former.CreatedBy && !former.IsTerminating ? parts.FieldsOf(former, null) : [];
        await parts.SaveAsync(former, kept, isOverwritten: kept.Count > 0);
    }

    // Returns why nothing was sent; null when it was.
    private async Task<string?> KeepAsync(ExecutionJob job, bool ofControllers, Func<DecodedOperation, ContentRead?, Task<bool>> send)
    {
        var (change, record) = (job.Operation, job.Replicant!);
        using var turn = await parts.Turns.TakeAsync(record.Key, _context.Closing);
        var entry = parts.Table.Find(record) is { HasOwn: true } found ? found : null;
        var (changed, spared) = (ofControllers ? change.ChangedFields() : null, ofControllers ? change.SparedFields() : []);
        if (entry is null && (changed is null || await SparesNothingAsync(job, changed, spared)))
        {
            await send(change, null);
            return null;
        }

        // A deciding site's client gets the service's own error, and a refused credential has its own ways on.
        var read = await ReadAsync(job, mayReuse: entry is null);
        if (read.IsTransient && !job.Decides && read.Reply.Response is not { Status: 401 }) return read.Reply.Describe();
        await SendSparingAsync(job, read.Document, entry, changed, spared, fitted => send(fitted, read.Source));
        return null;
    }

    // Then no read of the replica could lead to another request.
    private async Task<bool> SparesNothingAsync(ExecutionJob job, List<string> changed, List<string> spared) =>
        (job.Decides && job.Operation.Origin == _context.Site && spared.Count == 0)
        || (job.Operation is { Method: "PATCH", BodyHash.IsEmpty: true }
            && ChangeBody.Of(await parts.Documents.FormOfAsync(job.Operation, [])) is { } body
            && body.IsConfinedTo(changed) && !spared.Exists(body.Names));

    // The attempt's own read was made outside the turn, and so may lack a change of the replica alone.
    private async Task<ReplicaRead> ReadAsync(ExecutionJob job, bool mayReuse) =>
        parts.Documents.Reuse(job.Replicant!, mayReuse ? job.Before : null, job.Operation)
        ?? await parts.Documents.ReadAsync(job.Replicant!, job.Operation);

    private async Task SendSparingAsync(
        ExecutionJob job,
        Document? read,
        DifferenceEntry? entry,
        List<string>? changed,
        List<string> spared,
        Func<DecodedOperation, Task<bool>> send)
    {
        var (change, record, replica) = (job.Operation, job.Replicant!, read?.Json);
        var fields = parts.FieldsOf(record, read);
        if (replica is not null && entry is not { IsOverwritten: true }) fields = Present(job, entry, fields, replica);
        if (entry is not null && (replica is not null || entry.Before.Length == 0))
            await parts.SaveAsync(record, fields, isOverwritten: entry.IsOverwritten);

        var form = await parts.Documents.FormOfAsync(change, [.. job.BodyHolders]);
        var body = ChangeBody.Of(form);
        var kept = changed is null || replica is null || body is null
            ? []
            : ControllerFields(fields, form, body, replica, changed, spared);
        if (await send(fields.Count + kept.Count > 0 && body is not null ? body.Sparing(fields, replica, kept) : change)
            && fields.Count > 0)
            await SettleAsync(record, change, WithNewCommon(fields, form, body, replica));
    }

    // The fields that controllers have written here or at the request's site stay, unless the request's person has changed them.
    private static List<OwnField> ControllerFields(
        List<OwnField> fields, RequestForm form, ChangeBody body, JsonObject replica, List<string> changed, List<string> spared)
    {
        var kept = new List<OwnField>();
        foreach (var path in spared.Union(FieldValues.OfControllers(form.Shape, replica)))
        {
            // A manifest would make its manager an owner of what it has never named.
            if (changed.Exists(other => FieldPointer.Overlap(path, other)) || (form.IsApply && !body.Names(path))) continue;
            if (!fields.Concat(kept).Any(field => FieldPointer.Overlap(path, field.Path))) kept.Add(FieldValues.In(replica, path));
        }

        return kept;
    }

    /// <summary>Writes the own values again that a change has overwritten. The caller has the replica's turn.</summary>
    /// <remarks>The change is done, so nothing here may fail it. What is left is marked, and is tried again in the background.</remarks>
    public async Task SettleAsync(ReplicantRecord record, DecodedOperation change, List<OwnField> fields)
    {
        var (isMarked, problem) = (parts.Table.Find(record) is { IsOverwritten: true }, (string?)null);
        try
        {
            var read = await parts.Documents.ReadAnyhowAsync(record, change);
            if (read.Document?.Json is { } replica)
            {
                // A field ends with the element that it is in.
                fields = fields.FindAll(field => FieldValues.HasPlaceFor(replica, field.Path)).ConvertAll(field =>
                    FieldValues.At(replica, field.Path) is var now && !Field.AreSame(now, field.Own)
                        ? field.WithCommon(CommonAfter(change, field, now))
                        : field);
                if (fields.Exists(field => !Field.AreSame(FieldValues.At(replica, field.Path), field.Own)))
                    await parts.SaveAsync(record, fields, isOverwritten: true);
            }

            if (!read.IsGone) problem = await parts.WriteAsync(record, change, read, fields, own: true);
        }
        catch (IOException e)
        {
            problem = e.Message;
        }

        try
        {
            await parts.SaveAsync(record, fields, isOverwritten: problem is not null);
        }
        catch (IOException e)
        {
            problem = e.Message;
        }

        // A service's words may quote values.
        if (problem is not null && !isMarked)
            _context.Events.Publish(new HousekeepingFailed($"{record.Key} may lack its own values. The agent will write them again"));
    }

    // A number that a request has moved without naming the result, as a sale moves a stock, has moved as far at the other sites.
    private static string? CommonAfter(DecodedOperation change, OwnField field, string? now) =>
        change.Method == "GET" ? field.Common
        : change.RetrySafety != RetrySafety.Idempotent && NumberOf(now) is { } number && NumberOf(field.Own) is { } own
            && NumberOf(field.Common) is { } common && change.Body.Span.IndexOf(Encoding.UTF8.GetBytes(now!)) < 0
            ? (common + number - own).ToString(CultureInfo.InvariantCulture)
        : now;

    private static long? NumberOf(string? text) =>
        long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static List<OwnField> WithNewCommon(List<OwnField> fields, RequestForm form, ChangeBody? body, JsonObject? replica)
    {
        var isRepair = form.Request.IsRepair();
        var before = FieldValues.With(replica ?? [], fields, own: false);
        var common = isRepair ? form.Body as JsonObject : replica is null && body?.Steps is not null ? null : body?.After(before);
        if (common is null) return fields;

        // Without the replica, a patch tells nothing of a field in an element that it does not name.
        var isWhole = isRepair || replica is not null || body!.IsWhole;
        return fields.ConvertAll(field => isWhole || body!.Names(field.Path) || FieldValues.At(before, field.Path) is not null
            ? field.WithCommon(FieldValues.At(common, field.Path))
            : field);
    }

    // An earlier attempt may have overwritten own values. After a restore every operation may have had one, and the stored values are old.
    private List<OwnField> Present(ExecutionJob job, DifferenceEntry? entry, List<OwnField> fields, JsonObject replica) =>
        entry is not null && parts.Restored.Awaits(entry) ? FieldValues.AfterRestore(fields, replica, fields)
        : job.MayBeExecuted ? fields
        : FieldValues.Present(fields, replica);

    private ReplicantRecord? RecordWithOwn(ReplicantKey key) =>
        parts.Table.Count > 0 && parts.Index.Find(key) is var record && parts.Table.Find(record) is { HasOwn: true } ? record : null;
}
