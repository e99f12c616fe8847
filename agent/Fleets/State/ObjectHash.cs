using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Fleets.State;

/// <summary>The name of a part of an edition: the first 16 bytes of its SHA-256. The default value names nothing.</summary>
internal readonly record struct ObjectHash(long Short, long Rest)
{
    public bool IsNone => this == default;

    public static ObjectHash Of(ReadOnlySpan<byte> bytes)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(bytes, hash);
        return new(BinaryPrimitives.ReadInt64LittleEndian(hash), BinaryPrimitives.ReadInt64LittleEndian(hash[8..]));
    }

    public static ObjectHash Read(ref EntryReader reader) => new(reader.Number(), reader.Number());

    /// <summary>Reads what <see cref="ToString"/> has written; the default value for anything else.</summary>
    public static ObjectHash Parse(ReadOnlySpan<char> text) =>
        text.Length == 32 && long.TryParse(text[..16], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var first)
        && long.TryParse(text[16..], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var rest)
            ? new(first, rest)
            : default;

    public EntryWriter Write(EntryWriter writer) => writer.Number(Short).Number(Rest);

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Short:x16}{Rest:x16}");
}
