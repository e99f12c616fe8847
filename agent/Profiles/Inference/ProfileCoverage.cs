using System.Collections.Immutable;
using System.Text;

namespace Cheops.Agent.Profiles.Inference;

/// <summary>The paths of an OpenAPI document that a profile leaves out.</summary>
/// <param name="Count">The number of the document's paths.</param>
/// <param name="Prefix">What stands before the document's paths in the profile; empty for nothing.</param>
/// <param name="Changing">The paths left out that take changes, each after its methods.</param>
/// <param name="Reading">The paths left out that are only read.</param>
public sealed record ProfileCoverage(int Count, string Prefix, ImmutableArray<string> Changing, ImmutableArray<string> Reading)
{
    /// <summary>Holds a document against the services of a profile.</summary>
    /// <remarks>
    /// Some documents lack the first segments of their paths, such as <c>/v1</c>. The prefix that leaves the fewest out counts.
    /// </remarks>
    /// <exception cref="FormatException">The document is too large, neither JSON nor YAML, or no OpenAPI.</exception>
    public static ProfileCoverage Of(IReadOnlyCollection<ServiceProfile> services, ReadOnlyMemory<byte> openApi) =>
        OpenApiText.Read(openApi, document =>
        {
            var prefixes = from service in services
                           from kind in service.Resources.Values
                           let words = kind.Collection.Segments.TakeWhile(static segment => segment != PathTemplate.VariableSegment).Take(2)
                           from length in Enumerable.Range(1, words.Count())
                           select "/" + string.Join('/', words.Take(length));
            var (prefix, left) = prefixes.Distinct().Order(StringComparer.Ordinal).Prepend("")
                .Select(
                    prefix => (prefix, Left: document.Paths.FindAll(path => !services.Any(service => Describes(service, prefix, path)))))
                .MinBy(static one => one.Left.Count);
            return new ProfileCoverage(
                document.Paths.Count,
                prefix,
                [.. left.Where(static path => path.Changes).Select(path => $"{MethodsOf(path)} {prefix}{path.Text}")],
                [.. left.Where(static path => !path.Changes).Select(path => prefix + path.Text)]);
        });

    private static string MethodsOf(ApiPath path) => string.Join(',', ApiPath.Methods.Where(path.Has)).ToUpperInvariant();

    // Any path below an item is an action, but one with a further id is likelier a kind of its own.
    private static bool Describes(ServiceProfile service, string prefix, ApiPath path)
    {
        var sample = Encoding.UTF8.GetBytes(prefix + path.Text);
        if (service.OfEverySite.Any(own => own.Has(sample))) return true;
        var match = service.Paths.Match(sample);
        if (match.Kind != PathKind.Action) return match.Kind is PathKind.Collection or PathKind.Item;
        var action = Encoding.UTF8.GetString(match.Action);
        return !action.Contains('{', StringComparison.Ordinal)
            || match.Resource!.Actions.Keys.Concat(match.Resource.IdsBelow.Select(static below => below.Path))
                .Any(known => action.StartsWith($"{known}/", StringComparison.Ordinal));
    }
}
