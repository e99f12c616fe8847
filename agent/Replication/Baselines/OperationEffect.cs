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

    /// <summary>The fields that the request has given other values, or has removed.</summary>
    public IEnumerable<EffectField> Changes => Fields.Where(static one => one.Before != one.After
        && (one.Role == EffectRole.Named || (one.After == 0 && one.Role != EffectRole.Issued)));

    /// <summary>Whether the request has only written the values that were there.</summary>
    public bool RepeatsValues => Fields.Any(static one => one.Role == EffectRole.Named) && !Changes.Any();

    /// <summary>For such a request, the number of the replica's revision before it; null when that is not known.</summary>
    public uint? RevisionBefore => Fields.Where(static one => one is { Name: 0, Role: EffectRole.Issued, After: 0 })
        .Select(static one => (uint?)one.Before).FirstOrDefault();

    /// <summary>The effect with a <see cref="RevisionBefore"/>. Agents of 0.3.0 ignore an issued field of a change.</summary>
    public OperationEffect AtRevision(uint number) => this with { Fields = Fields.Add(new(0, EffectRole.Issued, number, 0)) };

    /// <summary>Whether another site's replica has the <see cref="Changes"/>; null when its fields do not tell.</summary>
    /// <param name="now">The replica.</param>
    /// <param name="operation">The effect's operation.</param>
    /// <param name="showsRemovals">Whether a field that <paramref name="now"/> lacks is gone.</param>
    public bool? IsShownIn(ReplicaFields now, OperationId operation, bool showsRemovals)
    {
        var changes = Changes.Where(one => !now.IsExempt(one.Name)).ToList();
        var hashes = now.HashesOf(changes.Select(static one => one.Name), SaltOf(operation));
        if (changes.Exists(one => hashes[one.Name] == one.Before && (one.Before != 0 || showsRemovals))) return false;
        return changes.Exists(one => hashes[one.Name] == one.After && (one.After != 0 || showsRemovals)) ? true : null;
    }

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
