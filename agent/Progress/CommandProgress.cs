namespace Cheops.Agent.Progress;

/// <summary>One run of a long command: the command's code reports to it, and the API reads it. It is thread-safe.</summary>
internal sealed class CommandProgress(TimeProvider time)
{
    /// <summary>After how long without a request for its progress the client of a long command counts as gone.</summary>
    internal const int CommandAbandonedMs = 15_000;

    private readonly Lock _gate = new();
    private readonly HashSet<string> _subjects = [];
    private string _phase = Phase.Working;
    private string[] _sites = [];
    private Func<string>? _reason;
    private long _itemsDone;
    private long _itemsTotal;
    private long _followedAt = time.GetTimestamp();

    /// <summary>Whether the client waits however long it takes (<c>--wait</c>), so that a request's time limits do not apply.</summary>
    public bool IsUnlimited { get; init; }

    /// <summary>Whether the client of an unlimited command has gone. The command finishes its replicant, and starts no other.</summary>
    public bool IsAbandoned =>
        IsUnlimited && time.GetElapsedTime(Volatile.Read(ref _followedAt)).TotalMilliseconds > CommandAbandonedMs;

    /// <summary>Whether the response is no final result, so that repeating the request may bring one.</summary>
    public bool IsUnfinished { get; set; }

    /// <summary>Where the command's bytes are counted; null for a command without any.</summary>
    public Transfers? Transfers { get; set; }

    /// <summary>Notes that the client is still there.</summary>
    public void Follow() => Volatile.Write(ref _followedAt, time.GetTimestamp());

    /// <summary>Begins a phase.</summary>
    /// <param name="phase">One of <see cref="Phase"/>.</param>
    /// <param name="sites">The sites that it is about.</param>
    /// <param name="reason">Tells what holds it up, or nothing. It is called only when somebody looks.</param>
    public void Enter(string phase, string[]? sites = null, Func<string>? reason = null)
    {
        lock (_gate) (_phase, _sites, _reason) = (phase, sites ?? [], reason);
    }

    /// <summary>Says how many items the command has.</summary>
    public void Expect(long items) => Volatile.Write(ref _itemsTotal, items);

    /// <summary>Counts an item as done.</summary>
    public void Advance() => Interlocked.Increment(ref _itemsDone);

    /// <summary>Counts the transfers about a subject as this command's.</summary>
    public void Watch(string subject)
    {
        lock (_gate) _subjects.Add(subject);
    }

    public void Unwatch(string subject)
    {
        lock (_gate) _subjects.Remove(subject);
    }

    /// <summary>The present state. A running transfer takes the place of the phase, except in a check, which has several at once.</summary>
    public ProgressView View()
    {
        string phase;
        string[] sites;
        Func<string>? reason;
        List<Transfer> transfers;
        lock (_gate) (phase, sites, reason, transfers) = (_phase, _sites, _reason, Transfers?.About(_subjects) ?? []);

        if (transfers.FindAll(static transfer => transfer.To.Length > 0) is { Count: > 0 } sent)
            (phase, sites, transfers) = (Phase.Sending, [.. sent.Select(static transfer => transfer.To).Distinct()], sent);
        else if (transfers.Count > 0 && phase != Phase.Checking)
            (phase, sites) = (Phase.Reading, []);

        long done = 0, total = 0;
        foreach (var transfer in transfers) (done, total) = (done + transfer.BytesDone, total + transfer.BytesTotal);
        return new(phase)
        {
            Sites = sites,
            Reason = reason?.Invoke() ?? "",
            ItemsDone = Volatile.Read(ref _itemsDone),
            ItemsTotal = Volatile.Read(ref _itemsTotal),
            BytesDone = done,
            BytesTotal = transfers.TrueForAll(static transfer => transfer.BytesTotal > 0) ? total : 0,
        };
    }
}
