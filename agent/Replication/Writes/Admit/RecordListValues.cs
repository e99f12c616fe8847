using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>
/// Records which site-specific values this site's replica has in its lists, for a change that repeats such a list. By them the other sites
/// tell what the client has written from what it has only read here. Warns of the client's values that they do not get.
/// </summary>
/// <param name="sendsRequest">Whether the other sites get the request. Otherwise they get what a read shows.</param>
internal sealed class RecordListValues(ReplicationContext context, LocalInstance instance, bool sendsRequest) : IWriteStep
{
    /// <summary>Most values that are recorded. With more, the other sites take the lists as they were written.</summary>
    private const int ValuesMax = 256;

    public bool AppliesTo(WriteContext write) => write is { IsShared: true, IsDeletion: false, Operation.HasBody: true }
        && write.Shape.Resource.SiteSpecific.Any(SiteFields.IsInElements);

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        if (RequestBuilder.FollowerRules(write.Operation, withPreferences: true) is not { } kind) return null;
        var lost = write.Operation switch
        {
            var other when !other.IsJson() => [],
            { BodyHash.IsEmpty: false } => kind.SiteSpecific.Where(SiteFields.IsInElements).Except(kind.Choosable),
            var patch when patch.IsJsonPatch() => ChangedBySteps(patch, kind.SiteSpecific),
            _ => await RecordAsync(write, kind),
        };
        if (write.WasObjected || lost.Distinct().ToArray() is not [_, ..] fields) return null;
        write.Warn($"the other sites may not get the request's {string.Join(" and ", fields)}, which the profile lists in 'siteSpecific'. "
            + $"To send it to all sites, add \"choosable\": [\"{string.Join("\", \"", fields)}\"] there");
        return null;
    }

    private static IEnumerable<FieldPath> ChangedBySteps(DecodedOperation patch, ImmutableArray<FieldPath> fields) =>
        from step in (JsonTree.TryParse(patch.Body.Span) as JsonArray ?? []).OfType<JsonObject>()
        where JsonTree.TextOf(step["op"]) != "test"
        from field in fields
        where SiteFields.IsInElements(field) && JsonPatch.Without(JsonTree.BytesOf(new JsonArray(step.DeepClone())), [field]) is [_, _]
        select field;

    // Returns the fields in which the client has written values that stay at this site.
    private async Task<IEnumerable<FieldPath>> RecordAsync(WriteContext write, ResourceProfile kind)
    {
        var values = SiteFields.ValuesInLists(kind, write.Operation.Body);
        values.RemoveAll(value => value.Role == ValueRole.Detail && !IsChosen(value));
        if (values.Count == 0) return [];
        var shown = await ReadAsync(write, kind);
        if (sendsRequest && shown?.Count <= ValuesMax) write.Operation = write.Operation.WithListValues(shown);
        var source = new ValueSource(sendsRequest, shown);
        return values.Where(value => !source.Had(value) && !source.Sends(value) && !IsChosen(value))
            .SelectMany(value => SiteFields.PlacesOf(value, kind.SiteSpecific));

        bool IsChosen(ElementValue value) => SiteFields.PlacesOf(value, kind.Choosable).Any();
    }

    private async Task<HashSet<string>?> ReadAsync(WriteContext write, ResourceProfile kind)
    {
        var operation = write.Operation;
        if (operation is not { Kind: OperationKind.Update, Method: "PUT" or "PATCH" }) return null;
        var path = instance.Ids.LocalPath(operation);
        return (await instance.Reader.GetAsync(operation, path, ReadOptions.None, context.Closing)).Response is { Status: 200 } read
            ? [.. SiteFields.ValuesInLists(kind, instance.Ids.ToMeta(operation.Replicant, path, read.Body)).Select(static one => one.Mark)]
            : null;
    }
}
