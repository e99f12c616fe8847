using System.Buffers;
using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Translation.Ids;

/// <summary>
/// Translates the query values that are ids as a whole. Their parameters are named like ids (<c>id</c>, <c>marker</c>, <c>image_id</c>), or
/// like a field by which the resource refers to another.
/// </summary>
internal sealed class QueryTranslator(IdTranslator ids)
{
    private const int LevelsMax = 3;

    /// <summary>Translates the text after the question mark. The output is not touched when no id changes.</summary>
    /// <remarks><paramref name="path"/> is normalized, and still has its untranslated ids.</remarks>
    public bool TryTranslate(ReadOnlySpan<byte> query, ReadOnlySpan<byte> path, ArrayBufferWriter<byte> output)
    {
        var (at, copied) = (0, 0);
        var match = ids.Match(path);
        while (at < query.Length)
        {
            var end = query[at..].IndexOf((byte)'&') is >= 0 and var next ? at + next : query.Length;
            var equals = query[at..end].IndexOf((byte)'=');
            if (equals > 0 && equals <= IdParameter.LengthMax
                && TryValues(query.Slice(at, equals), query[(at + equals + 1)..end], match, path, out var id))
            {
                output.Write(query[copied..(at + equals + 1)]);
                output.Write(Encoding.UTF8.GetBytes(id));
                copied = end;
            }

            at = end + 1;
        }

        if (copied == 0) return false;
        output.Write(query[copied..]);
        return true;
    }

    // A value may be several ids with commas between them. The result is percent-encoded.
    private bool TryValues(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value, in PathMatch match, ReadOnlySpan<byte> path, out string all)
    {
        if (TryValue(name, value, match, path, out all))
        {
            all = Encoded(all);
            return true;
        }

        var comma = value.IndexOf("%2C"u8) >= 0 ? "%2C" : ",";
        if ((comma == "," && !value.Contains((byte)',')) || !Ascii.IsValid(value)) return false;
        var (parts, isChanged) = (Encoding.ASCII.GetString(value).Split(comma), false);
        for (var at = 0; at < parts.Length; at++)
        {
            if (TryValue(name, Encoding.ASCII.GetBytes(parts[at]), match, path, out var id)) (parts[at], isChanged) = (Encoded(id), true);
        }

        all = string.Join(comma, parts);
        return isChanged;

        static string Encoded(string id)
        {
            var encoded = new ArrayBufferWriter<byte>();
            PercentEncoding.Write(id, encoded, inQuery: true);
            return Encoding.UTF8.GetString(encoded.WrittenSpan);
        }
    }

    private bool TryValue(
        ReadOnlySpan<byte> encodedName, ReadOnlySpan<byte> value, in PathMatch match, ReadOnlySpan<byte> path, out string id)
    {
        id = "";
        if (value.IsEmpty) return false;
        Span<byte> buffer = stackalloc byte[IdParameter.LengthMax];
        var parameter = IdParameter.Parse(Encoding.UTF8.GetString(PercentEncoding.Decode(encodedName, buffer, plusIsSpace: true)));
        if (match.Kind == PathKind.Convention) return TryByConvention(parameter, value, path, out id);
        if (match.Resource is { } resource && TryOfResource(parameter, value, resource, path, out id)) return true;
        if (!parameter.IsIdLike) return false;
        foreach (var other in ids.Service.Resources.Values)
        {
            if (parameter.IsOf(other.Name) && TryOwn(other.Name, value, path, out id)) return true;
        }

        return false;
    }

    private bool TryOwn(string resource, ReadOnlySpan<byte> value, ReadOnlySpan<byte> path, out string id) =>
        ids.TryTranslateValue(ids.Service.Name, resource, value, path, out id);

    private bool TryOfResource(
        IdParameter parameter, ReadOnlySpan<byte> value, ResourceProfile resource, ReadOnlySpan<byte> path, out string id)
    {
        var isOwn = parameter.IsOwn || parameter.Name == resource.Id?.Segments[^1];
        if (isOwn && TryOwn(resource.Name, value, path, out id)) return true;
        foreach (var reference in resource.References)
        {
            var field = reference.Field.Segments.Last(segment => segment != FieldPath.Each);
            var named = parameter.Name == field || parameter.Name == reference.Resource
                || (parameter.IsIdLike && parameter.IsOf(reference.Resource));
            var service = reference.Service == Profile.AnyService ? ids.Service.Name : reference.Service;
            if (named && ids.TryTranslateValue(service, reference.Resource, value, path, out id)) return true;
        }

        id = "";
        return false;
    }

    // '/v1/items?marker=7' means '/v1/items/7'. '/v1/items?order_id=7' means '/v1/orders/7' or '/orders/7'.
    private bool TryByConvention(IdParameter parameter, ReadOnlySpan<byte> value, ReadOnlySpan<byte> path, out string id)
    {
        id = "";
        var collection = path.Length > 1 && path[^1] == '/' ? path[..^1] : path;
        if (parameter.IsOwn) return TryOwn(Encoding.UTF8.GetString(collection), value, path, out id);
        if (!parameter.IsIdLike) return false;
        var above = ResourceNames.CollectionOf(collection);
        for (var level = 0; level < LevelsMax; level++, above = ResourceNames.CollectionOf(above))
        {
            var beside = $"{Encoding.UTF8.GetString(above)}/{parameter.Stem}";
            if (TryOwn(beside + "s", value, path, out id)) return true;
            if (TryOwn(beside, value, path, out id)) return true;
            if (above.IsEmpty) break;
        }

        return false;
    }
}

/// <summary>
/// The name of a query parameter. <paramref name="Stem"/> is the part before <c>_id</c>, <c>Id</c> or a similar suffix, and is empty
/// without one.
/// </summary>
internal readonly record struct IdParameter(string Name, string Stem)
{
    /// <summary>The longest name that is examined, in bytes.</summary>
    public const int LengthMax = 128;

    private static readonly string[] Suffixes = ["_id", "-id", "Id", "ID", "_uuid", "Uuid", "UUID", "Ref", "_ref"];

    /// <summary>Whether the parameter names a resource of the path's own kind.</summary>
    public bool IsOwn => Name is "id" or "uuid" or "ids" or "marker";

    /// <summary>Whether the parameter is named like the id of another resource.</summary>
    public bool IsIdLike => Stem.Length > 0;

    /// <summary>Splits a name into stem and suffix.</summary>
    public static IdParameter Parse(string name)
    {
        foreach (var suffix in Suffixes)
        {
            if (name.Length > suffix.Length && name.EndsWith(suffix, StringComparison.Ordinal))
                return new IdParameter(name, name[..^suffix.Length]);
        }

        return new IdParameter(name, "");
    }

    /// <summary>Whether the stem is the singular of a resource's name, as <c>security_group</c> is of <c>security-groups</c>.</summary>
    public bool IsOf(string resource)
    {
        var plural = Plain(resource);
        var singular = Plain(Stem);
        return singular == plural || plural == singular + "s" || plural == singular + "es"
            || (singular.EndsWith('y') && plural == singular[..^1] + "ies");
    }

    private static string Plain(string name) => string.Concat(name.Where(char.IsAsciiLetterOrDigit)).ToLowerInvariant();
}
