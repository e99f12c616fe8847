using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.Verbatim;

namespace Cheops.Agent.Replication.Writes.Report;

/// <summary>Remembers the tokens that this site's service has issued in its response (<see cref="SiteBoundValues"/>).</summary>
internal sealed class NoteIssuedTokens(SiteBoundValues siteBound) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.IsAccepted;

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        siteBound.NoteResponse(write);
        return default;
    }
}
