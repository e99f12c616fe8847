using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Profiles;

/// <summary>The task by which a service finishes a change after its response.</summary>
/// <param name="Path">The task's path, with a field of the response in braces; empty for the header <c>Location</c> of a 202.</param>
/// <param name="Status">The task's field with its status.</param>
/// <param name="Succeeded">The statuses of a task that has made the change.</param>
/// <param name="Failed">The statuses of a task that has ended without it.</param>
/// <param name="Reason">The task's field with the error message; null for none.</param>
public sealed record TaskProfile(
    string Path, FieldPath Status, ImmutableArray<string> Succeeded, ImmutableArray<string> Failed, FieldPath? Reason)
{
    /// <summary>Reads the member <c>task</c>; null when there is none, or a mistake in it.</summary>
    internal static TaskProfile? Read(ProfileObject document)
    {
        if (document.Object("task") is not { } task) return null;
        var path = task.Text("read") ?? "";
        if (path.Length > 0 && (VariableIn(path) is null || path[0] is not ('/' or '{') || !IsTarget(path)))
            task.Mistake(task.PathOf("read"), $"'{path}' is not a path with one field of the response, such as /tasks/{{taskId}}");
        var (status, reason) = (FieldIn("status"), FieldIn("reason"));
        var (succeeded, failed) = (task.Texts("succeeded"), task.Texts("failed"));
        if (!task.Has("status") || succeeded.IsEmpty || failed.IsEmpty)
            task.Mistake(task.Path, "it needs 'status', and the values of that field in 'succeeded' and 'failed'");
        task.Done();
        return status is null ? null : new(path, status, succeeded, failed, reason);

        FieldPath? FieldIn(string member) => task.Each(member, FieldPath.Parse, ResourceReader.AField).FirstOrDefault();
    }

    /// <summary>
    /// The target of the task that a response names; null when it names none. Of a URL only the path and the query count.
    /// </summary>
    public string? TargetIn(int status, string location, ReadOnlySpan<byte> response)
    {
        var target = status == 202 ? location : "";
        if (VariableIn(Path) is var (field, start, end))
        {
            if (JsonFields.Read(field, response) is not { Length: > 0 } value) return null;
            target = Path[..start] + (start == 0 ? value : Uri.EscapeDataString(value)) + Path[end..];
        }

        if (!target.StartsWith('/') && Uri.TryCreate(target, UriKind.Absolute, out var url)) target = url.PathAndQuery;
        return target.StartsWith('/') && IsTarget(target) ? target : null;
    }

    private static bool IsTarget(string text) =>
        Encoding.UTF8.GetByteCount(text) <= Proto.Bounds.TargetSizeMax && text.All(static c => c is > ' ' and <= '~' and not '#');

    private static (FieldPath Field, int Start, int End)? VariableIn(string path) =>
        path.IndexOf('{', StringComparison.Ordinal) is >= 0 and var start && path.IndexOf('}', start) is > 0 and var close
        && path.IndexOf('{', close) < 0 && FieldPath.Parse(path[(start + 1)..close]) is { } field
            ? (field, start, close + 1)
            : null;
}
