using System.Collections.Immutable;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Runs;

/// <summary>Finds out when this site's runs end, and when all their sites have passed a wait for them.</summary>
/// <remarks>
/// It also reads in the background, since a service may remove a run soon after its end. A run that is gone before it was read counts as
/// succeeded. Under <c>&amp;~</c>, a run may start before earlier changes have arrived.
/// </remarks>
internal sealed class RunWatch(ReplicationContext context, GroupRegistry groups, RunTable runs, LocalInstance instance)
{
    private static readonly Backoff Pauses = new(Bounds.RunPauseMaxMs, Bounds.FollowPauseMaxMs);

    private Task _reading = Task.CompletedTask;

    public void Tick()
    {
        if (!runs.HasUnsettled) return;
        var due = new List<Run>();
        foreach (var run in runs.Unsettled(null))
        {
            if (run.State != RunState.Running) TrySettle(run);
            else if (!IsReadWithin(run, run.PauseMs)) due.Add(run);
        }

        if (!_reading.IsCompleted) return;
        due.Sort(static (one, other) => one.ReadAt.CompareTo(other.ReadAt));
        if (due.Count > Bounds.RunsReadMax) due.RemoveRange(Bounds.RunsReadMax, due.Count - Bounds.RunsReadMax);
        foreach (var run in due) run.PauseMs = Pauses.After(run.PauseMs);
        _reading = Task.WhenAll(due.ConvertAll(ReadAsync));
    }

    public bool IsReadWithin(Run run, int ms) => run.ReadAt != 0 && context.Time.GetElapsedTime(run.ReadAt).TotalMilliseconds < ms;

    /// <summary>Reads a run's replica as the site itself, and records its end. It never throws.</summary>
    public async Task ReadAsync(Run run)
    {
        run.ReadAt = context.Time.GetTimestamp();
        if (context.ResourceOf(run.Key, run.Resource) is not { Runs: true } kind)
        {
            runs.End(run, RunState.Void);
            return;
        }

        try
        {
            using var deadline = context.DeadlineIn(Timeouts.PreflightMs, context.Closing);
            var reader = instance.Operations.Read(Principal.Operator(run.Key.Service, context.ProfileOf(run.Key)), run.Key, run.Resource);
            var reply = await instance.Reader.GetAsync(
                reader, run.Key.ItemPath(run.LocalId), ReadOptions.WithFallback | ReadOptions.Outline, deadline.Token);
            run.WhyUnread = reply.Response?.Status is 200 or 404 or 410 ? null : reply.Describe();
            if (run.WhyUnread is not null) return;

            var body = reply.Response!.Body;
            if (reply.Response.Status != 200 || context.Digests.AreSame(run.Identity, ResourceIdentity.Of(kind, body.Span)) == false)
                runs.End(run, run.Stays ? RunState.Removed : RunState.Expired);
            else
                Note(run, kind, body);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            run.WhyUnread = e is IOException ? e.Message : "the service does not respond";
        }
    }

    /// <summary>Records what a representation in JSON shows of a run.</summary>
    public void Note(Run run, ResourceProfile kind, ReadOnlyMemory<byte> body)
    {
        NoteRelease(run, body);
        run.Stays = !Shows(kind.ExpiresIf);
        if (!kind.RunsIf.IsEmpty && !Shows(kind.RunsIf)) runs.End(run, RunState.Void);
        else if (Shows(kind.FailedIf)) runs.End(run, RunState.Failed);
        else if (Shows(kind.SucceededIf)) runs.End(run, RunState.Succeeded);

        bool Shows(ImmutableArray<RequestMark> marks) => RequestMarks.AnyIn(kind, marks, body);
    }

    /// <summary>Records which release has made a run. A hook is deleted before the roles that it has needed.</summary>
    public void NoteRelease(Run run, ReadOnlyMemory<byte> body)
    {
        if (Release.KindIn(context.ProfileOf(run.Key)) is { } container) run.ReleaseNames = Release.Of(container, body).Names;
    }

    /// <summary>Takes the runs out of a list that another release has made than a resource. All stay if no read shows that.</summary>
    public async Task KeepOwnReleaseAsync(List<Run> candidates, ReplicantKey key, string resource)
    {
        var profile = context.ProfileOf(key);
        if (candidates.Count == 0 || Release.KindIn(profile) is not { } container) return;
        try
        {
            using var deadline = context.DeadlineIn(Timeouts.PreflightMs, context.Closing);
            var reader = instance.Operations.Read(Principal.Operator(key.Service, profile), key, resource);
            var reply = await instance.Reader.GetAsync(
                reader, key.ItemPath(), ReadOptions.WithFallback | ReadOptions.Outline, deadline.Token);
            if (reply.Response is not { Status: 200 } item) return;

            var release = Release.Of(container, item.Body);
            candidates.RemoveAll(run => !release.MayHaveMade(run, profile.NameOfContainer(container, run.Key)));
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // A needless wait is reported, and a person can end it. A run that has lost its role just fails.
        }
    }

    /// <summary>Notes an accepted operation: it tells when the sites are past the runs that it names, and may delete another.</summary>
    public void NoteAccepted(GroupId group, OperationView operation)
    {
        var isNamed = false;
        foreach (var awaited in AwaitedRun.Of(operation, null))
        {
            isNamed |= awaited.Key == operation.Key;
            if (runs.Find(awaited.Key, awaited.Id) is not { IsSettled: false, Witness: null } run) continue;
            (run.WitnessGroup, run.Witness) = (group, operation);
        }

        // Its user has not waited for it, so nobody else does.
        if (!isNamed && operation.Kind == OperationKind.Delete && runs.Find(operation.Key) is { IsSettled: false } deleted)
        {
            runs.End(deleted, RunState.Void);
            runs.Settle(deleted);
        }
    }

    /// <summary>Settles a run if each of its sites has executed an operation that waited for it.</summary>
    public bool TrySettle(Run run)
    {
        if (run.Witness is not { } witness) return run.IsSettled;
        var now = groups.Find(run.WitnessGroup)?.Find(witness.Id);
        if (now is { IsFinished: false }) return false;

        // A site that decides in another's place has not waited, nor has one for which a person has said 'done'.
        run.Witness = null;
        if (now is not { IsTakenOver: false }) return false;
        foreach (var site in groups.Find(run.Group)?.RemainingSites ?? [])
        {
            if (now.StepAt(site) != SiteStep.Applied || now.ResultAt(site)?.Identity == ServiceResult.Given) return false;
        }

        runs.Settle(run);
        return true;
    }
}
