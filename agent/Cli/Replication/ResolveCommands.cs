using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using static Cheops.Agent.Cli.Core.ApiText;
using static Cheops.Agent.Cli.Replication.ReplicationRequests;

namespace Cheops.Agent.Cli.Replication;

/// <summary><c>cheops operations retry</c>, <c>skip</c> and <c>done</c>.</summary>
internal static class ResolveCommands
{
    private static readonly Option AllWaiting = new("--all", "", "every operation that waits at the site");

    private static readonly Option AtSite = new("--site", "SITE", "the site at which it failed or is in doubt (default: this one)");

    private static readonly Option LocalId = new("--local-id", "ID", "for a POST: the id that the site's service assigned, or none");

    private static readonly Positional Id =
        new("ID", "the operation's id, from 'cheops operations' or the header Cheops-Operation; may be abbreviated");

    /// <summary><c>cheops operations retry</c>.</summary>
    public static readonly Command Retry = Resolving(
        "retry", "execute an operation again at a site", AllWaiting) with
    {
        Details = """
            Fix the cause of a failure first. For an operation that is in doubt, first make sure that the
            service has not executed it. If the service refuses the user's credential, the site uses its own.

            --all is for a site that was down until its users' tokens expired. Run it at that site. The service
            also refuses revoked tokens, so first skip the changes that must not happen. --all lists these
            operations, and does not retry them:
              - operations that have failed or are in doubt
              - changes of a resource that belongs to a user, such as a key pair. Make such a change by hand,
                and run 'cheops operations done'.

            --all exits with 1 if a group has no quorum, or after 50 s. It is safe to repeat.
            """,
        Positionals = [Id with { IsOptional = true }],
        Examples = ["cheops operations retry 0123456789abcdef0123456789abcdef --site Site2", "cheops operations retry --all --site Site2"],
        Run = RunRetryAsync,
    };

    /// <summary><c>cheops operations skip</c>.</summary>
    public static readonly Command Skip = Resolving("skip", "leave an operation out at a site") with
    {
        Details = """
            The operation may be pending, failed or in doubt. The site's replica stays as it is, so it may need
            'cheops replicants repair' afterwards. If no service has accepted the operation yet, all sites skip
            it.

            If the change waits for a Job, the command cancels that wait instead. The site must be up, and then
            executes all changes that the Job held up. Check the Job first, since those changes may depend on
            its work. In the same way, a deletion that waits for a change of another group is then executed.
            """,
        Run = RunSkipAsync,
    };

    /// <summary><c>cheops operations done</c>.</summary>
    public static readonly Command Done = Resolving("done", "record that a site has executed an operation", LocalId) with
    {
        Details = """
            Use it when you have found that the service executed an operation that is in doubt, or have made the
            change there by hand. The command sends nothing to the service.

            For a create, give --local-id with the id that the site's service assigned. For a POST that created
            nothing, give --local-id none.

            An operation that was given up for a later change is refused. To give all sites the replica that has
            the change, run 'cheops replicants repair REPLICANT --from SITE'.
            """,
    };

