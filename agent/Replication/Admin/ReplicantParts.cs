using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Json;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Admin;

/// <summary>Finds the resources that are parts of a replicant, and so follow the commands on it.</summary>
/// <remarks>A part whose path is not below its parent's, such as a Gitea issue's comment, is not found.</remarks>
internal sealed class ReplicantParts(ReplicationContext context, ResourceIndex index)
{
    /// <summary>The paths of the parts that a copy brings along.</summary>
    public IEnumerable<string> PathsIn(Original original)
    {
        var key = original.Record.Key;
        foreach (var part in context.ResourceOf(original.Record)?.Copy.Parts ?? [])
        {
            if (context.ResourceOf(key, part.Resource) is not { Item: { Variables: ["id"] } item }) continue;
            foreach (var id in original.Content.ElementsOf(part).Select(element => JsonTree.TextOf(element["id"])))
                yield return item.Text.Replace("{id}", Uri.EscapeDataString(id), StringComparison.Ordinal);
        }
    }

    /// <summary>The replicants that are parts by their paths. It scans the table, if the kind has such parts.</summary>
    public List<ReplicantRecord> Below(ReplicantRecord parent)
    {
        if (context.ResourceOf(parent) is not { } kind) return [];
        if (!context.ProfileOf(parent.Key).Resources.Values.Any(other => other.IsPartOf(kind))) return [];
        var below = $"{parent.Key.ItemPath()}/";
        return index.Store.FindAll(record =>
            record.Key.Service == parent.Key.Service && record.Key.Collection.StartsWith(below, StringComparison.Ordinal)
            && !record.LocalIds.IsEmpty && context.ResourceOf(record)?.IsPartOf(kind) == true);
    }
}
