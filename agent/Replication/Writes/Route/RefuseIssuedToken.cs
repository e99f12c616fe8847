using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.Verbatim;

namespace Cheops.Agent.Replication.Writes.Route;

/// <summary>Refuses a write whose query has a token that this site's service has issued (<see cref="SiteBoundValues"/>).</summary>
internal sealed class RefuseIssuedToken(SiteBoundValues siteBound) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => siteBound.MayHaveAny;

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write) => new(siteBound.WhyNotWithToken(write));
}
