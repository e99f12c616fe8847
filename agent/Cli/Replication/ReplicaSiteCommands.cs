using System.Text.Json;
using Cheops.Agent.Cli.Core;
using static Cheops.Agent.Cli.Core.ApiJson;
using static Cheops.Agent.Cli.Replication.ReplicationRequests;

namespace Cheops.Agent.Cli.Replication;

/// <summary><c>cheops replicants add-site</c> and <c>remove-site</c>.</summary>
internal static class ReplicaSiteCommands
{
    private static readonly Option KeepReplica =
        new("--keep-replica", "", "the site keeps its replica as an ordinary resource of its own (the default)");

    private static readonly Option DeleteReplica = new("--delete-replica", "", "the site deletes its replica");

    private static readonly Option Replace =
        new("--replace", "", "where the site has a different thing of that name, change it to what this site has");

    private static readonly Option Deep = new("--deep", "", "also what it needs; of a namespace, the replicants in it");

    /// <summary><c>cheops replicants add-site</c>.</summary>
    public static readonly Command AddSite = new()
    {
        Name = "replicants add-site",
        Summary = "give a replicant, or an ordinary resource of this site, a replica at more sites",
        Details = """
            Its operations wait meanwhile. The new replica is made from what this site's service answers, with the data below it. What is
            equal there already becomes the replica; what is different is left alone, unless you say --replace.
            Exit code 0 only when the new replica equals this one. If a copy takes long, repeat the command to wait for it.
            --deep leaves volumes, what controllers wrote, and what the site has already, and names them.
            """,
        Positionals =
        [
            new("PATH", "its path at this site; of a replicant also its meta-id"),
            new("SITE", "the site; of an ordinary resource several") { IsRepeated = true },
        ],
        Options = [Deep, Replace, Service, CommonOptions.Api, CommonOptions.EnvFile],
        Examples =
        [
            "cheops replicants add-site /api/v1/namespaces/default/pods/web Site3",
            "cheops replicants add-site /v2/images/8a5f… Site2 Site3",
        ],
        Run = RunAddSiteAsync,
    };

    /// <summary><c>cheops replicants remove-site</c>.</summary>
    public static readonly Command RemoveSite = new()
    {
        Name = "replicants remove-site",
        Summary = "let a site leave a replicant",
        Details = "The site's replica stays there as an ordinary resource, or is deleted. "
            + "The last site cannot leave: delete the resource instead.",
        Positionals = [Replicant, new("SITE", "the site")],
        Options = [KeepReplica, DeleteReplica, Service, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops replicants remove-site /api/v1/namespaces/default/pods/web Site3 --delete-replica"],
        Run = invocation => invocation.Has(KeepReplica) && invocation.Has(DeleteReplica)
            ? Task.FromResult(invocation.Fail(ExitCode.Mistake, "--keep-replica and --delete-replica exclude each other"))
            : RunMoveAsync(
                invocation,
                $"remove={Uri.EscapeDataString(invocation.Positionals[1])}"
                + $"&replica={(invocation.Has(DeleteReplica) ? "delete" : "keep")}"),
    };

    // A deep addition says when it has run out of time and can go on.
    private static async Task<int> RunAddSiteAsync(Invocation invocation)
    {
        var sites = invocation.Positionals[1..];
        var query = $"add={Uri.EscapeDataString(string.Join(',', sites))}&wait=1{(invocation.Has(Replace) ? "&taken=replace" : "")}";
        if (!invocation.Has(Deep)) return await RunMoveAsync(invocation, query, IsDone);
        while (true)
        {
            var hasMore = false;
            var exitCode = await RunMoveAsync(invocation, $"{query}&deep=1", IsDone, root =>
            {
                hasMore = root.GetProperty("more").GetBoolean();
                var added = Lines(root, "added", $" is at {string.Join(" and ", sites)}");
                return hasMore ? added : (added + Lines(root, "notes", "") + Lines(root, "problems", "")) is { Length: > 0 } all ? all
                    : $"{Text(root, "path")}: nothing is left to add\n";
            });
            if (!hasMore) return exitCode;
        }

        static bool IsDone(string body) =>
            Format(body, static root => root.GetProperty("moved").GetBoolean() ? Text(root, "problem") : "") == "-";

        static string Lines(JsonElement root, string member, string end) =>
            string.Concat(root.GetProperty(member).EnumerateArray().Select(line => $"{line.GetString()}{end}\n"));
    }

    private static Task<int> RunMoveAsync(
        Invocation invocation, string query, Func<string, bool>? isDone = null, Func<JsonElement, string>? tell = null) => ChangeAsync(
        invocation,
        $"{PathOf(invocation)}/sites?{query}{(invocation.Value(Service) is { } given ? $"&service={Uri.EscapeDataString(given)}" : "")}",
        body => Format(body, tell ?? MovedText),
        isDone);

    private static string MovedText(JsonElement root)
    {
        var sites = string.Join(Text(root, "operator") is var symbol and not "-" ? $" {symbol} " : " & ", SitesOf(root));
        var problem = Text(root, "problem") is var reason and not "-" ? reason : "";
        if (Text(root, "note") is var note and not "-") sites += $"; {note}";
        if (root.GetProperty("moved").GetBoolean())
            return $"{Text(root, "path")} is replicated at {sites}{(problem.Length > 0 ? $"; {problem}" : "")}\n";
        return $"{Text(root, "path")} moves to {sites}; 'cheops operations' shows when it has"
            + $"{(problem.Length > 0 ? $" ({problem})" : "")}\n";
    }
}
