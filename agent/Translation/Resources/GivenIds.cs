using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Translation.Resources;

/// <summary>Guesses by which ids a client may have named what it posts to a collection that no profile describes.</summary>
internal static class GivenIds
{
    /// <summary>Each costs a read before the create.</summary>
    private const int CountMax = 3;

    private static readonly FieldPath[] Usual = [.. "id _id uid".Split(' ').Select(static name => FieldPath.Parse(name)!)];

    /// <summary>The values of a request's body that may end the path of its resource, the most likely first.</summary>
    public static List<string> In(ResourceProfile kind, string collection, ReadOnlyMemory<byte> body)
    {
        // As 'itemId' or 'item_id' is for /items.
        var item = collection[(collection.LastIndexOf('/') + 1)..].TrimEnd('s');
        string[] named = item.Length > 0 && item.All(char.IsAsciiLetter) ? [$"{item}Id", $"{item}_id"] : [];
        var fields = Usual.Concat(named.Select(static name => FieldPath.Parse(name)!)).Concat(kind.Rules.Fields.Addresses);
        var (inner, segments) = (PathCandidates.Unwrapped(body), PathCandidates.ValuesIn(body.Span));
        return
        [
            .. fields.Select(field => JsonFields.Read(field, body.Span) ?? JsonFields.Read(field, inner.Span))
                .OfType<string>().Where(segments.Contains).Distinct().Take(CountMax),
        ];
    }
}
