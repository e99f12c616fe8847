using System.Text;
using System.Text.Json;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;

namespace Cheops.Agent.Translation.Resources;

/// <summary>Finds the paths at which a new resource may be, and judges whether the resource that is read there is the new one.</summary>
public static class PathCandidates
{
    /// <summary>The id in the profile's field of a body, else in a conventional one; null for none.</summary>
    public static string? IdIn(ResourceProfile resource, ReadOnlySpan<byte> body)
    {
        var reader = new BodyIdReader(resource);
        reader.Feed(body);
        return reader.ByProfile ?? reader.ByConvention;
    }

    /// <summary>The id that a client has given in a body. Stores of documents keep theirs apart from the user's fields.</summary>
    public static string? IdInRequest(ResourceProfile resource, ReadOnlySpan<byte> body) =>
        JsonFields.Read(FieldPath.Parse("_id")!, body) ?? IdIn(resource, body);

    /// <summary>The id by which a path is guessed. A profile that names another field has come after the guess.</summary>
    public static string? GuessedIdIn(ResourceProfile resource, ReadOnlySpan<byte> body)
    {
        var reader = new BodyIdReader(resource);
        reader.Feed(body);
        return reader.ByConvention ?? reader.ByProfile;
    }

    /// <summary>The values of a representation that may be on record as its id, by any profile.</summary>
    public static string[] PossibleIdsIn(ResourceProfile resource, string collection, ReadOnlyMemory<byte> body) =>
        [.. NamedIdsIn(resource, collection, body).Union(OnlyUuidIn(Unwrapped(body)) is { Value: var uuid } ? [uuid] : [])];

    /// <summary>The values of a create's body that may be the id of what it makes, the most likely first. Each costs a read.</summary>
    public static string[] RequestedIds(ResourceProfile resource, string collection, ReadOnlyMemory<byte> sent) =>
        [.. NamedIdsIn(resource, collection, sent).Take(Bounds.PathCandidatesMax / 2)];

    /// <summary>The one member of an item whose name says that it has the item's id; null when none does, or several.</summary>
    public static KeyValuePair<string, string>? OwnIdIn(ReadOnlyMemory<byte> item, string collection) =>
        ScalarsOf(item).FindAll(member => IdNames.IsOwn(member.Key, collection) && IsSegment(member.Value)) is [var only] ? only : null;

    /// <summary>Whether two representations have each of two values, and in the same member.</summary>
    public static bool HaveBoth(ReadOnlyMemory<byte> one, ReadOnlyMemory<byte> other, string id, string secondId)
    {
        var (first, second) = (ScalarsOf(Unwrapped(one)), ScalarsOf(Unwrapped(other)));
        var shared = first.FindAll(second.Contains);
        return shared.Exists(member => member.Value == id) && shared.Exists(member => member.Value == secondId)
            && first.TrueForAll(member => !IdNames.IsBare(member.Key) || shared.Contains(member));
    }

    /// <summary>The texts and numbers at any depth of a JSON body that may be a segment of a path.</summary>
    public static HashSet<string> ValuesIn(ReadOnlySpan<byte> body)
    {
        var values = new HashSet<string>();
        try
        {
            for (var reader = new Utf8JsonReader(body); reader.Read();)
            {
                var value = reader.TokenType == JsonTokenType.String ? reader.GetString()
                    : reader.TokenType == JsonTokenType.Number ? Encoding.UTF8.GetString(reader.ValueSpan)
                    : null;
                if (IsSegment(value)) values.Add(value!);
            }
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // The service judges the rest.
        }

        return values;
    }

    /// <summary>The paths that the response to a create suggests besides the one by its id, the most likely first.</summary>
    /// <param name="resource">The kind of resource.</param>
    /// <param name="aboveItem">The path at this site below which the item is expected.</param>
    /// <param name="location">The response's <c>Location</c>; empty for none.</param>
    /// <param name="body">The response's body.</param>
    public static string[] Of(ResourceProfile resource, string aboveItem, string location, ReadOnlyMemory<byte> body)
    {
        var fields = resource.Rules.Fields;
        var links = fields.SelfLinks.Select(field => JsonFields.Read(field, body.Span)).Prepend(location).Select(PathIn);
        var names = fields.Addresses.Select(field => JsonFields.Read(field, body.Span)).Append(OnlyUuidIn(body)?.Value)
            .Select(name => IsSegment(name) ? $"{aboveItem}/{Uri.EscapeDataString(name!)}" : null);
        return [.. links.Concat(names).OfType<string>().Distinct().Take(Bounds.PathCandidatesMax)];
    }

    /// <summary>The further paths for a create whose response has no id in a conventional field. Each is no more than a guess.</summary>
    /// <param name="resource">The kind of resource.</param>
    /// <param name="aboveItem">The path at this site below which the item is expected.</param>
    /// <param name="location">The response's <c>Location</c>; empty for none.</param>
    /// <param name="body">The response's body.</param>
    /// <param name="sent">The request's body; empty where the response does not say that a resource was created.</param>
    public static string[] WithoutId(
        ResourceProfile resource, string aboveItem, string location, ReadOnlyMemory<byte> body, ReadOnlyMemory<byte> sent)
    {
        var inner = Unwrapped(body);
        var ids = ScalarsOf(inner).Where(member => IdNames.IsOwn(member.Key, aboveItem)).Select(static member => member.Value);
        var isRelative = PathIn(location) is null && !location.Any(static c => c is '?' or '#');
        var names = ids.Prepend(isRelative ? Uri.UnescapeDataString(location.TrimEnd('/').Split('/')[^1]) : null);
        return
        [
            .. names.Where(IsSegment).Select(name => $"{aboveItem}/{Uri.EscapeDataString(name!)}"),
            .. Of(resource, aboveItem, "", inner),
            .. Of(resource, aboveItem, "", Unwrapped(sent)).Where(path => path.StartsWith($"{aboveItem}/", StringComparison.Ordinal)),
        ];
    }

