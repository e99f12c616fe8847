namespace Cheops.Proto.Operations;

/// <summary>A site that was removed from the group is back: later operations wait for it again. The site itself proposes it.</summary>
/// <param name="Site">The site.</param>
/// <param name="KeepsReplicas">Whether it has the data with which it left. Otherwise it has no replica of anything.</param>
public sealed record ReturnedEntry(string Site, bool KeepsReplicas) : GroupEntry
{
    private protected override byte Tag => 32;

    /// <inheritdoc/>
    public override byte Needs => 4;

    private protected override void Write(EntryWriter writer) => writer.Text(Site).Byte(KeepsReplicas ? (byte)1 : (byte)0);

    private protected override bool IsValid => Site.Length > 0;
}

/// <summary>The part of a group's log during which a site was removed.</summary>
/// <param name="Site">The site.</param>
/// <param name="From">The index of the entry that removed it.</param>
/// <param name="Until">The index of the entry by which it came back.</param>
public sealed record Absence(string Site, long From, long Until)
{
    private const byte Version = 1;

    /// <summary>Encodes a group's absences, as its members' tables keep them.</summary>
    public static ReadOnlyMemory<byte> Encode(IReadOnlyCollection<Absence> absences)
    {
        var writer = new EntryWriter().Byte(Version).Small(absences.Count);
        foreach (var (site, from, until) in absences) writer.Text(site).Number(from).Number(until);
        return writer.Written;
    }

    /// <summary>Decodes them; null when they are malformed.</summary>
    public static IReadOnlyList<Absence>? Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new EntryReader(bytes);
        if (reader.Byte() != Version) return null;
        var absences = new List<Absence>();
        for (var left = reader.Count(Bounds.AbsencesKept); left > 0; left--)
            absences.Add(new Absence(reader.Text(Bounds.SiteNameLengthMax), reader.Number(), reader.Number()));
        return reader.IsWhole ? absences : null;
    }

    /// <summary>The key under which the table has them: <c>Y</c> and the group.</summary>
    public static byte[] TableKey(GroupId group)
    {
        var key = new byte[1 + GroupId.Size];
        key[0] = (byte)'Y';
        group.Write(key.AsSpan(1));
        return key;
    }
}
