using System.Text.Json;

namespace Cheops.Agent.Translation.Json;

/// <summary>Finds the <see cref="ResponseShape"/> of a body: of JSON, of several JSON values in a row, or of any other text.</summary>
internal sealed class ShapeReader
{
    // Both together must fit into an entry's effect, and their number into a byte.
    private const int PlacesMax = 96;
    private const int FailuresMax = 16;

    /// <summary>What is deeper is a result's data, and says nothing of how the request went.</summary>
    private const int DepthMax = 6;

    private const uint Root = 2_166_136_261;
    private const uint Prime = 16_777_619;
    private const string Any = "*";

    private static readonly JsonReaderOptions Options = new() { AllowMultipleValues = true, MaxDepth = 256 };

    private readonly OrderedDictionary<uint, ShapePlace> _places = [];
    private bool _isPartial;

    private ShapeReader()
    {
    }

    public static ResponseShape Of(ReadOnlySpan<byte> body)
    {
        var shape = new ShapeReader();
        var reader = new Utf8JsonReader(body, Options);
        try
        {
            while (!body.IsEmpty && reader.Read()) shape.Take(ref reader, new(Root, 0, "", 0, 0));
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return OfOne(FailureSigns.AreInText(body) ? ValueKinds.Scalar | ValueKinds.Failure : ValueKinds.Scalar);
        }

        // No body is as good as an empty one of any type.
        return shape._places.Count == 0
            ? OfOne(ValueKinds.Members | ValueKinds.Elements | ValueKinds.Scalar)
            : new([.. shape._places.Values], shape._isPartial);
    }

    private static ResponseShape OfOne(ValueKinds kinds) => new([new(Root, 0, kinds, 1, 0)], IsPartial: false);

    private void Take(ref Utf8JsonReader reader, Spot spot)
    {
        // Below the top, a verdict is the state of something that the response lists.
        var isNamed = FailureSigns.IsName(spot.Name);
        var isFailure = isNamed ? FailureSigns.IsSet(reader) : spot.Depth == 1 && FailureSigns.IsVerdict(spot.Name, reader);
        Note(spot, isFailure ? ValueKinds.Failure : isNamed ? ValueKinds.None : KindsOf(reader));
        if (isNamed || spot.Depth == DepthMax || reader.CurrentDepth > 2 * DepthMax)
        {
            reader.Skip();
        }
        else if (reader.TokenType == JsonTokenType.StartArray)
        {
            for (var at = 1; reader.Read() && reader.TokenType != JsonTokenType.EndArray; at++) Take(ref reader, spot.Element(at));
        }
        else if (reader.TokenType == JsonTokenType.StartObject)
        {
            while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
            {
                var name = reader.GetString()!;
                reader.Read();
                Take(ref reader, spot.Member(IsWord(name) || FailureSigns.IsName(name) ? name : Any));
            }
        }
    }

    private static ValueKinds KindsOf(Utf8JsonReader value) => value.TokenType switch
    {
        JsonTokenType.StartObject => ValueKinds.Members | (FailureSigns.IsSet(value) ? ValueKinds.Substantial : 0),
        JsonTokenType.StartArray => ValueKinds.Elements,
        JsonTokenType.String => ValueKinds.Scalar | (value.ValueSpan.IsEmpty ? 0 : ValueKinds.Substantial),
        JsonTokenType.Null => ValueKinds.None,
        _ => ValueKinds.Scalar,
    };

    // Any other name may be an id, a host or a time.
    private static bool IsWord(string name) => name.Length > 0 && name.All(static c => char.IsAsciiLetter(c) || c is '_' or '$' or '@');

    private void Note(Spot spot, ValueKinds kinds)
    {
        var isFailure = kinds == ValueKinds.Failure;
        if (!_places.TryGetValue(spot.Path, out var place) && _places.Count >= PlacesMax + (isFailure ? FailuresMax : 0))
        {
            _isPartial = true;
            return;
        }

        _places[spot.Path] = new(
            spot.Path,
            spot.Parent,
            place.Kinds | kinds | (spot.Name == Any ? ValueKinds.Repeated : 0),
            (ushort)Math.Min(place.Count + 1, ushort.MaxValue),
            (ushort)(place.Failures + (isFailure ? (spot.Position * spot.Position) + 1 : 0)));
    }

    // Where a value stands. Its depth counts members alone, and its position is that in the nearest list.
    private readonly record struct Spot(uint Path, uint Parent, string Name, int Depth, int Position)
    {
        public Spot Element(int position) => new(Below(Any), Path, Any, Depth, position);

        public Spot Member(string name) => new(Below(name), Path, name, Depth + 1, Position);

        // FNV-1a, which every agent computes alike.
        private uint Below(string name)
        {
            var hash = (Path ^ '/') * Prime;
            foreach (var c in name) hash = (hash ^ c) * Prime;
            return hash;
        }
    }
}
