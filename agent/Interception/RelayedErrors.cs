using System.Text.Json;
using Cheops.Agent.Applications;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Interception;

/// <summary>
/// Gives an error of another site's agent the form that this site's clients show. That agent writes <c>application/problem+json</c> when
/// it lacks the service, its profile, or the form.
/// </summary>
internal static class RelayedErrors
{
    private const string TypePrefix = "urn:cheops:problem:";
    private static readonly byte[] ContentType = [.. "Content-Type"u8];
    private static readonly string[] Own = ["type", "title", "status", "detail", "site", "service", "stage", "retrySafe"];

    /// <summary>Whether another agent's response is an error of its own, as <c>application/problem+json</c>.</summary>
    public static bool IsProblem(ResponseHead head) =>
        head is { Status: >= 400, Framing: BodyFraming.Length, ContentLength: <= Bounds.BodyMemorySizeMax }
        && head.TryGet("cheops-error"u8, out _)
        && head.TryGet(KnownField.ContentType, out var type) && head.Value(type).SequenceEqual("application/problem+json"u8);

    /// <summary>The body in another form. A failure to read it comes from the body that is returned.</summary>
    public static async ValueTask<BodySource> InFormAsync(BodySource body, IErrorFormat form, RequestHead request, HeadEdits edits)
    {
        ReadOnlyMemory<byte> text;
        try
        {
            text = await body.ReadAllAsync(Bounds.BodyMemorySizeMax);
        }
        catch (IOException e)
        {
            return new FailedBody(e);
        }

        if (Read(text) is not { } problem) return new MemoryBody(text);
        var written = form.Write(problem);
        edits.Status = form.StatusFor(request, problem);
        edits.Removed |= KnownField.ContentLength.Bit();
        edits.RemovedNames.Add(ContentType);
        edits.Added.Add(ContentType, form.MediaType)
            .Add("Content-Length"u8, written.Length.ToString(System.Globalization.CultureInfo.InvariantCulture));
        return new MemoryBody(written);
    }

    /// <summary>The problem that an agent has written as <c>application/problem+json</c>; null for any other text.</summary>
    public static Problem? Read(ReadOnlyMemory<byte> text)
    {
        try
        {
            using var document = JsonDocument.Parse(text);
            var root = document.RootElement;
            if (!Text("type").StartsWith(TypePrefix, StringComparison.Ordinal)) return null;
            var stage = Stage.Parse;
            while (stage < Stage.Respond && Problem.NameOf(stage) != Text("stage")) stage++;
            var members = new List<(string, object)>();
            foreach (var member in root.EnumerateObject())
            {
                if (!Own.Contains(member.Name)) members.Add((member.Name, ValueOf(member.Value)));
            }

            return new Problem
            {
                Kind = Text("type")[TypePrefix.Length..],
                Title = Text("title"),
                Status = JsonElements.MemberOf(root, "status").GetInt32(),
                Detail = Text("detail"),
                Site = Text("site"),
                Service = Text("service"),
                Stage = stage,
                RetrySafe = JsonElements.MemberOf(root, "retrySafe").ValueKind == JsonValueKind.True,
                Members = [.. members],
            };

            string Text(string name) => JsonElements.TextOf(JsonElements.MemberOf(root, name)) ?? "";
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or FormatException)
        {
            return null;
        }
    }

    private static object ValueOf(JsonElement value)
    {
        if (value.ValueKind is JsonValueKind.True or JsonValueKind.False) return value.GetBoolean();
        if (value.ValueKind == JsonValueKind.Number && value.TryGetInt32(out var number)) return number;
        if (value.ValueKind != JsonValueKind.Array) return value.ToString();
        var list = new List<string>();
        foreach (var element in value.EnumerateArray()) list.Add(element.ToString());
        return list;
    }
}