    private static Command Resolving(string verb, string summary, params Option[] more) => new()
    {
        Name = $"operations {verb}",
        Summary = summary,
        Positionals = [Id],
        Options = [AtSite, .. more, CommonOptions.Output, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = [$"cheops operations {verb} 0123456789abcdef0123456789abcdef --site Site2"],
        Run = invocation => ResolveAsync(invocation, verb),
    };

    private static string SiteQuery(Invocation invocation) => Query(
        invocation,
        invocation.Has(AllWaiting) ? "all=1" : null,
        Parameter("site", invocation.Value(AtSite)),
        Parameter("localId", invocation.Value(LocalId)));

    private static Task<int> ResolveAsync(Invocation invocation, string verb) => ChangeAsync(
        invocation,
        $"{ReplicationPaths.Operations}/{Uri.EscapeDataString(invocation.Positionals[0])}/{verb}{SiteQuery(invocation)}",
        reply => ResolvedText(invocation, reply));

    // A person gets each site's step. Scripts get the operation's JSON.
    private static string ResolvedText(Invocation invocation, ApiReply reply)
    {
        if (!Screen.IsUsedBy(invocation)) return reply.Body;
        if (reply.TryRead<MoveSkipResponse>() is { } move) return $"{Text(move.Path)} is at {string.Join(", ", move.Sites)}\n";
        var operation = reply.Read<OperationInfo>();
        var steps = operation.Sites.Keys.Select(site => $"{Text(operation.Sites[site].Step)} at {site}");
        return $"{new Screen(invocation).Id(Text(operation.Id))} is now {string.Join(", ", steps)}\n";
    }

    private static Task<int> RunRetryAsync(Invocation invocation) => (invocation.Positionals, invocation.Has(AllWaiting)) switch
    {
        ([{ Length: > 0 }], false) => ResolveAsync(invocation, "retry"),
        ([], true) => ChangeAsync(
            invocation,
            $"{ReplicationPaths.Operations}/retry{SiteQuery(invocation)}",
            invocation.WantsJson ? null : static reply => RetriedText(reply.Read<RetryAllResponse>()),
            static reply => reply.Read<RetryAllResponse>() is { Problems: [] } retry && (retry.Retried > 0 || !retry.LeftOut.Any())),
        _ => Task.FromResult(invocation.Fail(ExitCode.Mistake, "give either an operation's ID or --all")),
    };

    private static string RetriedText(RetryAllResponse retry) =>
        $"{Text(retry.Site)} may use its own credential for {Screen.Count(retry.Retried, "waiting operation")}. "
        + "'cheops operations' shows the progress\n"
        + string.Concat(retry.LeftOut.Select(static one => $"left out: {Text(one.Id)} {Text(one.Request)}: {Text(one.Reason)}\n"))
        + (retry.More ? "(more are left out than these)\n" : "")
        + string.Concat(retry.Problems.Select(static problem => $"some operations were not retried in {problem}\n"));

    // What each site has then is said before anything is changed.
    private static async Task<int> RunSkipAsync(Invocation invocation)
    {
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        var reply = await client.GetAsync($"{ReplicationPaths.Operations}/{Uri.EscapeDataString(invocation.Positionals[0])}");
        if (reply.Status != 200) return Fail(invocation, reply);
        var operation = reply.Read<OperationInfo>();

        // By the whole id, so that the operation that is skipped is the one that is described.
        var target = $"{ReplicationPaths.Operations}/{Uri.EscapeDataString(operation.Id)}/skip{SiteQuery(invocation)}";
        return await ChangeAsync(invocation, target, invocation.WantsJson ? null : skipped => SkippedText(invocation, operation, skipped));
    }

    private static string SkippedText(Invocation invocation, OperationInfo before, ApiReply reply)
    {
        var (site, move) = (invocation.Value(AtSite) ?? "this site", reply.TryRead<MoveSkipResponse>());
        if (move is null && reply.Read<OperationInfo>().GaveUp is { } run)
            return $"{site} no longer waits for {Text(run)}, and executes the changes that waited\n";
        var text = move is { CalledOff: false } ? "the move had already completed, and was not cancelled\n" : LeftOutText(before, site);
        return text + ResolvedText(invocation, reply);
    }

    private static string LeftOutText(OperationInfo operation, string at)
    {
        if (operation.Kind == "move") return $"{Text(operation.Request)}: cancelled. The replicant keeps its sites\n";
        var done = operation.Sites.Keys.Where(site => operation.Sites[site].Step == "applied").ToArray();
        var executed = done.Length == 0 ? "no site has executed it" : $"executed at {string.Join(" and ", done)}";
        return $"{Text(operation.Request)}: {executed}; "
            + (operation.Decision == "none" ? "left out everywhere\n" : $"left out at {at}, whose replica stays as it is\n");
    }
}
