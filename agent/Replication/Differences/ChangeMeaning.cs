using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Differences;

/// <summary>
/// Records with an operation what only its origin can tell: the fields that it changes there, those that it only repeats and that each
/// site keeps, and the elements that its positions mean.
/// </summary>
/// <remarks>
/// A list without keys, such as <c>finalizers</c>, is one field. A request that sends it whole and changes it replaces what another
/// site's controllers have added. A JSON Patch of single entries of <c>managedFields</c> edits them only at its origin.
/// </remarks>
/// <param name="write">The write.</param>
/// <param name="record">Its replicant.</param>
/// <param name="form">Its request, as the client sent it.</param>
/// <param name="body">That request's body.</param>
/// <param name="replica">This site's replica, with its own values.</param>
internal sealed class ChangeMeaning(
    DifferenceParts parts, DryRuns dryRuns, WriteContext write, ReplicantRecord record, RequestForm form, ChangeBody body, Document replica)
{
    /// <summary>Most bytes of the paths by which an operation says what its person has changed.</summary>
    private const int ChangedFieldsSizeMax = 4 * 1024;

    private const int EditedElementsMax = 32;

    private readonly DocumentShape _shape = form.Shape;
    private readonly List<string> _ofControllers = FieldValues.OfControllers(form.Shape, replica.Json);
    private readonly List<string> _counts = [.. form.Shape.Kind.Divisible.Select(FieldPointer.Of)];

    /// <summary>Whether the body says how the resource is to be, and was not made from a read of it.</summary>
    private bool IsManifest => Applies(write, form) || (body.IsWhole && !IsCopy(form, replica.Json));

    /// <summary>Whether a request may mean something else to another replica. Only a record of writers shows whose a field is.</summary>
    public static bool IsNeeded(WriteContext write, RequestForm form) => form is { EditsItem: true, Shape.Traits.RecordsWriters: true }
        && (form.Request.Method == "PUT" || Applies(write, form)
            || (ChangeBody.Of(form) is { } body && (body.Steps is not null || !body.HasOneValue || body.MergedElements.Any())));

    /// <summary>Whether a body was made from a read of a replica: it has the replica's identity, or else all its members.</summary>
    public static bool IsCopy(RequestForm form, JsonObject replica) =>
        Preconditions.RepeatsIdentity(form.Shape.Kind, form.Body!, replica)
        ?? (form.Body is JsonObject sent && replica.Count > 1 && replica.All(member => sent.ContainsKey(member.Key)));

    /// <summary>The operation with its meaning.</summary>
    /// <param name="change">The operation, with the common values in the place of this site's own.</param>
    public async Task<DecodedOperation> RecordAsync(DecodedOperation change)
    {
        if (body.Steps is not { } sent)
        {
            change = change.WithEditedElements(EditedElements());
            return body.HasOneValue && !Applies(write, form)
                ? change
                : await WithFieldsAsync(change, replica, body.After(replica.Json), form.Request);
        }


        var steps = ReferenceEquals(change, form.Request) ? sent : JsonTree.TryParse(change.Body.Span) as JsonArray ?? sent;
        var common = parts.CommonOf(record, replica);
        var patch = FittedPatch.AtOrigin(_shape.Kind, common, steps);
        change = change.WithPositions(patch.Positions);
        if (FittedPatch.CountPositions(steps) > 0)
            WarnOfOldAgents(PeerFeature.Positions, "may find other elements at this patch's positions");

        // Whoever sends one value means it for all sites, also where this one has it already.
        return patch.Unfit is null && !body.HasOneValue && _shape.Read(common) is { } before
            ? await WithFieldsAsync(change, before, patch.Result, body.As(patch.Steps))
            : change;
    }

    // A site that lacks such an element would make one of that part alone.
    private List<string> EditedElements()
    {
        const string Effect = "adds an incomplete list element if it lacks one that this patch edits";
        List<string> edited = [.. body.MergedElements.Where(IsPartOfElement)];
        if (edited.Count > 0) WarnOfOldAgents(PeerFeature.Positions, Effect);
        if (edited.Count <= EditedElementsMax) return edited;

        write.Warn($"other sites check only the first {EditedElementsMax} list elements that this patch edits. "
            + $"Beyond those, a site {Effect}");
        return edited[..EditedElementsMax];
    }

    private bool IsPartOfElement(string path) => DocumentEditor.At(replica.Json, path) is JsonObject whole
        && DocumentEditor.At(form.Body, path) is JsonObject part && whole.Any(member => !part.ContainsKey(member.Key));

    private static bool Applies(WriteContext write, RequestForm form) => form.Request.IsDeclarative()
        && (form.Shape.Kind.Rules.Writes.ResetsOmittedFields(form.Request.MediaType())
            || write.Request.Profile.Apply?.IsBy(write.Request.Exchange.Request) == true);

    private async Task<DecodedOperation> WithFieldsAsync(
        DecodedOperation change, Document before, JsonObject? result, DecodedOperation trial)
    {
        if (_shape.Read(result) is not { } after) return change;
        var neverSent = NeverSent();
        var changed = FieldValues.Changed(_shape, before, after, field =>
            field.Overrides && (field.Content is not null || !neverSent.Exists(path => FieldPointer.IsWithin(field.Path, path))));
        await DropDefaultsAsync(changed, before, after, trial);

        // Each site's share takes the place of a total.
        if (record.Operator == Operation.Divided) changed = [.. changed.Union(_counts)];
        var spared = _ofControllers.FindAll(IsRepeated);
        if (spared.Count > 0)
            WarnOfOldAgents(PeerFeature.OwnFields, $"may get the {FieldPointer.Display(spared[0])} of {parts.Context.Site}");
        return change.WithFields(Shortened(changed), [.. spared.Union(UnrecordedOwn(before).Where(IsRepeated))]);

        bool IsRepeated(string path) => !changed.Exists(other => FieldPointer.Overlap(path, other));
    }

    // A manifest has never had what a controller wrote, so it removes nothing by leaving that out. Nor has a step's value the counts.
    private List<string> NeverSent()
    {
        if (body.Steps is not { } steps) return body.IsWhole && IsManifest ? _ofControllers : [];
        return _counts.FindAll(path => _ofControllers.Contains(path)
            && !FittedPatch.ChangesIn(steps).Any(step => $"{step["path"]}" == path || $"{step["from"]}" == path));
    }

    // No writer need be recorded for an autoscaler's count, or for a port that the service has chosen. A manifest states them on purpose.
    private IEnumerable<string> UnrecordedOwn(Document before) => IsManifest ? [] : before.Fields.All.Select(static field => field.Path)
        .Where(path => _counts.Contains(path) || FieldPointer.IsAmong(path, _shape.Kind.Choosable)).Order(StringComparer.Ordinal);

    // A field that a whole value omits may get the same default again. Only the service can tell.
    private async Task DropDefaultsAsync(List<string> changed, Document before, Document after, DecodedOperation trial)
    {
        var mayOmit = body.IsWhole ? IsManifest : body.Steps?.Any(static step => (step as JsonObject)?["value"] is JsonObject) == true;
        if (!mayOmit || !changed.Exists(IsRemoved)) return;
        if (await dryRuns.RunAsync(trial, asSent: true) is not { Status: 200 } tried) return;
        var result = JsonTree.TryParse(tried.Body.Span);
        changed.RemoveAll(path => IsRemoved(path) && Field.AreSame(FieldValues.At(result, path), FieldValues.At(before.Json, path)));

        bool IsRemoved(string path) => DocumentEditor.At(after.Json, path) is null;
    }

    private void WarnOfOldAgents(PeerFeature lacking, string effect)
    {
        // A fleet has no group, and its followers get no request.
        if (record.Operator == Operation.OfFleet) return;
        foreach (var old in write.Group.MembersLacking(lacking).Where(write.Sites.Contains))
            write.Warn($"{old} runs an old version, and {effect}: upgrade {old}");
    }

    // A path stands for all that is below it, so shorter ones say the same less exactly.
    private static List<string> Shortened(List<string> paths)
    {
        for (var depth = 8; paths.Sum(Encoding.UTF8.GetByteCount) > ChangedFieldsSizeMax && depth > 0; depth--)
            paths = [.. paths.Select(path => string.Join('/', path.Split('/').Take(depth + 1))).Distinct()];
        return paths;
    }
}
