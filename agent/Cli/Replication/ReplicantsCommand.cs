using System.Globalization;
using System.Text.Json;
using Cheops.Agent.Api;
using Cheops.Agent.Cli.Core;
using Cheops.Proto;
using static Cheops.Agent.Cli.Core.ApiJson;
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
            On a terminal, READY counts the sites that are reachable and have the replica with all its changes.
            With REPLICANT it shows that one's sites, operations and needs, and the command for what is wrong with it.
            Give the path of a replicant that has the name of a subcommand, such as 'check'.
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
            [] => ShowWithSitesAsync(invocation, ReplicationPaths.Replicants + Query(invocation), ReplicantsTable, ReplicantsScreen.List),
            [""] => Task.FromResult(invocation.Fail(ExitCode.Mistake, "REPLICANT is empty")),
            _ => ShowWithSitesAsync(invocation, PathOf(invocation) + Query(invocation), null, ReplicantScreen.Describe),
        },
    };

    private static string ReplicantsTable(JsonElement root) => TextTable.Format(
        ["SERVICE", "RESOURCE", "PATH", "REPLICAS"],
        [.. root.GetProperty("replicants").EnumerateArray()
            .Select(one => new[] { Text(one, "service"), KindOf(one), Text(one, "path"), ReplicasOf(one) })])
        + More(root, "there are more replicants than these");

    /// <summary>All that a list knows of a replicant's replicas, in one line.</summary>
    public static string ReplicasOf(JsonElement one) =>
        string.Join("; ", one.GetProperty("replicas").EnumerateObject().Select(replica => Replica(replica, Text(one, "metaId"))))
        + (Has(one, "movingTo") ? $" (moves to {string.Join(" & ", Texts(one, "movingTo"))})" : "")
        + (Has(one, "rivals") ? $" ({string.Join(" and ", Texts(one, "rivals"))} overwrite each other's changes)" : "")
        + (Shares(one) is { Length: > 0 } shares ? $" ({shares})" : "");

    // What a profile knows by one template for many kinds has the kind's name in its path alone.
    public static string KindOf(JsonElement one) =>
        Text(one, "path").Split('/') is [.., var kind, _] && !kind.EndsWith(Text(one, "resource"), StringComparison.Ordinal)
            ? kind
            : Text(one, "resource");

    private static string Replica(JsonProperty replica, string metaId)
    {
        var local = Text(replica.Value, "localId");
        var pending = replica.Value.GetProperty("pendingOperations").GetInt32();
        var behind = pending == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $" ({pending} pending)");
        var state = Text(replica.Value, "state") switch
        {
            "missing" => $" missing{Found(replica.Value)}",
            "differs" => $" differs{Found(replica.Value)}",
            "unconfirmed" => " unconfirmed",
            "knownByNameOnly" => " (known by name only)",
            _ => local == "-" ? " not made yet" : "",
        };
        if (replica.Value.TryGetProperty("notAllowed", out _)) behind += $" (not allowed: {Text(replica.Value, "notAllowed")})";
        if (replica.Value.TryGetProperty("ownFields", out var own))
            behind += $" (own: {Printable.Line(string.Join(", ", own.EnumerateArray().Select(static name => name.GetString())))})";
        return $"{replica.Name}{(local == "-" || local == metaId ? "" : "=" + local)}{state}{behind}";
    }

    // What a look has found, and not the log, may have changed since.
    private static string Found(JsonElement replica) =>
        replica.TryGetProperty("foundAt", out var at)
            ? $" ({Text(replica, "detail")}, seen {at.GetDateTimeOffset().ToString("u", CultureInfo.InvariantCulture)})"
            : "";

    // spec.replicas Site1=4, Site2=2, Site3=0; the others have taken over what Site3 had
    public static string Shares(JsonElement of)
    {
        if (!of.TryGetProperty("shares", out var shares)) return "";
        var fields = shares.EnumerateObject().Select(static field =>
            $"{field.Name} {string.Join(", ", field.Value.EnumerateObject().Select(static at => $"{at.Name}={at.Value.GetRawText()}"))}");
        return string.Join("; ", fields)
            + (Has(of, "takenOver") ? $"; the others have taken over what {string.Join(" and ", Texts(of, "takenOver"))} had" : "");
    }
}
