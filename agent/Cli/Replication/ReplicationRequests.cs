using System.Text.Json;
using Cheops.Agent.Api;
using Cheops.Agent.Cli.Core;
using Cheops.Proto;

namespace Cheops.Agent.Cli.Replication;

/// <summary>What the replication commands share: options, and how they call the API.</summary>
internal static class ReplicationRequests
{
    public static readonly Option Service = new("--service", "SERVICE", "only this service's") { Short = "-s" };

    public static readonly Option Limit =
        new("--limit", "N", "at most so many; of operations, the newest of each group (default: 1000)") { IsNumber = true };

    public static readonly Positional Replicant = new("REPLICANT", "its path or its meta-id, whole or as 'cheops replicants' shows it");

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
    public static async Task<int> ShowAsync(
        Invocation invocation, string target, Func<JsonElement, string> plain, Action<Screen, JsonElement>? draw = null)
    {
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        var reply = await client.GetAsync(target);
        if (reply.Status != 200) return FailByName(invocation, reply);
        Screen.Print(invocation, reply.Body, plain, draw);
        return ExitCode.Ok;
    }

    /// <summary>The same for a screen that shows which sites are unreachable.</summary>
    public static async Task<int> ShowWithSitesAsync(
        Invocation invocation, string target, Func<JsonElement, string>? plain, Action<Screen, JsonElement, SiteStates> draw)
    {
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        var reply = await client.GetAsync(target);
        if (reply.Status != 200) return FailByName(invocation, reply);
        var sites = Screen.IsUsedBy(invocation) || (plain is null && !invocation.WantsJson) ? await SiteStates.AskAsync(client) : null;
        Screen.Print(invocation, reply.Body, plain, (screen, root) => draw(screen, root, sites!));
        return ExitCode.Ok;
    }

    // A name that means nothing may be a mistyped subcommand.
    private static int FailByName(Invocation invocation, ApiReply reply) => reply.Status != 404 ? Fail(invocation, reply)
        : invocation.SubcommandHint.Length > 0
            ? invocation.Fail(ExitCode.Mistake, $"nothing is named '{invocation.Positionals[0]}'{invocation.SubcommandHint}")
        : invocation.Positionals is [{ Length: > 0 }] && reply.Body.Contains("problem:not-found\"", StringComparison.Ordinal)
            ? invocation.Fail(ExitCode.Failed, "the agent is older than this command; after an upgrade, restart the agent")
        : Fail(invocation, reply);

    public static async Task<int> ChangeAsync(
        Invocation invocation, string target, Func<string, string>? tell, Func<string, bool>? isDone = null)
    {
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        var reply = await client.PostAsync(target, Bounds.OperationWaitMaxMs + Bounds.ApiTimeMaxMs);
        if (reply.Status is not (200 or 202)) return Fail(invocation, reply);
        await invocation.Out.WriteAsync(tell is null ? reply.Body : tell(reply.Body));
        return isDone?.Invoke(reply.Body) == false ? ExitCode.Failed : ExitCode.Ok;
    }

    // 422: a name or an id among the arguments cannot be meant.
    public static int Fail(Invocation invocation, ApiReply reply) =>
        invocation.Fail(reply.Status == 422 ? ExitCode.Mistake : ExitCode.Failed, reply.Reason());

    public static string[] SitesOf(JsonElement group) => ApiJson.Texts(group, "sites");

    // What is left out is said: whoever sees nothing of an operation must not think that there is none.
    public static string More(JsonElement root, string what) =>
        root.GetProperty("more").GetBoolean() ? $"({what}: --limit N shows more of them)\n" : "";
}
