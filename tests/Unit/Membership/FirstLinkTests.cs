using System.Collections.Immutable;
using Cheops.Agent.Membership;
using Cheops.Agent.Membership.State;

namespace Cheops.Tests.Unit.Membership;

/// <summary>
/// Site1 invites. In the square of eight, Site7 and Site8 are linked with each other and with Site3 to Site6, and not with Site1 and Site2.
/// </summary>
public sealed class FirstLinkTests
{
    private static readonly SiteEntry[] Sites = [.. Enumerable.Range(1, 8).Select(id => Known.Cheap(id, 1, id, $"10.0.0.{id}:7422"))];

    private static Catalog CatalogOf(string numbers) => numbers.Aggregate(Catalog.Empty, static (all, one) => all.With(Sites[one - '1']));

    private static ImmutableArray<GivenCertificates> CertificatesOf(string numbers) =>
        [.. numbers.Select(static one => new GivenCertificates(Sites[one - '1'].Key, default, default))];

    [Theory]
    [InlineData("a link with the inviting site is coming", 3, "123", "1", "123", "12", false)]
    [InlineData("a link with a neighbour is coming", 7, "1234567", "13", "12345678", "134", false)]
    [InlineData("the inviting site has other neighbours now", 7, "127", "1", "12345678", "13456", true)]
    [InlineData("its neighbours were down when it joined", 7, "1234567", "1", "1234567", "13", true)]
    [InlineData("it can dial only a neighbour that is down", 7, "1234567", "13", "1234567", "14", true)]
    [InlineData("only a later newcomer is up, which cannot dial it", 7, "12345678", "18", "12345678", "18", true)]
    [InlineData("its neighbours are all down", 7, "1234567", "1", "1234567", "1", false)]
    public void A_newcomer_joins_again_only_when_that_gives_it_a_link(
        string what, int own, string known, string held, string members, string up, bool joinsAgain)
    {
        var state = new MemberState
        {
            AuthorityKey = default,
            LinkKey = default,
            Listen = "",
            Own = Sites[own - 1],
            Catalog = CatalogOf(known),
            Certificates = CertificatesOf(held).ToImmutableDictionary(one => one.By),
        };
        var welcome = new Welcome(CatalogOf(members), CertificatesOf(up));
        Assert.True(joinsAgain == FirstLink.IsStranded(state, new Neighbourhood(state.Catalog, first: 2), welcome, Sites[0].Key), what);
    }
}
