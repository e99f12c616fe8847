using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using Cheops.Proto;

namespace Cheops.Agent.Cli.Replication;

/// <summary>What the replication commands share: options, and how they call the API.</summary>
internal static class ReplicationRequests
{
    public static readonly Option Service = new("--service", "SERVICE", "only this service") { Short = "-s" };

    public static readonly Option Limit =
        new("--limit", "N", "list at most N; for operations, the newest N of each group (default: 1000)") { IsNumber = true };

    public static readonly Positional Replicant = new("REPLICANT", "the replicant's path or meta-id; may be abbreviated");

    /// <summary>The query with <c>--service</c>, <c>--limit</c> and those of <paramref name="more"/> that are not null.</summary>
    /// <param name="invocation">The command.</param>
    /// <param name="more">Parameters as <see cref="Parameter"/> gives them.</param>
    public static string Query(Invocation invocation, params string?[] more)
    {
        string?[] all = [Parameter("service", invocation.Value(Service)), Parameter("limit", invocation.Value(Limit)), .. more];
        return string.Join('&', all.Where(static one => one is not null)) is { Length: > 0 } query ? "?" + query : "";
    }

    public static string? Parameter(string name, string? value) => value is null ? null : $"{name}={Uri.EscapeDataString(value)}";

    public static string PathOf(Invocation invocation) =>
        $"{ReplicationPaths.Replicants}/{Uri.EscapeDataString(invocation.Positionals[0])}";

    /// <summary>Gets something and prints it, as <see cref="Screen.Print"/> does.</summary>
    public static Task<int> ShowAsync<T>(Invocation invocation, string target, Func<T, string> plain, Action<Screen, T>? draw = null)
        where T : ApiBody => GetAsync(invocation, target, withSites: false, (reply, _) => Screen.Print(invocation, reply, plain, draw));

    /// <summary>The same for a screen that shows which sites are unreachable.</summary>
    public static Task<int> ShowWithSitesAsync<T>(
        Invocation invocation, string target, Func<T, string>? plain, Action<Screen, T, SiteStates> draw)
        where T : ApiBody
    {
        var isDrawn = Screen.IsUsedBy(invocation) || (plain is null && !invocation.WantsJson);
        return GetAsync(invocation, target, isDrawn, (reply, sites) =>
            Screen.Print(invocation, reply, plain, (screen, body) => draw(screen, body, sites!)));
    }

    private static async Task<int> GetAsync(Invocation invocation, string target, bool withSites, Action<ApiReply, SiteStates?> print)
    {
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        var reply = await client.GetAsync(target);
        if (reply.Status != 200) return FailByName(invocation, reply);
        print(reply, withSites ? await SiteStates.AskAsync(client, Screen.IsUsedBy(invocation)) : null);
        return ExitCode.Ok;
    }

    // A name that means nothing may be a mistyped subcommand.
    private static int FailByName(Invocation invocation, ApiReply reply) => reply.Status != 404 ? Fail(invocation, reply)
        : invocation.SubcommandHint.Length > 0
            ? invocation.Fail(ExitCode.Mistake, $"nothing is named '{invocation.Positionals[0]}'{invocation.SubcommandHint}")
        : invocation.Positionals is [{ Length: > 0 }] && reply.TryRead<ErrorResponse>() is { Type: "urn:cheops:problem:not-found" }
            ? invocation.Fail(ExitCode.Failed, "the agent is older than this command; after an upgrade, restart the agent")
        : Fail(invocation, reply);

    public static async Task<int> ChangeAsync(
        Invocation invocation, string target, Func<ApiReply, string>? tell, Func<ApiReply, bool>? isDone = null)
    {
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        var reply = await client.PostAsync(target, Bounds.OperationWaitMaxMs + Bounds.ApiTimeMaxMs);
        if (reply.Status is not (200 or 202)) return Fail(invocation, reply);
        await invocation.Out.WriteAsync(tell is null ? reply.Body : tell(reply));
        return isDone?.Invoke(reply) == false ? ExitCode.Failed : ExitCode.Ok;
    }

    // 422: a name or an id among the arguments cannot be meant.
    public static int Fail(Invocation invocation, ApiReply reply) =>
        invocation.Fail(reply.Status == 422 ? ExitCode.Mistake : ExitCode.Failed, reply.Reason());

    // What is left out is said: whoever sees nothing of an operation must not think that there is none.
    public static string More(bool isCut, string what) => isCut ? $"({what}: --limit N shows more of them)\n" : "";
}
