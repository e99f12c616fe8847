using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.Sites;

namespace Cheops.Agent.Replication.Writes.Route;

/// <summary>
/// Applies <see cref="SiteAdmission"/> at one of a planned write's sites. It stands after the steps that keep a request at this site, such
/// as a dry run or a controller's write, since no other site has to allow those.
/// </summary>
internal sealed class AdmitAsMember(SiteAdmission admission) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => admission.MayApply(write);

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write) => admission.JudgeAsync(write);
}
