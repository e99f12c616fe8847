using System.Globalization;
using System.Text.Json;
using Cheops.Agent.Api;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;
using static Cheops.Agent.Cli.Core.ApiJson;
using static Cheops.Agent.Cli.Replication.ReplicationRequests;

namespace Cheops.Agent.Cli.Replication;

/// <summary><c>cheops operations</c>.</summary>
internal static class OperationsCommand
{
    private const int AnswerLengthMax = 120;

    private static readonly Option Everything = new("--all", "", "also operations that were finished lately");

    private static readonly Option Watch =
        new("--watch", "", "go on: print again whenever something has changed, until interrupted") { Short = "-w" };

    /// <summary><c>cheops operations</c>.</summary>
    public static readonly Command Command = new()
    {
        Name = "operations",
        Summary = "list the operations that are not finished at all sites, or have diverged",
        Details = """
            Steps at a site: pending; applied; failed (the application there refused what was accepted: divergence, until
            'cheops operations retry', 'skip' or 'done'); in-doubt (it may have been executed, which looking does not tell: look at
            the service, and say 'done' if it was, 'retry' if it was not, 'skip' to leave it out); skipped.
            """,
        Options = [Everything, Watch, Limit, CommonOptions.Output, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops operations", "cheops operations --watch", "cheops operations --all -o json"],
        Run = RunOperationsAsync,
    };

    private static async Task<int> RunOperationsAsync(Invocation invocation)
    {
        var target = ReplicationPaths.Operations + Query(invocation, invocation.Has(Everything) ? "all=1" : null);
        if (!invocation.Has(Watch)) return await ShowAsync(invocation, target, OperationsTable, Draw);
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        for (var before = ""; ;)
        {
            var reply = await client.GetAsync(target);
            if (reply.Status != 200) return invocation.Fail(ExitCode.Failed, reply.Reason());
            if (reply.Body != before)
            {
                Screen.Print(invocation, reply.Body, static root => OperationsTable(root) + "\n", DrawWithTime);
                await invocation.Out.FlushAsync();
                before = reply.Body;
            }

            await Task.Delay(TimeSpan.FromMilliseconds(Bounds.HeartbeatMs), invocation.Context.Time);
        }

        void Draw(Screen screen, JsonElement root) => OperationsScreen.List(screen, root, invocation.Has(Everything));

        // The ages of a table that stays on the screen count from this time.
        void DrawWithTime(Screen screen, JsonElement root)
        {
            screen.Text.Line(invocation.Context.Time.GetUtcNow().ToString("u", CultureInfo.InvariantCulture), Style.Quiet);
            Draw(screen, root);
            screen.Text.Line();
        }
    }

    private static string OperationsTable(JsonElement root) => TextTable.Format(
        ["OPERATION", "AT", "REQUEST", "DECIDED", "SITES"],
        [.. root.GetProperty("operations").EnumerateArray().Select(one => new[]
        {
            Text(one, "id"),
            one.GetProperty("at").GetDateTimeOffset().ToString("u", CultureInfo.InvariantCulture),
            Text(one, "request"),
            $"{Text(one, "decision")} ({Text(one, "decider")})",
            string.Join("; ", one.GetProperty("sites").EnumerateObject().Select(site => Step(site.Name, site.Value))),
        })]) + More(root, "there are more operations than these newest ones of each group");

    private static string Step(string site, JsonElement step) =>
        $"{site}={Text(step, "step")}{(ReasonOf(step) is { Length: > 0 } reason ? $" ({reason})" : "")}";

    /// <summary>Why a site waits, or what its service has responded; empty when neither is known.</summary>
    public static string ReasonOf(JsonElement step)
    {
        if (step.TryGetProperty("waits", out var waits)) return waits.GetString() ?? "";
        if (!step.TryGetProperty("answer", out var answer) || answer.GetString() is not { Length: > 0 } text) return "";
        var said = string.Concat(ResponseText.MessageIn(text).Select(c => Printable.IsControl(c) || c == '\uFFFD' ? ' ' : c));

        // A command that is cut would name another resource.
        if (said.Length > AnswerLengthMax && !said.Contains("cheops ", StringComparison.Ordinal)) said = said[..AnswerLengthMax] + "…";
        return $"{Number(step, "status")}" is not "0" and var status ? $"{status}: {said}" : said;
    }
}
