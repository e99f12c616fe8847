using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Profiles.Observed;

/// <summary>A place where the task that a 202 names may be. Only a read that shows the task's success makes it a profile's line.</summary>
/// <param name="Template">Its path as a profile has it; empty for the response's <c>Location</c>.</param>
/// <param name="Target">The path of this one task.</param>
internal sealed record ObservedTask(string Template, string Target)
{
    private static readonly string[] Words = ["task", "job", "operation"];
    private static readonly string[] Successes = ["succeeded", "success", "successful", "completed", "complete", "done", "finished"];
    private static readonly string[] Failures = ["failed", "failure", "error", "canceled", "cancelled", "aborted"];

    /// <summary>The field of a response that is named like a task's id; null for none.</summary>
    public static string? IdFieldIn(ReadOnlySpan<byte> response) => IdsIn(response).Select(static id => id.Field).FirstOrDefault();

    /// <summary>The places to look: <c>taskId</c> suggests <c>tasks</c> below a beginning of the write's path.</summary>
    public static List<ObservedTask> Candidates(string path, string location, ReadOnlySpan<byte> response)
    {
        var segments = ObservedPaths.SegmentsOf(path);
        var found = (from id in IdsIn(response).Take(1)
                     from length in Enumerable.Range(0, Math.Min(3, segments.Length))
                     let above = string.Concat(segments[..length].Select(static segment => $"/{segment}")) + $"/{id.Word}s/"
                     select new ObservedTask($"{above}{{{id.Field}}}", above + Uri.EscapeDataString(id.Value))).ToList();
        if (location is ['/', not '/', ..] && Array.Exists(Words, word => location.Contains($"/{word}s/", StringComparison.Ordinal)))
            found.Insert(0, new("", location));
        return found;
    }

    /// <summary>Whether a read shows a task that has ended, in either way.</summary>
    public static bool HasEnded(JsonObject task) => StatusIn(task, [.. Successes, .. Failures]) is not null;

    /// <summary>The member <c>task</c> for a read of a task that has succeeded; else null.</summary>
    /// <remarks>A run seldom sees a failure, so the usual words stand for it, in the case of the word that was seen.</remarks>
    public JsonObject? LinesFor(JsonObject task)
    {
        if (StatusIn(task, Successes) is not { } field) return null;
        var word = JsonTree.TextOf(task[field]);
        var lines = Template.Length > 0 ? new JsonObject { ["read"] = Template } : [];
        (lines["status"], lines["succeeded"]) = (field, ObservedKind.ListOf([word]));
        lines["failed"] = ObservedKind.ListOf(Failures.Select(failure =>
            char.IsUpper(word[^1]) ? failure.ToUpperInvariant()
            : char.IsUpper(word[0]) ? char.ToUpperInvariant(failure[0]) + failure[1..]
            : failure));
        return lines;
    }

    private static string? StatusIn(JsonObject task, string[] words) => Array.Find(
        ["status", "state"], field => words.Contains(JsonTree.TextOf(task[field]), StringComparer.OrdinalIgnoreCase));

    private static List<(string Field, string Word, string Value)> IdsIn(ReadOnlySpan<byte> response) =>
    [
        .. from leaf in Leaves.Of(JsonTree.TryParse(response))
           let field = Leaves.TextOf(leaf.Path)
           from word in Words
           where field.Contains(word, StringComparison.OrdinalIgnoreCase)
           orderby ObservedLinks.IsName(leaf.Path[^1]) descending
           select (field, word, JsonTree.TextOf(leaf.Value)),
    ];
}
