namespace Cheops.Agent.Support;

/// <summary>The one budget of an agent for the memory of parsed documents. Work that does not fit waits, and is never refused.</summary>
/// <remarks>
/// Claims are granted in their order, those of holders first. Two rules keep holders from waiting for each other for ever. A claim is
/// granted whatever its size when every holder waits here. And one claim is granted when the holders have stood still for
/// <see cref="DocumentBudget.DocumentStallMs"/>, since a holder may wait for a service or a site that in turn waits for this budget. A slow
/// processor is no such stall.
/// An executor's attempt, a change or step of <c>&amp;~</c>, a check or probe, a step that compares, and the combining of an aggregate each
/// have a share. It covers an operation's body, a service's response, another site's content and the parts of an aggregate. Not counted are
/// documents that cost at most 512 KiB, trees that are made and dropped between two awaits elsewhere, and copies and repairs while they are
/// planned. A body of <c>&amp;~</c> becomes fields only after the service has accepted it.
/// </remarks>
internal sealed class DocumentBudget(TimeProvider time)
{
    /// <summary>The memory that all parsed documents of an agent may take at once, by their estimated costs.</summary>
    internal const long DocumentBudgetSize = 64 * 1024 * 1024;

    /// <summary>How long the holders of that budget may stand still, before one waiting document exceeds it.</summary>
    internal const int DocumentStallMs = 5_000;

    /// <summary>The same while a holder computes.</summary>
    private const int DocumentComputingMaxMs = 60_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<DocumentShare, long> _held = [];
    private readonly LinkedList<Claim> _waiting = [];
    private long _total;
    private long _movedAt;
    private bool _isWatched;

    private sealed class Claim(DocumentShare share, long size) : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public DocumentShare Share => share;

        public long Size => size;
    }

    /// <summary>The bytes that are held now.</summary>
    public long Held => Volatile.Read(ref _total);

    /// <summary>The most bytes that were held at once.</summary>
    public long Peak { get; private set; }

    /// <summary>Begins a piece of work. Until the share is disposed of, it covers the documents of the calling asynchronous flow.</summary>
    /// <remarks>The work must not wait for other work that parses documents at this agent: that would take a stall each time.</remarks>
    public DocumentShare Open() => DocumentShare.Begin(this);

    /// <summary>The same for work that may be a part of other work; null when it is.</summary>
    public DocumentShare? OpenUnlessWithin() => DocumentShare.IsOpen ? null : Open();

    /// <summary>Completes when a share holds at least some bytes, or has ended.</summary>
    internal Task GrowAsync(DocumentShare share, long size)
    {
        lock (_gate)
        {
            var held = _held.GetValueOrDefault(share);
            if (share.HasEnded || held >= size) return Task.CompletedTask;
            if (_waiting.Count == 0) _movedAt = time.GetTimestamp();
            var claim = new Claim(share, size);
            if (held > 0) _waiting.AddFirst(claim);
            else _waiting.AddLast(claim);
            GrantWhatFits();
            if (_waiting.Count > 0 && !_isWatched) _ = WatchAsync();
            return claim.Task;
        }
    }

    /// <summary>Takes back what an ended share holds or claims.</summary>
    internal void Release(DocumentShare share)
    {
        lock (_gate)
        {
            if (_held.Remove(share, out var held)) (_total, _movedAt) = (_total - held, time.GetTimestamp());
            foreach (var claim in _waiting.Where(claim => claim.Share == share).ToList())
            {
                _waiting.Remove(claim);
                claim.SetResult();
            }

            GrantWhatFits();
        }
    }

    private void GrantWhatFits()
    {
        while (_waiting.First?.Value is { } first && (_total + GrowthOf(first) <= DocumentBudgetSize || AreAllHoldersWaiting()))
            GrantFirst();
    }

    private long GrowthOf(Claim claim) => Math.Max(0, claim.Size - _held.GetValueOrDefault(claim.Share));

    private bool AreAllHoldersWaiting() => _held.Keys.All(holder => _waiting.Any(claim => claim.Share == holder));

    private void GrantFirst()
    {
        var claim = _waiting.First!.Value;
        var growth = GrowthOf(claim);
        _waiting.RemoveFirst();
        _held[claim.Share] = _held.GetValueOrDefault(claim.Share) + growth;
        (_total, _movedAt) = (_total + growth, time.GetTimestamp());
        Peak = Math.Max(Peak, _total);
        claim.SetResult();
    }

    private async Task WatchAsync()
    {
        _isWatched = true;
        DocumentShare.Leave();
        var (stall, computedAt) = (TimeSpan.FromMilliseconds(DocumentStallMs), time.GetTimestamp());
        while (true)
        {
            await Task.Delay(stall / 4, time);
            lock (_gate)
            {
                if (_held.Keys.Any(static holder => holder.IsComputing)) computedAt = time.GetTimestamp();
                var isStalled = time.GetElapsedTime(Math.Max(_movedAt, computedAt)) >= stall
                    || time.GetElapsedTime(_movedAt).TotalMilliseconds >= DocumentComputingMaxMs;
                if (isStalled && _waiting.Count > 0) GrantFirst();
                GrantWhatFits();
                _isWatched = _waiting.Count > 0;
                if (!_isWatched) return;
            }
        }
    }
}
