using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using Cheops.Agent.Membership;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Mesh;

namespace Cheops.Tests.Unit.Membership;

/// <summary>Sites of the tests, with keys of their own.</summary>
internal static class Known
{
    // A real one has a few bytes more or less each time. Keys are made of these bytes, and who is linked with whom depends on keys.
    private const int CertificateSize = 359;

    public static SiteAuthority[] Authorities { get; } = [.. Enumerable.Range(0, 5).Select(_ => SiteAuthority.Make())];

    private static readonly byte[] LinkKey = SiteAuthority.PublicKeyOf(SiteAuthority.NewKey());

    /// <summary>Learns as a site with the default settings does.</summary>
    public static MemberState Learn(this MemberState state, Catalog news) => state.Learn(news, SitePolicy.Open);

    public static SiteEntry Entry(int authority, string site, long number = 1, long joined = 1, params ImmutableArray<string> addresses) =>
        Since(authority, site, 0, number, joined, addresses);

    public static SiteEntry Since(
        int authority, string site, long since, long number = 1, long joined = 1,
        params ImmutableArray<string> addresses) => SiteEntry.Make(
        new SiteFacts
        {
            Site = site,
            Number = number,
            Joined = joined,
            AdmittedBy = "",
            Addresses = addresses,
            Authority = Authorities[authority].Certificate,
            LinkKey = LinkKey,
            Since = since,
        },
        Authorities[authority].Sign);

    /// <summary>One of thousands of sites: as large as others, signed by nobody.</summary>
    public static SiteEntry Cheap(int id, long number = 1, long joined = 0, params ImmutableArray<string> addresses)
    {
        var authority = new byte[CertificateSize];
        BinaryPrimitives.WriteInt32LittleEndian(authority, id);
        return SiteEntry.Make(
            new SiteFacts
            {
                Site = $"Site{id}",
                Number = number,
                Joined = joined > 0 ? joined : id,
                AdmittedBy = "Site1",
                Addresses = addresses,
                Authority = authority,

                // A real one is new in each run. It would change the digests, and with them the order in which news spread.
                LinkKey = new byte[LinkKey.Length],
                Start = "0123456789abcdef",
                Services = ImmutableDictionary<string, string>.Empty.Add("glance", "2.17").Add("nova", "2.96"),
            },
            static _ => new byte[71],
            Proof);
    }

    /// <summary>The next entry of one of <see cref="Cheap"/>.</summary>
    public static SiteEntry Changed(SiteFacts facts) =>
        SiteEntry.Make(facts with { Number = facts.Number + 1 }, static _ => new byte[71], Proof);

    /// <summary>Takes what <see cref="Cheap"/> made.</summary>
    public static string? Proof(SiteFacts facts, ReadOnlySpan<byte> content, ReadOnlySpan<byte> signature) =>
        Convert.ToHexStringLower(SHA256.HashData(facts.Authority.Span));
}
