using System.Collections.Immutable;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Baselines;

/// <summary>What a following site does with a field of an effect. Agents send each other the numbers.</summary>
internal enum EffectRole : byte
{
    /// <summary>The request has named it.</summary>
    Named,

    /// <summary>The service has altered a watched field that the request did not name.</summary>
    Altered,

    /// <summary>The service has filled it in, as with a default. A site may have another value, or none.</summary>
    Filled,

    /// <summary>The deciding site's replica had drifted, so each site takes its own result.</summary>
    Uncompared,

    /// <summary>It has turned out to be the service's own, and is watched no more.</summary>
    Dropped,

    /// <summary>A string in the response to a create that the request did not name. It is compared once, and is not watched.</summary>
    Issued,
}

/// <summary>A field of an effect, with its hashes before and after the operation at the deciding site; 0 stands for none.</summary>
internal readonly record struct EffectField(uint Name, EffectRole Role, uint Before, uint After);

/// <summary>What an operation has done at its deciding site. Its hashes are salted with the operation's id.</summary>
internal sealed record OperationEffect(ImmutableArray<EffectField> Fields)
{
    private const byte Format = 1;

    /// <summary>For a deletion: whether the resource was gone afterwards.</summary>
    public bool IsGone { get; init; }

    public static byte[] SaltOf(OperationId operation)
    {
        var salt = new byte[OperationId.Size];
        operation.Write(salt);
        return salt;
    }

    public byte[] Encode()
    {
        var writer = new EntryWriter(3 + (13 * Fields.Length)).Byte(Format).Byte(IsGone ? (byte)1 : (byte)0).Byte((byte)Fields.Length);
        foreach (var field in Fields) writer.Small((int)field.Name).Byte((byte)field.Role).Small((int)field.Before).Small((int)field.After);
        return writer.Written.ToArray();
    }

    /// <summary>Null for none, and for one that is malformed or of a later format.</summary>
    public static OperationEffect? Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new EntryReader(bytes);
        if (reader.Byte() != Format) return null;
        var (isGone, fields) = (reader.Byte() != 0, new EffectField[reader.Byte()]);
        for (var at = 0; at < fields.Length; at++)
            fields[at] = new((uint)reader.Small(), (EffectRole)reader.Byte(), (uint)reader.Small(), (uint)reader.Small());
        return reader.IsWhole && fields.All(static field => Enum.IsDefined(field.Role)) ? new([.. fields]) { IsGone = isGone } : null;
    }
}
