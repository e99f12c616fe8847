using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.Verbatim;

namespace Cheops.Agent.Replication.Writes.Content;

/// <summary>Refuses a write that refers to content which only some of its sites have (<see cref="SiteBoundValues"/>).</summary>
internal sealed class RefuseProbedContent(SiteBoundValues siteBound, VerbatimParts parts) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => siteBound.MayHaveAny;

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write) => await siteBound.WhyNotWithContentAsync(write, parts);
}
