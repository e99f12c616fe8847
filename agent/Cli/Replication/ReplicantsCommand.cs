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
        Summary = "list the replicated resources of this site, with their replicas' ids",
        Options = [Service, Limit, CommonOptions.Output, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops replicants", "cheops replicants -s kube -o json | jq '.replicants[].path'"],
        Run = invocation => ShowAsync(invocation, ReplicationPaths.Replicants + Query(invocation), ReplicantsTable),
    };

    private static string ReplicantsTable(JsonElement root) => TextTable.Format(
        ["SERVICE", "RESOURCE", "PATH", "REPLICAS"],
        [.. root.GetProperty("replicants").EnumerateArray().Select(one => new[]
        {
            Text(one, "service"),
            KindOf(Text(one, "resource"), Text(one, "path")),
            Text(one, "path"),
            string.Join("; ", one.GetProperty("replicas").EnumerateObject().Select(replica => Replica(replica, Text(one, "metaId"))))
                + (Has(one, "movingTo") ? $" (moves to {string.Join(" & ", Texts(one, "movingTo"))})" : "")
                + (Has(one, "rivals") ? $" ({string.Join(" and ", Texts(one, "rivals"))} overwrite each other's changes)" : "")
                + (Shares(one) is { Length: > 0 } shares ? $" ({shares})" : ""),
        })]) + More(root, "there are more replicants than these");

    // What a profile knows by one template for many kinds has the kind's name in its path alone.
    private static string KindOf(string resource, string path) =>
        path.Split('/') is [.., var kind, _] && !kind.EndsWith(resource, StringComparison.Ordinal) ? kind : resource;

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
