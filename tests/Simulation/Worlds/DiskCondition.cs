using Cheops.Store;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>How a site's disk treats durable writes. A healthy one adds no step and draws no chance, so kept seeds stay.</summary>
internal sealed class DiskCondition(TimeProvider clock, Random chance)
{
    private const int SlowMinMs = 300, SlowMaxMs = 3_000;

    private TaskCompletionSource _healed = new();

    /// <summary>Null while the disk is healthy.</summary>
    public Ailment? Ailment { get; private set; }

    /// <summary>The writes that the agent which runs now waits for.</summary>
    public DiskWrites Writes { get; set; } = new();

    /// <summary>Whether a write has failed since the agent's start.</summary>
    public bool HasFailed { get; set; }

    /// <summary>Whether no durable write succeeds, however small it is.</summary>
    public bool TakesNoWrite => Ailment is Worlds.Ailment.Hanging or Worlds.Ailment.Failing;

    public void Begin(Ailment ailment) => (Ailment, _healed) = (ailment, new());

    public void End()
    {
        Ailment = null;
        _healed.SetResult();
    }

    /// <summary>Waits as long as the ailment delays one sync. Returns whether the sync succeeds.</summary>
    public async ValueTask<bool> SyncAsync()
    {
        using var write = Writes.BeginSync();
        if (Ailment == Worlds.Ailment.Slow) await Task.Delay(TimeSpan.FromMilliseconds(chance.Next(SlowMinMs, SlowMaxMs)), clock);
        while (Ailment == Worlds.Ailment.Hanging) await _healed.Task;
        HasFailed |= Ailment == Worlds.Ailment.Failing;
        if (Ailment == Worlds.Ailment.Failing) write.Fail();
        return Ailment != Worlds.Ailment.Failing;
    }

    /// <summary>A small file is written. That blocks a thread, and a world has only one, so the write fails where it would hang.</summary>
    /// <exception cref="IOException">The disk hangs or fails.</exception>
    public T Admit<T>(T content)
    {
        if (Ailment != Worlds.Ailment.Slow) _ = SyncAsync().AsTask();
        return TakesNoWrite ? throw new IOException("Input/output error") : content;
    }
}
