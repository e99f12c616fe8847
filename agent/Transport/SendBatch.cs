namespace Cheops.Agent.Transport;

/// <summary>Gathers what many writers produce, and sends it when it is told to.</summary>
internal interface IBatchedSender
{
    /// <summary>Begins to send what is gathered. It does not throw.</summary>
    void Flush();
}

/// <summary>
/// Puts sends off until a thread has dealt with all that it has received, as the reactor has after each turn. The streams of a connection
/// then share one system call, which costs more than all else that is done for a small call.
/// </summary>
internal static class SendBatch
{
    [ThreadStatic]
    private static bool IsOpen;

    [ThreadStatic]
    private static Queue<IBatchedSender>? Due;

    /// <summary>Begins a batch on this thread; false when one is open already, whose owner closes it.</summary>
    public static bool TryOpen() => !IsOpen && (IsOpen = true);

    /// <summary>Has a sender flushed when this thread's batch closes; false when none is open.</summary>
    public static bool TryDefer(IBatchedSender sender)
    {
        if (IsOpen) (Due ??= []).Enqueue(sender);
        return IsOpen;
    }

    /// <summary>Flushes all senders, also those to which that gives something to send.</summary>
    public static void Close()
    {
        while (Due is { Count: > 0 } due) due.Dequeue().Flush();
        IsOpen = false;
    }
}
