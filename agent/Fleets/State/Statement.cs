using Cheops.Proto.Operations;

namespace Cheops.Agent.Fleets.State;

/// <summary>What a <see cref="Statement"/> is about. Agents send each other the numbers.</summary>
internal enum StatementKind : byte
{
    Labels = 1,
    Head,
    Report,
}

/// <summary>Bytes that a site's authority has signed. They pass unchanged through sites that know less of them.</summary>
internal sealed class Statement
{
    public const int SizeMax = 8 * 1024;

    public const int BodySizeMax = SizeMax - BodyOffset - SignatureSize;

    // Nothing else that an authority signs begins with this byte.
    private const byte Mark = 0xFE;
    private const int KeySize = 32, SignatureSize = 64, BodyOffset = 2 + KeySize;

    private readonly byte[] _written;

    private Statement(byte[] written)
    {
        _written = written;
        Digest = ObjectHash.Of(Signed).Short;
    }

    public ReadOnlySpan<byte> Written => _written;

    public ReadOnlySpan<byte> Signed => _written.AsSpan(0, _written.Length - SignatureSize);

    public ReadOnlySpan<byte> Signature => _written.AsSpan(_written.Length - SignatureSize);

    /// <summary>The key that claims to have signed it.</summary>
    public string Signer => Convert.ToHexStringLower(_written, 2, KeySize);

    /// <summary>Tells it from others. Anybody can turn a signature into another valid one, so that is left out.</summary>
    public long Digest { get; }

    public static Statement Make(StatementKind kind, EntryWriter body, string key, Func<byte[], byte[]> sign)
    {
        byte[] signed = [Mark, (byte)kind, .. Convert.FromHexString(key), .. body.Written.Span];
        return new([.. signed, .. sign(signed)]);
    }

    /// <summary>Reads one without a look at its signature; null when it is none of that kind.</summary>
    public static Statement? Read(StatementKind kind, ReadOnlySpan<byte> written) =>
        written.Length is >= BodyOffset + SignatureSize and <= SizeMax && written[0] == Mark && written[1] == (byte)kind
            ? new(written.ToArray())
            : null;

    /// <summary>A reader of its fields. A later version adds fields at their end.</summary>
    public EntryReader Open() => new(_written.AsMemory(BodyOffset, _written.Length - BodyOffset - SignatureSize));

    public static EntryWriter WriteAll(EntryWriter writer, IReadOnlyCollection<Statement> statements)
    {
        writer.Small(statements.Count);
        foreach (var statement in statements) writer.Bytes(statement.Written);
        return writer;
    }

    /// <summary>Reads a list, and passes over what is of another kind.</summary>
    public static List<Statement> ReadAll(ref EntryReader reader, StatementKind kind)
    {
        var statements = new List<Statement>();
        for (var left = reader.Count(int.MaxValue); left > 0 && !reader.Failed; left--)
        {
            if (Read(kind, reader.Bytes(SizeMax).Span) is { } statement) statements.Add(statement);
        }

        return statements;
    }
}
