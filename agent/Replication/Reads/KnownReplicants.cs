using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Replication.Watching;
using Cheops.Agent.Requests;
using Cheops.Agent.Translation.Changes;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Reads;

/// <summary>What the handling of any request must know of replicants before the request is planned.</summary>
internal sealed class KnownReplicants(
    ReplicationContext context, GroupRegistry groups, ResourceIndex index, PendingDeletions deletions, RunningCreates creates)
    : IReplicants
{
    private readonly long _startedAt = context.Time.GetTimestamp();

    /// <inheritdoc/>
    public IReplicantIndex Index => index;

    /// <inheritdoc/>
    public StartHold? Hold { get; init; }

    /// <inheritdoc/>
    public StandingWarning? LeftOut { get; init; }

    /// <inheritdoc/>
    public bool AreKnown => index.Expected.IsRecovered && deletions.IsEmpty && !context.Unreadable.MayHaveAny;

    /// <inheritdoc/>
    public string? WhyUnreadable(string service, ReadOnlySpan<byte> path) =>
        context.Unreadable.MayHaveAny && (index.Find(service, path)?.Record?.Group ?? index.ExpectedAt(service, path)?.Group) is { } group
            ? context.Unreadable.WhyRefused(group)
            : null;

    /// <inheritdoc/>
    public bool IsUndecided(string service, ReadOnlySpan<byte> path) =>
        !index.Expected.IsRecovered && index.ExpectedAt(service, path) is { Undecided: not null };

    /// <inheritdoc/>
    public async ValueTask<string?> WhyUnknownAsync(string service, ReadOnlyMemory<byte> path, bool isRead)
    {
        var reason = await groups.WaitForRecoveryAsync(service, path, isRead);
        if (reason is null) await deletions.CheckPathAsync(service, path);
        return reason;
    }

    /// <inheritdoc/>
    public bool AreBeingCreated => creates.MayBeUnindexed;

    /// <inheritdoc/>
    public Task AwaitCreatedAsync(string service, byte[] path, bool byName) => creates.AwaitIndexedAsync(service, path, byName);

    /// <inheritdoc/>
    public async ValueTask RecoveredAsync()
    {
        while (context.Time.GetElapsedTime(_startedAt).TotalMilliseconds < Bounds.RecoveryTimeMaxMs && index.Expected.IsRecovering)
            await Task.Delay(TimeSpan.FromMilliseconds(Bounds.FollowPauseMinMs), context.Time, CancellationToken.None);
    }

    /// <inheritdoc/>
    public IEnumerable<string> WarningsOf(Replicant replicant) =>
        replicant.Record is { } record && groups.Find(record.Group) is { } group ? group.WarningsOf(record.Key) : [];

    /// <inheritdoc/>
    public string? FindingOn(Replicant replicant) =>
        replicant.Record is { } record && index.Notes.FindingOn(record) is { } finding ? finding.WarningFor(record.Key) : null;

    /// <inheritdoc/>
    public void NoteShown(Replicant replicant, string? user, ShownAggregate shown)
    {
        if (replicant.Record is not { } record || index.Store.Runs.Find(record.Key) is not { } run) return;
        if (!shown.HasFailed && ShowsSuccess(shown.Combined)) run.WasShownSucceeded = true;
        if (user is null) return;
        if (shown.HasFailed) (run.FailedFor, run.UnfinishedFor) = (user, null);
        else if (ShowsSuccess(shown.Own)) run.UnfinishedFor = shown.IsHeld ? user : null;

        bool ShowsSuccess(ReadOnlyMemory<byte> body) =>
            context.ResourceOf(record) is { } kind && RequestMarks.AnyIn(kind, kind.SucceededIf, body);
    }

    /// <inheritdoc/>
    public string[] OwnFieldsOf(Replicant replicant) =>
        replicant.Record is { } record ? index.Differences.NamesAt(record, context.Site) : [];

    /// <inheritdoc/>
    public bool IsQuiet => groups.All.All(static group => group.OpenCount == 0);

    /// <inheritdoc/>
    /// <remarks>A container that another site had before outlives the replicant, so nobody waits for its end.</remarks>
    public Replicant? FindDeleted(string service, ReadOnlySpan<byte> path)
    {
        if (deletions.FindDeleted(service, path) is not { } record) return null;
        var replicant = index.ToReplicant(record);
        return replicant with { Sites = replicant.Sites.RemoveAll(site => HasItsOwn(record, site)) };
    }

    /// <inheritdoc/>
    public string[] SitesOutliving(string service, ReadOnlySpan<byte> path) => deletions.FindDeleted(service, path) is not { } record
        ? []
        : [.. groups.SitesOf(record.Group).Where(
            site => HasItsOwn(record, site) || (site != context.Site && !record.LocalIds.ContainsKey(site)))];

    /// <inheritdoc/>
    /// <remarks>Where the name was taken, the site has a resource of its own. An unconfirmed container is no part of the whole.</remarks>
    public string DescribeRefusals(Replicant replicant)
    {
        if (replicant.Record is not { } record) return "";
        var words = string.Concat(replicant.Sites.Where(site => HasItsOwn(record, site)).Select(static site => $"; {site}=removed"));
        if (record.LocalIds.Count == replicant.Sites.Length) return words;
        foreach (var failed in groups.Find(record.Group)?.BacklogOf(record.Key).Failed ?? [])
        {
            foreach (var site in failed.Kind == OperationKind.Create ? failed.Sites : [])
            {
                var isUp = context.Mesh.Sites.Named(site) is { IsSelf: true } or { State: SiteState.Up };
                if (isUp && failed.StepAt(site) == SiteStep.Failed && failed.ResultAt(site)?.Status != 409) words += $"; {site}=failed";
            }
        }

        return words;
    }

    public string Describe(Replicant replicant)
    {
        if (replicant.Record is not { } record || groups.Find(record.Group) is not { } group) return "";
        var (backlog, remaining, mesh) = (group.BacklogOf(record.Key), group.RemainingSites, context.Mesh.Sites);
        return string.Join("; ", group.Sites.Select(site => $"{site}={StateOf(site)}"));

        string StateOf(string site)
        {
            if (!remaining.Contains(site)) return "removed";
            if (context.Mesh.WhyNotAmong(record.Key.Service, site, [context.Site]) is not null) return "not-allowed";
            var isUp = mesh.FirstOrDefault(known => known.Name == site) is { State: SiteState.Up or SiteState.Draining };
            if (site != context.Site && !isUp) return "unreachable";
            if (backlog.Queue.Count(operation => operation.IsLeftAt(site)) is > 0 and var behind) return $"pending({behind})";

            // A site that was away while the replicant moved on can verify its replica only as a member of the new group.
            if (site == context.Site && index.Unverified.Find(record.Key) is { } own && (own.HasLapsed || backlog.HasLeft)) return "behind";
            if (backlog.HasLapsedAt(site)) return "behind";
            if (backlog.IsUnverifiedAt(site) && record.LocalIds.ContainsKey(site)) return "unverified";
            if (backlog.HasFailedAt(site) && record.LocalIds.ContainsKey(site)) return "failed";
            return record.LocalIds.ContainsKey(site) || backlog.IsAwaitedAt(site) ? "applied" : "missing";
        }
    }

    private bool HasItsOwn(ReplicantRecord record, string site) => site != context.Site && record.IsUnconfirmedAt(site);
}
