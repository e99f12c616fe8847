using System.Text;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Runs;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.Report;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes;

/// <summary>Records in a write's operation which runs of its container have ended here, and tells the client who waits for them.</summary>
internal sealed class RunSteps(WriteParts parts)
{
    private readonly ReplicationContext _context = parts.Context;
    private readonly RunTable _runs = parts.Index.Store.Runs;

    public bool MayApply => _runs.HasUnsettled;

    public async ValueTask<WriteOutcome?> RecordAsync(WriteContext write)
    {
        var runs = await RunsBeforeAsync(write.Operation);
        if (runs.Count == 0) return null;

        // The user has seen the end a moment ago, so only a new read will do.
        var running = runs.FindAll(static run => run.State == RunState.Running);
        if (running.Count > Bounds.RunsReadMax) running.RemoveRange(Bounds.RunsReadMax, running.Count - Bounds.RunsReadMax);
        await Task.WhenAll(running.ConvertAll(parts.Runs.ReadAsync));
        if (running.Exists(static run => run is { State: RunState.Running, WhyUnread: not null }))
            write.Warn($"what runs beside it cannot be read at {_context.Site} now, so the other sites do not wait for that to finish");

        var awaited = new List<AwaitedRun>();
        foreach (var run in runs)
        {
            if (awaited.Count == Bounds.RunsAwaitedMax) break;
            var hasFailed = run.State == RunState.Failed || (write.NamesSites && write.Operation.User == run.FailedFor);
            if ((run.State == RunState.Running && !hasFailed) || IsGivenUp(write, run) || parts.Runs.TrySettle(run)) continue;
            if (SitesBehind(run) is not { Length: > 0 } sites) _runs.Settle(run);
            else if (sites.Any(write.Group.Sites.Contains))
                awaited.Insert(0, new(run.Key, run.Id, run.Group, hasFailed, sites));
        }

        if (awaited.Count == 0) return null;
        var recorded = write.Operation.After(awaited);
        if (recorded.ExceededLimit() is { } limit) write.Warn($"the other sites do not wait for what has finished before it: {limit}");
        else write.Operation = recorded;
        return null;
    }

    public async ValueTask<WriteOutcome?> TellAsync(WriteContext write)
    {
        var operation = write.Progress;

        // A mergeable change that alters nothing is finished at once, and reaches no site.
        if (!write.Group.Merges || !operation.IsFinished || operation.Kind == OperationKind.Delete)
            parts.Runs.NoteAccepted(write.Group.Id, operation);

        if (operation.Kind == OperationKind.Create && write.Shape.Resource is { Runs: true } kind
            && write.Result.Submission.Response is { Body.Span: [(byte)'{', ..] } response
            && _runs.Find(operation.Key, operation.Id) is { } made)
        {
            // The response spares the read of what is no run after all, such as a pod that is restarted for ever.
            if (kind.RunsIf.IsEmpty) parts.Runs.NoteRelease(made, response.Body);
            else parts.Runs.Note(made, kind, response.Body);
        }

        foreach (var site in operation.After.Length > 0 ? operation.Sites : [])
        {
            if (AwaitedRun.Of(operation, site) is not [.., var last] awaited) continue;
            var status = _context.Mesh.Sites.Named(site);
            var isEarlier = status is { EntryVersion: > 0 } && !status.Has(PeerFeature.Waits);
            if (!isEarlier && !operation.IsLeftAt(site)) continue;

            // Only a user who may read a run is told its name.
            var isShown = _runs.Find(last.Key, last.Id)?.User == operation.User || (await parts.Instance.Reader.GetAsync(
                write.Operation, last.Key.ItemPath(), ReadOptions.Outline, _context.Closing)).Response?.Status is 200 or 404;
            var isOutside = _runs.ContainerOf(operation.Key, write.Operation.Resource).Length == 0;
            var name = (!isShown ? "another resource" : isOutside ? last.Key.DisplayPath() : last.Name)
                + (awaited.Count > 1 ? $" (and {awaited.Count - 1} before it)" : "");
            write.Warn(isEarlier
                ? $"{site} runs an earlier release, and does not wait until {name} has finished there"
                : $"{ReplicaWarnings.NameOf(operation.Key)} at {site}: waits there until {name} has finished there too"
                    + (status?.State == SiteState.Up ? $"; {RunWaits.Advice(operation.Id, site)}" : ""));
        }

        return null;
    }

    // Its user has waited for all sites in vain, and goes on without its end.
    private static bool IsGivenUp(WriteContext write, Run run) => write.NamesSites && write.Operation.User == run.UnfinishedFor;

    // Newest first, but a run that the write itself changes is never left out. A run may also need the permissions that its own release
    // has granted outside its container.
    private async ValueTask<List<Run>> RunsBeforeAsync(Operation operation)
    {
        var (key, container) = (operation.Replicant, _runs.ContainerOf(operation.Replicant, operation.Resource));
        if (container.Length == 0)
        {
            // A webhook that outlives its pods refuses what it should judge.
            var profile = _context.ProfileOf(key);
            var ofUser = operation.Kind == OperationKind.Delete && profile.IsGoverning(key)
                && profile.Paths.Match(Encoding.ASCII.GetBytes(key.Collection)).Resource?.Placement != Placement.Refused
                ? _runs.Unsettled(null).FindAll(run => run.Key.Service == key.Service && run.User == operation.User)
                : [];
            await parts.Runs.KeepOwnReleaseAsync(ofUser, key, operation.Resource);
            return ofUser;
        }

        var runs = _runs.Unsettled(container);
        if (runs.Find(run => run.Key == key) is { } own && runs.Remove(own)) runs.Insert(0, own);
        return runs;
    }

    // The end of an empty share says nothing of the others. Its user can have waited for them, unless their sites were away.
    private string[] SitesBehind(Run run)
    {
        var witness = run.Witness is { } known ? parts.Groups.Find(run.WitnessGroup)?.Find(known.Id) : null;
        return
        [
            .. (parts.Groups.Find(run.Group)?.RemainingSites ?? []).Where(site => site != _context.Site
                && (!run.IsIdle || _context.Mesh.Sites.Named(site)?.State != SiteState.Up || witness?.IsOpenAt(site) == true)),
        ];
    }
}
