using System.Text.Json.Nodes;

namespace Cheops.Agent.Translation.Documents;

internal enum DifferenceKind
{
    /// <summary>Both documents have the place, if only with a null.</summary>
    Replaced,

    /// <summary>Only the later document has it.</summary>
    Added,

    /// <summary>Only the earlier document has it.</summary>
    Removed,
}

/// <summary>One place in two documents, with the value that each has there. The values belong to the documents.</summary>
internal sealed record Difference(JsonNode? Before, JsonNode? After, DifferenceKind Kind = DifferenceKind.Replaced)
{
    /// <summary>The object or the list that it is in; null for the documents themselves.</summary>
    public Difference? Holder { get; init; }

    /// <summary>A member's name, or an element's index.</summary>
    public string Name { get; init; } = "";

    /// <summary>Its JSON Pointer.</summary>
    public string Path => Holder is null ? "" : FieldPointer.Member(Holder.Path, Name);

    /// <summary>Its path for people, such as <c>spec.ports[0].name</c>.</summary>
    public string Display()
    {
        if (Holder is null) return "";
        var above = Holder.Display();
        if (Holder.After is JsonArray) return $"{above}[{Name}]";
        return above.Length == 0 ? Name : $"{above}.{Name}";
    }
}
