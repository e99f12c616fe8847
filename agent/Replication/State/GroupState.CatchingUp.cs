using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.State;

/// <summary>
/// How far this site has come with what is accepted. An operation that its service refuses may build on one before it, of another
/// replicant: then the refusal counts only when that one is done here.
/// </summary>
public sealed partial class GroupState
{
    // Accepted and pending here, of each service; every change of what an operation is here goes by Track.
    private readonly Dictionary<string, SortedSet<(long Index, int Part)>> _toFollow = new(StringComparer.Ordinal);
    private readonly Queue<OperationState> _doneLately = [];

    /// <summary>How many accepted operations were done here, or ended otherwise.</summary>
    public long DoneHere { get; private set; }

    /// <summary>Whether all that was accepted before an entry is done here.</summary>
    /// <param name="before">The entry's index.</param>
    /// <param name="counts">Whether the operations of a service count.</param>
    public bool IsCaughtUp(long before, Func<string, bool> counts) =>
        !_toFollow.Any(of => of.Value.Count > 0 && of.Value.Min.Index < before && counts(of.Key));

    /// <summary>What was accepted before an entry and is not done here.</summary>
    /// <param name="before">The entry's index.</param>
    /// <param name="counts">Whether the operations of a service count.</param>
    public IEnumerable<OperationState> ToFollow(long before, Func<string, bool> counts) =>
        _toFollow.Where(of => counts(of.Key)).SelectMany(of => of.Value.TakeWhile(at => at.Index < before)).Select(at => _open.GetValueOrDefault(at)).OfType<OperationState>();

    /// <summary>What was done here since <see cref="DoneHere"/> was a number, as far as it is remembered.</summary>
    public IEnumerable<OperationState> DoneSince(long number) => _doneLately.TakeLast((int)Math.Min(DoneHere - number, _doneLately.Count));

    /// <summary>Whether the replicant of an operation was deleted later, before anything of its name was made anew.</summary>
    public bool IsDeletedLater(OperationState operation) =>
        QueueOf(operation.Key).FirstOrDefault(one => one.Index > operation.Index && one is { Kind: OperationKind.Delete or OperationKind.Create, Decision: Decision.Accepted }) is { Kind: OperationKind.Delete };

    /// <summary>Whether a replicant is deleted, and not made anew, although this site has still to delete its replica.</summary>
    public bool IsDeletedButHere(ReplicantKey key) =>
        QueueOf(key).LastOrDefault(one => one is { Kind: OperationKind.Delete or OperationKind.Create, Decision: Decision.Accepted or null }) is { Kind: OperationKind.Delete, Decision: not null } last && last.IsOpenAt(self);

    private void Track(OperationState state)
    {
        var service = state.Key.Service;
        if (!_toFollow.TryGetValue(service, out var left)) _toFollow[service] = left = [];
        if (state.Decision == Decision.Accepted && state.StepAt(self) == SiteStep.Pending)
        {
            left.Add((state.Index, state.Part));
            return;
        }

        if (!left.Remove((state.Index, state.Part))) return;
        DoneHere++;
        _doneLately.Enqueue(state);
        if (_doneLately.Count > Bounds.DoneLatelyKept) _doneLately.Dequeue();
    }
}
