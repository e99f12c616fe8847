using System.Collections.Immutable;
using System.Text;

namespace Cheops.Proto.Operations;

/// <summary>A replicant, as a site's table keeps it.</summary>
public sealed record ReplicantRecord
{
    /// <summary>The version that agents read which read version 1 of entries only.</summary>
    public const byte First = 2;

    /// <summary>The newest version that a reader of a version of entries reads.</summary>
    public static byte ReadWith(byte entries) =>
        entries switch { < 2 => First, 2 => WithoutShares, < 5 => WithShares, 5 => WideUsers, _ => Newest };

    /// <summary>The newest version.</summary>
    public const byte Newest = 6;

    private const byte WithoutShares = 3, WithShares = 4, WideUsers = 5, Ending = 1, Before = 2, BeforeEnding = 4;

    /// <summary>Its name.</summary>
    public required ReplicantKey Key { get; init; }

    /// <summary>The resource's name in its profile.</summary>
    public required string Resource { get; init; }

    /// <summary>The group that shares it.</summary>
    public required GroupId Group { get; init; }

    /// <summary>The replication operator (0: <c>&amp;</c>, 1: <c>&amp;&amp;</c>, 2: <c>&amp;~</c>, 3: <c>%</c>).</summary>
    public byte Operator { get; init; }

    /// <summary>The operation that made it.</summary>
    public OperationId CreatedBy { get; init; }

    /// <summary>When it was made, in milliseconds since 1970; for people only.</summary>
    public long CreatedUnixMs { get; init; }

    /// <summary>How often it has moved: of two records of one replicant the one with more is newer.</summary>
    public int Moves { get; init; }

    /// <summary>The method of the request that made it; with it another site's replica is made.</summary>
    public string Method { get; init; } = "POST";

    /// <summary>The user that made it, verified by the agent; for that user another site's replica is made. Empty for none.</summary>
    public string User { get; init; } = "";

    /// <summary>The groups of <see cref="User"/>.</summary>
    public ImmutableArray<string> UserGroups { get; init; } = [];

    /// <summary>Whether its user is beyond what released agents carry. Then it is written in no version that they read.</summary>
    public bool HasWideUser => UserNames.IsWide(User, UserGroups);

    /// <summary>Local ids of its replicas, by site; a site whose replica is not made yet is not there.</summary>
    public ImmutableSortedDictionary<string, string> LocalIds { get; init; } = ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>
    /// What tells a site's replica from another thing of its name, by site; a site of which it is not known is not there.
    /// </summary>
    public ImmutableSortedDictionary<string, string> Identities { get; init; } = ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>Whether the replica of the site that keeps this record was deleted, and is not gone yet. No other site is told.</summary>
    public bool IsTerminating { get; init; }

    /// <summary>
    /// What an earlier replicant of the name has left at the site that keeps this record, where that has still to be deleted; null for
    /// nothing. No other site is told.
    /// </summary>
    public EarlierReplica? Earlier { get; init; }

    /// <summary>How its numbers are divided between its sites (<see cref="Division"/>); empty where each site has all.</summary>
    public string Shares { get; init; } = "";

    /// <summary>Under <c>&amp;&amp;</c>: the index of its last accepted operation, or of the entry that brought it; else 0.</summary>
    public long Version { get; init; }

    /// <summary>The lowest version that says all of it: in this one it is written.</summary>
    public byte Needs => Version > 0 ? Newest : HasWideUser ? WideUsers
        : Shares.Length > 0 ? WithShares : Identities.IsEmpty && !IsTerminating && Earlier is null ? First : WithoutShares;

    /// <summary>As another site gets it: without what concerns the site alone that keeps it.</summary>
    public ReplicantRecord ForOthers => IsTerminating || Earlier is not null ? this with { IsTerminating = false, Earlier = null } : this;

    /// <summary>The record as the entry or snapshot at an index brings it into a group. Only a snapshot may carry a version.</summary>
    public ReplicantRecord BroughtAt(long index) => Operator == Operation.Strong ? this with { Version = index } : this;

    /// <summary>Encodes it.</summary>
    /// <param name="read">The newest version that whoever gets it reads.</param>
    public ReadOnlyMemory<byte> Encode(byte read = Newest)
    {
        var version = Math.Max(Math.Min(read, Needs), HasWideUser ? WideUsers : First);
        var writer = new EntryWriter(384).Byte(version).Byte(Operator);
        Key.Write(writer);
        Span<byte> group = stackalloc byte[GroupId.Size];
        Group.Write(group);
        writer.Text(Resource).Bytes(group).Id(CreatedBy).Number(CreatedUnixMs).Small(Moves).Text(Method).Text(User).Texts(UserGroups)
            .Small(LocalIds.Count);
        foreach (var (site, id) in LocalIds) writer.Text(site).Text(id);
        if (version == First) return writer.Written;
        WithSameness(writer);
        if (version >= WithShares) writer.Text(Shares);
        return version > WideUsers ? writer.Number(Version).Written : writer.Written;
    }

