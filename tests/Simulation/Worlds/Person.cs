using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using Cheops.Agent.Api;
using Cheops.Agent.Replication.Consensus.Groups;
using Cheops.Agent.Replication.Consensus.State;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>
/// Resolves, once everything is healed, what only a person can: looks at the site where an operation is in doubt, takes back
/// what it did there, and has it tried again; or says what became of it, where it would be refused a second time.
/// </summary>
internal static class Person
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);

    /// <summary>From which round on a replica that is behind is repaired. Until then, a late deletion or move may end its lapse.</summary>
    private const int RepairRound = 12;

    /// <summary>Begins.</summary>
    public static void BeginAt(World world, IReadOnlyCollection<Site> sites) => world.Watch("the person", RunAsync(world, sites));

    private static async Task RunAsync(World world, IReadOnlyCollection<Site> sites)
    {
        var retried = new HashSet<(string, OperationId)>();
        for (var round = 1; ; round++)
        {
            await Task.Delay(Pause, world.Clock);
            foreach (var site in sites.Where(site => site.Replication is not null))
            {
                foreach (var (runner, state) in OpenAt(site))
                {
                    // Resolving one takes time, in which the next can finish and leave the log.
                    if (!OpenAt(site).Any(open => open.State.Id == state.Id)) continue;
                    if (state.Key.Service == Depots.Service) await ResolveAsync(world, world.Depots!, site, runner, state);
                    else if (state.Key.Service == Farms.Service) await ResolveAsync(world, world.Farms!, site, runner, state);
                    else if (state.Key.Service == Markets.Service) await ResolveAsync(world, world.Markets!, site, runner, state);
                    else if (state.Key.Service == Tallies.Service) await ResolveTallyAsync(world, site, state);
                    else if (state.Key.Service == Pantries.Service) await ResolveJarAsync(world, site, state);
                    else if (state.Key.Service == Vaults.Service) await ResolveSafeAsync(world, site, state.View, retried);
                    else if (state.View.IsUnverifiedAt(site.Name)) await TakeBackAsync(world, site, runner, state);
                    else if (state.StepAt(site.Name) == SiteStep.InDoubt) await ResolveAsync(world, site, runner, state);
                    else if (round >= RepairRound && !world.IsJudged) await MendIfBehindAsync(world, site, state);
                }

                foreach (var merged in Vaults.OpenMergesAt(site)) await ResolveSafeAsync(world, site, merged, retried);
            }
        }
    }

    private static (GroupRunner Runner, OperationState State)[] OpenAt(Site site) =>
    [
        .. site.Replication!.Groups.SelectMany(runner =>
            runner.Read(state => state.Open.ToArray()).Select(state => (runner, state))),
    ];

    // What a site refuses, or has something of its own for, is left out there: nobody gives it away.
    private static async Task ResolveAsync(World world, Depots depots, Site site, GroupRunner runner, OperationState state)
    {
        // A witness opens no request, and a replay shows finished ones whose keys are dropped.
        if (await site.Begin(_ => runner.Payloads.TryReadAsync(state).AsTask()) is not { } request) return;
        var name = GroupLogs.NameOf(request) ?? "";
        var (step, isUnwanted) = (state.StepAt(site.Name), depots.IsOfSite(site.Name, state.Key.MetaId)
            || depots.Judge.Find(name)?.RefusedBy.Contains(site.Name) == true);
        if (step is not (SiteStep.Failed or SiteStep.InDoubt)
            && !(step == SiteStep.Pending && isUnwanted && (state.Decision is not null || state.Decider == site.Name)))
            return;
        var how = step == SiteStep.Failed || isUnwanted ? "skip" : depots.Judge.IsDone(site.Name, name) ? "done" : "retry";
        await ResolveAsync(world, site, state, how, $"{name} on {state.Key.MetaId} {OperationView.NameOf(step)}");
    }

    private static async Task ResolveAsync(World world, Markets markets, Site site, GroupRunner runner, OperationState state)
    {
        var step = state.StepAt(site.Name);
        if (step is not (SiteStep.Failed or SiteStep.InDoubt)) return;
        if (await site.Begin(_ => runner.Payloads.TryReadAsync(state).AsTask()) is not { } request) return;
        var name = GroupLogs.NameOf(request) ?? "a copy";
        if (step == SiteStep.Failed) markets.Judge.OnReported(site.Name, name);
        var how = step == SiteStep.Failed || state.IsRefused ? "skip" : markets.Judge.IsDone(site.Name, name) ? "done" : "retry";
        await ResolveAsync(world, site, state, how, $"{name} on {state.Key.MetaId} {OperationView.NameOf(step)}");
    }

    // A skip vouches for a replica that is wrong, so it comes when no client looks any more.
    private static async Task ResolveTallyAsync(World world, Site site, OperationState state)
    {
        if (state.StepAt(site.Name) is (SiteStep.Failed or SiteStep.InDoubt) and var step && world.TallyClients!.AreQuiet)
            await ResolveAsync(world, site, state, "skip", $"{state.View.Method} on {state.Key.MetaId} {OperationView.NameOf(step)}");
    }

    private static async Task ResolveJarAsync(World world, Site site, OperationState state)
    {
        var step = state.StepAt(site.Name);
        if (step is not (SiteStep.Failed or SiteStep.InDoubt)) return;
        world.Pantries!.Reported.Add(state.Key.MetaId);
        await ResolveAsync(world, site, state, "skip", $"{state.View.Method} on {state.Key.MetaId} {OperationView.NameOf(step)}");
    }

    // What is in doubt is tried once more. A site that refuses the user leaves it in doubt again.
    private static async Task ResolveSafeAsync(World world, Site site, OperationView state, HashSet<(string, OperationId)> retried)
    {
        var step = state.StepAt(site.Name);
        if (step is not (SiteStep.Failed or SiteStep.InDoubt)) return;
        var how = step == SiteStep.InDoubt && !state.IsRefused && retried.Add((site.Name, state.Id)) ? "retry" : "skip";
        if (how == "skip") world.Skipped.Add((state.Key.MetaId, $"{state.Id}"));
        await ResolveAsync(world, site, state.Id, how, $"{state.Method} on {state.Key.MetaId} {OperationView.NameOf(step)}");
    }

    private static async Task ResolveAsync(World world, Farms farms, Site site, GroupRunner runner, OperationState state)
    {
        if (state.View.IsUnverifiedAt(site.Name)) await MendAsync(world, site, state);
        if (state.StepAt(site.Name) != SiteStep.InDoubt) return;
        if (await site.Begin(_ => runner.Payloads.TryReadAsync(state).AsTask()) is not { } request) return;
        var name = GroupLogs.NameOf(request) ?? "";
        await ResolveAsync(world, site, state, farms.IsDone(site.Name, name) ? "done" : "retry", $"{name} on {state.Key.MetaId} in doubt");
    }

    private static async Task ResolveAsync(World world, Site site, GroupRunner runner, OperationState state)
    {
        if (await site.Begin(_ => runner.Payloads.TryReadAsync(state).AsTask()) is not { } operation) return;
        if (GroupLogs.NameOf(operation) is not { } name)
        {
            if (operation.Method == "POST") site.Service.UndoCopy(KeyIn(operation));
            await RetryAsync(world, site, state, $"what a move asks for ({operation.Method} {operation.Target})");
            return;
        }

        var done = world.History.Applied.Any(one => one.Site == site.Name && one.Operation == name);
        if (operation.Target.EndsWith("/file", StringComparison.Ordinal))
        {
            // Tried again, it would be refused wherever it stands.
            if (done && state.IsRefused) site.Service.Undo(name);
            var (how, why) = state.IsRefused ? ("skip", "it was refused")
                : done ? ("done", "it was carried out")
                : site.Service.HasFile(KeyOf(operation)) ? ("skip", "there is another one")
                : ("retry", "it was not carried out");
            await ResolveAsync(world, site, state, how, $"{name} in doubt ({why})");
            return;
        }

        if (done && operation.Method is "POST" or "PATCH") site.Service.Undo(name);
        await RetryAsync(
            world, site, state, $"{name} in doubt ({(done ? "it was carried out, and is taken back" : "it was not carried out")})");
    }

    // Later operations have followed it, and stay.
    private static async Task TakeBackAsync(World world, Site site, GroupRunner runner, OperationState state)
    {
        if (runner.Read(now => now.QueueOf(state.Key).Count > 0)) return;
        var name = world.OperationNamed($"{state.Id}");
        var executed = world.History.Applied.FirstOrDefault(one => one.Site == site.Name && one.Operation == name);
        if (executed is not null && state.Kind == OperationKind.Delete)
        {
            await MendAsync(world, site, state);
            return;
        }

        if (executed is not null) site.Service.TakeBack(executed.Replicant, executed.Operation);
        await ResolveAsync(world, site, state, "skip", $"{name} given up");
    }

    // A site that has lost its data may find a change that was given up in its replica, and reports that as a lapse too.
    private static Task MendIfBehindAsync(World world, Site site, OperationState state) =>
        state.View.Origin == site.Name && Lapses.IsBehind(state.View) ? MendAsync(world, site, state) : Task.CompletedTask;

    private static async Task MendAsync(World world, Site site, OperationState state)
    {
        var repair = $"/_cheops/v1/replicants/{Uri.EscapeDataString(state.Key.DisplayPath())}/mend";
        var query = ImmutableDictionary<string, string>.Empty.Add("site", site.Name);
        var answer = await site.AskApiAsync(new ApiRequest(HttpMethod.Post, repair, query, MayChange: true));
        var told = answer is null ? "" : Encoding.UTF8.GetString(answer.Body.Span);
        world.Tell(site.Name, null, $"a person repairs the unverified replica of {state.Key.MetaId}: {answer?.Status} {told}");
    }

    private static Task RetryAsync(World world, Site site, OperationState state, string what) =>
        ResolveAsync(world, site, state, "retry", what);

    private static Task ResolveAsync(World world, Site site, OperationState state, string how, string what) =>
        ResolveAsync(world, site, state.Id, how, what);

    private static async Task ResolveAsync(World world, Site site, OperationId id, string how, string what)
    {
        var answer = await site.AskApiAsync(new ApiRequest(
            HttpMethod.Post, $"/_cheops/v1/operations/{id}/{how}", ImmutableDictionary<string, string>.Empty, MayChange: true));
        world.Tell(site.Name, null, $"a person finds {what} and says {how}: {answer?.Status}");
    }

    private static string KeyOf(Operation operation) =>
        Encoding.Latin1.GetString(operation.Headers.Span).Split("\r\n")
            .First(line => line.StartsWith("X-Thing: ", StringComparison.OrdinalIgnoreCase))["X-Thing: ".Length..];

    private static string KeyIn(Operation copy)
    {
        using var body = JsonDocument.Parse(copy.Body);
        return body.RootElement.GetProperty("key").GetString()!;
    }
}
