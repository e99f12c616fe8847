using System.Text.Json;
using Cheops.Agent.Api;
using Cheops.Agent.Cli.Core;
using static Cheops.Agent.Cli.Core.ApiJson;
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
        body => ResolvedText(invocation, body));

    // A person gets each site's step. Scripts get the operation's JSON.
    private static string ResolvedText(Invocation invocation, string body) => !Screen.IsUsedBy(invocation) ? body : Format(body, root =>
        Has(root, "calledOff")
            ? $"{Text(root, "path")} is at {string.Join(", ", SitesOf(root))}\n"
            : $"{new Screen(invocation).Id(Text(root, "id"))} is now "
                + $"{string.Join(", ", Members(root, "sites").Select(static site => $"{Text(site.Value, "step")} at {site.Name}"))}\n");

    private static Task<int> RunRetryAsync(Invocation invocation) => (invocation.Positionals, invocation.Has(AllWaiting)) switch
    {
        ([{ Length: > 0 }], false) => ResolveAsync(invocation, "retry"),
        ([], true) => ChangeAsync(
            invocation,
            $"{ReplicationPaths.Operations}/retry{SiteQuery(invocation)}",
            invocation.WantsJson ? null : static body => Format(body, RetriedText),
            static body => Format(body, ProblemsText).Length == 0),
        _ => Task.FromResult(invocation.Fail(ExitCode.Mistake, "give either an operation's ID or --all")),
    };

    private static string RetriedText(JsonElement root) =>
        $"{Text(root, "site")} may use its own credential for {Number(root, "retried")} waiting operation(s); "
        + "'cheops operations' shows how far it is\n"
        + string.Concat(root.GetProperty("leftOut").EnumerateArray().Select(static one =>
            $"left out: {Text(one, "id")} {Text(one, "request")}: {Text(one, "reason")}\n"))
        + (root.GetProperty("more").GetBoolean() ? "(more are left out than these)\n" : "")
        + ProblemsText(root);

    private static string ProblemsText(JsonElement root) =>
        string.Concat(root.GetProperty("problems").EnumerateArray().Select(static one => $"not all are retried in {one.GetString()}\n"));

    // What each site has then is said before anything is changed.
    private static async Task<int> RunSkipAsync(Invocation invocation)
    {
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        var reply = await client.GetAsync($"{ReplicationPaths.Operations}/{Uri.EscapeDataString(invocation.Positionals[0])}");
        if (reply.Status != 200) return Fail(invocation, reply);
        var text = invocation.WantsJson ? "" : Format(reply.Body, operation => LeftOutText(operation, invocation.Value(AtSite)));

        // By the whole id, so that the operation that is skipped is the one that is described.
        var id = Format(reply.Body, static operation => Raw(operation, "id"));
        var target = $"{ReplicationPaths.Operations}/{Uri.EscapeDataString(id)}/skip{SiteQuery(invocation)}";
        return await ChangeAsync(invocation, target, body => invocation.WantsJson ? body : Format(body, root =>
            Text(root, "gaveUp") is var run and not "-"
                ? $"{invocation.Value(AtSite) ?? "this site"} no longer waits for {run}; it keeps the changes that waited, and goes on\n"
                : (IsTooLate(root) ? "the move had completed, and is not called off\n" : text) + ResolvedText(invocation, body)));

        static bool IsTooLate(JsonElement root) => root.TryGetProperty("calledOff", out var isCalledOff) && !isCalledOff.GetBoolean();
    }

    private static string LeftOutText(JsonElement operation, string? at)
    {
        if (Text(operation, "kind") == "move") return $"{Text(operation, "request")}: called off; its sites stay as they are\n";
        var isDecided = Text(operation, "decision") != "none";
        var sites = operation.GetProperty("sites").EnumerateObject().Select(site => (site.Name, Step: Text(site.Value, "step"))).ToArray();
        var done = sites.Where(site => site.Step == "applied").Select(site => site.Name).ToArray();
        var executed = done.Length == 0 ? "no site has carried it out" : $"carried out at {string.Join(" and ", done)}";
        return $"{Text(operation, "request")}: {executed}; "
            + $"{(isDecided ? $"left out at {at ?? "this site"}" : "left out everywhere")}, which stays as it is\n";
    }
}
