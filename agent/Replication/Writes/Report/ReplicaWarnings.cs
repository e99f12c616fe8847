using System.Globalization;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Report;

/// <summary>The <c>Warning</c> headers of an operation: one for each site that has not executed it, with the reason.</summary>
internal static class ReplicaWarnings
{
    /// <summary>The headers' values, in the order of the operation's sites, and within <see cref="Bounds.WarningsSizeMax"/>.</summary>
    /// <param name="operation">The operation.</param>
    /// <param name="mesh">What is known of the sites.</param>
    /// <param name="queue">The replicant's unfinished operations.</param>
    /// <param name="isOwn">Whether it is the client's own request. A service's text about another is not for this user.</param>
    public static List<byte[]> Of(
        OperationView operation, IReadOnlyCollection<SiteStatus> mesh, IReadOnlyList<OperationView> queue, bool isOwn = true)
    {
        var (warnings, size) = (new List<byte[]>(), 0);
        foreach (var site in operation.Sites)
        {
            if (ReasonAt(site, operation, mesh, queue, isOwn) is not { } reason) continue;
            var warning = WarningHeader.Unattributed($"{NameOf(operation.Key)} at {site}: {reason}");
            size += warning.Length;
            if (size > Bounds.WarningsSizeMax) break;
            warnings.Add(warning);
        }

        return warnings;
    }

    /// <summary>The warning about a replica that is behind. A change that its site applies does not make it complete.</summary>
    public static List<byte[]> OfLapses(ReplicantBacklog backlog) =>
    [
        .. from lapse in backlog.Failed
           where lapse.IsLapse
           select WarningHeader.Unattributed($"{NameOf(lapse.Key)} at {lapse.Origin}: behind{Quote(lapse.ResultAt(lapse.Origin))}"),
    ];

    public static string NameOf(ReplicantKey key)
    {
        var kind = key.Collection[(key.Collection.LastIndexOf('/') + 1)..];
        return key.MetaId.Length > 0 ? $"{kind}/{key.MetaId}" : kind;
    }

    // Null when the site has done what the decision says.
    private static string? ReasonAt(
        string site, OperationView operation, IReadOnlyCollection<SiteStatus> mesh, IReadOnlyList<OperationView> queue, bool isOwn)
    {
        var result = operation.ResultAt(site);
        if (!isOwn && result is { Excerpt.Length: > 0 }) result = result with { Excerpt = "'cheops operations --all' tells more" };
        return operation.StepAt(site) switch
        {
            SiteStep.Applied when operation.IsRefused => "carried out there, and refused elsewhere",
            SiteStep.Applied when operation.Kind == OperationKind.Create && result is { Excerpt.Length: > 0 } => result.Excerpt,
            SiteStep.Applied when result is { Status: 404, Excerpt.Length: > 0 } => result.Excerpt,
            SiteStep.Applied or SiteStep.Removed => null,
            SiteStep.Skipped when operation is { Decision: Decision.Refused, Kind: OperationKind.Update } && result is { Status: 500 } =>
                "its service has failed, and may have made a part of the change there alone; 'cheops replicants check' shows that",
            SiteStep.Skipped when operation.IsRefused => null,
            SiteStep.Failed when result is { Status: > 0 and < 400 } =>
                $"accepted there, and failed since: {ResponseText.MessageIn(result.Excerpt)}",
            SiteStep.Failed => $"refused there{Quote(result)}",
            SiteStep.Skipped => $"left out there{Quote(result)}",
            SiteStep.InDoubt => "it is not known whether it was carried out there; 'cheops operations' shows it",
            _ => WhyPending(operation, mesh.FirstOrDefault(known => known.Name == site), queue, isOwn),
        };
    }

    private static string? WhyPending(OperationView operation, SiteStatus? site, IReadOnlyList<OperationView> queue, bool isOwn)
    {
        if (site is not ({ IsSelf: true } or { State: SiteState.Up or SiteState.Draining }))
        {
            var since = site?.HeardAt?.UtcDateTime.ToString(" 'since' yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture);
            return $"not done there yet: the site is away{since}";
        }

        if (site.Troubles.TryGetValue(operation.Key.Service, out var trouble))
            return $"not done there yet: {operation.Key.Service} does not answer ({trouble})";

        // RunSteps has the warning of a change that waits for a run.
        if (isOwn && AwaitedRun.Of(operation, site.Name).Count > 0) return null;

        // Nobody has waited for the site, so only a change that it has had for a while tells of trouble.
        if (operation.Operator == Operation.Mergeable
            && !queue.Any(earlier => earlier.IsOpenAt(site.Name) && operation.AtUnixMs - earlier.AtUnixMs > Bounds.FollowFreshMs))
        {
            return null;
        }

        return queue.Any(earlier => earlier.Position < operation.Position && earlier.IsLeftAt(site.Name))
            ? $"waits there for an earlier change of it; 'cheops operations' at {site.Name} tells why"
            : $"still under way there; 'cheops operations' at {site.Name} tells if its service refuses";
    }

    private static string Quote(ServiceResult? result) =>
        (result is { Status: > 0 } ? $" ({result.Status})" : "")
        + (result is { Excerpt.Length: > 0 } ? $": {ResponseText.MessageIn(result.Excerpt)}" : "");
}
