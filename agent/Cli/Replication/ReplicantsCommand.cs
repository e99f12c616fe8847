using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using static Cheops.Agent.Cli.Core.ApiText;
using static Cheops.Agent.Cli.Replication.ReplicationRequests;

namespace Cheops.Agent.Cli.Replication;

/// <summary><c>cheops replicants</c>.</summary>
internal static class ReplicantsCommand
{
    /// <summary><c>cheops replicants</c>.</summary>
    public static readonly Command Command = new()
    {
        Name = "replicants",
        Summary = "list the replicated resources of this site, or describe one",
        Details = """
            READY counts the sites that are up and have the replica with all its changes. STATUS names the worst
            replica, and (+2) counts the others that are not ready. The list compares replicas only for about a
            second. 'cheops replicants check' compares all.

            With REPLICANT, the command shows that replicant's sites, operations and dependencies, and what to
            do about each error. If its name is that of a subcommand, such as check, give the path.

            The states of a replica:
              ready             The replica has all changes. JSON says known or same, or knownByNameOnly if only
                                the name identifies the resource.
              not created yet   The site has yet to execute the create. JSON says awaited.
              behind            The site has yet to execute some changes.
              failed, in-doubt  An operation at the site must be resolved. See 'cheops operations'.
              unverified        The replica may have a change that was given up. See 'cheops operations'.
              missing           The replica was refused, deleted or replaced. Run 'cheops replicants repair'.
              differs           The replica has other values. Run 'cheops replicants repair'.
              unconfirmed       The site's resource may not be the replica. See 'cheops replicants confirm'.
              not allowed       CHEOPS_ALLOW keeps changes from passing between that site and this one.
              service down      The site's service does not respond.
              down, unknown     The site is down, or has not been heard from. See 'cheops sites'.
              incompatible      The site has a newer link protocol. Upgrade this site.
              removed           The site was removed. READY does not count it.

            Two states are of the whole replicant:
              moving            Its sites are changing.
              writers conflict  Two writers keep overwriting each other's changes.
            """,
        Positionals = [Replicant with { IsOptional = true }],
        Options = [Service, Limit, CommonOptions.Output, CommonOptions.Api, CommonOptions.EnvFile],
        Examples =
        [
            "cheops replicants",
            "cheops replicants /apis/apps/v1/namespaces/default/deployments/web",
            "cheops replicants -s kube -o json | jq '.replicants[].path'",
        ],
        Run = static invocation => invocation.Positionals switch
        {
            [] => ShowWithSitesAsync<ReplicantsResponse>(
                invocation, ReplicationPaths.Replicants + Query(invocation), ReplicantsTable, ReplicantsScreen.List),
            [""] => Task.FromResult(invocation.Fail(ExitCode.Mistake, "REPLICANT is empty")),
            _ => ShowWithSitesAsync<ReplicantResponse>(invocation, PathOf(invocation) + Query(invocation), null, ReplicantScreen.Describe),
        },
    };

    private static string ReplicantsTable(ReplicantsResponse list) => TextTable.Format(
        ["SERVICE", "RESOURCE", "PATH", "REPLICAS"],
        [.. list.Replicants.Select(one => new[] { one.Service, KindOf(one), one.Path, ReplicasOf(one) })])
        + More(list.More, "there are more replicants than these");

    /// <summary>All that a list knows of a replicant's replicas, for one cell of a table.</summary>
    public static string ReplicasOf(ReplicantInfo one) =>
        string.Join("; ", one.Replicas.Keys.Select(site => Replica(site, one.Replicas[site], one.MetaId)))
        + (one.MovingTo is { } to ? $" (moves to {string.Join(" & ", to)})" : "")
        + (one.Rivals is { } rivals ? $" ({string.Join(" and ", rivals)} overwrite each other's changes)" : "")
        + (one.Shares is { } fields && Shares(fields, one.TakenOver) is { Length: > 0 } shares ? $" ({shares})" : "");

    // What a profile knows by one template for many kinds has the kind's name in its path alone.
    public static string KindOf(ReplicantInfo one) =>
        one.Path.Split('/') is [.., var kind, _] && !kind.EndsWith(one.Resource, StringComparison.Ordinal) ? kind : one.Resource;

    private static string Replica(string site, ReplicaInfo replica, string metaId)
    {
        var text = replica.LocalId is { } id && id != metaId ? $"{site}={id}" : site;
        text += replica.State switch
        {
            "missing" or "differs" => $" {replica.State}{Found(replica)}",
            "unconfirmed" => " unconfirmed",
            "knownByNameOnly" => " (known by name only)",
            _ => replica.LocalId is null ? " not made yet" : "",
        };
        if (replica.PendingOperations != 0) text += $" ({Number(replica.PendingOperations)} pending)";
        if (replica.NotAllowed is { } reason) text += $" (not allowed: {reason})";
        if (replica.OwnFields is { } fields) text += $" (own: {string.Join(", ", fields)})";
        return text;
    }

    // What a look has found, and not the log, may have changed since.
    private static string Found(ReplicaInfo replica) =>
        replica.FoundAt == default ? "" : $" ({Text(replica.Detail)}, seen {Time(replica.FoundAt)})";

    // spec.replicas Site1=4, Site2=2, Site3=0; the others have taken over the share of Site3
    public static string Shares(Dictionary<string, Dictionary<string, long>> shares, string[]? takenOver)
    {
        var fields = new List<string>();
        foreach (var (field, bySite) in shares)
            fields.Add($"{field} {string.Join(", ", bySite.Keys.Select(site => $"{site}={Number(bySite[site])}"))}");
        return string.Join("; ", fields)
            + (takenOver is null ? "" : $"; the others have taken over the share of {string.Join(" and ", takenOver)}");
    }
}
