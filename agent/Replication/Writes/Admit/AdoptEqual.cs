using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>
/// Lets a create take an equal resource of its name at another site for its replica. That needs an explicit scope: a default scope must
/// never turn an existing resource into a replicant.
/// </summary>
/// <remarks>
/// A create by PUT adopts only a resource without further fields, apart from its id and site-specific values. A default that the service
/// has added counts as a difference. After that site has lost its data, it suffices that no common field differs.
/// </remarks>
internal sealed class AdoptEqual : IWriteStep
{
    /// <summary>Whether a create may adopt. Where no read gives all of a resource, equal fields do not make two of them equal.</summary>
    public static bool MayAdopt(WriteContext write) => PreflightCreate.IsScopedCreate(write)
        && write is { Operation.Replicant.MetaId.Length: > 0, NamesSites: true, Shape.Resource.Copy.Refused: "" };

    public bool AppliesTo(WriteContext write) => MayAdopt(write) && write.Group.MembersLacking(PeerFeature.Adoption).Length == 0;

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        write.Operation = write.Operation.With(NameConflictPolicy.AdoptIfEqual);
        return default;
    }
}
