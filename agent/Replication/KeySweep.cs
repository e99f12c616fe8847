using Cheops.Agent.Identity;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Replication;

/// <summary>Drops the keys of what this site stores and no longer needs: finished requests, their bodies, and replaced values.</summary>
/// <remarks>
/// A site drops a key only once it knows that the request is finished. So a site that is cut off or without power keeps what was unfinished
/// there, and its last minutes. A copy of the data directory keeps what was readable when it was made. No key is dropped while a group is
/// unreadable or the disk is full.
/// </remarks>
internal sealed class KeySweep(
    ReplicationContext context, Keyring keyring, IReplicationProtocol[] protocols, BlobStore blobs, ResourceIndex index, Journal journal,
    TimeSpan period)
{
    /// <summary>What is locked during a sweep goes with the next, and a body that nothing refers to with the third.</summary>
    public static readonly TimeSpan Period = TimeSpan.FromMinutes(15);

    /// <summary>The first sweep, and the next after a failure, come after this part of the period, so that restarts skip none.</summary>
    public const int EarlyPart = 15;

    /// <summary>How long an agent that stops waits for its last sweep.</summary>
    private const int LastSweepMaxMs = 3_000;

    private readonly Lock _gate = new();
    private Task _sweep = Task.CompletedTask;
    private long _endedAt = context.Time.GetTimestamp();
    private int _failures;
    private bool _hasSucceeded;
    private bool _isEnding;

    /// <summary>Completes when no sweep is under way.</summary>
    public Task Idle => _sweep;

    private bool IsSettled => _hasSucceeded && Retirement.Obstacle is null;

    public required KeyRetirement Retirement { get; init; }

    public void Tick()
    {
        lock (_gate)
        {
            var isDue = Retirement.IsNew || context.Time.GetElapsedTime(_endedAt) >= (IsSettled ? period : period / EarlyPart);
            if (_sweep.IsCompleted && isDue && !_isEnding) _sweep = SweepAsync();
        }
    }

    /// <summary>Sweeps at once, after a renewal of the sealing key.</summary>
    /// <returns><see cref="KeyRetirement.Obstacle"/> after that.</returns>
    public async Task<string?> SweepNowAsync()
    {
        Task sweep;
        lock (_gate) sweep = _isEnding ? _sweep : _sweep = SweepAfterAsync(_sweep);
        await sweep;
        return Retirement.Obstacle;
    }

    /// <summary>Sweeps once more, since no key is dropped while the agent is off.</summary>
    public async Task SweepAtEndAsync()
    {
        lock (_gate) (_isEnding, _sweep) = (true, SweepAfterAsync(_sweep));
        await _sweep.OrCancelled(TimeSpan.FromMilliseconds(LastSweepMaxMs), context.Time, context.Closing).IgnoringErrors();
    }

    private async Task SweepAfterAsync(Task running)
    {
        await running;
        await SweepAsync();
    }

    private async Task SweepAsync()
    {
        await Scheduling.Yield();
        var obstacle = "a group cannot be read or is not ready. Run 'cheops groups' to see which";
        NeededKeys? found = null;

        // A thief of the former file has the keyring's secret, and so the key of every future name.
        var isRenewing = Retirement.Obstacle is not null;
        if (isRenewing) keyring.GiveUpSecret();
        try
        {
            _hasSucceeded = !context.Unreadable.All.Any()
                && await keyring.SweepAsync(needed => FindNeededAsync(needed, found = new(needed)));
        }
#pragma warning disable CA1031 // A sweep that fails drops nothing, and the next one tries again.
        catch (Exception e)
#pragma warning restore CA1031
        {
            (_hasSucceeded, obstacle) = (false, e is IOException ? e.Message : Quotes.TraceOf(e));
        }

        var whyNotSwept = !_hasSucceeded ? obstacle : isRenewing ? null : KeyRetirement.UnderWay;
        await Retirement.StepAsync(_hasSucceeded && !_isEnding ? found!.Operations : null, whyNotSwept);
        (_endedAt, _failures) = (context.Time.GetTimestamp(), _hasSucceeded ? 0 : _failures + 1);
        if (_failures == EarlyPart)
            context.Events.Publish(new HousekeepingFailed($"finished requests stay readable, since no key can be dropped: {obstacle}"));
    }

    private async Task<bool> FindNeededAsync(HashSet<UInt128> needed, NeededKeys found)
    {
        foreach (var protocol in protocols)
        {
            if (!await protocol.FindNeededKeysAsync(found)) return false;
        }

        if (!found.HasUnapplied) blobs.Sweep(2 * Period);
        needed.UnionWith(blobs.KeyNames);
        needed.UnionWith(index.Differences.KeyNames());
        needed.UnionWith(index.Store.Tenants.KeyNames);
        needed.UnionWith(journal.KeyNames);

        // After a crash the table would else have a former value again, whose key is gone.
        foreach (var protocol in protocols) await protocol.CheckpointAsync();
        return true;
    }
}
