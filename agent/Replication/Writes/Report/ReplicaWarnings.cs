using System.Globalization;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Report;

/// <summary>What is known of an operation and its replicant when its client gets the response.</summary>
internal sealed record ReplicaFacts(OperationView Operation, ReplicantBacklog Backlog, IReadOnlyCollection<SiteStatus> Mesh)
{
    /// <summary>Whether the operation is the client's own request. A service's text about another is not for this user.</summary>
    public bool IsOwn { get; init; } = true;

    /// <summary>Whether the response has waited for the other sites.</summary>
    public bool WasAwaited { get; init; } = true;

    /// <summary>Says why the operation waits at a site that does not know a user; null for any other site.</summary>
    public Func<string, string?> WhyUserIsRefused { get; init; } = static _ => null;

    /// <inheritdoc cref="WriteOutcome.Decided.RepairWarning"/>
    public string? RepairWarning { get; init; }

    /// <inheritdoc cref="ISiteGroup.WarningsOf"/>
    public IEnumerable<string> GroupWarnings { get; init; } = [];
}

/// <summary>The values of the <c>Warning</c> headers that follow from a decision. All of it is pure.</summary>
internal static class ReplicaWarnings
{
    private static readonly Func<ReplicaFacts, IEnumerable<byte[]>>[] InOrder =
        [OfRepair, OfReplicasBehind, OfUnverified, OfGroup, OfSites];

    /// <summary>All warnings of a decided write.</summary>
    public static IEnumerable<byte[]> Of(ReplicaFacts facts) => InOrder.SelectMany(warnings => warnings(facts));

    /// <summary>One warning for each site that has not executed the operation, within <see cref="Bounds.WarningsSizeMax"/>.</summary>
    public static IEnumerable<byte[]> OfSites(ReplicaFacts facts)
    {
        var size = 0;
        foreach (var site in facts.Operation.Sites)
        {
            if ((facts.WhyUserIsRefused(site) ?? ReasonAt(site, facts)) is not { } reason) continue;
            var warning = WarningHeader.Unattributed($"{NameOf(facts.Operation.Key)} at {site}: {reason}");
            size += warning.Length;
            if (size > Bounds.WarningsSizeMax) break;
            yield return warning;
        }
    }

    public static string NameOf(ReplicantKey key)
    {
        var kind = key.Collection[(key.Collection.LastIndexOf('/') + 1)..];
        return key.MetaId.Length > 0 ? $"{kind}/{key.MetaId}" : kind;
    }

    private static IEnumerable<byte[]> OfRepair(ReplicaFacts facts) =>
        facts.RepairWarning is { } warning ? [WarningHeader.Unattributed(warning)] : [];

    // A replica that is behind does not become complete by a change that its site applies.
    private static IEnumerable<byte[]> OfReplicasBehind(ReplicaFacts facts) =>
        from behind in facts.Backlog.Failed
        where behind.IsLapse
        let found = behind.ResultAt(behind.Origin)
        let own = found is null ? null : found with { Excerpt = Quotes.Withheld(found.Excerpt) }
        select WarningHeader.Unattributed($"{NameOf(behind.Key)} at {behind.Origin}: behind{Quote(own)}");

    private static IEnumerable<byte[]> OfUnverified(ReplicaFacts facts) =>
        from site in facts.Operation.Sites
        where facts.Backlog.IsUnverifiedAt(site)
        select WarningHeader.Unattributed($"{NameOf(facts.Operation.Key)} at {site}: "
            + "unverified: a change that was given up may have been executed there alone. Run 'cheops operations' to see it");

    private static IEnumerable<byte[]> OfGroup(ReplicaFacts facts) =>
        facts.GroupWarnings.Select(Quotes.Withheld).Select(WarningHeader.Unattributed);

