using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Cheops.Agent.Transport;
using Cheops.Proto;
using Cheops.Proto.Links;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Membership.State;

/// <summary>What a site tells of itself.</summary>
internal sealed record SiteFacts
{
    /// <summary>Its name.</summary>
    public required string Site { get; init; }

    /// <summary>Grows with each entry of the site.</summary>
    public required long Number { get; init; }

    /// <summary>Its place in the order in which sites joined: later ones dial earlier ones. A site that moves goes to the end.</summary>
    public required long Joined { get; init; }

    /// <summary>Who admitted it; empty for the first site.</summary>
    public required string AdmittedBy { get; init; }

    /// <summary>Where others reach it, the best first, each <c>host:port</c>; none at a site that only dials.</summary>
    public required ImmutableArray<string> Addresses { get; init; }

    /// <summary>The certificate of its authority, in DER.</summary>
    public required ReadOnlyMemory<byte> Authority { get; init; }

    /// <summary>The public key for which others give it certificates, in DER.</summary>
    public required ReadOnlyMemory<byte> LinkKey { get; init; }

    /// <summary>The number of the start at which it tells this (<see cref="OwnStart"/>); empty before there were any.</summary>
    public string Start { get; init; } = "";

    /// <summary>Which invited sites it links with (<see cref="Admission"/>).</summary>
    public ReadOnlyMemory<byte> Admits { get; init; }

    /// <summary>The services that it offers, each with its version (<c>major.minor</c>, empty when unknown).</summary>
    public ImmutableDictionary<string, string> Services { get; init; } = ImmutableDictionary<string, string>.Empty;

    /// <summary>When it told this, in milliseconds since 1970; 0 before sites said so.</summary>
    public long At { get; init; }

    /// <summary>
    /// When it was let in, by the clock of who did, in milliseconds since 1970; 0 for the first site, and before sites said so.
    /// </summary>
    public long Since { get; init; }

    /// <summary>The site behind NAT that invited it; empty when it was the one that admitted it.</summary>
    public string InvitedBy { get; init; } = "";

    /// <summary>The place that it holds in the <see cref="Neighbourhood"/>, from 1; 0 for that of <see cref="Joined"/>.</summary>
    public int Place { get; init; }

    /// <summary>The sites with which it wants a lasting link, since they are near (<see cref="NearChoice"/>).</summary>
    public ReadOnlyMemory<byte> Near { get; init; }

    /// <summary>What its former key has signed (<see cref="State.Succession"/>); empty while it has its first one.</summary>
    public ReadOnlyMemory<byte> Succession { get; init; }

    /// <summary>Its <c>CHEOPS_ADMINS</c> (<see cref="Admission"/>); empty for the default.</summary>
    public ReadOnlyMemory<byte> Admins { get; init; }

    /// <summary>The sites whose invitation it does not honour: the first bytes of each key (<see cref="SiteEntry.MarkOf"/>).</summary>
    public ReadOnlyMemory<byte> Strangers { get; init; }

    /// <summary>What a site must know of it to share a group, so that no link is opened just to hear that.</summary>
    public GroupFacts ForGroups { get; init; } = GroupFacts.None;
}

/// <summary>The part of a site's status that its entry repeats. <see cref="Mesh.SiteStatus"/> says what each member means.</summary>
internal sealed record GroupFacts(byte EntryVersion, string SealingKey, string UserServices)
{
    /// <summary>Longest text in it.</summary>
    public const int TextLengthMax = 1024;

    /// <summary>Of a site that tells none.</summary>
    public static GroupFacts None { get; } = new(0, "", "");

    /// <summary>Of a site with this agent, whose key is not known. Changes with <c>&amp;~</c> are sealed for it once it is heard.</summary>
    public static GroupFacts WithoutKey { get; } = new(GroupEntry.Newest, "", "");

    /// <summary>Of a site with this agent.</summary>
    /// <remarks>A key without its site's setting would have credentials sealed for that site. So both are told, or neither.</remarks>
    public static GroupFacts Of(string sealingKey, string userServices) =>
        userServices.Length <= TextLengthMax ? new(GroupEntry.Newest, sealingKey, userServices) : WithoutKey;
}

/// <summary>
/// Who has signed what a site tells: the key of the authority (<see cref="SiteEntry.Key"/>), null when it was not that authority.
/// </summary>
internal delegate string? EntryProof(SiteFacts facts, ReadOnlySpan<byte> content, ReadOnlySpan<byte> signature);

/// <summary>
/// What a site tells of itself, signed by its authority. Its bytes pass unchanged through sites that know less of them. Thousands are held:
/// beside the bytes there is only what is looked at often.
/// </summary>
/// <remarks>
/// The bytes are content and signature (ECDSA P-256, SHA-256). The content is: version 1, name, number, order, admitted by, addresses,
/// authority (DER), link key (DER), start, admitted sites, services with their versions, time, time of joining, invited by, place, near
/// sites (4 bytes of each key), succession, and where there are any: admins (as the admitted sites), keys that it does not honour (8 bytes
/// of each), the version of entries that it reads (a byte), its shared key, its services with <c>CHEOPS_USERS</c>, its separate keys.
/// </remarks>
internal sealed class SiteEntry
{
    private const byte Version = 1;

