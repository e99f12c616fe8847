using System.Collections.Immutable;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Translation.Json;

/// <summary>What the values at one place of a response are. Agents send each other the numbers.</summary>
[Flags]
internal enum ValueKinds : byte
{
    None = 0,
    Members = 1,
    Elements = 2,
    Scalar = 4,

    /// <summary>A text or an object that is not empty. Services may leave out any other value, such as a count of 0.</summary>
    Substantial = 8,

    /// <summary>One of the <see cref="FailureSigns"/>.</summary>
    Failure = 16,

    /// <summary>The place stands for all elements of a list, or for all members whose names are ids.</summary>
    Repeated = 32,
}

/// <summary>A place in a response.</summary>
/// <param name="Path">The hash of its path, without positions in lists.</param>
/// <param name="Parent">The hash of the path above it; 0 for the whole body.</param>
/// <param name="Kinds">What its values are.</param>
/// <param name="Count">How many values it has.</param>
/// <param name="Failures">A sum over the positions of the failures among them.</param>
internal readonly record struct ShapePlace(uint Path, uint Parent, ValueKinds Kinds, ushort Count, ushort Failures)
{
    public bool Has(ValueKinds any) => (Kinds & any) != 0;
}

/// <summary>
/// Which members a response has, and which of them report a failure. It has no values, so two sites' responses to one request have one
/// shape although their ids, counts and lists differ.
/// </summary>
/// <param name="Places">Its places, each after the one above it.</param>
/// <param name="IsPartial">Whether the response has further places, so that only its failures count.</param>
internal sealed record ResponseShape(ImmutableArray<ShapePlace> Places, bool IsPartial)
{
    // A shape travels in the place of an operation's effect, whose format is 1. Earlier agents take any other for no effect.
    private const byte Format = 2;

    private const ValueKinds Types = ValueKinds.Members | ValueKinds.Elements | ValueKinds.Scalar;

    public bool ReportsFailure => Places.Any(static place => place.Has(ValueKinds.Failure));

    /// <summary>Whether two responses that both report failures do so for other parts of the request.</summary>
    public bool FailsOtherwiseThan(ResponseShape other) => HasFailureBeyond(other) || other.HasFailureBeyond(this);

    /// <summary>Whether one has a member that the other lacks, or a value of another type.</summary>
    public bool HasOtherMembersThan(ResponseShape other)
    {
        if (IsPartial || other.IsPartial) return false;
        var (own, others) = (MembersBeyond(other), other.MembersBeyond(this));
        return own.Concat(others).Any(static place => place.Has(ValueKinds.Substantial))
            || own.Exists(place => others.Exists(instead => instead.Parent == place.Parent))
            || Places.Any(place => place.Has(Types) && !place.Has(ValueKinds.Repeated)
                && other.At(place.Path) is { } same && same.Has(Types) && !same.Has(place.Kinds & Types));
    }

    /// <summary>Whether a list in one has more elements than in the other.</summary>
    public bool HasOtherLengthsThan(ResponseShape other) => !IsPartial && !other.IsPartial && Places.Concat(other.Places)
        .Any(place => place.Has(ValueKinds.Repeated) && At(place.Path)?.Count != other.At(place.Path)?.Count);

    public byte[] Encode()
    {
        var writer = new EntryWriter().Byte(Format).Byte(IsPartial ? (byte)1 : (byte)0).Byte((byte)Places.Length);
        foreach (var place in Places)
            writer.Small((int)place.Path).Small((int)place.Parent).Byte((byte)place.Kinds).Small((place.Count << 16) | place.Failures);
        return writer.Written.ToArray();
    }

    /// <summary>Null for none, and for one that is malformed or of another format.</summary>
    public static ResponseShape? Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new EntryReader(bytes);
        if (reader.Byte() != Format) return null;
        var (isPartial, places) = (reader.Byte() != 0, new ShapePlace[reader.Byte()]);
        for (var at = 0; at < places.Length; at++)
        {
            var (path, parent, kinds, counts) = ((uint)reader.Small(), (uint)reader.Small(), (ValueKinds)reader.Byte(), reader.Small());
            places[at] = new(path, parent, kinds, (ushort)(counts >>> 16), (ushort)counts);
        }

        return reader.IsWhole ? new([.. places], isPartial) : null;
    }

    // Positions can be compared only between lists of one length.
    private bool HasFailureBeyond(ResponseShape other) => Places.Any(place => place.Has(ValueKinds.Failure)
        && (other.At(place.Path) is not { } same || !same.Has(ValueKinds.Failure)
            || (same.Failures != place.Failures && At(place.Parent)?.Count == other.At(place.Parent)?.Count)));

    // A null or an empty list says nothing of what would be in it. A longer list may have elements with further members.
    private List<ShapePlace> MembersBeyond(ResponseShape other) =>
    [
        .. Places.Where(place => place.Kinds != ValueKinds.None && !place.Has(ValueKinds.Repeated) && other.At(place.Path) is null
            && other.At(place.Parent) is { } theirs && theirs.Has(ValueKinds.Members)
            && At(place.Parent) is { } ours && (place.Count == ours.Count || ours.Count == theirs.Count)),
    ];

    private ShapePlace? At(uint path)
    {
        foreach (var place in Places)
        {
            if (place.Path == path) return place;
        }

        return null;
    }
}
