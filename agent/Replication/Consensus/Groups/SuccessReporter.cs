using Cheops.Agent.Replication.Consensus.State;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>Records the operations that this site has followed without a remark.</summary>
/// <remarks>
/// Between far sites a client hears of such a report before it is committed. So it must be true without the log: the journal is synced,
/// which keeps a crash from leaving the operation in doubt, and the index has a new replica, which the client may read next.
/// </remarks>
internal sealed class SuccessReporter
{
    private readonly GroupFounding _founding;
    private readonly GroupRunnerParts _parts;
    private readonly GuardedState _group;
    private readonly GroupMember _member;
    private readonly AppliedReports _batches;

    public SuccessReporter(GroupFounding founding, GroupRunnerParts parts, GuardedState group, GroupMember member)
    {
        (_founding, _parts, _group, _member) = (founding, parts, group, member);
        _batches = new AppliedReports(parts.Site, ReportAsync, () => IsFar ? Bounds.GroupPipelineMax : 1);
    }

    public bool IsFar => _parts.Shared.Context.IsAnyFar(_founding.Sites);

    /// <inheritdoc cref="AppliedReports.AddAsync"/>
    public Task AddAsync(OperationId id, ServiceResult result) => _batches.AddAsync(id, result);

    private async Task ReportAsync(AppliedManyEntry entry)
    {
        var isEarly = IsFar && await _parts.Journal.TrySyncAsync() && TryNote(entry);
        await _member.RecordAsync(entry, () => !entry.Applied.Any(applied => PendingHere(applied.Id) is not null), isEarly);
    }

    private bool TryNote(AppliedManyEntry entry)
    {
        try
        {
            lock (_group.Gate)
            {
                if (_group.IsAheadOfTable) return false;
                foreach (var (id, result) in entry.Applied)
                {
                    if (PendingHere(id) is { Kind: OperationKind.Create } create && result.LocalId.Length > 0) AddReplica(create, result);
                    _group.NoteReported(id, _parts.Site);
                }
            }

            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }

    private void AddReplica(OperationState create, ServiceResult result) => _parts.Index.AddReplica(
        _founding.Id, create.View, _parts.Site, result.LocalId, result.Identity,
        isEarlier: record => _group.Now.ConcernsEarlier(create, record.CreatedBy));

    private OperationState? PendingHere(OperationId id) =>
        _group.Now.TryFind(id, out var found) && found.StepAt(_parts.Site) == SiteStep.Pending ? found : null;
}
