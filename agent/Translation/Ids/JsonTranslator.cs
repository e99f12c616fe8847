using System.Buffers;
using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Translation.Ids;

/// <summary>
/// Translates ids in one JSON body as it streams, from any split of its bytes, in constant memory. All else passes byte for byte. Malformed
/// JSON passes unchanged from the error on.
/// </summary>
/// <remarks>
/// It translates the resource's own id: alone, in lists (<c>{"images": […]}</c>, <c>{"items": […]}</c>, <c>[…]</c>) and in watch events. It
/// also translates the references that the profile declares, and the ids in any string that is a URL or path of the service. A number stays
/// a number.
/// In a list across parents (<c>listsOf</c>), an element gets its meta-id only if its own URL comes before its id.
/// </remarks>
public sealed class JsonTranslator : IBodyFilter
{
    private readonly JsonTokenizer _tokens = new();
    private readonly JsonCursor<IdSlot> _cursor;
    private readonly IdTranslator _ids;
    private readonly UrlTranslator _urls;
    private readonly BodyFields? _fields;
    private readonly ArrayBufferWriter<byte> _url = new();
    private readonly bool _passes;
    private readonly string _resource;
    private readonly byte[] _listName = [];
    private readonly byte[] _path;
    private readonly string? _actionOf;


    // A list across parents has elements of this kind. An element's link to itself names its parents, for the ids that follow it.
    private readonly ResourceProfile? _listedKind;
    private byte[]? _elementPath;
    private int _listDepth;
    private bool _isResource;

    /// <summary>Creates a translator for a service under its real name (<see cref="ServiceProfile.Named"/>).</summary>
    /// <remarks>
    /// <paramref name="resource"/> is the kind that the request's path names, or null for an unknown one. <paramref name="resourceName"/>
    /// is needed where the map does not use the profile's name (<see cref="ResourceNames.Of"/>). <paramref name="path"/> is the request's.
    /// Without it, ids that mean something only with their parents stay unchanged.
    /// </remarks>
    public JsonTranslator(
        ServiceProfile service,
        ResourceProfile? resource,
        Direction direction,
        IIdMap ids,
        string? resourceName = null,
        ReadOnlySpan<byte> path = default,
        MatchedPath? known = null)
    {
        var size = PathNormalizer.SizeMax(path.Length);
        _path = PathNormalizer.Normalize(path, size <= 512 ? stackalloc byte[512] : new byte[size]).ToArray();
        _ids = new IdTranslator(service, direction, ids, known);
        if (_ids.Match(_path) is { Kind: PathKind.Action } action) _actionOf = Encoding.UTF8.GetString(action.Id);
        _urls = new UrlTranslator(_ids);
        if (resource?.ListsOf is { } listed && service.Resources.GetValueOrDefault(listed) is { HasParents: true } kind)
            (resource, resourceName, _listedKind) = (kind, null, kind);
        _passes = !_ids.CanFindAny(resource);
        _resource = resourceName ?? resource?.Name ?? "";
        _fields = resource is null || _passes ? null : BodyFields.Of(resource);
        _cursor = new JsonCursor<IdSlot>(_tokens, _fields?.Root);
        if (resourceName is not null) _listName = Encoding.UTF8.GetBytes(resourceName[(resourceName.LastIndexOf('/') + 1)..]);
    }

    /// <summary>Whether any id may change. False is certain, so the caller can pass the body on as it is.</summary>
    public bool IsNeeded => !_passes;

    /// <inheritdoc/>
    public void Feed(ReadOnlySpan<byte> input, IBufferWriter<byte> output)
    {
        if (_passes)
        {
            output.Write(input);
            return;
        }

        var (at, copied) = (0, 0);
        while (true)
        {
            var token = _tokens.Next(input, ref at);
            if (token.Kind == JsonTokenKind.None)
            {
                output.Write(input[copied..token.Start]);
                return;
            }

            if (Follow(token) && TryValue(token, input[copied..token.Start], output))
            {
                copied = token.End;
            }
            else if (token.IsHeld)
            {
                output.Write(token.Bytes);
                copied = token.End;
            }

            if (token.Kind != JsonTokenKind.Malformed) continue;
            output.Write(input[copied..]);
            return;
        }
    }

    /// <inheritdoc/>
    public void Complete(IBufferWriter<byte> output) => output.Write(_tokens.Held);