    /// <summary>Longest address, with its port.</summary>
    public const int AddressLengthMax = 300;

    private readonly bool _admitsAll;
    private readonly bool _hasStrangers;

    private SiteEntry(SiteFacts facts, string key, ReadOnlyMemory<byte> written)
    {
        (Site, Key, Written, Number, Joined, IsReached, _admitsAll) =
            (facts.Site, key, written, facts.Number, facts.Joined, !facts.Addresses.IsEmpty, facts.Admits.IsEmpty);
        (Place, HasNear, IsSuccessor) = (facts.Place, !facts.Near.IsEmpty, !facts.Succession.IsEmpty);
        (Digest, _hasStrangers) = (DigestOf(written.Span), !facts.Strangers.IsEmpty);
    }

    /// <summary>What it tells; read anew each time.</summary>
    public SiteFacts Facts => ReadFacts(Written, out _, out _)!;

    /// <summary>The site's name.</summary>
    public string Site { get; }

    /// <summary>Who it is, whatever its name: the SHA-256 of its authority's public key, in lower-case hexadecimal digits.</summary>
    public string Key { get; }

    /// <summary>The entry with its signature.</summary>
    public ReadOnlyMemory<byte> Written { get; }

    /// <summary>Grows with each entry of the site.</summary>
    public long Number { get; }

    /// <summary>The site's place in the order in which sites joined.</summary>
    public long Joined { get; }

    /// <inheritdoc cref="SiteFacts.Place"/>
    public int Place { get; }

    /// <summary>Whether it wants links with near sites.</summary>
    public bool HasNear { get; }

    /// <summary>Whether it says that it had another key before.</summary>
    public bool IsSuccessor { get; }

    /// <summary>Whether others can dial it.</summary>
    public bool IsReached { get; }

    /// <summary>Tells this entry from others, older ones of the site among them.</summary>
    public long Digest { get; }

    /// <summary>Whether it links with an invited site.</summary>
    public bool Admits(string site) => _admitsAll || Admission.Takes(Facts.Admits.Span, site);

    /// <summary>Whether it says that it does not honour a site's invitation.</summary>
    public bool Refuses(SiteEntry other) => _hasStrangers && Facts.Strangers.Span.IndexOf(MarkOf(other)) >= 0;

    /// <summary>What stands for a site in <see cref="SiteFacts.Strangers"/>.</summary>
    public static byte[] MarkOf(SiteEntry site) => Convert.FromHexString(site.Key.AsSpan(0, 16));

    /// <summary>Makes an entry.</summary>
    /// <param name="facts">What it tells.</param>
    /// <param name="sign">Signs with the key of the authority.</param>
    /// <param name="proof">Who has signed; null for what the authority's certificate proves.</param>
    public static SiteEntry Make(SiteFacts facts, Func<byte[], byte[]> sign, EntryProof? proof = null)
    {
        var writer = new EntryWriter().Byte(Version).Text(facts.Site).Number(facts.Number).Number(facts.Joined).Text(facts.AdmittedBy)
            .Texts(facts.Addresses).Bytes(facts.Authority.Span).Bytes(facts.LinkKey.Span).Text(facts.Start).Bytes(facts.Admits.Span)
            .Small(facts.Services.Count);
        foreach (var (name, version) in facts.Services.OrderBy(one => one.Key, StringComparer.Ordinal)) writer.Text(name).Text(version);
        writer.Number(facts.At).Number(facts.Since).Text(facts.InvitedBy).Small(facts.Place).Bytes(facts.Near.Span)
            .Bytes(facts.Succession.Span);
        var tellsGroups = facts.ForGroups != GroupFacts.None;
        if (tellsGroups || !facts.Admins.IsEmpty || !facts.Strangers.IsEmpty) writer.Bytes(facts.Admins.Span).Bytes(facts.Strangers.Span);
        var keys = PublicKeys.Parse(facts.ForGroups.SealingKey);
        if (tellsGroups) writer.Byte(facts.ForGroups.EntryVersion).Text(keys.Shared).Text(facts.ForGroups.UserServices);
        if (keys.Separate.Length > 0) writer.Text(keys.Separate);
        var content = writer.Written.ToArray();
        return Read(new EntryWriter().Bytes(content).Bytes(sign(content)).Written.ToArray(), proof)
            ?? throw new ArgumentException("a site's entry that none would take", nameof(facts));
    }

    /// <summary>Reads an entry; null when it is none, or was not signed by the authority that it names.</summary>
    public static SiteEntry? Read(ReadOnlyMemory<byte> written, EntryProof? proof = null) =>
        ReadFacts(written, out var content, out var signature) is { } facts
            && (proof ?? KeyOf)(facts, content.Span, signature.Span) is { } key
            ? new SiteEntry(facts, key, written)
            : null;

