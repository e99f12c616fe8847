using System.Text.Json;
using Cheops.Agent.Api;
using Cheops.Agent.Cli.Core;
using Cheops.Proto;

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
        using var document = JsonDocument.Parse(reply.Body);
        return Array.TrueForAll(ApiJson.Texts(document.RootElement, "problems"), IsTransient);
    }

    /// <summary>
    /// Waits for the operations on the replicants that a response names. A request that was repeated earlier would answer a failed copy
    /// with a new one, without end.
    /// </summary>
    /// <exception cref="IOException">One of them has failed, or is in doubt.</exception>
    public static async Task AwaitOperationsAsync(LongCommand command, ApiReply unfinished)
    {
        var named = ApiJson.Format(unfinished.Body, static root =>
            $"\n{ApiJson.Text(root, "path")}: \n{ApiJson.Text(root, "problem")}\n{string.Join('\n', ApiJson.Texts(root, "problems"))}");
        for (var isOpen = true; isOpen;)
        {
            var reply = await command.ReplyAsync(command.Client.GetAsync($"{ReplicationPaths.Operations}?look=0"));
            if (reply.Status != 200) throw new IOException(reply.Reason());
            using var document = JsonDocument.Parse(reply.Body);
            isOpen = false;
            foreach (var operation in ApiJson.Items(document.RootElement, "operations"))
            {
                if (!named.Contains($"\n{ApiJson.Text(operation, "replicant")}: ", StringComparison.Ordinal)) continue;
                isOpen |= !operation.GetProperty("finished").GetBoolean();
                foreach (var site in operation.GetProperty("sites").EnumerateObject()) RequireNoFailure(operation, site);
            }

            if (isOpen) await command.PauseAsync(Bounds.HeartbeatMs);
        }
    }

    private static void RequireNoFailure(JsonElement operation, JsonProperty site)
    {
        if (ApiJson.Text(site.Value, "step") is not (("failed" or "in-doubt") and var step)) return;
        var response = ApiJson.Text(site.Value, "answer") is var said and not "-" ? $" ({said})" : "";
        throw new IOException(
            $"{ApiJson.Text(operation, "request")} {(step == "failed" ? "has failed" : "is in doubt")} at {site.Name}{response}. "
            + $"Remove the cause, and run 'cheops operations retry {ApiJson.Text(operation, "id")} --site {site.Name}'");
    }

    private static bool IsTransient(string problem) => Array.Exists(Transient, words => problem.Contains(words, StringComparison.Ordinal));
}
