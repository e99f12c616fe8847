using System.Collections.Immutable;
using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Fleets;
using Cheops.Agent.Progress;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Replication.Status;
using Cheops.Agent.Requests;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Admin;

/// <summary><c>cheops replicants check</c>.</summary>
/// <remarks>
/// An unlimited check covers all replicants, in batches, so that it holds only their keys. Its response must still fit into what a
/// command reads: beyond <c>CheckCommand.CheckListedMax</c> results it only counts, and leaves out those without a finding first.
/// </remarks>
internal sealed class CheckCommand(
    ReplicationContext context, ReplicantFinder finder, ResourceIndex index, ReplicaChecks checks, GoneReplicants gone,
    SiteChecking checking, StartHold? hold, FleetCommands fleets)
{
    /// <summary>Most replicants whose records a check holds at a time.</summary>
    internal const int CheckBatchSize = 1_000;

    /// <summary>Most results that a check of all replicants lists; it counts the others.</summary>
    private const int CheckListedMax = 10_000;

    /// <summary>Takes <c>name=…</c>, <c>service=…</c> and <c>limit=N</c>.</summary>
    public async Task<ApiAnswer> RunAsync(ApiRequest request, CommandProgress progress)
    {
        var limit = progress.IsUnlimited && request.Parameter("limit").Length == 0 ? int.MaxValue : request.Limit();
        var keys = request.Parameter("name") is { Length: > 0 } name
            ? [new Entry(finder.Find(name, request.Parameter("service")))]
            : KeysOf(request.Parameter("service"), limit);
        var count = Math.Min(keys.Count, limit);
        progress.Expect(count);
        progress.Enter(Phase.Checking);

        using var deadline = context.DeadlineOf(progress, Bounds.CheckTimeMaxMs);
        var report = new Report(progress.IsUnlimited ? CheckListedMax : int.MaxValue);
        var isComplete = true;
        for (var start = 0; start < count && isComplete; start += CheckBatchSize)
        {
            // A replicant may have changed its sites, or ended, while earlier batches were checked.
            var batch = new List<ReplicantRecord>();
            foreach (var entry in keys.GetRange(start, Math.Min(CheckBatchSize, count - start)))
            {
                if ((index.Find(entry.Group, entry.Key) ?? index.Find(entry.Key)) is { } record) batch.Add(record);
                else progress.Advance();
            }

            (var results, isComplete) = await checks.CheckAsync(batch, deadline.Token, withData: true, progress);
            foreach (var (record, sites) in results)
            {
                if (await gone.TryForgetAsync(record, sites, deadline.Token)) report.Forgotten.Add(record);
                else report.Add(await JudgeAsync(record, sites, deadline.Token));
            }
        }

        await checking.Reports.RefreshAsync();
        progress.IsUnfinished = !isComplete;
        var response = new CheckResponse
        {
            Site = context.Site,
            More = keys.Count > count || !isComplete,
            Replicants = report.Listed().Select(InfoOf),
            Incomplete = request.Parameter("name").Length > 0 ? null : checking.LeftOut.Warning.Text ?? hold?.Warning.Text,
        };
        if (report.Forgotten.Count > 0) response.Forgotten = report.Forgotten.Select(KeyOf);
        if (report.Unlisted > 0) (response.Unlisted, response.UnlistedWithFindings) = (report.Unlisted, report.UnlistedWithFindings);
        if (request.Parameter("name").Length == 0) await AddFleetsAsync(response, request.Parameter("service"));
        return ApiAnswer.Json(200, response, request);
    }

    private async Task AddFleetsAsync(CheckResponse response, string service)
    {
        var (count, finding) = await fleets.CheckHereAsync(service);
        response.Incomplete ??= finding;
        if (count > 0) response.Unlisted = (response.Unlisted ?? 0) + count;
    }

    // Only a verdict knows which site is wrong. Where all fields are equal, it can only end a finding, or find what that
    // comparison ignores: an own value, or a time in a user's file.
    private async Task<Result> JudgeAsync(ReplicantRecord record, ImmutableArray<ReplicaCheck> sites, CancellationToken cancellation)
    {
        await checking.GivenUp.VerifyAsync(record, cancellation).IgnoringErrors();
        var finding = index.Notes.FindingOn(record);
        var isEqual = sites.All(static check => check.State == ReplicaState.Same)
            && context.ResourceOf(record) is not { Copy.Refused.Length: > 0 } && index.Differences.Find(record) is null
            && !index.Notes.Of(record).Has(NoteMarks.AsWritten);
        if (!cancellation.IsCancellationRequested && (finding is not null || !isEqual))
            finding = (await checking.Judge.JudgeAsync(record.Key)).Finding;
        var states = sites.Select(check => Qualified(record, ReplicaStatus.Of(check.Site, check, finding, context.Site)!));
        return new(record, [.. states]) { Finding = finding };
    }

    private ReplicaCheck Qualified(ReplicantRecord record, ReplicaCheck check) =>
        check.State == ReplicaState.Same && checking.GivenUp.WhyUnverifiable(record, check.Site) is { } reason
            ? check with { State = ReplicaState.Unknown, Detail = reason }
            : check;

    private CheckedReplicantInfo InfoOf(Result result) => new()
    {
        Service = result.Record.Key.Service,
        Path = result.Record.Key.DisplayPath(),
        Sites = ReplicantInfos.BySite(result.Sites),
        Finding = ReplicantInfos.Of(result.Finding),
        NotCompared = Omitted.IfEmpty(index.Differences.NamesAt(result.Record, context.Site)),
    };

    private static ReplicantKeyInfo KeyOf(ReplicantRecord record) =>
        new() { Service = record.Key.Service, Path = record.Key.DisplayPath() };

    // One more than the limit, if there are more.
    private List<Entry> KeysOf(string service, int limit)
    {
        var keys = new List<Entry>();
        index.Visit(record =>
        {
            if (service.Length == 0 || record.Key.Service == service) keys.Add(new Entry(record));
            return keys.Count <= limit;
        });
        return keys;
    }

    private sealed class Entry(ReplicantRecord record)
    {
        public GroupId Group { get; } = record.Group;

        public ReplicantKey Key { get; } = record.Key;
    }

    private sealed class Result(ReplicantRecord record, ImmutableArray<ReplicaCheck> sites)
    {
        public ReplicantRecord Record => record;

        public ImmutableArray<ReplicaCheck> Sites => sites;

        public Finding? Finding { get; init; }
    }

    private sealed class Report(int listedMax)
    {
        private readonly List<Result> _withFindings = [];
        private readonly List<Result> _same = [];

        public List<ReplicantRecord> Forgotten { get; } = [];

        public int Unlisted { get; private set; }

        public int UnlistedWithFindings { get; private set; }

        public void Add(Result result)
        {
            (result.Sites.All(static check => check.State == ReplicaState.Same) ? _same : _withFindings).Add(result);
            if (_same.Count + _withFindings.Count <= listedMax) return;
            var shortened = _same.Count > 0 ? _same : _withFindings;
            shortened.RemoveAt(shortened.Count - 1);
            Unlisted++;
            if (shortened == _withFindings) UnlistedWithFindings++;
        }

        public IOrderedEnumerable<Result> Listed() =>
            _withFindings.Concat(_same).OrderBy(static result => $"{result.Record.Key} {result.Record.Group}", StringComparer.Ordinal);
    }
}
