using System.Text.Json.Nodes;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Differences;

/// <summary>
/// Keeps this site's own values from travelling with a common change that only repeats them, and warns of the fields that a change
/// leaves. Only the site of the request can tell what its person has changed, so it records that with the operation
/// (<see cref="ChangeMeaning"/>).
/// </summary>
internal sealed class CommonWrites(DifferenceParts parts, DryRuns dryRuns) : IWriteStep
{
    private readonly ReplicationContext _context = parts.Context;

    public bool KeepsDocuments => true;

    public bool AppliesTo(WriteContext write) => RecordOf(write) is not null && write.Operation.Kind == OperationKind.Update;

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var (change, record) = (write.Operation, RecordOf(write)!);
        var entry = parts.Table.Find(record);
        foreach (var site in entry is null ? [] : write.Sites)
        {
            if (parts.Table.NamesAt(record, site) is [_, ..] names) write.Warn(DifferenceParts.Describe(record.Key, site, names));
        }

        return change.Method is "PUT" or "PATCH" && record.LocalIds.ContainsKey(_context.Site)
            && (entry is { HasOwn: true } || _context.ResourceOf(change) is { Traits.RecordsWriters: true })
                ? PrepareAsync(write, record, hasOwn: entry is { HasOwn: true })
                : default;
    }

    // The write may have adopted its resource a moment ago.
    private static ReplicantRecord? RecordOf(WriteContext write) => write.Replicant ?? write.Adoption?.Record;

    private async ValueTask<WriteOutcome?> PrepareAsync(WriteContext write, ReplicantRecord record, bool hasOwn)
    {
        if (await FormOfAsync(write.Operation) is not { } form)
        {
            if (!write.Operation.IsJsonPatch()) return null;
            return ReplicationProblems.NotReplicable("a string in the patch has half of a surrogate pair");
        }

        var needsMeaning = ChangeMeaning.IsNeeded(write, form);
        if (!hasOwn && !needsMeaning) return null;
        var positions = needsMeaning && form.Body is JsonArray steps ? FittedPatch.CountPositions(steps) : 0;
        if (positions > FittedPatch.PositionsMax)
            return ReplicationProblems.NotReplicable($"the patch has more than {FittedPatch.PositionsMax} positions in lists");

        var read = parts.Documents.Reuse(record, hasOwn ? null : write.Adoption?.ReadOfEqual, write.Operation)
            ?? await parts.Documents.ReadAsync(record, write.Operation, ReadOptions.None);
        if (positions > 0 && read is { Document: null, IsGone: false })
            write.Warn($"{_context.Site} cannot read its replica, so other sites may find other elements at this patch's positions");
        var fields = parts.FieldsOf(record, read.Document);
        return read.Document is null && fields.Count == 0
            ? null
            : await SetApartAsync(write, await InJsonAsync(form), read.Document, fields);
    }

    // Null for a body that cannot be read, or steps that cannot be written again.
    private async Task<RequestForm?> FormOfAsync(DecodedOperation change)
    {
        try
        {
            var form = await parts.Documents.FormOfAsync(change, [_context.Site]);
            _ = (form.Body as JsonArray)?.ToJsonString();
            return form;
        }
        catch (InvalidOperationException)
        {
            return null;
        }
    }

    // The service itself says in JSON what a body in its binary format means.
    private async Task<RequestForm> InJsonAsync(RequestForm form)
    {
        var (change, rules) = (form.Request, form.Shape.Kind.Rules);
        if (!form.EditsItem || change.BinaryFormat is null || await dryRuns.RunAsync(change, asSent: true) is not { Status: 200 } meant)
            return form;

        // The result has the replica's version, which would make a condition of a change that had none.
        var body = meant.Body;
        if (rules.Fields.Version is { } version && rules.Writes.VersionIn(change.Body.Span).Length == 0)
            body = JsonFields.Edit(body.Span, new BodyEdit(new BodyChanges([version])));
        return await parts.Documents.FormOfAsync(change.WithBody(body).WithHeader("Content-Type", "application/json"), [_context.Site]);
    }

    private async Task<WriteOutcome?> SetApartAsync(WriteContext write, RequestForm form, Document? read, List<OwnField> fields)
    {
        if (ChangeBody.Of(form) is not { } body) return null;

        // Without a read only the own fields are known. A patch rewritten from those would erase their neighbours.
        if (read is null && body.Steps is not null)
        {
            if (!body.HasOneValue)
                write.Warn($"{_context.Site} cannot read its replica, so other sites get any of its own values that this patch repeats");
            return null;
        }

        var replica = read?.Json ?? FieldValues.With([], fields, own: true);
        var change = WithCommon(form, body, replica, fields, ChangeMeaning.IsCopy(form, replica) || body.IsWhole);

        // A request that the service has got already shows in the read.
        if (read is not null && ChangeMeaning.IsNeeded(write, form) && !change.IsDoneAt(_context.Site))
            change = await new ChangeMeaning(parts, dryRuns, write, RecordOf(write)!, form, body, read).RecordAsync(change);

        // A large body keeps its place among the stored ones.
        if (change.Body.Length > Bounds.BodyMemorySizeMax)
        {
            await using var writer = write.Lease.Create();
            await writer.AppendAsync(change.Body);
            var (hash, size) = await write.Lease.StoreAsync(writer);
            change = change with { Body = default, BodyHash = hash, BodySize = size };
        }

        if (change.ExceededLimit() is { } limit) return ReplicationProblems.NotReplicable($"with the site's own fields set apart, {limit}");
        write.Operation = change;
        return null;
    }

    // An own value that a body only repeats gives way to the common one.
    private static DecodedOperation WithCommon(
        RequestForm form, ChangeBody body, JsonObject replica, List<OwnField> fields, bool repeatsAll)
    {
        if (fields.Count == 0) return form.Request;
        var common = FieldValues.With(replica, fields, own: false);
        if (body.After(body.Steps is null ? replica : common) is not { } after)
            return body.After(replica) is { } here ? body.As(StepsFor(common, here, body.Steps!, replica, fields)) : form.Request;
        var repeated = fields.FindAll(field => Field.AreSame(FieldValues.At(after, field.Path), FieldValues.At(replica, field.Path)));
        if (body.Steps is { } steps)
        {
            repeated.RemoveAll(field => steps.Any(step => Field.AreSame((step as JsonObject)?["value"]?.ToJsonString(), field.Own)));
            return body.As(JsonPatch.Followed(steps, after, FieldValues.With(after, repeated, own: false)));
        }

        if (!repeatsAll) repeated.RemoveAll(field => !body.ReplacesLists || !FieldPointer.IsInElement(field.Path));
        return body.Sparing(repeated.ConvertAll(static field => field.With(field.Common, field.Own)), replica);
    }

    // Steps that name what only this replica has would fail at the other sites. These have the same effect there, and the same tests.
    private static JsonArray StepsFor(JsonObject common, JsonObject after, JsonArray steps, JsonObject replica, List<OwnField> fields)
    {
        var tests = steps.Where(step => step!["op"]?.ToString() == "test" && JsonPatch.Apply(common, [step]) is not null);
        var untouched = fields.FindAll(field => Field.AreSame(FieldValues.At(after, field.Path), FieldValues.At(replica, field.Path)));
        return JsonPatch.Followed(tests, common, FieldValues.With(after, untouched, own: false));
    }
}
