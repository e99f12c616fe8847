using System.Text.Json.Nodes;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>Warns of amounts that people mean for a whole application, and that each site applies to its own share.</summary>
/// <param name="hasShares">Whether each resource is divided between its sites. Otherwise only a placed application is.</param>
internal sealed class WarnOfAmounts(bool hasShares) : IWriteStep
{
    public bool AppliesTo(WriteContext write) =>
        !write.Shape.Resource.PerSite.IsEmpty && !write.WasObjected && (hasShares || write.Request.IsPlacing);

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var (body, kind) = (JsonTree.TryParse(write.Operation.Body.Span), write.Shape.Resource);

        // A percentage and a zero mean the same at any size.
        var fields = kind.PerSite.RemoveAll(field =>
            field.Segments.Aggregate(body, static (holder, name) => (holder as JsonObject)?[name]) is var value
            && value is not JsonObject { Count: > 0 } && JsonTree.NumberIn(value) is not > 0);
        if (fields.IsEmpty) return default;
        write.Warn(
            $"{string.Join(" and ", fields)} of {kind.Name}/{write.Operation.Replicant.MetaId} {(fields.Length == 1 ? "counts" : "count")} "
            + $"at each of {string.Join(" and ", write.Sites)} separately, not in total");
        return default;
    }
}
