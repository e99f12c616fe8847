using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Cheops.Agent.Hosting;
using Cheops.Agent.Identity;
using Cheops.Agent.Membership;
using Cheops.Agent.Redirection;
using Cheops.Agent.Settings;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Cli.Backups;

/// <summary>What a site cannot get back from the others, and its file: a line with the version, the content, a SHA-256 of both.</summary>
/// <remarks>
/// The content is, in <c>EntryWriter</c>'s encoding: the site, the time, the settings' text, notes, the named files, the files of the data
/// directory and the own fields.
/// </remarks>
internal sealed record Backup
{
    /// <summary>Bytes of the largest file.</summary>
    public const int SizeMax = 1024 * 1024 * 1024;

    /// <summary>The file of the data directory with the site's key for credentials.</summary>
    public const string SealingKey = SiteSecrets.KeyName;

    private const int Version = 1;
    private const int TextSizeMax = 64 * 1024, CountMax = 1024 * 1024, FirstLineSizeMax = 64;

    public required string Site { get; init; }

    public required DateTimeOffset TakenAt { get; init; }

    /// <summary>The text of a settings file.</summary>
    public required string Settings { get; init; }

    /// <summary>The files that the settings name, by their paths as the settings have them.</summary>
    public Dictionary<string, ReadOnlyMemory<byte>> NamedFiles { get; init; } = [];

    /// <summary>Those of <see cref="DataFilesOf"/> that the site has.</summary>
    public Dictionary<string, ReadOnlyMemory<byte>> DataFiles { get; init; } = [];

    /// <inheritdoc cref="OnlyValues.Entries"/>
    public List<ReadOnlyMemory<byte>> OwnFields { get; init; } = [];

    /// <summary>What it lacks, for a person. Both commands print that.</summary>
    public string[] Notes { get; init; } = [];

    /// <summary>What every backup begins with.</summary>
    public static ReadOnlySpan<byte> Magic => "cheops backup "u8;

    /// <summary>The files of the data directory that no other site refills. A restore writes no others.</summary>
    public static string[] DataFilesOf(string site) =>
        [DataOwner.Name, KeptMembership.FileName, ProvenNames.FileName, SealingKey, FormerKeysFile.Name, "loans", "lent",
            RedirectMark.FileNameOf(site), HostName.FileName];

    public byte[] Write()
    {
        var writer = new EntryWriter().Append(Magic).Append(Encoding.ASCII.GetBytes($"{Version}\n"))
            .Text(Site).Number(TakenAt.ToUnixTimeSeconds()).Text(Settings).Texts(Notes);
        foreach (var files in (Dictionary<string, ReadOnlyMemory<byte>>[])[NamedFiles, DataFiles])
        {
            writer.Small(files.Count);
            foreach (var (name, content) in files) writer.Text(name).Bytes(content.Span);
        }

        writer.Small(OwnFields.Count);
        foreach (var entry in OwnFields) writer.Bytes(entry.Span);
        return [.. writer.Written.Span, .. SHA256.HashData(writer.Written.Span)];
    }

    /// <summary>The bytes of a backup's file. A wrong or damaged file is refused before it is held, unless it comes from a pipe.</summary>
    /// <inheritdoc cref="Read"/>
    public static ReadOnlyMemory<byte> Load(string path)
    {
        using var file = new FileStream(path, new FileStreamOptions { BufferSize = 0 });
        var start = WrittenFile.Read(file, FirstLineSizeMax);
        _ = ContentStartOf(start.Span);
        if (!file.CanSeek) return (byte[])[.. start.Span, .. WrittenFile.Read(file, SizeMax).Span];
        if (file.Length is < SHA256.HashSizeInBytes or > SizeMax || !HasChecksum(file)) throw Damaged();
        var whole = new byte[file.Length];
        file.Position = 0;
        file.ReadExactly(whole);
        return whole;
    }

    /// <exception cref="InvalidDataException">It is no whole backup of this version; the message follows the file's name.</exception>
    public static Backup Read(ReadOnlyMemory<byte> file)
    {
        var reader = new EntryReader(ContentOf(file));
        var (site, seconds) = (reader.Text(TextSizeMax), reader.Number());
        reader.Require(ScopeParser.IsName(site) && seconds >= 0 && seconds <= DateTimeOffset.MaxValue.ToUnixTimeSeconds());
        var backup = new Backup
        {
            Site = site,
            TakenAt = DateTimeOffset.FromUnixTimeSeconds(reader.Failed ? 0 : seconds),
            Settings = reader.Text(SizeMax),
            Notes = reader.Texts(CountMax, TextSizeMax),
            NamedFiles = ReadFiles(ref reader),
            DataFiles = ReadFiles(ref reader),
        };
        for (var left = reader.Count(CountMax); left > 0; left--) backup.OwnFields.Add(reader.Bytes(SizeMax));
        if (!reader.IsWhole) throw new InvalidDataException("is malformed; use another backup");
        return backup.DataFiles.Keys.Except(DataFilesOf(site)).FirstOrDefault() is { } stranger
            ? throw new InvalidDataException($"has the file '{stranger}', which no backup has. 'cheops backup' did not create it")
            : backup;
    }

    private static ReadOnlyMemory<byte> ContentOf(ReadOnlyMemory<byte> file)
    {
        var (start, end) = (ContentStartOf(file.Span), file.Length - SHA256.HashSizeInBytes);
        return end >= start && file.Span.EndsWith(SHA256.HashData(file.Span[..end])) ? file[start..end] : throw Damaged();
    }

    private static int ContentStartOf(ReadOnlySpan<byte> file)
    {
        if (!file.StartsWith(Magic)) throw new InvalidDataException("is not a file of 'cheops backup'");
        var (start, version) = (file.IndexOf((byte)'\n') + 1, 0);
        if (start > 0) _ = int.TryParse(file[Magic.Length..(start - 1)], NumberStyles.None, CultureInfo.InvariantCulture, out version);
        if (version > Version) throw new InvalidDataException($"is from a newer Cheops (format {version}). Install that version first");
        return version < 1 ? throw Damaged() : start;
    }

    private static bool HasChecksum(FileStream file)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var buffer = new byte[64 * 1024];
        file.Position = 0;
        for (var left = file.Length - SHA256.HashSizeInBytes; left > 0; left -= buffer.Length)
        {
            var piece = buffer.AsSpan(0, (int)Math.Min(left, buffer.Length));
            file.ReadExactly(piece);
            hash.AppendData(piece);
        }

        file.ReadExactly(buffer, 0, SHA256.HashSizeInBytes);
        return buffer.AsSpan().StartsWith(hash.GetHashAndReset());
    }

    private static InvalidDataException Damaged() =>
        new("is damaged or truncated: its checksum is wrong. Copy it again, or use another backup");

    private static Dictionary<string, ReadOnlyMemory<byte>> ReadFiles(ref EntryReader reader)
    {
        var files = new Dictionary<string, ReadOnlyMemory<byte>>();
        for (var left = reader.Count(CountMax); left > 0; left--)
        {
            var isNew = files.TryAdd(reader.Text(TextSizeMax), reader.Bytes(SizeMax));
            reader.Require(isNew);
        }

        return files;
    }
}
