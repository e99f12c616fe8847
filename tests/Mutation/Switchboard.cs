using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Text;

namespace Cheops.Tests.Mutation;

/// <summary>
/// Puts all mutations of a file into it at once, so that one build serves them all. A member gets a copy of its body for each
/// of its mutations, and the environment variable <see cref="Variable"/> chooses the copy that runs.
/// </summary>
/// <remarks>
/// A fault in a constant or a signature needs a build of its own. The test that <c>FOUND.md</c> names runs first, and the fault's layers
/// only if that one passes. A test counts only if it passes without the fault.
/// </remarks>
internal static class Switchboard
{
    /// <summary>Holds the name of the mutation that is in effect.</summary>
    public const string Variable = "PLANTED_FAULT";

    private const string Reader = $$"""

        file static class Planted
        {
            public static readonly string? Fault = System.Environment.GetEnvironmentVariable("{{Variable}}");
        }
        """;

    /// <summary>Whether a mutation lies within one body. One of a constant or a signature does not, and needs a build of its own.</summary>
    public static bool CanSwitch(string source, Mutation mutation) => Find(source, mutation) is not null;

    /// <summary>The source with those of the mutations that can be switched.</summary>
    public static string Combine(string source, IEnumerable<Mutation> mutations)
    {
        var changes = mutations.Select(one => Find(source, one)).OfType<Variant>().GroupBy(variant => variant.Original.Span)
            .Select(variants => Switch(variants.First().Original, [.. variants])).OrderBy(change => change.Span.Start);
        return SourceText.From(source).WithChanges(changes) + Reader;
    }

    private static Variant? Find(string source, Mutation mutation)
    {
        var mutated = mutation.Apply(source);
        var start = source.AsSpan().CommonPrefixLength(mutated);
        if (BodyAt(source, start) is not { } original || BodyAt(mutated, start) is not { } changed) return null;
        var isRestEqual = source.AsSpan(original.Span.End).SequenceEqual(mutated.AsSpan(changed.Span.End));
        return isRestEqual ? new Variant(mutation.Name, original, changed) : null;
    }

    private static SyntaxNode? BodyAt(string source, int position) =>
        CSharpSyntaxTree.ParseText(source).GetRoot().FindToken(position).Parent?.AncestorsAndSelf().LastOrDefault(IsBody);

    private static bool IsBody(SyntaxNode node) => node switch
    {
        BlockSyntax or ArrowExpressionClauseSyntax =>
            node.Parent is BaseMethodDeclarationSyntax or BasePropertyDeclarationSyntax or AccessorDeclarationSyntax,
        EqualsValueClauseSyntax value => DeclaredType(value) is not null,
        _ => false,
    };

    private static TypeSyntax? DeclaredType(EqualsValueClauseSyntax value) => value.Parent switch
    {
        PropertyDeclarationSyntax property => property.Type,
        { Parent.Parent: FieldDeclarationSyntax field } when !field.Modifiers.Any(SyntaxKind.ConstKeyword) => field.Declaration.Type,
        _ => null,
    };

    private static TextChange Switch(SyntaxNode original, Variant[] variants)
    {
        if (original is EqualsValueClauseSyntax)
            return new(original.Span, $"= {string.Concat(variants.Select(one => $"{one.Test} ? {one.Code} : "))}{CodeOf(original)}");

        var block = $"{{ {string.Concat(variants.Select(one => $"if ({one.Test}) {one.Code} else "))}{CodeOf(original)} }}";
        if (original is BlockSyntax) return new(original.Span, block);

        // The block takes the place of the arrow and of the semicolon behind it.
        var span = TextSpan.FromBounds(original.SpanStart, original.Parent!.Span.End);
        return new(span, original.Parent is BasePropertyDeclarationSyntax ? $"{{ get {block} }}" : block);
    }

    private static string CodeOf(SyntaxNode body) => body switch
    {
        EqualsValueClauseSyntax value => $"({DeclaredType(value)})({value.Value})",
        ArrowExpressionClauseSyntax { Expression: not ThrowExpressionSyntax } arrow when ReturnsValue(arrow.Parent) =>
            $"{{ return {arrow.Expression}; }}",
        ArrowExpressionClauseSyntax arrow => $"{{ {arrow.Expression}; }}",
        _ => body.ToString(),
    };

    private static bool ReturnsValue(SyntaxNode? member) => member switch
    {
        MethodDeclarationSyntax method when method.Modifiers.Any(SyntaxKind.AsyncKeyword) => method.ReturnType is GenericNameSyntax,
        MethodDeclarationSyntax method => method.ReturnType.ToString() != "void",
        AccessorDeclarationSyntax accessor => accessor.IsKind(SyntaxKind.GetAccessorDeclaration),
        _ => member is not ConstructorDeclarationSyntax,
    };

    private sealed record Variant(string Name, SyntaxNode Original, SyntaxNode Mutated)
    {
        public string Test => $"Planted.Fault == {SymbolDisplay.FormatLiteral(Name, quote: true)}";

        // The compiler's errors then name the mutation.
        public string Code => $"\n#line 1 \"{Name.Replace('"', '\'')}\"\n{CodeOf(Mutated)}\n#line default\n";
    }
}
