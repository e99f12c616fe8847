namespace Cheops.Agent.Progress;

/// <summary>The large bodies that this agent is reading from a service, or sending to another site.</summary>
/// <remarks>
/// A transfer may outlast the command that caused it, and another command may come to wait for it. So transfers are listed by what they
/// are about, and a <see cref="CommandProgress"/> picks its own. Each has a connection or a stream, which bounds their number.
/// </remarks>
internal sealed class Transfers
{
    private readonly Lock _gate = new();
    private readonly List<Transfer> _running = [];

    /// <summary>Lists a transfer until it is disposed of.</summary>
    /// <param name="subject">The replicant that is read, or the hash of the body that is sent.</param>
    /// <param name="to">The receiving site; empty for a read from a service.</param>
    public Transfer Begin(string subject, string to = "")
    {
        var transfer = new Transfer(this, subject, to);
        lock (_gate) _running.Add(transfer);
        return transfer;
    }

    public List<Transfer> About(HashSet<string> subjects)
    {
        lock (_gate) return _running.FindAll(transfer => subjects.Contains(transfer.Subject));
    }

    public void End(Transfer transfer)
    {
        lock (_gate) _running.Remove(transfer);
    }
}

/// <summary>One of the <see cref="Transfers"/>. Only the code that moves its bytes writes to it.</summary>
internal sealed class Transfer(Transfers list, string subject, string to) : IDisposable
{
    public string Subject => subject;

    /// <summary>The receiving site; empty for a read from a service.</summary>
    public string To => to;

    public long BytesDone { get; set; }

    /// <summary>Zero while the size is not known.</summary>
    public long BytesTotal { get; set; }

    /// <inheritdoc/>
    public void Dispose() => list.End(this);
}
