using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using Cheops.Agent.Api;
using Cheops.Agent.Health;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Tests.Simulation.Coverage;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>What somebody at the site's machine sees: what the agent's API tells, how far its logs are.</summary>
internal sealed partial class Site
{
    /// <summary>The open incidents of an agent that runs.</summary>
    public ImmutableArray<Incident> Incidents => _agent?.Incidents?.All ?? [];

    public void DismissIncidents() => _agent?.Incidents?.Dismiss(Incidents);

    /// <summary>The replicas that the running agent knows at its site.</summary>
    public List<Holding> Holdings(Func<ReplicantRecord, bool>? isMeant = null)
    {
        var held = new List<Holding>();
        Replication?.Index.Store.Visit(
            record =>
            {
                if ((record.LocalIds.ContainsKey(Name) || record.Operator == Operation.OfFleet) && isMeant?.Invoke(record) != false)
                    held.Add(new(record.Key.Service, record.Key.DisplayPath(), (Operator)record.Operator));
                return true;
            },
            withFleets: true);
        return held;
    }

    // A sender that has dropped deltas which this site lacks can only send whole records.
    private void OnTransferFrom(Site sender)
    {
        foreach (var ours in Replication?.Merging.All ?? [])
        {
            var theirs = sender.Replication?.Merging.All.FirstOrDefault(group => group.Sites.SequenceEqual(ours.Sites));
            if (theirs is not null && theirs.Store.Tail.Since(ours.Store.Seen, null, out _) is null)
                _world.OnFault(Fault.LogSnapshot, Name, record => record.Group == ours.Id);
        }
    }

    /// <summary>
    /// What the agent's API answers at this moment; null when it is not there, not ready, or stands still. It takes no time, and no chance.
    /// </summary>
    public JsonDocument? LookAt(string target)
    {
        if (_agent is not { Replication: not null, Api: not null } agent || agent.Life.IsStill) return null;
        var answered = agent.Life.Make(
            () => agent.Looks.AnswerAsync(HttpMethod.Get, Encoding.ASCII.GetBytes(target), mayChange: true).AsTask());
        return answered is { IsCompletedSuccessfully: true, Result.Status: 200 }
            ? JsonDocument.Parse(answered.Result.Body)
            : throw new InvalidOperationException($"{target} was not answered at once");
    }

    /// <summary>Whether the agent runs, and knows some sites as up.</summary>
    public bool Hears(IEnumerable<Site> sites) => _agent is { Life.IsStill: false } agent && sites.All(site => agent.Hears(site.Name));

    /// <summary>How far this run's machine has taken in a group's log.</summary>
    public long TakenOf(GroupId group) => _agent!.LogOf(group).Until;

    /// <summary>
    /// Waits until all that is committed in one of the groups here was taken in, and reads how far that is; in vain when it is not reached.
    /// </summary>
    public async Task ReadLogAsync(int which)
    {
        if (_agent is not { Life.IsStill: false, Groups.Groups: { IsEmpty: false } groups }) return;
        try
        {
            await _agent.Life.Make(() => groups[which % groups.Length].BarrierAsync().AsTask());
        }
        catch (Exception e) when (e is GroupException or OperationCanceledException or ObjectDisposedException)
        {
            // Nobody was told anything.
        }
    }

    private sealed partial class Agent : IAgentStatus
    {
        private readonly Dictionary<GroupId, SiteLog> _logs = [];
        private AgentApi? _looks;
        private SiteHealth? _health;

        public RecordedGroups? Groups { get; private set; }

        public AgentApi Looks => _looks ??= new AgentApi(
            this, Clock, TimeSpan.FromMilliseconds(Bounds.HeartbeatMs * (Bounds.HeartbeatsMissedMax + 1)), _health!.Api, Api!);

        public bool Hears(string site) => _mesh!.Sites.Any(known => known.Name == site && known.State == SiteState.Up);

        public SiteLog LogOf(GroupId group)
        {
            if (!_logs.TryGetValue(group, out var log)) _logs.Add(group, log = new SiteLog(_world, _site.Name, _world.LogOf(group)));
            return log;
        }

        string IAgentStatus.Site => _site.Name;

        Readiness IAgentStatus.Readiness => new(true, [World.Service], IsStopping);

        ImmutableArray<SiteStatus> IAgentStatus.Sites => _mesh!.SitesNow;

        ScopeExplanation IAgentStatus.Explain(string scope, string service) => ScopeExplanation.Explain(
            scope, service, new Planner(_site.Name, [World.Service], EmptyReplicantIndex.Instance), _mesh!.SitesNow, Clock.GetUtcNow());

        void IAgentStatus.WriteMetrics(MetricsWriter metrics)
        {
            // Nothing is counted.
        }
    }
}