    // Null when the site has done what the decision says.
    private static string? ReasonAt(string site, ReplicaFacts facts)
    {
        var (operation, result) = (facts.Operation, facts.Operation.ResultAt(site));
        if (!facts.IsOwn && result is { Excerpt.Length: > 0 }) result = result with { Excerpt = "see 'cheops operations --all'" };
        return operation.StepAt(site) switch
        {
            _ when operation.IsGivenUp => null,
            SiteStep.Applied when operation.IsRefused =>
                "executed there, but refused elsewhere. Run 'cheops replicants check' to compare the replicas",
            SiteStep.Applied when result is { Excerpt: ResponseRemarks.OwnFailure } => null,
            SiteStep.Applied when operation.Kind == OperationKind.Create && result is { Excerpt.Length: > 0 } => result.Excerpt,
            SiteStep.Applied when HasRemark(result) => result!.Excerpt,
            SiteStep.Applied or SiteStep.Removed => null,
            SiteStep.Skipped when operation is { Decision: Decision.Refused, Kind: OperationKind.Update } && result is { Status: 500 } =>
                "the service failed, and may have executed a part of the change there alone. "
                + "Run 'cheops replicants check' to compare the replicas",
            SiteStep.Skipped when operation.IsRefused => null,
            SiteStep.Failed => WhyFailed(result),
            SiteStep.Skipped => $"skipped there{Quote(result)}",
            SiteStep.InDoubt => "in doubt: the change may or may not have been executed there. Run 'cheops operations' to resolve it",
            _ => operation.IsUndecidable ? null : WhyPending(site, facts),
        };
    }

    private static string WhyFailed(ServiceResult? result) =>
        ResponseRemarks.IsAny(result) ? result!.Excerpt
        : result is { Status: > 0 and < 400 } ? $"accepted there, but failed later: {ResponseText.MessageIn(result.Excerpt)}"
        : $"refused there{Quote(result)}";

    private static bool HasRemark(ServiceResult? result) =>
        result is { Status: 404, Excerpt.Length: > 0 } or { Excerpt: ResponseRemarks.OtherResults } || EffectRemarks.IsAny(result);

    private static string? WhyPending(string name, ReplicaFacts facts)
    {
        var site = facts.Mesh.FirstOrDefault(known => known.Name == name);
        var (operation, queue) = (facts.Operation, facts.Backlog.Queue);
        if (site is null) return $"not applied: {name} and this site are not in one mesh, so no change passes. Run 'cheops status'";
        if (site is not ({ IsSelf: true } or { State: SiteState.Up or SiteState.Draining }))
        {
            var since = site.HeardAt?.UtcDateTime.ToString(" '(last heard' yyyy-MM-dd HH:mm:ss 'UTC)'", CultureInfo.InvariantCulture);
            return $"not applied yet: {name} is down{since} and gets the change when it is up";
        }

        if (site.Disk != DiskState.Working)
            return $"not applied yet: the disk of {name} {site.Disk.Predicate()}. The site gets the change when its disk works again";

        if (site.Troubles.TryGetValue(operation.Key.Service, out var trouble))
            return $"not applied yet: {operation.Key.Service} does not respond ({trouble})";
        if (site.IsFailing(operation.Key.Service)) return $"not applied yet: {operation.Key.Service} keeps failing changes there";

        // WarnOfRuns has the warning of a change that waits for a run.
        if (facts.IsOwn && AwaitedRun.Of(operation, site.Name).Count > 0) return null;

        // Where nobody has waited for the site, only a change that it has had for a while tells of trouble.
        if (!facts.WasAwaited
            && !queue.Any(earlier => earlier.IsOpenAt(site.Name) && operation.AtUnixMs - earlier.AtUnixMs > Bounds.FollowFreshMs))
        {
            return null;
        }

        return queue.Any(earlier => earlier.Position < operation.Position && earlier.IsLeftAt(site.Name))
            ? $"waits there for an earlier change of this resource. Run 'cheops operations' at {site.Name} to see why"
            : $"still in progress there. Run 'cheops operations' at {site.Name} to see the result";
    }

    private static string Quote(ServiceResult? result) =>
        (result is { Status: > 0 } ? $" ({result.Status})" : "")
        + (result is { Excerpt.Length: > 0 } ? $": {ResponseText.MessageIn(result.Excerpt)}" : "");
}
