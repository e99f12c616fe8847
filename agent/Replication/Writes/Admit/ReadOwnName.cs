using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Execution;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>
/// Reads a create's name at this site. <see cref="HeldNames"/> would do that with the create's permit, and so halve the creates that a slow
/// service carries. <see cref="PreflightCreate"/> runs this step beside its questions.
/// </summary>
internal sealed class ReadOwnName(NameConflictCheck names) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write is { IsShared: true, HasReadOwnName: false } && write.Operation is
    {
        Kind: OperationKind.Create, Method: "POST", Replicant.MetaId.Length: > 0,
        ResourceProfile: { IdChosenBy: IdChooser.Client, Traits.RefusesRevival: false },
    };

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        write.HasReadOwnName = true;
        await names.NoteIfFreeAsync(write.Operation);
        return null;
    }
}
