using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Fleets.State;

/// <summary>A field as people name it: <c>spec.containers[name=web].image</c>, <c>data['a.b']</c> or <c>spec.rules[0].host</c>.</summary>
/// <remarks>Unlike a <see cref="FieldPointer"/>, it needs no profile, and any member may be the key of a list.</remarks>
internal sealed class OverridePath
{
    public const int LengthMax = 1_024;

    private const int StepsMax = 32;

    private readonly ImmutableArray<Step> _steps;

    private OverridePath(ImmutableArray<Step> steps) => _steps = steps;

    /// <summary>A member by its name, an element by the value of that member, or an element by its position.</summary>
    private sealed record Step(string Name, string? KeyValue = null, int Position = -1)
    {
        public bool IsMember => KeyValue is null && Position < 0;

        public override string ToString() => Position >= 0 ? string.Create(CultureInfo.InvariantCulture, $"[{Position}]")
            : KeyValue is not null ? $"[{Name}={KeyValue}]"
            : Name.Contains("']", StringComparison.Ordinal) ? $"[\"{Name}\"]"
            : Name.Length == 0 || Name.Any(static one => one is '.' or '[' or ']' or '=' || char.IsWhiteSpace(one)) ? $"['{Name}']"
            : $".{Name}";

        /// <summary>The positions in a list that it names.</summary>
        public List<int> In(JsonArray list) => Position >= 0
            ? Position < list.Count ? [Position] : []
            : [.. list.Index().Where(one => one.Item is JsonObject members && members[Name] is JsonValue key
                && JsonTree.TextOf(key) == KeyValue).Select(static one => one.Index)];
    }

    public bool HasPosition => _steps.Any(static step => step.Position >= 0);

    public int Depth => _steps.Length;

    /// <summary>The names of the members up to the first list. A merge patch can say no more.</summary>
    public string[] Members => [.. _steps.TakeWhile(static step => step.IsMember).Select(static step => step.Name)];

    /// <summary>Null for a text that is no field.</summary>
    public static OverridePath? Parse(string text) => Read(text, out var length) is { } path && length == text.Length ? path : null;

    /// <summary>Reads the field at the beginning of a text, up to the end or an equals sign. Null when it is malformed.</summary>
    public static OverridePath? Read(string text, out int length)
    {
        var steps = ImmutableArray.CreateBuilder<Step>();
        for (length = 0; length < text.Length && text[length] != '=';)
        {
            if (steps.Count > 0 && text[length] is not ('.' or '[')) return null;
            if (text[length] == '.') length++;
            var rest = text[length..];
            var (step, size) = rest.StartsWith('[') ? InBrackets(rest) : Bare(rest);
            if (step is null) return null;
            steps.Add(step);
            length += size;
        }

        return steps is [{ IsMember: true }, ..] && steps.Count <= StepsMax && length <= LengthMax ? new(steps.ToImmutable()) : null;
    }

    public static OverridePath Of(params string[] members) => new([.. members.Select(static name => new Step(name))]);

    /// <summary>Looks for the field in a document.</summary>
    /// <param name="document">The document.</param>
    /// <param name="value">The value that is present.</param>
    /// <param name="place">A JSON Pointer that is the same however an existing element is named.</param>
    public TargetState Find(JsonObject document, out JsonNode? value, out string place)
    {
        (value, place) = (document, "");
        var state = TargetState.Present;
        foreach (var (at, step) in _steps.Index())
        {
            var found = step.IsMember || value is not JsonArray list ? [] : step.In(list);
            place = FieldPointer.Member(place, found is [var index] ? index.ToString(CultureInfo.InvariantCulture) : step.ToString());
            if (!Fits(step, value, found.Count, isLast: at == _steps.Length - 1)) state = TargetState.Lost;
            value = step.IsMember ? (value as JsonObject)?[step.Name] : found is [var only] ? value![only] : null;
        }

        return state == TargetState.Present && value is null ? TargetState.Absent : state;
    }

    /// <summary>Sets the field, and makes the objects above it. False when the document has no place for it.</summary>
    public bool TrySet(JsonObject document, JsonNode value)
    {
        if (Find(document, out _, out _) == TargetState.Lost) return false;
        JsonNode holder = document;
        foreach (var (at, step) in _steps.Index())
        {
            var next = at == _steps.Length - 1 ? value : null;
            if (step.IsMember) holder = next is null ? holder[step.Name] ??= NewHolder(_steps[at + 1]) : holder[step.Name] = next;
            else if (step.In(holder.AsArray()) is [var index]) holder = next is null ? holder[index]! : holder[index] = next;
            else holder.AsArray().Add(next);
        }

        return true;

        static JsonNode NewHolder(Step inner) => inner.IsMember ? new JsonObject() : new JsonArray();
    }

    /// <summary>Why a value cannot stand at this field, for a person; null when it can.</summary>
    public string? WhyUnfit(JsonNode? value) => _steps[^1] is { KeyValue: { } key, Name: var name } && value is not null
        && JsonTree.TextOf((value as JsonObject)?[name]) != key
            ? $"the value of {this} must be an object whose {name} is {key}"
            : null;

    public override string ToString() => string.Concat(_steps).TrimStart('.');

    // Only the last element can be added, and only by its key. A key that two elements have names neither.
    private static bool Fits(Step step, JsonNode? holder, int found, bool isLast) => step.IsMember
        ? holder is null or JsonObject
        : holder is null or JsonArray && (found == 1 || (found == 0 && isLast && step.KeyValue is not null));

    private static (Step? Step, int Length) Bare(string text) =>
        (text.AsSpan().IndexOfAny(".[]=") is >= 0 and var end ? text[..end] : text) is { Length: > 0 } name && name == name.Trim()
            ? (new(name), name.Length)
            : default;

    private static (Step? Step, int Length) InBrackets(string text)
    {
        if (text is ['[', ('\'' or '"') and var quote, ..])
            return text.IndexOf($"{quote}]", 2, StringComparison.Ordinal) is > 0 and var close ? (new(text[2..close]), close + 2) : default;
        if (text.IndexOf(']', StringComparison.Ordinal) is not (> 0 and var end)) return default;
        var inner = text[1..end];
        return int.TryParse(inner, NumberStyles.None, CultureInfo.InvariantCulture, out var position) ? (new("", null, position), end + 1)
            : inner.Split('=', 2) is [{ Length: > 0 } key, var said] && said.Trim('"', '\'') is { Length: > 0 } value
                ? (new(key, value), end + 1)
            : default;
    }
}
