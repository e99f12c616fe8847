using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Unicode;
using Cheops.Agent.Applications;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;

namespace Cheops.Agent.Translation.Ids;

/// <summary>Finds a resource's id in one streamed body: in the response to a create, or in a request whose client chose the id.</summary>
/// <remarks>
/// It reads JSON of any size in constant memory, and the first <see cref="Bounds.BodyHeadSizeMax"/> bytes of a binary body.
/// </remarks>
public sealed class BodyIdReader
{
    private static readonly ConditionalWeakTable<ResourceProfile, WantedFields> ByKind = [];

    private readonly ResourceProfile _resource;
    private readonly JsonCursor<Wanted> _cursor;
    private readonly WantedFields _wanted;
    private readonly string?[] _texts;
    private List<byte>? _prefix;
    private BodyHead? _head;
    private bool? _isBinary;
    private bool _isDone;

    /// <summary>Creates a reader for one body of a kind of resource.</summary>
    public BodyIdReader(ResourceProfile resource)
    {
        (_resource, _wanted) = (resource, ByKind.GetValue(resource, static kind => new(kind)));
        (_cursor, _texts) = (new JsonCursor<Wanted>(new JsonTokenizer(), _wanted.Root), new string?[_wanted.Places.Count]);
    }

    /// <summary>The id in the field that the profile names; null when it names none, or the field is absent.</summary>
    public string? ByProfile => _head is null
        ? TextAt(_resource.NewId) ?? TextAt(_resource.Id)
        : NonEmpty(_resource.Id is null || _resource.Id == _resource.Rules.BinaryFormat!.IdField ? _head.Id : "");

    /// <summary>The id in the first of the conventional fields that has one; null for none.</summary>
    public string? ByConvention => _head is null ? Fields.Ids.Select(TextAt).FirstOrDefault(text => text is not null) : NonEmpty(_head.Id);

    /// <summary>The prefix of the id that a request asks the service to generate; empty when it asks for none, or has an id.</summary>
    public string NamePrefix => ByConvention is not null || ByProfile is not null ? "" : _head?.IdPrefix ?? TextAt(Fields.IdPrefix) ?? "";

    private FieldConventions Fields => _resource.Rules.Fields;

    /// <summary>Takes the next piece of the body.</summary>
    public void Feed(ReadOnlySpan<byte> input)
    {
        if (_isDone || input.IsEmpty) return;
        _isBinary ??= _resource.Rules.BinaryFormat?.MayStartWith(input[0]) == true;
        if (_isBinary.Value) FeedBinary(input);
        else FeedJson(input);
    }

    private string? TextAt(FieldPath? field) => field is null ? null : _texts[_wanted.Places[field]];

    private void FeedBinary(ReadOnlySpan<byte> input)
    {
        _prefix ??= [];
        _prefix.AddRange(input[..Math.Min(input.Length, Bounds.BodyHeadSizeMax - _prefix.Count)]);
        _head = _resource.Rules.BinaryFormat!.ReadHead(CollectionsMarshal.AsSpan(_prefix));
        _isDone = _head?.Id.Length > 0 || _prefix.Count == Bounds.BodyHeadSizeMax;
    }

    private void FeedJson(ReadOnlySpan<byte> input)
    {
        var at = 0;
        while (_cursor.TryRead(input, ref at, out var token, out var node)) Take(token, node.Data);
        _isDone = _cursor.IsOver;
    }

    private void Take(in JsonToken token, Wanted wanted)
    {
        if (wanted.Place < 0 || _texts[wanted.Place] is not null) return;
        if (token.Kind == JsonTokenKind.Number)
        {
            if (JsonText.IsPlainInteger(token.Bytes)) _texts[wanted.Place] = Encoding.UTF8.GetString(token.Bytes);
        }
        else if (token.Kind == JsonTokenKind.String && _cursor.TryUnescape(token.Bytes, out var text)
            && text.Length is > 0 and <= Bounds.LocalIdSizeMax && Utf8.IsValid(text) && !text.ContainsAnyInRange((byte)0, (byte)31))
        {
            _texts[wanted.Place] = Encoding.UTF8.GetString(text);
        }
    }

    private static string? NonEmpty(string text) => text.Length > 0 ? text : null;

    private sealed class Wanted
    {
        /// <summary>Where a reader keeps the field's value; negative for a field that only leads to others.</summary>
        public int Place { get; set; } = -1;
    }

    private sealed class WantedFields
    {
        public WantedFields(ResourceProfile kind)
        {
            foreach (var field in kind.Rules.Fields.Ids.Concat([kind.Id, kind.NewId, kind.Rules.Fields.IdPrefix]).OfType<FieldPath>())
            {
                var wanted = Root.Reach(field.Segments).Data;
                if (wanted.Place < 0) wanted.Place = Places.Count;
                Places[field] = wanted.Place;
            }
        }

        public FieldNode<Wanted> Root { get; } = new();

        public Dictionary<FieldPath, int> Places { get; } = [];
    }
}
