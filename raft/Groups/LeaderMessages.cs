using Cheops.Raft.Protocol;

namespace Cheops.Raft.Groups;

/// <summary>Hands a group its leader's messages one at a time and in order, since each continues the one before.</summary>
/// <param name="answer">Takes a message, and never throws. It completes when the next one may be taken.</param>
internal sealed class LeaderMessages(Func<string, GroupMessage, Task> answer)
{
    private readonly Queue<Arrived> _waiting = new();
    private bool _isRunning;

    /// <summary>Whether a message belongs here. The end of a snapshot does not: heartbeats must pass during a restore.</summary>
    public static bool IsOrdered(in GroupFrame frame) =>
        frame.Kind is GroupFrameKind.Append or GroupFrameKind.Committed || (frame.Kind == GroupFrameKind.Snapshot && (frame.D & 1) == 0);

    public void Add(string from, GroupMessage message)
    {
        lock (_waiting)
        {
            _waiting.Enqueue(new Arrived(from, message));
            if (_isRunning) return;
            _isRunning = true;
        }

        _ = RunAsync();
    }

    private async Task RunAsync()
    {
        // The transport's thread only queues.
        await Task.Yield();
        while (true)
        {
            Arrived? next;
            lock (_waiting) _isRunning = _waiting.TryDequeue(out next);
            if (next is null) return;
            await answer(next.From, next.Message);
        }
    }

    private sealed class Arrived(string from, GroupMessage message)
    {
        public string From => from;

        public GroupMessage Message => message;
    }
}
