using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>Refuses a write that names a resource by a number under which another site has another one.</summary>
/// <remarks>The numbers of a forwarded write are the sender's, so that site has to confirm that they mean the same here.</remarks>
internal sealed class PreflightReferences(string site, Preflight preflight) : IWriteStep
{
    public bool AppliesTo(WriteContext write) =>
        !write.IsDeletion && write.Group.Sites.Length > 1 && (!write.Operation.IsOptimistic() || write.ForwardedBy is not null);

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        if (!NumberedReferences.AreRecorded(write.Operation)) return null;
        var (sender, isConfirmed) = (write.ForwardedBy, false);
        if (await preflight.AskOfReferencesAsync(write.Operation, write.Group.Sites, NoteCompared) is { } refusal)
            return ReplicationProblems.OtherReferent(refusal);
        return sender is null || isConfirmed
            ? null
            : ReplicationProblems.OnlyAtSender("tell which resources the request's numbers name", sender, site);

        void NoteCompared(string other)
        {
            if (other == sender) isConfirmed = true;
        }
    }
}