    // Moves the cursor, and returns whether the token is a value that may be translated.
    private bool Follow(in JsonToken token)
    {
        switch (token.Kind)
        {
            case JsonTokenKind.Name:
                FollowName(token.Bytes);
                return false;
            case JsonTokenKind.LongName:
                _cursor.Member(null);
                return false;
            case JsonTokenKind.StartObject or JsonTokenKind.StartArray:
                Open(token.Kind == JsonTokenKind.StartArray);
                return false;
            case JsonTokenKind.EndObject or JsonTokenKind.EndArray:
                if (_tokens.Depth < _listDepth) _listDepth = 0;
                return false;
            case JsonTokenKind.String or JsonTokenKind.Number:
                return true;
            default:
                return false;
        }
    }

    private void FollowName(ReadOnlySpan<byte> quoted)
    {
        // Under the REST convention the list's name comes from the path, not from the profile.
        if (_cursor.Name(quoted) is not null || _listName.Length == 0 || _fields is null || _cursor.Around != _fields.Root) return;
        if (_cursor.TryUnescape(quoted, out var name) && name.SequenceEqual(_listName)) _cursor.Member(_fields.AnyList);
    }

    private void Open(bool isArray)
    {
        var depth = _tokens.Depth;
        var node = _cursor.OfOpened;
        if (depth == 1) (_isResource, _listDepth) = (false, 0);
        if (depth == _listDepth + 1) _elementPath = null;
        if (isArray && node?.Data.IsList == true && _listDepth == 0)
        {
            if (_isResource) node = null;
            else _listDepth = depth;
        }

        _cursor.Enter(node);
    }

    // ---- values -------------------------------------------------------------------------------------------------

    private bool TryValue(in JsonToken token, ReadOnlySpan<byte> before, IBufferWriter<byte> output)
    {
        var isNumber = token.Kind == JsonTokenKind.Number;
        var field = _cursor.OfValue?.Data.Id;
        if (field == IdField.Own && _listDepth == 0) _isResource = true;
        if (isNumber ? field is null || !JsonText.IsPlainInteger(token.Bytes) : field is null && !token.Bytes.Contains((byte)'/'))
            return false;

        var text = token.Bytes;
        if (!isNumber && !_cursor.TryUnescape(token.Bytes, out text)) return false;
        if (_listedKind is not null && !isNumber && _tokens.Depth == _listDepth + 1) _elementPath ??= ItemPathIn(text);
        for (var near = _elementPath ?? _path; field is not null; field = field.Or)
        {
            if (!_ids.TryTranslate(field.Service ?? _ids.Service.Name, field.Resource ?? _resource, text, near, out var id)) continue;
            if (field == IdField.Own && _actionOf is not null && !MayBeOfItem(text, id)) continue;
            output.Write(before);
            WriteId(id, isNumber, output);
            return true;
        }

        _url.ResetWrittenCount();
        if (isNumber || !_urls.TryTranslate(text, _url)) return false;
        output.Write(before);
        JsonText.Write(_url.WrittenSpan, output);
        return true;
    }

    private byte[]? ItemPathIn(ReadOnlySpan<byte> url)
    {
        if (UrlTranslator.PathStart(url) is not (>= 0 and var start)) return null;
        var path = url[start..UrlTranslator.PathEnd(url, start)];
        return _ids.Match(path) is { Kind: PathKind.Item } item && item.Resource!.Name == _listedKind!.Name
            ? PathNormalizer.Normalize(path, new byte[PathNormalizer.SizeMax(path.Length)]).ToArray()
            : null;
    }

    // A body below an item may be of any kind, such as a comment with a number of its own. Only the item's own id is certain there.
    private bool MayBeOfItem(ReadOnlySpan<byte> given, string translated)
    {
        var id = Encoding.UTF8.GetString(given);
        return IdShape.IsUnique(id) || (_listDepth == 0 && (id == _actionOf || translated == _actionOf));
    }

    private static void WriteId(string id, bool asNumber, IBufferWriter<byte> output)
    {
        Span<byte> bytes = stackalloc byte[256];
        if (!Encoding.UTF8.TryGetBytes(id, bytes, out var length))
        {
            bytes = Encoding.UTF8.GetBytes(id);
            length = bytes.Length;
        }

        if (asNumber && JsonText.IsPlainInteger(bytes[..length])) output.Write(bytes[..length]);
        else JsonText.Write(bytes[..length], output);
    }
}
