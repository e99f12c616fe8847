using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.Verbatim;

namespace Cheops.Agent.Replication.Writes.Report;

/// <summary>Fails an accepted write that a site has refused for lack of content (<see cref="SiteBoundValues"/>).</summary>
internal sealed class FailForLackingContent : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.IsAccepted;

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write) => new(SiteBoundValues.WhyNotEverywhere(write));
}