    private void WithSameness(EntryWriter writer)
    {
        writer.Small(Identities.Count);
        foreach (var (site, sameness) in Identities) writer.Text(site).Text(sameness);
        writer.Byte((byte)((IsTerminating ? Ending : 0) | (Earlier is null ? 0 : Before)
            | (Earlier is { IsTerminating: true } ? BeforeEnding : 0)));
        if (Earlier is { } earlier) writer.Id(earlier.CreatedBy).Text(earlier.LocalId).Text(earlier.Identity);
    }

    /// <summary>Decodes a record; null when it is malformed.</summary>
    public static ReplicantRecord? Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new EntryReader(bytes);
        var version = reader.Byte();
        if (version is < First or > Newest) return null;
        var op = reader.Byte();
        var key = ReplicantKey.Read(ref reader);
        var resource = reader.Text(Bounds.ServiceNameLengthMax * 4);
        var group = reader.Bytes(GroupId.Size);
        var createdBy = reader.Id();
        var created = reader.Number();
        var moves = reader.Small();
        var method = reader.Text(32);
        var user = reader.Text(Bounds.UserSizeMax);
        var userGroups = reader.Texts(Bounds.UserSizeMax / sizeof(int), Bounds.UserSizeMax);
        var count = reader.Count(Bounds.GroupSitesReadMax);
        var ids = ImmutableSortedDictionary.CreateBuilder<string, string>(StringComparer.Ordinal);
        for (var i = 0; i < count; i++) ids[reader.Text(Bounds.SiteNameLengthMax)] = reader.Text(Bounds.LocalIdSizeMax);
        var sameness = ImmutableSortedDictionary.CreateBuilder<string, string>(StringComparer.Ordinal);
        for (var left = version == First ? 0 : reader.Count(Bounds.GroupSitesReadMax); left > 0; left--)
            sameness[reader.Text(Bounds.SiteNameLengthMax)] = reader.Text(Bounds.IdentitySizeMax);
        var flags = version == First ? (byte)0 : reader.Byte();
        var earlier = (flags & Before) == 0
            ? null
            : new EarlierReplica(reader.Id(), reader.Text(Bounds.LocalIdSizeMax), reader.Text(Bounds.IdentitySizeMax));
        if (earlier is not null && (flags & BeforeEnding) != 0) earlier = earlier with { IsTerminating = true };
        var shares = version >= WithShares ? reader.Text(Bounds.SharesSizeMax) : "";
        var changed = version > WideUsers ? reader.Number() : 0;
        if (!reader.IsWhole || group.Length != GroupId.Size) return null;
        return new ReplicantRecord
        {
            Key = key,
            Resource = resource,
            Group = GroupId.Read(group.Span),
            Operator = op,
            CreatedBy = createdBy,
            CreatedUnixMs = created,
            Moves = moves,
            Method = method,
            User = user,
            UserGroups = [.. userGroups],
            LocalIds = ids.ToImmutable(),
            Identities = sameness.ToImmutable(),
            IsTerminating = (flags & Ending) != 0,
            Earlier = earlier,
            Shares = shares,
            Version = changed,
        };
    }

    /// <summary>
    /// The key under which the table has it: <c>R</c>, the group, then the parts of the name, each followed by a zero byte.
    /// </summary>
    public static byte[] TableKey(GroupId group, ReplicantKey key)
    {
        var size = Encoding.UTF8.GetByteCount(key.Service) + Encoding.UTF8.GetByteCount(key.Collection)
            + Encoding.UTF8.GetByteCount(key.MetaId);
        var (bytes, at) = (new byte[1 + GroupId.Size + size + 3], 1 + GroupId.Size);
        bytes[0] = (byte)'R';
        group.Write(bytes.AsSpan(1));
        foreach (var part in (ReadOnlySpan<string>)[key.Service, key.Collection, key.MetaId])
            at += Encoding.UTF8.GetBytes(part, bytes.AsSpan(at)) + 1;
        return bytes;
    }
}

/// <summary>A replica of which its site still has to be rid, while a later replicant has its name.</summary>
/// <param name="CreatedBy">The operation that made it.</param>
/// <param name="LocalId">Its id at the site.</param>
/// <param name="Identity">What tells it from another thing of its name; empty when that is not known.</param>
public sealed record EarlierReplica(OperationId CreatedBy, string LocalId, string Identity)
{
    /// <summary>Whether it was deleted, and may still exist.</summary>
    public bool IsTerminating { get; init; }
}
