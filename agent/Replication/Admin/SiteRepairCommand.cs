using System.Collections.Concurrent;
using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Fleets;
using Cheops.Agent.Mesh;
using Cheops.Agent.Progress;
using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Admin;

/// <summary><c>cheops replicants repair --site</c>: brings one site's replicas to the acknowledged state, from any site.</summary>
/// <remarks>
/// All replicants of the site are compared first, several at a time. The wrong ones are then repaired one after the other, as they were
/// made: a resource needs older ones, and a service that counts its ids gives them in that order again.
/// </remarks>
internal sealed class SiteRepairCommand(
    ReplicationContext context, GroupRegistry groups, ReplicantFinder finder, SiteChecking checking, FleetCommands fleets)
{
    /// <summary>Most replicants that a response lists; it counts the others.</summary>
    private const int ListedMax = 10_000;

    /// <summary>Most passes over the replicants that are left. One may need another that was made later.</summary>
    private const int PassesMax = 4;

    /// <summary>Most rounds without progress, a second apart, before replicas are reported as postponed.</summary>
    private const int IdleRoundsMax = 20;

    /// <summary>How long a repair holds up the next one. Its service may take minutes, or wait for a person.</summary>
    private const int StalledMs = 10_000;

    /// <summary>Most repairs that go on beside later ones.</summary>
    private const int StalledMax = 8;

    private sealed class Work(RepairItem item)
    {
        private static readonly SiteRepairResult None = new(RepairState.Postponed, "");

        public RepairItem Item => item;

        public SiteRepairResult Result { get; set; } = None;

        public bool IsChecked => !ReferenceEquals(Result, None);

        public bool WasMissing { get; set; }

        public bool IsPostponed => Result.State == RepairState.Postponed;

        public bool IsRepaired => Result.State is RepairState.Repaired or RepairState.Incomplete;
    }

    /// <summary>Takes <c>site=SITE</c> and <c>service=…</c>; with a name, only that replicant.</summary>
    public async Task<ApiAnswer> RunAsync(string? name, ApiRequest request, CommandProgress progress)
    {
        var (site, service, problems) = (request.Parameter("site"), request.Parameter("service"), new List<string>());
        await RequireUpAsync(site);
        using var deadline = context.DeadlineOf(progress, Bounds.OperationWaitMaxMs);
        var all = name is null ? await ListAsync(site, service, problems) : [new(ItemOf(finder.Find(name, service), site))];
        progress.Expect(all.Count);
        progress.Enter(Phase.Checking);
        await RunUntilSettledAsync(
            all, ReplicaChecks.ConcurrentChecksMax, progress.IsUnlimited, IsOver, work => RunAsync(work, RepairMode.DryRun));

        progress.Enter(Phase.Sending, [site]);
        var left = all.Where(static work => work.Result.State != RepairState.Right).OrderBy(static work => work.Item.Rank).ToList();
        var ready = progress.IsUnlimited ? left.FindAll(static work => !work.IsPostponed) : [];
        for (var pass = 0; pass < PassesMax && left.Count > 0; pass++)
        {
            await RepairInOrderAsync(left.TakeWhile(_ => !IsOver()), site, RepairAsync);

            // The first repair may take the site back into its group, and it then verifies its other replicas.
            if (pass == 0)
                await RunUntilSettledAsync(ready.FindAll(static work => work.IsPostponed), atOnce: 1, waits: true, IsOver, RepairAsync);
            if (left.RemoveAll(static work => work.IsRepaired || work.Result.State == RepairState.Right) == 0) break;
        }

        await checking.Reports.RefreshAsync();
        if (all.RemoveAll(static work => !work.IsChecked) is > 0 and var unseen)
            problems.Add(
                $"the time limit was reached with {Plural.Of(unseen, "replicant")} unchecked. Retry with --wait, which has no limit");
        var ofFleets = name is null ? await fleets.RepairAsync(site, service, problems) : [];
        var response = Describe(site, all, problems);
        response.Fleets = ofFleets is [] ? null : ofFleets;
        return ApiAnswer.Json(200, response, request);

        bool IsOver() => deadline.Token.IsCancellationRequested || progress.IsAbandoned;

        Task RepairAsync(Work work) => RunAsync(work, RepairMode.Command);

        async Task RunAsync(Work work, RepairMode mode)
        {
            await Scheduling.Yield();
            work.Result = await checking.Repairs.RepairAsync(work.Item.Holder, work.Item.Key, site, mode, deadline.Token);
            work.WasMissing |= work.Result.State == RepairState.Missing;
            if (work.IsRepaired || work.Result.State == RepairState.Right) progress.Advance();
        }
    }

    /// <summary>Has the site that a person names as right run the repair, which gives all others its state.</summary>
    public async Task<ApiAnswer> FromAsync(string name, ApiRequest request, CommandProgress progress)
    {
        var (source, record) = (request.Parameter("from"), finder.Find(name, request.Parameter("service")));
        if (!groups.Require(record).Sites.Contains(source)) return ApiRequests.NoMember(context.Site, source, groups.SitesOf(record.Group));
        progress.Enter(Phase.Waiting, [source]);
        var (status, body) = await checking.Repairs.RepairFromAsync(source, record.Key, request.Parameter("stuck") == "recreate");
        await checking.Reports.RefreshAsync();
        progress.IsUnfinished = status is 503 or 504;
        return new(status, status == 200 ? "application/json" : Problem.MediaType, body);
    }

    // A site that has just come back verifies its replicas first. A person who waits has time for that, as long as it advances.
    private async Task RunUntilSettledAsync(List<Work> all, int atOnce, bool waits, Func<bool> isOver, Func<Work, Task> run)
    {
        var (left, idle) = (all, 0);
        while (true)
        {
            var unseen = new ConcurrentQueue<Work>(left);
            await Task.WhenAll(Enumerable.Range(0, atOnce).Select(async _ =>
            {
                while (!isOver() && unseen.TryDequeue(out var work)) await run(work);
            }));

            var postponed = left.FindAll(static work => work.Result.State == RepairState.Postponed);
            (left, idle) = (postponed, postponed.Count < left.Count ? 0 : idle + 1);
            if (!waits || left.Count == 0 || idle > IdleRoundsMax || isOver()) return;
            await Task.Delay(TimeSpan.FromSeconds(1), context.Time, context.Closing);
        }
    }

    private async Task RepairInOrderAsync(IEnumerable<Work> left, string site, Func<Work, Task> repair)
    {
        var lacking = new Dictionary<(string Service, string Path), ReplicantKey>();
        var stalled = new List<Task>();
        foreach (var work in left)
        {
            var (key, repairing) = (work.Item.Key, Task.CompletedTask);
            if (LackingParentOf(key) is { } parent)
                work.Result = new(RepairState.Unrepaired, $"the resource belongs in {parent.DisplayPath()}, which {site} lacks");
            else
                await (repairing = repair(work)).OrCancelled(TimeSpan.FromMilliseconds(StalledMs), context.Time, context.Closing).Ended();

            if (work.WasMissing && (work.Result.State == RepairState.Unrepaired || !repairing.IsCompleted))
                lacking[(key.Service, key.ItemPath())] = key;
            if (!repairing.IsCompletedSuccessfully) stalled.Add(repairing);
            stalled.RemoveAll(static one => one.IsCompletedSuccessfully);
            if (stalled.Count > StalledMax || stalled.Exists(static one => one.IsCompleted)) await await Task.WhenAny(stalled);
        }

        await Task.WhenAll(stalled);

        ReplicantKey? LackingParentOf(ReplicantKey key)
        {
            for (var path = key.Collection; path.Length > 0; path = FieldPointer.Parent(path))
            {
                if (lacking.TryGetValue((key.Service, path), out var parent)) return parent;
            }

            return null;
        }
    }

    private RepairItem ItemOf(ReplicantRecord record, string site)
    {
        if (!groups.Require(record).Sites.Contains(site))
            throw new CommandException(
                422, $"{site} is not a site of {record.Key}. To give it a replica, run {record.Key.Advice("add-site", site)}");
        return new(record.Key, Rank: 0, context.Site);
    }

    private async Task RequireUpAsync(string site)
    {
        string[] known = [.. context.Mesh.Sites.Select(static one => one.Name)];
        if (!known.Contains(site))
            throw new CommandException(422, $"'{site}' is not a site of this mesh: see 'cheops sites'{NearestName.Hint(site, known)}");
        await context.Mesh.ReachAllAsync([site]);
        if (!context.IsUp(site))
            throw new CommandException(503, $"{site} is down, so nothing was repaired. Retry when {site} is up") { IsTransient = true };
    }

    // Any site may share replicants with the one that is repaired, and a new machine knows of none.
    private async Task<List<Work>> ListAsync(string site, string service, List<string> problems)
    {
        var (all, sites) = (new Dictionary<ReplicantKey, Work>(), context.Mesh.Sites.Where(one => context.IsUp(one.Name)).ToList());
        var members = groups.All.Where(group => group.Sites.Contains(site)).SelectMany(static group => group.RemainingSites).ToHashSet();
        problems.AddRange(sites.Where(one => !one.IsSelf && !one.Has(PeerFeature.Checks) && members.Contains(one.Name))
            .Select(static old =>
                $"the version at {old.Name} cannot repair other sites: upgrade {old.Name}, or run 'cheops replicants repair PATH' there"));
        string[] asked =
        [
            .. sites.Where(static one => one.IsSelf || one.Has(PeerFeature.Checks)).Select(static one => one.Name)
                .OrderByDescending(one => one == site || members.Contains(one)).Take(RepairCalls.AskedMax),
        ];
        foreach (var holder in asked)
        {
            try
            {
                foreach (var item in await checking.Repairs.ListAsync(holder, site, service, asked)) all.TryAdd(item.Key, new(item));
            }
            catch (IOException e)
            {
                problems.Add($"{holder} has not listed its replicants: {e.Message}");
            }
        }

        // A site without records cannot know what the sites that are away have for it.
        var away = context.Mesh.Sites.Where(one => !one.IsIdle && !context.IsUp(one.Name)).Select(static one => one.Name).ToList();
        if (away.Count > 0 && (all.Count == 0 || groups.All.Any(group => group.Sites.Contains(site) && !group.RemainingSites.Contains(site))
            || !groups.All.Any()))
            problems.Add($"{string.Join(", ", away.Take(3))} cannot be asked for replicants of {site} now");
        if (all.Count == 0) problems.AddRange(RestrictionsOf(site, service));
        return [.. all.Values];
    }

    // A restricted site is told of no replicants, which must not pass for having none to repair.
    private IEnumerable<string> RestrictionsOf(string site, string service) => groups.All.Where(group => group.Sites.Contains(site))
        .Select(group => context.Mesh.WhyNotWriter(service.Length > 0 ? service : null, context.Site, group.RemainingSites))
        .OfType<string>().Distinct();

    private static SiteRepairResponse Describe(string site, List<Work> all, List<string> problems) => new()
    {
        Site = site,
        Checked = all.Count,
        Repaired = all.Count(static work => work.IsRepaired),
        Left = all.Count(static work => work.Result.State is not (RepairState.Right or RepairState.Repaired)),
        Replicants = all.Where(static work => work.Result.State != RepairState.Right)
            .OrderBy(static work => work.Result.State == RepairState.Repaired).ThenBy(static work => work.Item.Rank).Take(ListedMax)
            .Select(static work => new MendedInfo
            {
                Service = work.Item.Key.Service,
                Path = work.Item.Key.DisplayPath(),
                Result = WordFor(work.Result.State),
                Detail = work.Result.State is RepairState.Wrong or RepairState.Missing
                    ? $"the resource {work.Result.Detail}. The time limit was reached: retry with --wait"
                    : work.Result.Detail,
            }),
        Problems = [.. problems],
    };

    private static string WordFor(RepairState state) => state switch
    {
        RepairState.Repaired => "repaired",
        RepairState.Incomplete => "incomplete",
        RepairState.Unrepaired => "unrepaired",
        _ => "postponed",
    };
}
