using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Cli.LongRunning;
using Cheops.Proto;
using static Cheops.Agent.Cli.Core.ApiText;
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
            Exit code 0 only when the new replica equals this one. It ends after 50 s, and a copy may go on; --wait follows it.
            --deep leaves volumes, what controllers wrote, and what the site has already, and names them.
            """,
        Positionals =
        [
            new("PATH", "its path at this site; of a replicant also its meta-id"),
            new("SITE", "the site; of an ordinary resource several") { IsRepeated = true },
        ],
        Options = [Deep, Replace, WaitOptions.Wait, WaitOptions.Timeout, Service, CommonOptions.Api, CommonOptions.EnvFile],
        Examples =
        [
            "cheops replicants add-site /api/v1/namespaces/default/pods/web Site3",
            "cheops replicants add-site /v2/images/8a5f… Site2 Site3 --wait",
        ],
        Run = static invocation => LongCommand.RunAsync(invocation, command => AddSiteAsync(invocation, command)),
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
            : ChangeAsync(
                invocation,
                TargetOf(
                    invocation,
                    $"remove={Uri.EscapeDataString(invocation.Positionals[1])}"
                    + $"&replica={(invocation.Has(DeleteReplica) ? "delete" : "keep")}"),
                static reply => MovedText(reply.Read<SiteChangeResponse>())),
    };

    private static async Task<int> AddSiteAsync(Invocation invocation, LongCommand command)
    {
        var (sites, isDeep, announced) = (invocation.Positionals[1..], invocation.Has(Deep), new HashSet<string>());
        var query = $"add={Uri.EscapeDataString(string.Join(',', sites))}&wait=1"
            + (invocation.Has(Replace) ? "&taken=replace" : "") + (isDeep ? "&deep=1" : "");
        var afterwards = command.Waits ? "The copy goes on in the agent" : "The copy goes on if the agent has read the data within 50 s";
        var request = new LongRequest(command, TargetOf(invocation, query), Bounds.OperationWaitMaxMs + Bounds.ApiTimeMaxMs)
        {
            Afterwards = $"{afterwards}{(isDeep ? ", which then stops adding others" : "")}. Repeat the command with --wait to follow it",
            Unfinished = reply => invocation.Out.Write(reply.Status == 202 ? Added(reply.Read<SiteChangeResponse>()) : ""),
        };
        while (true)
        {
            var reply = await request.SendAsync();
            if (reply.Status is not (200 or 202)) return request.Conclude(Fail(invocation, reply));

            // A deep addition says when it has run out of time and can go on. An older agent, which ignores deep=1, says neither.
            var change = reply.Read<SiteChangeResponse>();
            var hasMore = isDeep && (change.More ?? throw ApiReply.Malformed());
            await invocation.Out.WriteAsync(isDeep ? DeepText(change, hasMore) : MovedText(change));
            if (!hasMore) return change is { Moved: true, Problem: null } ? ExitCode.Ok : request.Conclude(ExitCode.Failed);
        }

        string DeepText(SiteChangeResponse change, bool hasMore)
        {
            var text = Added(change) + (hasMore ? "" : Lines(change.Notes, "") + Lines(change.Problems, ""));
            return text.Length + announced.Count > 0 ? text : $"{Text(change.Path)}: nothing is left to add\n";
        }

        string Added(SiteChangeResponse change) => Lines(change.Added?.Where(announced.Add), $" is at {string.Join(" and ", sites)}");
    }

    private static string Lines(IEnumerable<string>? lines, string end) => string.Concat((lines ?? []).Select(line => $"{line}{end}\n"));

    private static string TargetOf(Invocation invocation, string query) =>
        $"{PathOf(invocation)}/sites?{query}{(invocation.Value(Service) is { } given ? $"&service={Uri.EscapeDataString(given)}" : "")}";

    private static string MovedText(SiteChangeResponse change)
    {
        var (path, problem) = (Text(change.Path), Text(change.Problem ?? ""));
        var sites = string.Join($" {Text(change.Operator ?? "&")} ", change.Sites ?? []);
        if (change.Note is { } note) sites += $"; {Text(note)}";
        return change.Moved
            ? $"{path} is replicated at {sites}{(problem.Length > 0 ? $"; {problem}" : "")}\n"
            : $"{path} moves to {sites}; 'cheops operations' shows when it has{(problem.Length > 0 ? $" ({problem})" : "")}\n";
    }
}
