using System.Collections.Immutable;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Membership.State;

/// <summary>The certificates that a site's authority gave another one to dial it, in DER.</summary>
/// <param name="By">The key of the site that gave them (<see cref="SiteEntry.Key"/>).</param>
/// <param name="Control">That of the control link.</param>
/// <param name="Bulk">That of the bulk link.</param>
internal sealed record GivenCertificates(string By, ReadOnlyMemory<byte> Control, ReadOnlyMemory<byte> Bulk)
{
    /// <summary>Writes them.</summary>
    public EntryWriter Write(EntryWriter writer) => writer.Text(By).Bytes(Control.Span).Bytes(Bulk.Span);

    /// <summary>Reads them.</summary>
    public static GivenCertificates Read(ref EntryReader reader) =>
        new(reader.Text(64), reader.Bytes(Bounds.SiteEntrySizeMax), reader.Bytes(Bounds.SiteEntrySizeMax));
}

/// <summary>
/// All that a site must not forget of its membership, kept as one text: after a crash there is this one, or the one before, never a
/// mixture. Whatever else there is, such as files for nats-server, is made from it.
/// </summary>
internal sealed record MemberState
{
    private const string Head = "cheops members 1\n";

    /// <summary>The private key of the site's authority, in DER.</summary>
    public required ReadOnlyMemory<byte> AuthorityKey { get; init; }

    /// <summary>The private key of the site's links, in DER.</summary>
    public required ReadOnlyMemory<byte> LinkKey { get; init; }

    /// <summary>The site's own entry.</summary>
    public required SiteEntry Own { get; init; }

    /// <summary>Where links of invited sites arrive, <c>address:port</c>.</summary>
    public required string Listen { get; init; }

    /// <summary>Addresses that the operator gave, before those that the machine has.</summary>
    public ImmutableArray<string> GivenAddresses { get; init; } = [];

    /// <summary>Addresses of the machine at which others do not reach it.</summary>
    public ImmutableArray<string> Unreached { get; init; } = [];

    /// <summary>What is known of all sites; this one is among them.</summary>
    public Catalog Catalog { get; init; } = Catalog.Empty;

    /// <summary>Certificates of sites that this one dials, by their key.</summary>
    public ImmutableDictionary<string, GivenCertificates> Certificates { get; init; } = ImmutableDictionary<string, GivenCertificates>.Empty;

    /// <summary>The invitations that this site gave.</summary>
    public ImmutableArray<Invitation> Invitations { get; init; } = [];

    /// <summary>The id of the invitation with which this site entered; empty for the first site.</summary>
    public string EnteredBy { get; init; } = "";

    /// <summary>The members beside this one.</summary>
    public IEnumerable<SiteEntry> Others => Catalog.Members.Where(one => one.Key != Own.Key);

    /// <summary>One member for each name but this site's own: of several the one that is linked.</summary>
    public IEnumerable<SiteEntry> OthersByName() =>
        Others.Where(one => !SiteNames.AreSame(one.Site, Own.Site)).OrderBy(Catalog.IsContested).DistinctBy(one => one.Site);

    /// <summary>The other member with a name: of several the one that is linked.</summary>
    public SiteEntry? Other(string site) => Others.Where(one => one.Site == site).OrderBy(Catalog.IsContested).FirstOrDefault();

    /// <summary>Whether links are wanted: an identity that was made for an invitation that let nobody in opens nothing.</summary>
    public bool IsUsed => EnteredBy.Length > 0 || !Invitations.IsEmpty || Others.Any();

    /// <summary>How this site was removed; null when it was not.</summary>
    public RemovedKey? Removal => Catalog.RemovalOf(Own.Key);

    /// <summary>
    /// What a key that is refused has to know: that it was removed; or whom this site links with, and who else has its name. Null for a key
    /// that is not known.
    /// </summary>
    public Catalog? WhyRefused(string key) => Catalog.RemovalOf(key) is { } removal ? Catalog.Empty.Without(removal)
        : Catalog.Of(key) is not { } entry ? null
        : Catalog.Members.Where(one => SiteNames.AreSame(one.Site, entry.Site)).Aggregate(Catalog.Empty.With(Own), (all, one) => all.With(one));

    /// <summary>
    /// Whether those who dial this site may not find it any more: an address that it has told was replaced by another one. Where the operator
    /// has given one, that leads here.
    /// </summary>
    /// <param name="now">The addresses that the machine has now.</param>
    public bool HasMoved(ImmutableArray<string> now) =>
        Own.Facts.Addresses is var told && told.Except(now).Any() && now.Except(told).Except(Unreached).Any() && !told.Intersect(GivenAddresses).Any()
        && Others.Any(other => other.IsReached && other.Dials(Own));

