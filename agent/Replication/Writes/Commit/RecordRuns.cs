using System.Text;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Runs;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Commit;

/// <summary>Records in a write's operation which runs of its container have ended here. The other sites wait for those.</summary>
internal sealed class RecordRuns(ReplicationContext context, GroupRegistry groups, RunTable table, RunWatch watch) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => table.HasUnsettled;

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var runs = await RunsBeforeAsync(write.Operation);
        if (runs.Count == 0) return null;

        // The user has seen the end a moment ago, so only a new read will do.
        var running = runs.FindAll(static run => run.State == RunState.Running);
        if (running.Count > Bounds.RunsReadMax) running.RemoveRange(Bounds.RunsReadMax, running.Count - Bounds.RunsReadMax);
        await Task.WhenAll(running.ConvertAll(watch.ReadAsync));
        if (running.Exists(static run => run is { State: RunState.Running, WhyUnread: not null }))
            write.Warn(
                $"the resources that run beside this one cannot be read at {context.Site} now, "
                + "so the other sites do not wait for them to finish");

        var awaited = new List<AwaitedRun>();
        foreach (var run in runs)
        {
            if (awaited.Count == Bounds.RunsAwaitedMax) break;
            var hasFailed = run.State == RunState.Failed || (write.NamesSites && write.Operation.User == run.FailedFor);
            if ((run.State == RunState.Running && !hasFailed) || IsGivenUp(write, run) || watch.TrySettle(run)) continue;
            if (SitesBehind(run) is not { Length: > 0 } sites) table.Settle(run);
            else if (sites.Any(write.Group.Sites.Contains))
                awaited.Insert(0, new(run.Key, run.Id, run.Group, hasFailed, sites));
        }

        if (awaited.Count == 0) return null;
        var recorded = write.Operation.After(awaited);
        if (recorded.ExceededLimit() is { } limit) write.Warn($"the other sites do not wait for what has finished before it: {limit}");
        else write.Operation = recorded;
        return null;
    }

    // Its user has waited for all sites in vain, and goes on without its end.
    private static bool IsGivenUp(WriteContext write, Run run) =>
        write.NamesSites && write.Operation.User == run.UnfinishedFor && !run.WasShownSucceeded;

    // Newest first, but a run that the write itself changes is never left out. A run may also need the permissions that its own release
    // has granted outside its container.
    private async ValueTask<List<Run>> RunsBeforeAsync(Operation operation)
    {
        var (key, container) = (operation.Replicant, table.ContainerOf(operation.Replicant, operation.Resource));
        if (container.Length == 0)
        {
            // A webhook that outlives its pods refuses what it should judge.
            var profile = context.ProfileOf(key);
            var ofUser = operation.Kind == OperationKind.Delete && profile.IsGoverning(key)
                && profile.Paths.Match(Encoding.ASCII.GetBytes(key.Collection)).Resource?.Placement != Placement.Refused
                ? table.Unsettled(null).FindAll(run => run.Key.Service == key.Service && run.User == operation.User)
                : [];
            await watch.KeepOwnReleaseAsync(ofUser, key, operation.Resource);
            return ofUser;
        }

        var runs = table.Unsettled(container);
        if (runs.Find(run => run.Key == key) is { } own && runs.Remove(own)) runs.Insert(0, own);
        return runs;
    }

    // The end of an empty share says nothing of the others. Its user can have waited for them, unless their sites were away.
    private string[] SitesBehind(Run run)
    {
        var witness = run.Witness is { } known ? groups.Find(run.WitnessGroup)?.Find(known.Id) : null;
        return
        [
            .. (groups.Find(run.Group)?.RemainingSites ?? []).Where(site => site != context.Site
                && (!run.IsIdle || context.Mesh.Sites.Named(site)?.State != SiteState.Up || witness?.IsOpenAt(site) == true)),
        ];
    }
}
