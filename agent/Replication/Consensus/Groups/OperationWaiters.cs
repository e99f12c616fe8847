using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>A signal for each awaited operation, so that a change wakes no other operation's waiters. The group's lock guards it.</summary>
internal sealed class OperationWaiters
{
    private readonly Dictionary<OperationId, TaskCompletionSource> _signals = [];

    public Task NextChangeOf(OperationId id)
    {
        if (!_signals.TryGetValue(id, out var signal)) _signals[id] = signal = new(TaskCreationOptions.RunContinuationsAsynchronously);
        return signal.Task;
    }

    public void Wake(OperationId id)
    {
        if (_signals.Remove(id, out var signal)) signal.SetResult();
    }

    public void WakeAll()
    {
        foreach (var signal in _signals.Values) signal.SetResult();
        _signals.Clear();
    }
}
