using System.Buffers;
using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;

namespace Cheops.Agent.Translation.Changes;

/// <summary>
/// Finds the references of one streamed body whose values are numbers, of a site or of a replicant, bare or at the end of a URL. It reads
/// JSON, a JSON Patch, and both encodings of a form.
/// </summary>
internal sealed class NumberReader
{
    private readonly ImmutableArray<ResourceReference> _references;
    private readonly string _mediaType;
    private readonly JsonCursor<Referring>? _cursor;
    private readonly FormReader? _form;
    private readonly List<DeclaredReference> _found = [];
    private readonly ArrayBufferWriter<byte> _held = new();
    private int _counted;
    private int _made;

    /// <summary>Creates a reader. The media type is in lower case without parameters.</summary>
    public NumberReader(ImmutableArray<ResourceReference> references, string mediaType)
    {
        (_references, _mediaType) = (references, mediaType);
        _form = FormReader.For(mediaType, AddParameter);
        if (!RequestBodies.IsJson(mediaType) || RequestBodies.IsJsonPatch(mediaType)) return;
        var root = new FieldNode<Referring>();
        foreach (var reference in references) root.Reach(reference.Field.Segments).Data.Field = reference.Field;
        _cursor = new JsonCursor<Referring>(new JsonTokenizer(), root);
    }

    /// <summary>Whether a body of a media type can have references.</summary>
    public static bool Reads(string mediaType) => RequestBodies.IsJson(mediaType) || mediaType is Forms.Encoded or Forms.Multipart;

    /// <summary>Takes the next piece of the body.</summary>
    public void Feed(ReadOnlySpan<byte> input)
    {
        if (_cursor is not null)
        {
            for (var at = 0; _cursor.TryRead(input, ref at, out var token, out var node);)
            {
                if (node.Data.Field is { } field) AddJson(field, token.Bytes);
            }
        }
        else if (_form is not null)
        {
            _form.Feed(input);
        }
        else if (_held.WrittenCount < Bounds.OwnedObjectSizeMax)
        {
            _held.Write(input);
        }
    }

    /// <summary>Ends the body. It gives each reference once, of each sort up to <see cref="Bounds.NumberedReferencesMax"/> + 1.</summary>
    public List<DeclaredReference> Complete()
    {
        var body = _held.WrittenSpan.ToArray();
        if (RequestBodies.IsJsonPatch(_mediaType))
        {
            foreach (var place in ValuePlaces.In(body, [.. _references.Select(static one => one.Field)], isPatch: true) ?? [])
                AddJson(place.Field, body.AsSpan(place.Start..place.End));
        }

        _form?.Complete();
        return _found;
    }

    private void AddParameter(string key, string value)
    {
        var name = string.Join('.', Forms.PlaceOf(key).Where(static step => step != FieldPath.Each));
        foreach (var reference in _references)
        {
            if (name == Forms.NameOf(reference.Field)) Add(reference.Field, value);
        }
    }

    private void AddJson(FieldPath field, ReadOnlySpan<byte> value)
    {
        if (value[0] == '"' && !JsonText.TryUnescape(value[1..^1], new byte[value.Length], out value)) return;
        Add(field, Encoding.UTF8.GetString(value));
    }

    private void Add(FieldPath field, string value)
    {
        if (UrlTranslator.PathStart(Encoding.UTF8.GetBytes(value)) >= 0) value = value.Split('?')[0].TrimEnd('/').Split('/')[^1];

        // Many services take "01", " 1" and 1.0 for 1.
        if (decimal.TryParse(value, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) && decimal.IsInteger(number))
            value = decimal.Truncate(number).ToString(CultureInfo.InvariantCulture);
        if (IdShape.Of(value) != IdKind.Number) return;

        // Replicants have a bound of their own, so that many of them hide no number of a site.
        ref var count = ref IdShape.IsCounted(value) ? ref _counted : ref _made;
        foreach (var reference in _references)
        {
            if (reference.Field != field || count > Bounds.NumberedReferencesMax) continue;
            if (_found.Exists(one => one.Reference == reference && one.Id == value)) continue;
            _found.Add(new DeclaredReference(reference, value));
            count++;
        }
    }

    private sealed class Referring
    {
        public FieldPath? Field { get; set; }
    }
}
