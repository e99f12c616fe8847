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

    private static readonly Option LocalId = new("--local-id", "ID", "of a POST: the id that the service there gave; none for an action");

    private static readonly Positional Id =
        new("ID", "the operation's id, from 'cheops operations' or the header Cheops-Operation; or its beginning");

    /// <summary><c>cheops operations retry</c>.</summary>
    public static readonly Command Retry = Resolving(
        "retry", "execute again at a site what failed, is in doubt, or waits for its user", AllWaiting) with
    {
        Details = """
            --all serves a site that comes back after its users' tokens have expired: wherever its service
            refuses the user's credential of an operation that waits now, the site uses its own. It lists what
            it leaves out: what belongs to a user, such as key pairs, what has failed, and what is in doubt.
            """,
        Positionals = [Id with { IsOptional = true }],
        Examples = ["cheops operations retry 0123456789abcdef0123456789abcdef --site Site2", "cheops operations retry --all --site Site2"],
        Run = RunRetryAsync,
    };

    /// <summary><c>cheops operations skip</c>.</summary>
    public static readonly Command Skip = Resolving("skip", "leave out what waits, failed, or is in doubt, at a site") with
    {
        Details = "Of a change that waits for a job, it gives up that wait instead: the site executes all changes that the job held up.",
        Run = RunSkipAsync,
    };

    /// <summary><c>cheops operations done</c>.</summary>
    public static readonly Command Done = Resolving("done", "say that what waits, failed, or is in doubt, was executed at a site", LocalId);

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
        $"{Text(retry.Site)} may use its own credential for {Number(retry.Retried)} waiting operation(s); "
        + "'cheops operations' shows how far it is\n"
        + string.Concat(retry.LeftOut.Select(static one => $"left out: {Text(one.Id)} {Text(one.Request)}: {Text(one.Reason)}\n"))
        + (retry.More ? "(more are left out than these)\n" : "")
        + string.Concat(retry.Problems.Select(static problem => $"not all are retried in {problem}\n"));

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
            return $"{site} no longer waits for {Text(run)}; it keeps the changes that waited, and goes on\n";
        var text = move is { CalledOff: false } ? "the move had completed, and is not called off\n" : LeftOutText(before, site);
        return text + ResolvedText(invocation, reply);
    }

    private static string LeftOutText(OperationInfo operation, string at)
    {
        if (operation.Kind == "move") return $"{Text(operation.Request)}: called off; its sites stay as they are\n";
        var done = operation.Sites.Keys.Where(site => operation.Sites[site].Step == "applied").ToArray();
        var executed = done.Length == 0 ? "no site has carried it out" : $"carried out at {string.Join(" and ", done)}";
        return $"{Text(operation.Request)}: {executed}; "
            + $"{(operation.Decision == "none" ? "left out everywhere" : $"left out at {at}")}, which stays as it is\n";
    }
}
