using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Report;

/// <summary>Tells the client that the id in its response holds at this site alone (<see cref="UndescribedParts"/>).</summary>
internal sealed class WarnOfUndescribedPart(string site) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write is { IsAccepted: true, IsShared: true };

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        if ((UndescribedParts.ChangedIdOf(write.Operation, write.Response) ?? UncomparedIdOf(write)) is { } id)
        {
            write.Warn($"{ReplicaWarnings.NameOf(write.Progress.Key)}: the id {id} below it is not translated, so this may have changed "
                + "another resource at other sites. The profile needs a kind with this path as its 'item'");
        }

        var itemId = write.Replicant?.AddressAt(site)?.Id;
        if (UndescribedParts.IdOf(write.Operation, write.Response, itemId) is null) return default;
        write.Warn(
            $"{ReplicaWarnings.NameOf(write.Progress.Key)}: each site chose its own id for the new resource below it, so a change by that "
            + "id may reach another resource at other sites. The profile needs a kind with this path as its 'collection'");
        return default;
    }

    // No read has shown what the number names here, so the other sites have nothing to compare. A write at one site is not repeated.
    private static string? UncomparedIdOf(WriteContext write) => write.Sites.Length > 1
        && UndescribedParts.DeletedIdOf(write.Operation) is { } id && !NumberedReferences.IsRecorded(write.Operation, id) ? id : null;
}
