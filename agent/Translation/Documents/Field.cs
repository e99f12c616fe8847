using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Translation.Documents;

/// <summary>What a <see cref="Field"/> stands for. The numbers are stored.</summary>
internal enum FieldKind : byte
{
    /// <summary>A scalar, or a list that is one value.</summary>
    Leaf,

    /// <summary>The presence of an element in a list that merges by keys.</summary>
    Element,

    /// <summary>The order of such a list's elements.</summary>
    Order,

    /// <summary>An object or a list with nothing in it. It gives way to anything that another change puts there.</summary>
    Empty,
}

/// <summary>How a <see cref="Field"/> relates to its request. The numbers are stored.</summary>
[Flags]
internal enum FieldMarks : byte
{
    None = 0,

    /// <summary>It merges, and is never a conflict.</summary>
    Quiet = 1,

    /// <summary>The request has set it, and no read shows it.</summary>
    WriteOnly = 2,

    /// <summary>The service has set it, and the request did not name it.</summary>
    Derived = 4,
}

/// <summary>The unit in which documents merge.</summary>
/// <param name="Path">Its place (<see cref="FieldPointer"/>).</param>
/// <param name="Content">Its JSON text; null when it is removed.</param>
/// <param name="Kind">What it stands for.</param>
/// <param name="Marks">How it relates to its request.</param>
internal sealed record Field(string Path, string? Content, FieldKind Kind = FieldKind.Leaf, FieldMarks Marks = FieldMarks.None)
{
    public bool IsQuiet => (Marks & FieldMarks.Quiet) != 0 || Kind is FieldKind.Order or FieldKind.Empty;

    public bool IsWriteOnly => (Marks & FieldMarks.WriteOnly) != 0;

    /// <summary>Whether a user has set it, and a read can show it.</summary>
    public bool IsComparable => !IsQuiet && !IsOpaque && !IsWriteOnly;

    public bool IsDerived => (Marks & FieldMarks.Derived) != 0;

    /// <summary>Whether only its own request can write it, as with an image's data.</summary>
    public bool IsOpaque => FieldPointer.IsOpaque(Path);

    /// <summary>Whether it replaces everything below its path.</summary>
    public bool Overrides => Kind is FieldKind.Leaf or FieldKind.Element;

    /// <summary>Whether nothing can be below its path, however new.</summary>
    public bool IsTerminal =>
        Content is null ? Kind == FieldKind.Element : Kind == FieldKind.Leaf && Content is not ("[]" or "{}") && !IsOpaque;

    public Field Marked(FieldMarks marks) => this with { Marks = Marks | marks };

    /// <summary>Whether two contents are the same JSON, however it is written.</summary>
    public static bool AreSame(string? one, string? other) =>
        one == other || (one is [not '"', ..] && other is [not '"', ..] && JsonNode.DeepEquals(Parse(one), Parse(other)));

    /// <summary>The same, but services differ in whether they show an unset field as absent, null or empty.</summary>
    public static bool AreAlike(string? one, string? other) => AreSame(one, other) || (IsUnset(one) && IsUnset(other));

    public static bool IsUnset(string? content) => content is null or "null" or "[]" or "{}";

    public static JsonNode? Parse(string content) => JsonTree.TryParse(Encoding.UTF8.GetBytes(content));

    public static string Quote(string text) => ((JsonNode)text).ToJsonString();
}
