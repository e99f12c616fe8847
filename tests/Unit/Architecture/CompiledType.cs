namespace Cheops.Tests.Unit.Architecture;

/// <summary>What a top-level type names, together with the nested and compiler-generated types in it.</summary>
internal sealed record CompiledType(string Namespace, string Name)
{
    /// <summary>The full names of the outermost types that it names.</summary>
    public HashSet<string> Types { get; } = [];

    /// <summary>The methods that it calls or makes delegates of, as <c>Namespace.Type.Method</c>.</summary>
    public HashSet<string> Methods { get; } = [];

    /// <summary>Its string and UTF-8 literals, string constants and attribute arguments.</summary>
    public HashSet<string> Literals { get; } = [];
}
