using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Translation.Json;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Capture;

/// <summary>Refuses a change that would give a replicant another path. Later changes by that path would reach one site alone.</summary>
/// <remarks>Where no profile says what renames, a change of the id's own field gets a warning. The service may ignore that field.</remarks>
internal sealed class RefuseRenaming : IWriteStep
{
    public bool AppliesTo(WriteContext write) =>
        FieldOf(write.Shape.Resource) is not null && (write.Source == SiteSource.Only || (write.NamesItem && write.IsShared));

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var (operation, key, field) = (write.Operation, write.Operation.Replicant, FieldOf(write.Shape.Resource)!);
        if (operation.Kind == OperationKind.Delete || write.Request.Match.Action.Length > 0)
            return default;
        if (JsonFields.Read(field, operation.Body.Span) is not { Length: > 0 } name || name == key.MetaId || name == "null") return default;
        if (write.Shape.Resource.RenamedBy is null)
        {
            if (operation.Kind != OperationKind.Update || name.Equals(key.MetaId, StringComparison.OrdinalIgnoreCase)) return default;
            write.Warn($"'{field}' is not {key.MetaId}. If the service renames or copies the resource, changes by the new name reach one "
                + $"site alone. A profile then needs \"renamedBy\": \"{field}\"");
            return default;
        }

        var advice = write.Policy.HasUnlistedSites
            ? "Create the resource under the new name, then delete this one"
            : "Remove the other sites with 'cheops replicants remove-site --keep-replica', "
                + "then rename the resource at each site, bypassing the agent";
        return new(ReplicationProblems.NotReplicable($"'{field}' would rename {key.MetaId}, and a replicant keeps its path. {advice}"));
    }

    private static FieldPath? FieldOf(ResourceProfile kind) => kind.RenamedBy
        ?? (kind is { IdChosenBy: IdChooser.Client, Traits.NamesAllSiteFields: false, HasSlashes: false, View: null } ? kind.Id : null);
}
