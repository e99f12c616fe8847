using System.Net;
using Cheops.Agent.Membership;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Mesh;

namespace Cheops.Tests.Unit.Membership;

/// <summary>Makes the news that sites tell, honest ones and others, without agents around them.</summary>
internal static class Signers
{
    public static SitePolicy Admins(params string[] sites) => new() { Admins = sites };

    public static MemberState Machine(string site) => Joining.Found(site, new IPEndPoint(IPAddress.Loopback, 7422));

    public static Catalog All(params IEnumerable<Catalog> news) => news.Aggregate(Catalog.Unjudged, static (all, one) => all.Merge(one));

    public static Catalog Entry(this MemberState site) => Catalog.Unjudged.With(site.Own);

    public static MemberState Knowing(this MemberState site, params MemberState[] others) => site.Learn(All(others.Select(Entry)));

    public static string Names(this MemberState site) =>
        string.Join(' ', site.Others.Select(one => one.Site).Order(StringComparer.Ordinal));

    public static Deed Sign(this MemberState signer, DeedKind kind, MemberState about, long at = 1, params Catalog[] listed)
    {
        using var authority = SiteAuthority.Open(signer);
        string[] ids = [.. All(listed).Deeds.Select(one => one.Id)];
        return Deed.Make(kind, about.Own.Key, about.Own.Site, at, ids, authority.Key, authority.Sign);
    }

    public static Catalog Invites(this MemberState signer, MemberState newcomer, long at = 1) =>
        newcomer.Entry().With([signer.Sign(DeedKind.Invited, newcomer, at)]);

    public static Catalog Removes(this MemberState signer, MemberState gone, long at = 1, params Catalog[] listed) =>
        Mark(gone, signer.Own.Site, at).With([signer.Sign(DeedKind.Removed, gone, at, listed)]);

    /// <summary>A removal as released agents tell it.</summary>
    public static Catalog Mark(MemberState gone, string by, long at = 1) =>
        Catalog.Unjudged.Without(new RemovedKey(gone.Own.Key, gone.Own.Site, by, at));

    /// <summary>The same machine with another entry.</summary>
    public static MemberState Saying(this MemberState site, Func<SiteFacts, SiteFacts> change)
    {
        using var authority = SiteAuthority.Open(site);
        return site with { Own = SiteEntry.Make(change(site.Own.Facts with { Number = site.Own.Number + 1 }), authority.Sign) };
    }

    /// <summary>The same site with new keys.</summary>
    public static MemberState Renewed(this MemberState site)
    {
        using var former = SiteAuthority.Open(site);
        var key = SiteAuthority.PublicKeyOf(site.AuthorityKey);
        return Machine(site.Own.Site).Saying(facts => facts with { Succession = Succession.Make(facts, key, former.Sign) });
    }
}