    /// <summary>The path of a URL, without a trailing slash; null for a relative reference, or one that a query completes.</summary>
    public static string? PathIn(string? url)
    {
        if (url is null || url.Length > Bounds.LocalIdSizeMax / 2 || url.Any(static c => c is <= ' ' or > '~' or '?' or '#')) return null;
        var bytes = Encoding.ASCII.GetBytes(url);
        if (UrlTranslator.PathStart(bytes) is not (>= 0 and var start)) return null;
        var path = PathNormalizer.Normalize(bytes.AsSpan(start), new byte[PathNormalizer.SizeMax(bytes.Length)]).TrimEnd((byte)'/');
        return path.IsEmpty ? null : Encoding.ASCII.GetString(path);
    }

    /// <summary>The resource in <c>{"item": {…}}</c> or <c>{"ok": true, "data": {"id": …}}</c>; any other body itself.</summary>
    public static ReadOnlyMemory<byte> Unwrapped(ReadOnlyMemory<byte> body)
    {
        try
        {
            using var document = JsonDocument.Parse(body);
            var root = document.RootElement;
            if (root.ValueKind != JsonValueKind.Object || root.TryGetProperty("id", out _)) return body;
            var inner = new List<string>();
            foreach (var member in root.EnumerateObject())
            {
                if (member.Value.ValueKind != JsonValueKind.Object) continue;
                if (root.GetPropertyCount() == 1 || member.Value.TryGetProperty("id", out _)) inner.Add(member.Value.GetRawText());
            }

            return inner is [var only] ? Encoding.UTF8.GetBytes(only) : body;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return body;
        }
    }

    /// <summary>The one member of an object that has a UUID; null when none has, or several.</summary>
    public static KeyValuePair<string, string>? OnlyUuidIn(ReadOnlyMemory<byte> body) =>
        ScalarsOf(body).FindAll(member => IdShape.Of(member.Value) is IdKind.Uuid or IdKind.CompactUuid) is [var only] ? only : null;

    /// <summary>The first member of an object that has a value; null for none.</summary>
    public static string? MemberWith(ReadOnlyMemory<byte> body, string value) =>
        ScalarsOf(body).FirstOrDefault(member => member.Value == value).Key;

    /// <summary>Whether a representation is of the resource with an id that a create has made; null when nothing shows that.</summary>
    public static bool? AreSame(ResourceProfile resource, string id, ReadOnlyMemory<byte> created, ReadOnlyMemory<byte> read)
    {
        var byIdentity = ResourceIdentity.AreSame(ResourceIdentity.Of(resource, created.Span), ResourceIdentity.Of(resource, read.Span));
        if (byIdentity == false) return false;
        return id.Length > 0 && IdIn(resource, read.Span) is { } found ? found == id : null;
    }

    /// <summary>Whether a representation has some value of a request's body, and contradicts none.</summary>
    public static bool Reflects(ResourceProfile resource, ReadOnlyMemory<byte> read, ReadOnlyMemory<byte> sent) =>
        HasValuesOf(resource, read, sent) || HasValuesOf(resource, Unwrapped(read), Unwrapped(sent));

    private static IEnumerable<string> NamedIdsIn(ResourceProfile resource, string collection, ReadOnlyMemory<byte> body)
    {
        var item = Unwrapped(body);
        var ids = new List<string?> { GuessedIdIn(resource, body.Span), IdIn(resource, body.Span), IdIn(resource, item.Span) };
        ids.AddRange(ScalarsOf(item).Where(member => IdNames.IsOwn(member.Key, collection)).Select(static member => member.Value));
        foreach (var field in resource.Rules.Fields.Addresses) ids.Add(JsonFields.Read(field, item.Span));
        return ids.Where(IsSegment).OfType<string>().Distinct();
    }

    private static bool HasValuesOf(ResourceProfile resource, ReadOnlyMemory<byte> read, ReadOnlyMemory<byte> sent) =>
        ScalarsOf(sent).Any(ScalarsOf(read).Contains) && Representation.Agrees(resource.Rules.Fields, read, sent) == true;

    private static bool IsSegment(string? name) =>
        name is { Length: > 0 and <= Bounds.LocalIdSizeMax / 8 } and not ("." or "..") && !name.Any(char.IsControl);

    private static List<KeyValuePair<string, string>> ScalarsOf(ReadOnlyMemory<byte> body)
    {
        var members = new List<KeyValuePair<string, string>>();
        try
        {
            using var document = JsonDocument.Parse(body);
            if (document.RootElement.ValueKind != JsonValueKind.Object) return members;
            foreach (var member in document.RootElement.EnumerateObject())
            {
                if (member.Value.ValueKind is JsonValueKind.String or JsonValueKind.Number)
                    members.Add(new(member.Name, member.Value.ToString()));
            }
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // A body that is no JSON, or has a lone surrogate, suggests nothing further.
        }

        return members;
    }
}
