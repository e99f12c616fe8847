using Cheops.Agent.Api;
using Cheops.Agent.Hosting.Lifecycle;
using Cheops.Agent.Settings;
using Cheops.Agent.Support;
using Cheops.Store;
using Microsoft.Extensions.Logging;

namespace Cheops.Agent.Hosting;

/// <summary>One agent, composed and not yet started. Whole agents can run in one process, each with its own context.</summary>
public interface IAgent : IAsyncDisposable
{
    /// <summary>What it tells of itself.</summary>
    IAgentStatus Status { get; }

    /// <summary>Binds all listeners and begins to serve.</summary>
    /// <exception cref="IOException">An address cannot be bound, or the mesh cannot be started; the message says what to do.</exception>
    Task StartAsync(CancellationToken cancellation);

    /// <summary>Takes over what can change while it runs; says in the log what cannot.</summary>
    /// <param name="settings">The settings as they are now, checked.</param>
    Task ReloadAsync(AgentSettings settings);

    /// <summary>Takes the reason for which a reload was refused; empty for one that was not.</summary>
    void NoteReloadFailure(string reason);

    /// <summary>Takes nothing new and lets what is under way finish, within <c>AgentListeners.DrainTimeMaxMs</c>.</summary>
    Task DrainAsync();

    /// <summary>Tries, within a moment, whether it really serves.</summary>
    Task<bool> IsAliveAsync(CancellationToken cancellation);
}

/// <summary>What an agent is composed from.</summary>
public sealed record AgentContext
{
    /// <summary>The settings, checked.</summary>
    public required AgentSettings Settings { get; init; }

    /// <summary>Makes its loggers.</summary>
    public required ILoggerFactory Log { get; init; }

    /// <summary>The clock.</summary>
    public required TimeProvider Time { get; init; }

    /// <inheritdoc cref="AgentClock.Coarse"/>
    public TimeProvider CoarseTime => (Time as AgentClock)?.Coarse ?? Time;

    /// <summary>Its durable state.</summary>
    public required DataDirectory Data { get; init; }

    /// <summary>The writes that its disk is judged by. Agents that share a process, and not a clock, have none.</summary>
    public DiskWrites Writes { get; init; } = new();

    /// <summary>The directory of the credentials that systemd gives it; null for none.</summary>
    public string? Credentials { get; init; }

    /// <summary>Told again and again while it reads what it has kept, from any thread: its start gets on.</summary>
    public Action Recovering { get; init; } = static () => { };

    /// <summary>Told when much memory has become free without any work.</summary>
    public Action MemoryFreed { get; init; } = static () => { };
}
