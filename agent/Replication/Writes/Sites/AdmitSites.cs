using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Sites;

/// <summary>
/// Applies <see cref="SiteAdmission"/> to a write that this site hands on, or that has just found its sites. A site that takes part in a
/// planned write judges it later, in <c>AdmitAsMember</c>.
/// </summary>
internal sealed class AdmitSites(string site, SiteAdmission admission) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => (!write.IsPlanned || !write.Sites.Contains(site)) && admission.MayApply(write);

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write) => admission.JudgeAsync(write);
}
