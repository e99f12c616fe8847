using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;
using static Cheops.Agent.Cli.Core.ApiText;
using static Cheops.Agent.Cli.Replication.ReplicationRequests;

namespace Cheops.Agent.Cli.Replication;

/// <summary><c>cheops operations</c>.</summary>
internal static class OperationsCommand
{
    private const int AnswerLengthMax = 120;

    private static readonly Option Everything = new("--all", "", "also list recently finished operations");

    private static readonly Option Watch =
        new("--watch", "", "print the list again after each change, until interrupted") { Short = "-w" };

    /// <summary><c>cheops operations</c>.</summary>
    public static readonly Command Command = new()
    {
        Name = "operations",
        Summary = "list the replicated changes that some site has not finished",
        Details = """
            AT names the sites that the state is about. DONE counts the sites that have executed the operation.

            The states of an operation:
              undecided  No service has accepted or refused it yet.
              pending    Some sites have yet to execute it. It waits for its turn, a site, a service, a Job or
                         its user's credential. The reason is shown once, at the oldest operation.
              failed     A site's service refused a change that another site had accepted. Fix the cause and run
                         'cheops operations retry', or run 'cheops operations skip'.
              in-doubt   The agent cannot tell whether a service executed it. Look at that service. Run
                         'cheops operations done' if it did, and 'cheops operations retry' if it did not.
              given up   It was undecided and in doubt when a later change came, so no other site executes it.
                         The replica at that site is unverified until a check finds it equal, or a repair.
              moving     It changes a replicant's sites or operator.

            --all adds the operations that have finished recently:
              done          All sites have executed it.
              skipped       Some site has left it out.
              refused       The first site's service refused it, so no site executed it.
              not executed  It ended before any service executed it.
              moved         The replicant's sites changed first, so its new group has taken the operation over.

            A pipe and JSON give a state for each site instead: pending, applied, failed, in-doubt, unverified,
            skipped, or removed for a site that was removed.
            """,
        Options = [Everything, Watch, Limit, CommonOptions.Output, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops operations", "cheops operations --watch", "cheops operations --all -o json"],
        Run = RunOperationsAsync,
    };

    private static async Task<int> RunOperationsAsync(Invocation invocation)
    {
        var target = ReplicationPaths.Operations + Query(invocation, invocation.Has(Everything) ? "all=1" : null);
        if (!invocation.Has(Watch)) return await ShowAsync<OperationsResponse>(invocation, target, OperationsTable, Draw);
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        for (var before = ""; ;)
        {
            var reply = await client.GetAsync(target);
            if (reply.Status != 200) return invocation.Fail(ExitCode.Failed, reply.Reason());
            if (reply.Body != before)
            {
                Screen.Print<OperationsResponse>(invocation, reply, static list => OperationsTable(list) + "\n", DrawWithTime);
                await invocation.Out.FlushAsync();
                before = reply.Body;
            }

            await Task.Delay(TimeSpan.FromMilliseconds(Bounds.HeartbeatMs), invocation.Context.Time);
        }

        void Draw(Screen screen, OperationsResponse list) => OperationsScreen.List(screen, list, invocation.Has(Everything));

        // The ages of a table that stays on the screen count from this time.
        void DrawWithTime(Screen screen, OperationsResponse list)
        {
            screen.Text.Line(Time(invocation.Context.Time.GetUtcNow()), Style.Quiet);
            Draw(screen, list);
            screen.Text.Line();
        }
    }

    private static string OperationsTable(OperationsResponse list) => TextTable.Format(
        ["OPERATION", "AT", "REQUEST", "DECIDED", "SITES"],
        [.. list.Operations.Select(one => new[]
        {
            one.Id,
            Time(one.At),
            one.Request,
            $"{one.Decision} ({one.Decider})",
            string.Join("; ", one.Sites.Keys.Select(site => Step(site, one.Sites[site]))),
        })]) + More(list.More, "there are more operations than the newest of each group");

    private static string Step(string site, StepInfo step) =>
        $"{site}={step.Step}{(ReasonOf(step) is { Length: > 0 } reason ? $" ({reason})" : "")}";

    /// <summary>Why a site waits, or what its service has responded; empty when neither is known.</summary>
    public static string ReasonOf(StepInfo step)
    {
        if (step.Waits is { } waits) return waits;
        if (step.Answer is not { Length: > 0 } text) return "";
        var said = string.Concat(
            Quotes.Shown(ResponseText.MessageIn(text)).Select(c => Printable.IsControl(c) || c == '\uFFFD' ? ' ' : c));

        // A command that is cut would name another resource.
        if (said.Length > AnswerLengthMax && !said.Contains("cheops ", StringComparison.Ordinal)) said = said[..AnswerLengthMax] + "…";
        return step.Status is { } status and not 0 ? $"{Number(status)}: {said}" : said;
    }
}
