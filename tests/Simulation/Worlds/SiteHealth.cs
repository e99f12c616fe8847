using Cheops.Agent.Api;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Health;
using Cheops.Agent.Hosting;
using Cheops.Agent.Replication;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>An agent's status and shared alerts, as <see cref="AgentHealth"/> gathers them, without the facts of a real machine.</summary>
internal sealed class SiteHealth(IAgentStatus agent, SiteReplication replication, IEnumerable<LocalService> services, TimeProvider clock)
{
    private readonly ServiceStreaks _streaks = new(services, clock);

    public IApiSection Api => new StatusApi(agent.Site, "1.0.0", Read);

    /// <summary>Tells other sites of its alerts for as long as the agent lives.</summary>
    public void Start()
    {
        var pause = TimeSpan.FromMilliseconds(AgentHealth.AlertPauseMs);
        clock.CreateTimer(_ => Share(), null, pause, pause);
    }

    private void Share()
    {
        var (shared, unreachable) = AlertRules.Shared(AlertRules.Holding(Read()));
        replication.Checking.Reports.Tell(shared, unreachable);
    }

    private Vitals Read() => new(agent.Site, clock.GetUtcNow(), AgentHealth.SilentAfter)
    {
        Readiness = agent.Readiness,
        Sites = agent.Sites,
        Services = _streaks.Read(),
        Replication = replication.Vitals.Read(),
    };
}
