using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Spread.Mirrors;

/// <summary>The path and last state of a resource that lives at one site, which others keep since it was made for all of them.</summary>
/// <param name="Site">Where it lives.</param>
/// <param name="Path">Its path there, percent-encoded.</param>
internal sealed record Mirror(string Site, string Service, string Path)
{
    private const byte Version = 1;
    private const byte VersionWithCreator = 2;

    /// <summary>The other sites that are to know it; told to none of them.</summary>
    public ImmutableArray<string> Others { get; init; } = [];

    /// <summary>Grows with each change of what is known of it.</summary>
    public long Changed { get; init; }

    /// <summary>When it was heard last, in milliseconds since 1970.</summary>
    public long HeardUnixMs { get; init; }

    /// <summary>Whether it was deleted, and may be there for a while.</summary>
    public bool IsEnding { get; init; }

    /// <summary>Who may read <see cref="Text"/> (<see cref="MirrorReaders"/>).</summary>
    public string Readers { get; init; } = MirrorReaders.Nobody;

    /// <summary>What it was when it was heard last, in JSON; empty when that is not kept.</summary>
    public ReadOnlyMemory<byte> Text { get; init; }

    /// <summary>Its encoded <see cref="MirrorCreator"/>; empty for none. Like <see cref="Text"/>, it is kept on the disk alone.</summary>
    public ReadOnlyMemory<byte> Creator { get; init; }

    /// <summary>Its name among all that are known.</summary>
    public string Name { get; } =
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{Site}\n{Service}\n{Path}")).AsSpan(0, 16));

    /// <summary>The last part of its collection's path.</summary>
    public string Kind { get; } = Path.Split('/') is [.., var kind, _] ? kind : "";

    /// <summary>The last part of its path.</summary>
    public string Id => Path[(Path.LastIndexOf('/') + 1)..];

    /// <summary>Identifies the mirror in this state.</summary>
    public string State => string.Create(CultureInfo.InvariantCulture, $"{Name} {Changed}");

    /// <summary>Writes it.</summary>
    public ReadOnlyMemory<byte> Write()
    {
        var writer =
            new EntryWriter().Byte(Creator.IsEmpty ? Version : VersionWithCreator).Text(Site).Text(Service).Text(Path).Texts(Others)
            .Number(Changed).Number(HeardUnixMs).Byte(IsEnding ? (byte)1 : (byte)0).Text(Readers).Bytes(Text.Span);
        return (Creator.IsEmpty ? writer : writer.Bytes(Creator.Span)).Written;
    }

    /// <summary>Reads what <see cref="Write"/> wrote; null when it is none, or of a version that is not known.</summary>
    public static Mirror? Read(ReadOnlyMemory<byte> written)
    {
        var reader = new EntryReader(written);
        var version = reader.Byte();
        if (version is not (Version or VersionWithCreator)) return null;
        var mirror = new Mirror(reader.Text(Bounds.SiteNameLengthMax), reader.Text(Bounds.TargetSizeMax), reader.Text(Bounds.TargetSizeMax))
        {
            Others = [.. reader.Texts(Bounds.SiteCountMax, Bounds.SiteNameLengthMax)],
            Changed = reader.Number(),
            HeardUnixMs = reader.Number(),
            IsEnding = reader.Byte() != 0,
            Readers = reader.Text(Bounds.LocalIdSizeMax),
            Text = reader.Bytes(Bounds.MirrorTextSizeMax),
            Creator = version == VersionWithCreator ? reader.Bytes(Bounds.RecordedUserSizeMax) : default,
        };
        return reader.IsWhole ? mirror : null;
    }
}
