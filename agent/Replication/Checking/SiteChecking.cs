using System.Collections.Immutable;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>The parts by which a site checks and repairs its replicas, composed.</summary>
internal sealed class SiteChecking
{
    private readonly CheckingParts _parts;
    private readonly ReplicationContext _context;

    public SiteChecking(CheckingParts parts)
    {
        _parts = parts;
        var context = _context = parts.Context;
        context.Events.Subscribe<FindingMade>(new FindingLog(context).Log);
        context.Events.Subscribe<ReplicaLeftOver>(new LeftoverReplicas(context, parts.Index, parts.Instance).Note);
        LeftOut = new(context, parts.Groups, parts.Index);
        Reports = new(context, parts.Groups, parts.Index.Notes, LeftOut);
        var deleted = new DeletedReplicants(context, parts.Groups, parts.Index, parts.Instance);
        GivenUp = new(context, parts.Groups, parts.Index, parts.Comparison, deleted);
        Held = new(context, parts.Groups, parts.Index, new(parts, GivenUp), deleted);
        Repairs = new(context, Held);
        Automatic = new(parts, Repairs);
        Reconciler =
            new(parts, [Automatic, GivenUp, .. new ReplicaVerifier(parts).Steps, .. parts.RefusalSteps, parts.Editions.WorkloadStep]);
        Sweep = new(context, parts.Groups, parts.Index, Reconciler, parts.Recent, parts.DriftOf) { HadReplicants = parts.Index.Any };
        Passing = new(context, parts.Index, parts.Instance, parts.Observer, Reconciler, parts.Creates, parts.Reach);
        Services = [new VerdictService(context, parts.Groups, parts.Index, parts.Observer, parts.Judge), Reports];
    }

    public Reconciler Reconciler { get; }

    public ReplicaJudge Judge => _parts.Judge;

    public ReplicaSweep Sweep { get; }

    public LeftOutSites LeftOut { get; }

    public HealthReports Reports { get; }

    public GivenUpChanges GivenUp { get; }

    public HeldRepairs Held { get; }

    public RepairCalls Repairs { get; }

    public AutomaticRepair Automatic { get; }

    public PassingRequests Passing { get; }

    public ImmutableArray<IAgentService> Services { get; }

    /// <summary>
    /// After a person has named this site as right: its own values count as they are, and the other sites get theirs again.
    /// </summary>
    public async Task SettleOwnValuesAsync(ReplicantRecord record)
    {
        if (_parts.Instance.Contents.OwnFields is { } own) await own.AcceptAsync(record);
        foreach (var site in record.LocalIds.Keys.Where(site => site != _context.Site))
        {
            if (_parts.Index.Differences.NamesAt(record, site).Length > 0) await _parts.RestoreOwnValuesAt(record, site);
        }
    }

    /// <summary>Has the status show at once what a command has made of a replicant that had a finding.</summary>
    /// <returns>The finding that a new verdict has left; null for none.</returns>
    public async Task<Finding?> SettleAsync(ReplicantRecord record)
    {
        if (_parts.Index.Notes.FindingOn(record) is null) return null;
        var judgement = await Judge.JudgeBetweenChangesAsync(record.Key);
        await Reports.RefreshAsync();
        return judgement is { IsPostponed: false, Verdict.Finding: { Differing.IsEmpty: false } left } ? left : null;
    }

    /// <summary>Each site's values in the fields that differ; null when the sites cannot be compared in time.</summary>
    public async Task<Dictionary<string, Dictionary<string, string>>?> ValuesAsync(ReplicantKey key)
    {
        using var deadline = _context.DeadlineIn(Timeouts.ApiMs / 3);
        var reading = ReadAsync();
        await reading.OrCancelled(deadline.Token).IgnoringErrors();
        return reading.IsCompletedSuccessfully ? await reading : null;

        async Task<Dictionary<string, Dictionary<string, string>>?> ReadAsync()
        {
            var judgement = await Judge.JudgeAsync(key);
            if (judgement.Verdict?.Paths.Where(static path => !FieldPointer.IsOpaque(path)).Take(VerdictCalls.ValuesMax)
                .ToArray() is not [_, ..] paths)
            {
                return null;
            }

            var fields = new Dictionary<string, Dictionary<string, string>>();
            var all = await Task.WhenAll(judgement.Compared.Select(site => _parts.VerdictCalls.ValuesAsync(site, key, paths)));
            foreach (var (site, values) in judgement.Compared.Zip(all))
            {
                foreach (var (path, value) in paths.Zip(values ?? []))
                {
                    var name = ReplicaFields.Display([path]);
                    (fields.GetValueOrDefault(name) ?? (fields[name] = []))[site] = value;
                }
            }

            return fields;
        }
    }

    public void Tick()
    {
        Sweep.Tick();
        Reconciler.Tick();
        Reports.Tick();
    }
}
