using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using Cheops.Proto;
using static Cheops.Agent.Cli.Core.ApiText;

namespace Cheops.Agent.Cli.LongRunning;

/// <summary><c>--wait</c> with an agent before 0.2.0, which gives each request a time limit and does not mark a result as final.</summary>
internal static class OlderAgents
{
    // The released wording of what passes by itself.
    private static readonly string[] Transient =
    [
        "repeat this to wait for it", "repeat this later", "is being changed; repeat this", "the time is over", "is not finished yet",
        "is still being", "have just changed", "is not reached now",
    ];

    /// <summary>Whether repeating a request may bring another result.</summary>
    public static bool IsUnfinished(ApiReply reply)
    {
        if (reply.Status != 202) return reply.Status == 504 || (reply.Status is 409 or 503 && IsTransient(reply.Reason()));
        return Array.TrueForAll(reply.Read<SiteChangeResponse>().Problems ?? [], IsTransient);
    }

    /// <summary>
    /// Waits for the operations on the replicants that a response names. A request that was repeated earlier would answer a failed copy
    /// with a new one, without end.
    /// </summary>
    /// <exception cref="IOException">One of them has failed, or is in doubt.</exception>
    public static async Task AwaitOperationsAsync(LongCommand command, ApiReply unfinished)
    {
        var change = unfinished.Read<SiteChangeResponse>();
        var named = $"\n{Text(change.Path)}: \n{Text(change.Problem)}\n{string.Join('\n', change.Problems ?? [])}";
        for (var isOpen = true; isOpen;)
        {
            var reply = await command.ReplyAsync(command.Client.GetAsync($"{ReplicationPaths.Operations}?look=0"));
            if (reply.Status != 200) throw new IOException(reply.Reason());
            isOpen = false;
            foreach (var operation in reply.Read<OperationsResponse>().Operations)
            {
                if (!named.Contains($"\n{Text(operation.Replicant)}: ", StringComparison.Ordinal)) continue;
                isOpen |= !operation.Finished;
                foreach (var (site, step) in operation.Sites) RequireNoFailure(operation, site, step);
            }

            if (isOpen) await command.PauseAsync(Bounds.HeartbeatMs);
        }
    }

    private static void RequireNoFailure(OperationInfo operation, string site, StepInfo step)
    {
        if (step.Step is not ("failed" or "in-doubt")) return;
        var response = step.Answer is null ? "" : $" ({Text(step.Answer)})";
        throw new IOException(
            $"{Text(operation.Request)} {(step.Step == "failed" ? "has failed" : "is in doubt")} at {site}{response}. "
            + $"Remove the cause, and run 'cheops operations retry {Text(operation.Id)} --site {site}'");
    }

    private static bool IsTransient(string problem) => Array.Exists(Transient, words => problem.Contains(words, StringComparison.Ordinal));
}
