using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Differences;

/// <summary>
/// Keeps this site's own values from travelling with a common change that only repeats them, and warns of the fields that a change
/// leaves. Only the site of the request can tell what its person has changed, so it records that with the operation.
/// </summary>
internal sealed class CommonWrites(DifferenceParts parts, DryRuns dryRuns) : IWriteStep
{
    /// <summary>Most bytes of the paths by which an operation says what its person has changed.</summary>
    private const int ChangedFieldsSizeMax = 4 * 1024;

    private readonly ReplicationContext _context = parts.Context;

    public bool KeepsDocuments => true;

    public bool AppliesTo(WriteContext write) => write.Replicant is not null && write.Operation.Kind == OperationKind.Update;

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var (change, record) = (write.Operation, write.Replicant!);
        var entry = parts.Table.Find(record);
        foreach (var site in entry is null ? [] : write.Sites)
        {
            if (parts.Table.NamesAt(record, site) is [_, ..] names) write.Warn(DifferenceParts.Describe(record.Key, site, names));
        }

        return change.Method is "PUT" or "PATCH" && record.Operator != Operation.Divided && record.LocalIds.ContainsKey(_context.Site)
            && (entry is { HasOwn: true } || Restates(write))
                ? PrepareAsync(write, record)
                : default;
    }

    // Only a record of writers shows which fields are the controllers'. Any other patch names only what its person wants changed.
    private bool Restates(WriteContext write) =>
        write.Operation is var change && _context.ResourceOf(change) is { Traits.RecordsWriters: true, Rules.Writes: var rules }
        && change.IsDeclarative()
        && (change.Method == "PUT" || rules.ResetsOmittedFields(change.MediaType())
            || write.Request.Profile.Apply?.IsBy(write.Request.Exchange.Request) == true
            || (!rules.MergesElements(change.MediaType()) && change.Body.Span.Contains((byte)'[')));

    private async ValueTask<WriteOutcome?> PrepareAsync(WriteContext write, ReplicantRecord record)
    {
        var (change, site) = (write.Operation, _context.Site);
        var read = await parts.Documents.ReadAsync(record, change, ReadOptions.None);
        var fields = parts.FieldsOf(record, read.Document);
        if (read.Document is null && fields.Count == 0) return null;

        var form = await parts.Documents.FormOfAsync(change, [site]);
        var (shape, replica) = (form.Shape, read.Document?.Json ?? FieldValues.With([], fields, own: true));
        var ofControllers = FieldValues.OfControllers(shape, replica);

        // The service itself says in JSON what a body in its binary format means.
        if (fields.Count + ofControllers.Count > 0 && form.EditsItem && change.BinaryFormat is not null
            && await dryRuns.RunAsync(change, asSent: true) is { Status: 200 } meant)
        {
            change = change.WithBody(meant.Body).WithHeader("Content-Type", "application/json");
            form = await parts.Documents.FormOfAsync(change, [site]);
        }

        if (ChangeBody.Of(form) is not { } body) return null;
        var isCopy = IsCopy(form, replica);
        change = WithCommon(form, body, replica, fields, isCopy || body.IsWhole);
        var spared = new List<string>();
        if (read.Document is { } before && Restates(write) && shape.Read(body.After(replica)) is { } after)
        {
            // A manifest has never had what a controller wrote. Only a copy of the replica can have lost it on purpose.
            var changed = ChangedByPerson(shape, before, after, body.IsWhole && !isCopy ? ofControllers : []);
            spared = ofControllers.FindAll(path => !changed.Exists(other => FieldPointer.Overlap(path, other)));
            change = change.WithFields(Shortened(changed), spared);
        }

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
        if (spared.Count > 0) WarnOfOldAgents(write, spared[0]);
        return null;
    }

    // A body removes nothing by leaving out what its person has never had.
    private static List<string> ChangedByPerson(DocumentShape shape, Document before, Document after, List<string> neverSent) =>
        FieldValues.Changed(shape, before, after, field =>
            field.Overrides && (field.Content is not null || !neverSent.Exists(path => FieldPointer.IsWithin(field.Path, path))));

    private void WarnOfOldAgents(WriteContext write, string spared)
    {
        foreach (var old in write.Group.MembersLacking(PeerFeature.OwnFields).Where(write.Sites.Contains))
            write.Warn($"{old} runs an earlier release, and may get the {FieldPointer.Display(spared)} of {_context.Site}: upgrade it");
    }

    // Whether the body was made from a read of this replica: it has the replica's identity, or else all its members.
    private static bool IsCopy(RequestForm form, JsonObject replica) =>
        Preconditions.RepeatsIdentity(form.Shape.Kind, form.Body!, replica)
        ?? (form.Body is JsonObject sent && replica.Count > 1 && replica.All(member => sent.ContainsKey(member.Key)));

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

    // A path stands for all that is below it, so shorter ones say the same less exactly.
    private static List<string> Shortened(List<string> paths)
    {
        for (var depth = 8; paths.Sum(Encoding.UTF8.GetByteCount) > ChangedFieldsSizeMax && depth > 0; depth--)
            paths = [.. paths.Select(path => string.Join('/', path.Split('/').Take(depth + 1))).Distinct()];
        return paths;
    }
}