    /// <summary><see cref="Digest"/> of an entry's bytes.</summary>
    public static long DigestOf(ReadOnlySpan<byte> written) => BinaryPrimitives.ReadInt64LittleEndian(SHA256.HashData(written));

    private static SiteFacts? ReadFacts(ReadOnlyMemory<byte> written, out ReadOnlyMemory<byte> content, out ReadOnlyMemory<byte> signature)
    {
        var outer = new EntryReader(written);
        (content, signature) = (outer.Bytes(Bounds.SiteEntrySizeMax), outer.Bytes(Bounds.SiteEntrySizeMax));
        if (!outer.IsWhole) return null;

        // What a newer version adds stands behind the rest.
        var reader = new EntryReader(content);
        var version = reader.Byte();
        var (site, number, joined, admittedBy) =
            (reader.Text(Bounds.SiteNameLengthMax), reader.Number(), reader.Number(), reader.Text(Bounds.SiteNameLengthMax));
        var addresses = reader.Texts(Bounds.SiteAddressesMax, AddressLengthMax);
        var (authority, linkKey) = (reader.Bytes(Bounds.SiteEntrySizeMax), reader.Bytes(Bounds.SiteEntrySizeMax));
        var (start, admits) = reader.IsWhole ? ("", default) : (reader.Text(64), reader.Bytes(Bounds.SiteEntrySizeMax));
        var services = ImmutableDictionary<string, string>.Empty;
        for (var left = reader.IsWhole ? 0 : reader.Count(Bounds.HeartbeatServicesMax); left > 0; left--)
            services = services.SetItem(reader.Text(Bounds.SiteNameLengthMax), reader.Text(128));
        var at = reader.IsWhole ? 0 : reader.Number();
        var since = reader.IsWhole ? 0 : reader.Number();
        var (invitedBy, place, near, succession) = reader.IsWhole
            ? ("", 0, default, default)
            : (reader.Text(Bounds.SiteNameLengthMax), reader.Small(), reader.Bytes(Bounds.SiteEntrySizeMax),
                reader.Bytes(Bounds.SiteEntrySizeMax));
        var admins = reader.IsWhole ? default : reader.Bytes(Bounds.SiteEntrySizeMax);
        var strangers = reader.IsWhole ? default : reader.Bytes(Bounds.SiteEntrySizeMax);
        var forGroups = ReadGroupFacts(ref reader);
        if (reader.Failed || version == 0 || !ScopeParser.IsName(site)
            || addresses.Any(address => HostPort.TryParse(address, out _) is not null))
            return null;
        return new SiteFacts
        {
            Site = site,
            Number = number,
            Joined = joined,
            AdmittedBy = admittedBy,
            Addresses = [.. addresses],
            Authority = authority,
            LinkKey = linkKey,
            Start = start,
            Admits = admits,
            Services = services,
            At = at,
            Since = since,
            InvitedBy = invitedBy,
            Place = place,
            Near = near,
            Succession = succession,
            Admins = admins,
            Strangers = strangers,
            ForGroups = forGroups,
        };
    }

    private static GroupFacts ReadGroupFacts(ref EntryReader reader)
    {
        if (reader.IsWhole) return GroupFacts.None;
        var (version, shared, services) = (reader.Byte(), reader.Text(GroupFacts.TextLengthMax), reader.Text(GroupFacts.TextLengthMax));
        return new(version, new PublicKeys(shared, reader.IsWhole ? "" : reader.Text(PublicKeys.SeparateLengthMax)).ToString(), services);
    }

    /// <summary>The key of an authority.</summary>
    public static string KeyOf(X509Certificate2 authority) =>
        Convert.ToHexStringLower(SHA256.HashData(authority.PublicKey.ExportSubjectPublicKeyInfo()));

    private static string? KeyOf(SiteFacts facts, ReadOnlySpan<byte> content, ReadOnlySpan<byte> signature)
    {
        try
        {
            using var certificate = X509CertificateLoader.LoadCertificate(facts.Authority.Span);
            using var key = certificate.GetECDsaPublicKey();
            return key is not null && key.VerifyData(content, signature, HashAlgorithmName.SHA256) && IsKey(facts.LinkKey.Span)
                ? KeyOf(certificate)
                : null;
        }
        catch (CryptographicException)
        {
            return null;
        }
    }

    private static bool IsKey(ReadOnlySpan<byte> key)
    {
        try
        {
            using var parsed = ECDsa.Create();
            parsed.ImportSubjectPublicKeyInfo(key, out var read);
            return read == key.Length;
        }
        catch (CryptographicException)
        {
            return false;
        }
    }

    /// <summary>
    /// Whether this site dials another one: who cannot be reached dials, else who joined later, so that sites that are there change little.
    /// </summary>
    public bool Dials(SiteEntry other) =>
        other.IsReached && (!IsReached || (Joined, Key).CompareTo((other.Joined, other.Key)) > 0);
}
