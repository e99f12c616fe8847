using System.Buffers;
using System.Text;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Requests.Links;

/// <summary>
/// Puts the prefix into the links of one JSON list as it streams, from any split of its bytes, in constant memory. All else passes byte for
/// byte, and so does malformed JSON from the error on.
/// </summary>
/// <remarks>
/// A link is a URL that the service has made: one beside the elements, under a name such as <c>next</c>, or an element's own address. Any
/// other URL may be a user's data. Where no profile says that the path is a list, a link beside the elements must lead to a page of the
/// same path, and an id before the elements shows that the body is one resource.
/// </remarks>
/// <param name="prefix">The rule for URLs.</param>
/// <param name="isList">Whether the profile says that the request's path is a list.</param>
/// <param name="next">The field in which the profile has the next page; null for none.</param>
internal sealed class ListLinks(LinkPrefix prefix, bool isList, FieldPath? next) : IBodyFilter
{
    private static readonly string[] Pages = ["next", "prev", "first", "last"];
    private static readonly string[] Links = [.. Pages, "self", "link", "href", "url", "uri", "pag", "meta", "info", "cursor"];

    private readonly JsonTokenizer _tokens = new();
    private readonly string _list = ListOf(prefix.Path);

    // The latest name in the root object, in the current element, and anywhere outside the elements' data.
    private string _top = "";
    private string _member = "";
    private string _name = "";
    private string? _id;

    // The depth of the open list of elements; 0 outside it.
    private int _elements;
    private bool _hadElements;
    private bool _isResource;

    /// <summary>Whether a link has got the prefix.</summary>
    public bool HasChanged { get; private set; }

    /// <inheritdoc/>
    public void Feed(ReadOnlySpan<byte> input, IBufferWriter<byte> output)
    {
        var (at, copied) = (0, 0);
        while (true)
        {
            var token = _tokens.Next(input, ref at);
            if (token.Kind == JsonTokenKind.None)
            {
                output.Write(input[copied..token.Start]);
                return;
            }

            if (!_isResource && Follow(token) is { } url)
            {
                output.Write(input[copied..token.Start]);
                JsonText.Write(Encoding.UTF8.GetBytes(url), output);
                (copied, HasChanged) = (token.End, true);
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

    // The URL that replaces the token; null when the token stays.
    private string? Follow(scoped in JsonToken token)
    {
        var depth = _tokens.Depth;
        var isMember = _elements > 0 && depth == _elements + 1 && !_tokens.InArray;
        switch (token.Kind)
        {
            case JsonTokenKind.Name or JsonTokenKind.LongName:
                if (_elements > 0 && !isMember && !IsOfLinks(_member)) return null;
                _name = token.Kind == JsonTokenKind.Name ? TextOf(token.Bytes) : "";
                if (isMember) _member = _name;
                if (depth != 1) return null;
                _top = _name;
                _isResource = !isList && !_hadElements && _name is "id" or "uuid" or "_id";
                return null;
            case JsonTokenKind.StartArray when _elements == 0 && (depth == 1 || !IsOfLinks(_name)):
                (_elements, _hadElements, _member) = (depth, true, "");
                return null;
            case JsonTokenKind.EndArray when depth < _elements:
                _elements = 0;
                return null;
            case JsonTokenKind.EndObject when depth == _elements:
                (_member, _id) = ("", null);
                return null;
            case JsonTokenKind.String or JsonTokenKind.Number when isMember && _member == "id":
                _id = token.Kind == JsonTokenKind.String ? TextOf(token.Bytes) : Encoding.ASCII.GetString(token.Bytes);
                return null;
            case JsonTokenKind.String when _elements == 0:
                return IsLink(_top) && IsLink(_name) ? Beside(TextOf(token.Bytes)) : null;
            case JsonTokenKind.String when (isMember || IsOfLinks(_member)) && _name is "url" or "self" or "href":
                return OfElement(TextOf(token.Bytes));
            default:
                return null;
        }
    }

    private string? Beside(string url)
    {
        if (prefix.Absolute(url, out var target) is not { } edited) return null;
        var isPage = target.Contains('?', StringComparison.Ordinal) || Has(_top, Pages) || Has(_name, Pages);
        return isList || (isPage && ListOf(target) == _list) ? edited : null;
    }

    // Without the prefix, a change at an element's own address would reach this site's resource of the same number.
    private string? OfElement(string url)
    {
        if (prefix.Absolute(url, out var target) is not { } edited || target.Contains('?', StringComparison.Ordinal)) return null;
        var path = target.TrimEnd('/');
        var slash = path.LastIndexOf('/');
        return slash >= 0 && path[..slash] == _list && (_id is null || Uri.UnescapeDataString(path[(slash + 1)..]) == _id) ? edited : null;
    }

    private bool IsLink(string name) => Has(name, Links) || next?.Segments.Contains(name) == true;

    private static bool IsOfLinks(string name) => name.EndsWith("links", StringComparison.Ordinal);

    private static bool Has(string name, string[] words)
    {
        foreach (var word in words)
        {
            if (name.Contains(word, StringComparison.OrdinalIgnoreCase)) return true;
        }

        return false;
    }

    // The path that all pages of a list have in common.
    private static string ListOf(string target)
    {
        var path = target.Split('?', '#')[0].TrimEnd('/');
        var page = path.LastIndexOf("/page/", StringComparison.Ordinal);
        return page >= 0 && !path.AsSpan(page + "/page/".Length).ContainsAnyExceptInRange('0', '9') ? path[..page] : path;
    }

    // Empty for a text that is no Unicode, since it could not be written again as it was.
    private static string TextOf(ReadOnlySpan<byte> quoted)
    {
        var content = quoted[1..^1];
        var buffer = content.Contains((byte)'\\') ? new byte[content.Length] : [];
        var isText = JsonText.TryUnescape(content, buffer, out var text) && System.Text.Unicode.Utf8.IsValid(text);
        return isText ? Encoding.UTF8.GetString(text) : "";
    }
}