    /// <summary>With another entry of the site's own.</summary>
    public MemberState WithOwn(SiteEntry own) => this with { Own = own, Catalog = Catalog.With(own) };

    /// <summary>With what another site knows. A key that has a successor is removed, and what was given by keys that are removed is forgotten.</summary>
    public MemberState Learn(Catalog other)
    {
        var merged = Catalog.Merge(other);
        foreach (var entry in other.Members)
        {
            if (merged.FormerOf(entry) is { } former) merged = merged.Without(new RemovedKey(former.Key, former.Site, former.Site, entry.Facts.At));
        }

        return ReferenceEquals(merged, Catalog) ? this : this with
        {
            Catalog = merged,
            Certificates = Certificates.RemoveRange(Certificates.Keys.Where(key => merged.Of(key) is null)),
            Invitations = Invitations.Any(static one => one.EndedAt == 0) ? [.. Invitations.Select(one => one.EndedAt == 0 ? EndedBy(other, merged, one) : one)] : Invitations,
        };
    }

    // Who has come by another site's invitation needs no other one, and nobody else is to use it. Who is known already may be invited again.
    private Invitation EndedBy(Catalog news, Catalog merged, Invitation open) =>
        !open.IsForKnown && news.Members.FirstOrDefault(one => one.Site == open.Site && Catalog.Of(one.Key) is null && merged.Of(one.Key) is not null) is { } entered
            ? open with { UsedBy = entered.Key, EndedAt = Math.Max(1, entered.Facts.Since) }
            : open;

    /// <summary>Writes it.</summary>
    public string Write()
    {
        var writer = new EntryWriter().Bytes(AuthorityKey.Span).Bytes(LinkKey.Span).Bytes(Own.Written.Span).Text(Listen).Texts(GivenAddresses).Texts(Unreached).Text(EnteredBy);
        Catalog.Write(writer);
        writer.Small(Certificates.Count);
        foreach (var one in Certificates.Values.OrderBy(one => one.By, StringComparer.Ordinal)) one.Write(writer);
        writer.Small(Invitations.Length);
        foreach (var one in Invitations) writer.Text(one.Id).Text(one.Site).Number(one.Until).Text(one.UsedBy).Number(one.EndedAt);
        return Head + Convert.ToBase64String(writer.Written.Span) + "\n";
    }

    /// <summary>Reads it; null when the text is damaged, or of another version.</summary>
    public static MemberState? Read(string text)
    {
        if (!text.StartsWith(Head, StringComparison.Ordinal)) return null;
        var bytes = new byte[text.Length];
        if (!Convert.TryFromBase64String(text[Head.Length..].TrimEnd('\n'), bytes, out var length)) return null;
        var reader = new EntryReader(bytes.AsMemory(0, length));
        var (authorityKey, linkKey) = (reader.Bytes(Bounds.SiteEntrySizeMax), reader.Bytes(Bounds.SiteEntrySizeMax));
        var own = SiteEntry.Read(reader.Bytes(2 * Bounds.SiteEntrySizeMax));
        var (listen, given) = (reader.Text(SiteEntry.AddressLengthMax), reader.Texts(Bounds.SiteAddressesMax, SiteEntry.AddressLengthMax));
        var (unreached, enteredBy) = (reader.Texts(Bounds.SiteAddressesMax, SiteEntry.AddressLengthMax), reader.Text(32));
        var catalog = Catalog.Read(ref reader);
        var certificates = ImmutableDictionary.CreateBuilder<string, GivenCertificates>();
        for (var left = reader.Count(Bounds.MembersMax); left > 0; left--)
        {
            var one = GivenCertificates.Read(ref reader);
            certificates[one.By] = one;
        }

        var invitations = ImmutableArray.CreateBuilder<Invitation>();
        for (var left = reader.Count(Bounds.InvitationsMax); left > 0; left--)
            invitations.Add(new Invitation { Id = reader.Text(32), Site = reader.Text(Bounds.SiteNameLengthMax), Until = reader.Number(), UsedBy = reader.Text(64), EndedAt = reader.Number() });
        return !reader.IsWhole || own is null ? null : new MemberState
        {
            AuthorityKey = authorityKey,
            LinkKey = linkKey,
            Own = own,
            Listen = listen,
            GivenAddresses = [.. given],
            Unreached = [.. unreached],
            EnteredBy = enteredBy,
            Catalog = catalog,
            Certificates = certificates.ToImmutable(),
            Invitations = invitations.ToImmutable(),
        };
    }
}
