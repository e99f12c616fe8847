using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Ordering;

/// <summary>Finds the failed change that was to take a resource out of a deletion's cascade, in any group.</summary>
/// <remarks>
/// A failure lasts until a person acts, and deleting is often how users recover from one. So only a change that redirects a reference
/// counts: it names another resource of the deleted one's collection, or writes a field that the profile declares as such a reference.
/// </remarks>
internal sealed class FailedMoves(ReplicationContext context, GroupRegistry groups, ResourceIndex index)
{
    /// <param name="deletion">The deletion.</param>
    /// <param name="isEarlier">Whether an operation of a group has come before it; null if all have.</param>
    /// <returns>Null for none.</returns>
    public async Task<OperationView?> FindAsync(DecodedOperation deletion, Func<GroupId, OperationView, bool>? isEarlier = null)
    {
        var (key, order) = (deletion.Replicant, new DeletionOrder(deletion));
        foreach (var group in groups.All.Where(static group => group.OpenCount is > 0 and <= Bounds.NestedEarlierMax).ToList())
        {
            var failed = group.Diverged().Where(one =>
                one is { Kind: OperationKind.Update, IsLapse: false, IsRepair: false, IsGivenUp: false }
                && one.StepAt(context.Site) == SiteStep.Failed && isEarlier?.Invoke(group.Id, one) != false && order.Follows(one, null));
            foreach (var change in failed.Take(Bounds.EarlierReadMax))
            {
                if (group.Log is { } log && await log.TryReadAsync(change) is { } request && Redirects(context.Decode(request), order, key))
                    return change;
            }
        }

        return null;
    }

    private bool Redirects(DecodedOperation change, DeletionOrder order, ReplicantKey deleted) => order.IsReferenceWrittenBy(change)
        || (change.Profile.Cascades == CascadeRule.Anywhere && PathCandidates.ValuesIn(change.Body.Span).Take(Bounds.EarlierReadMax)
            .Any(value => value != deleted.MetaId && deleted with { MetaId = value } is var sibling && sibling != change.Replicant
                && index.FindByMetaId(deleted.Service, Encoding.UTF8.GetBytes(sibling.ItemPath())) is not null));
}
