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
        new("--keep-replica", "", "the site keeps its replica as a plain resource (the default)");

    private static readonly Option DeleteReplica = new("--delete-replica", "", "the site deletes its replica");

    private static readonly Option Replace =
        new("--replace", "", "overwrite a different resource of that name at the new site");

    private static readonly Option Deep = new("--deep", "", "also copy the dependencies, and the replicants in a namespace");

    /// <summary><c>cheops replicants add-site</c>.</summary>
    public static readonly Command AddSite = new()
    {
        Name = "replicants add-site",
        Summary = "replicate a resource at more sites",
        Details = """
            The resource may be a replicant, or exist at this site only. The new site gets a copy, with the data
            below the resource's path. Changes of the resource wait meanwhile. With &~, all sites of the
            replicant must be up.

            If the new site already has a resource of that name:
              - An equal resource is adopted as the replica. Deleting the replicant then deletes it too.
              - A different resource stays, and the command fails. --replace overwrites a JSON resource.
              - A namespace or a CustomResourceDefinition stays the site's own until
                'cheops replicants confirm'.

            A claim is copied without its volume's data. OpenStack's servers, volumes, snapshots and backups,
            and Keystone's resources, cannot be copied.

            --deep first copies the resource's dependencies. For a namespace it also copies the replicants in
            it, and those that refer into it or belong to its Helm releases. A Job that still exists runs at the
            new site. The command succeeds even if it skips a dependency, so read its notes. It skips:
              - claims and volumes
              - resources that a controller wrote
              - resources whose name the new site already has
              - a site's default storage, ingress or priority class

            To undo --deep, run 'cheops replicants remove-site --delete-replica' for each printed path, in
            reverse order.

            The exit code is 0 only when the new replica equals this site's. Without --wait, the command ends
            after 50 s with exit code 1, and a copy that has begun continues. Repeat the command with --wait to
            follow it.
            """,
        Positionals =
        [
            new("PATH", "the resource's path at this site, or a replicant's meta-id"),
            new("SITE", "the new site; several only for a resource that is not yet replicated") { IsRepeated = true },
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
        Summary = "take a site off a replicant",
        Details = """
            The site keeps its replica as a plain resource, unless you give --delete-replica. The site also
            leaves the replicant's parts, such as a network's subnets. The last site cannot be taken off: delete
            the resource instead.

            If the site's service refuses to delete the replica, the command fails, but the site has still left.

            With &~, all sites of the replicant must be up, including the one that leaves. If that site is lost,
            run 'cheops sites remove' first.
            """,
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
        var afterwards = command.Waits ? "The copy continues in the agent" : "The copy continues if its data were read within 50 s";
        var request = new LongRequest(command, TargetOf(invocation, query), Bounds.OperationWaitMaxMs + Bounds.ApiTimeMaxMs)
        {
            Afterwards = $"{afterwards}{(isDeep ? ", but nothing else is added" : "")}. Repeat the command with --wait to follow it",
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
            : $"{path} is moving to {sites}. 'cheops operations' shows the progress{(problem.Length > 0 ? $" ({problem})" : "")}\n";
    }
}
