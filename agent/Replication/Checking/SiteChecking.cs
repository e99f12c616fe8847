using System.Collections.Immutable;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Replication.Watching;
using Cheops.Agent.Settings;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>The parts by which a site checks and mends its replicas, composed.</summary>
internal sealed class SiteChecking
{
    private readonly ReplicationContext _context;
    private readonly ReplicaNotes _notes;
    private readonly Suspicions _suspicions;

    public SiteChecking(
        ReplicationContext context, GroupRegistry groups, ResourceIndex index, LocalInstance instance, ReplicaLooks looks,
        ReplicaChecks checks, RecentChanges recent, RepairOutcomes outcomes, RunningCreates creates, WriteReach reach,
        Func<string, DriftMode> modeOf)
    {
        (_context, _notes) = (context, index.Notes);
        Looks = new(context, groups, index, looks);
        Judge = new(context, groups, index.Notes, looks, Looks, checks, instance.Operations.Random);
        checks.FindEqual = FindEqualAsync;
        _suspicions = new(context, index.Notes, Judge);
        Sweep = new(context, groups, index, looks, Judge, _suspicions, recent, modeOf) { HadReplicants = index.Any };
        LeftOut = new(context, groups, index);
        Reports = new(context, groups, index.Notes, LeftOut);
        GivenUp = new(context, groups, index, checks);
        Mender = new(context, groups, index, Judge, outcomes, checks, GivenUp);
        Mends = new(context, groups, index, Mender);
        SelfRepair = new(context, index.Notes, looks.Writes, Mends, modeOf);
        Passing = new(context, index, instance, looks, _suspicions, creates, reach);

        // Whoever compares all fields may see a difference first, or its end.
        checks.Checked = (key, found) =>
        {
            if (Array.Exists(found, static check => check.IsWrong) != index.Notes.Tally.HasExample(key)) _suspicions.Raise(key);
        };
    }

    public LookCalls Looks { get; }

    public ReplicaJudge Judge { get; }

    public ReplicaSweep Sweep { get; }

    public LeftOutSites LeftOut { get; }

    public HealthReports Reports { get; }

    public GivenUpChanges GivenUp { get; }

    public ReplicaMender Mender { get; }

    public MendCalls Mends { get; }

    public SelfRepair SelfRepair { get; }

    public PassingRequests Passing { get; }

    public ImmutableArray<IAgentService> Services => [Looks, Reports, Mends];

    /// <summary>Has the status show at once what a command has made of a replicant that had a finding.</summary>
    /// <returns>The finding that a new verdict has left; null for none.</returns>
    public async Task<Finding?> SettleAsync(ReplicantRecord record)
    {
        if (_notes.FindingOn(record) is null) return null;
        var judgement = await Judge.JudgeSettledAsync(record.Key);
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
            if (judgement.Verdict?.Paths.Where(static path => !FieldPointer.IsOpaque(path)).Take(LookCalls.ValuesMax)
                .ToArray() is not [_, ..] paths)
            {
                return null;
            }

            var fields = new Dictionary<string, Dictionary<string, string>>();
            var all = await Task.WhenAll(judgement.Compared.Select(site => Looks.ValuesAsync(site, key, paths)));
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
        _suspicions.Tick();
        SelfRepair.Tick();
        GivenUp.Tick();
        Reports.Tick();
    }

    // A wrapper has the service's own values, and nothing tells them from users'. Only what users have written can be compared then.
    private async Task<ImmutableArray<string>> FindEqualAsync(ReplicantRecord record) =>
        _notes.Of(record).Has(NoteMarks.OtherForm)
        && await Judge.JudgeAsync(record.Key) is { Finding: null, IsPostponed: false, Verdict: not null } judgement
        && judgement.Compared.Contains(_context.Site)
            ? judgement.Compared
            : [];
}
