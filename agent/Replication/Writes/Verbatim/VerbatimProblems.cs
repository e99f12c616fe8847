using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Json;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Writes.Verbatim;

/// <summary>The errors of uploads and verbatim resources. Their statuses are below 500: some clients show no text with others.</summary>
internal static class VerbatimProblems
{
    /// <summary>The error for an operation that a site has not taken; null when each site has executed it, or still may.</summary>
    public static Problem? NotEverywhere(OperationView operation)
    {
        var site = operation.Sites.FirstOrDefault(site => operation.StepAt(site) is SiteStep.Failed or SiteStep.Skipped);
        if (site is null) return null;
        var result = operation.ResultAt(site);
        var reason = operation.StepAt(site) == SiteStep.Skipped
            ? $"{site} has skipped it. "
                + $"Check that the profile of {operation.Key.Service} there describes {operation.Resource} as verbatim too"
            : $"{site} responds {result?.Status}: {ResponseText.MessageIn(result?.Excerpt ?? "")}";
        return new()
        {
            Kind = "not-at-all-sites",
            Title = "A site has not stored the content",
            Status = 424,
            Detail = $"{operation.Method} {operation.Key.DisplayPath()} was executed at {operation.Decider}, but {reason}",
            Stage = Stage.Apply,
            RetrySafe = false,
            Members = [("operation", operation.Id.ToString()), ("refusedAt", site)],
        };
    }

    /// <summary>The error for a group with an agent that would leave uploads out; null for any other group.</summary>
    public static Problem? UpgradeFirst(ISiteGroup group) =>
        group.MembersLacking(PeerFeature.Verbatim).Intersect(group.Sites).ToArray() is { Length: > 0 } old
            ? ReplicationProblems.UpgradeFirst($"the upload would not reach {string.Join(" and ", old)}, whose agent is too old. "
                + $"Upgrade {string.Join(" and ", old)} first") with
            {
                Status = 409,
            }
            : null;

    public static Problem NotDescribed(string reason) => WithAdvice(ReplicationProblems.NotReplicable(reason));

    /// <summary>Adds to an error what the profile lacks.</summary>
    public static Problem WithAdvice(Problem problem) => problem with
    {
        Detail =
            $"{problem.Detail}. The service's profile lacks a kind with 'upload', "
            + "and 'verbatim' and 'references' for the uploaded resources",
        Members = problem.Members.Add((Problem.ProfileLacks, "upload")),
    };

    public static Problem UserRefused(SiteContent site, ReplicantKey key) => ReplicationProblems.RefusedInPreflight(
        new PreflightRefusal(site.Site, 403, $"this user may not read {key.DisplayPath()} there (status {site.Status})", false));

    public static Problem OwnResource(string site, ReplicantKey key) => ReplicationProblems.RefusedInPreflight(new PreflightRefusal(
        site,
        409,
        $"the site has a different {key.DisplayPath()} of its own. To replace that, first send the request with the scope '{site}'",
        AlreadyExists: true));

    public static Problem NotReadBack(string site, ReplicantKey key, int status) => ReplicationProblems.NotReplicable(
        $"{key.Service} at {site} responds {status} when {key.DisplayPath()} is read, so the other sites cannot get it"
        + (status < 400 ? ": have the service send its contents itself, without a redirect" : ""));

    public static Problem NotAt(string site, string path) => new()
    {
        Kind = "not-at-all-sites",
        Title = "A site lacks the content",
        Status = 404,
        Detail = $"{site} is not known to have this {path}",
        Stage = Stage.Plan,
        RetrySafe = true,
    };
}
