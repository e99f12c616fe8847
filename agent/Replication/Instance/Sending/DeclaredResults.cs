using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Instance.Sending;

/// <summary>
/// Gives the response to a change the status that its profile says it means: a success may report a failure, or name a task that has yet
/// to make the change. The rest of replication then sees an ordinary refusal or success.
/// </summary>
internal sealed class DeclaredResults(TimeProvider time)
{
    /// <summary>How long a task may run before the change counts as merely accepted, and later operations go on.</summary>
    private const int TaskTimeMaxMs = 3_600_000;

    private const int FirstPauseMs = 20;
    private const int PauseMaxMs = 2_000;

    // The field that stands for the whole body.
    private const string Whole = "$";

    /// <summary>Whether a response is of a change whose task was not seen to end.</summary>
    public static bool HasOpenTask(BufferedResponse? response) => response is { Status: 202, AsSent: not null };

    /// <summary>Whether a kind's profile says anything of its responses.</summary>
    public static bool Apply(ResourceProfile? kind) => kind is { RefusedIf.IsEmpty: false } or { Task: not null };

    /// <param name="kind">The kind of the changed resource.</param>
    /// <param name="reply">The reply to the change.</param>
    /// <param name="read">Reads a target as the change's user.</param>
    /// <param name="cancellation">Ends the wait for a task. The change then counts as one without a response.</param>
    public async Task<ServiceReply> JudgeAsync(
        ResourceProfile kind, ServiceReply reply, Func<string, Task<ServiceReply>> read, CancellationToken cancellation)
    {
        if (reply.Response is not { Status: >= 200 and < 300 } response) return reply;
        if (IsRefusal(kind, response.Body.Span))
            return Refused(reply, $"the service responded with {response.Status}, but reports a failure: {Excerpts.Of(response).Trim()}");
        if (kind.Task?.TargetIn(response.Status, response.Header("Location"), response.Body.Span) is not { } target) return reply;

        var (task, begun) = (kind.Task, time.GetTimestamp());
        for (var pauseMs = FirstPauseMs; time.GetElapsedTime(begun).TotalMilliseconds < TaskTimeMaxMs; pauseMs *= 2)
        {
            var shown = (await read(target)).Response;

            // A user who may not read the task cannot wait for it.
            if (shown is { Status: not (200 or 202) } && !ServiceStatus.IsBusy(shown.Status)) break;
            if (shown is { Status: 200 or 202 } && Ended(task, reply, shown) is { } ended) return ended;
            pauseMs = Math.Min(pauseMs, PauseMaxMs);
            await Task.Delay(TimeSpan.FromMilliseconds(pauseMs), time, cancellation).IgnoringErrors();
            if (cancellation.IsCancellationRequested)
                return new(ReplyKind.Lost, null, $"the service's task {Quotes.InTarget(target)} has not ended");
        }

        // The status makes the check of replicas wait for the result.
        return reply with { Response = response with { Status = 202, AsSent = response } };
    }

    /// <summary>Whether the body of a successful response has one of the conditions of <c>refusedIf</c>.</summary>
    private static bool IsRefusal(ResourceProfile kind, ReadOnlySpan<byte> body)
    {
        if (kind.RefusedIf.IsEmpty) return false;
        try
        {
            var (document, text) = (JsonTree.TryParse(body), Encoding.UTF8.GetString(body).Trim());
            return kind.RefusedIf.Any(mark => mark.Field!.Segments switch
            {
                [Whole] => text == mark.Value,
                [Whole, ..] path => Holds(mark, JsonTree.AllAt(document, path[1..])),
                var path => Holds(mark, JsonTree.AllAt(document, path)),
            });
        }
        catch (InvalidOperationException)
        {
            // A string has half of a surrogate pair. The check of the replica still shows what the change has done.
            return false;
        }
    }

    private static bool Holds(RequestMark mark, IEnumerable<JsonNode> values) =>
        values.Any(value => mark.Value is null ? IsSet(value) : JsonTree.TextOf(value) == mark.Value);

    // Null while the task runs.
    private static ServiceReply? Ended(TaskProfile task, ServiceReply reply, BufferedResponse shown)
    {
        var (status, accepted) = (JsonFields.Read(task.Status, shown.Body.Span) ?? "", reply.Response!);
        if (task.Succeeded.Contains(status))
        {
            // Its Location is the task's, and not the resource's.
            var headers = HeaderLines.Where(
                accepted.Headers.Span, static name => !name.Equals("Location", StringComparison.OrdinalIgnoreCase));
            return accepted.Status == 202
                ? reply with { Response = accepted with { Status = 200, Headers = headers, AsSent = accepted } }
                : reply;
        }

        if (!task.Failed.Contains(status)) return null;
        var reason = task.Reason is { } field && JsonFields.Read(field, shown.Body.Span) is { } said ? $": {said}" : "";
        return Refused(reply, $"the service's task has ended as '{status}'{reason}");
    }

    private static ServiceReply Refused(ServiceReply reply, string reason) => reply with
    {
        Response = new(422, "Content-Type: text/plain\r\n"u8.ToArray(), Encoding.UTF8.GetBytes(reason)) { AsSent = reply.Response },
    };

    // Services send such a field with every response, and leave it empty after a success.
    private static bool IsSet(JsonNode value) => value is not (JsonArray { Count: 0 } or JsonObject { Count: 0 })
        && value.GetValueKind() != JsonValueKind.False && JsonTree.TextOf(value).Length > 0;
}
