using Cheops.Agent.Mesh;
using static Cheops.Tests.Unit.Membership.Signers;

namespace Cheops.Tests.Unit.Membership;

/// <summary>Which site may remove another.</summary>
[InSimulatedTime]
public sealed class RemovalRightTests
{
    private static readonly TimeSpan Gossip = TimeSpan.FromSeconds(12);

    private static readonly SitePolicy OnlyOfficeWrites = SitePolicy.ReadRules("*:Office=write");

    private static async Task<FewMembers> StartAsync(SitePolicy office, SitePolicy shop, SitePolicy other)
    {
        var sites = new FewMembers("Office", "Shop", "Other");
        (sites.Of("Office").Policy, sites.Of("Shop").Policy, sites.Of("Other").Policy) = (office, shop, other);
        await sites.StartAsync();
        await sites.PassAsync(Gossip);
        return sites;
    }

    [Fact]
    public async Task A_site_that_is_no_admin_removes_nobody_but_accepts_a_removal()
    {
        await using var sites = await StartAsync(Admins("Office"), Admins("Office"), SitePolicy.Open);
        foreach (var (name, isStolen) in new[] { ("Office", false), ("Office", true), ("Other", false) })
            Wording.AssertNames(sites["Shop"].WhyNotRemover(name, "", isStolen)!, "CHEOPS_ADMINS", "nothing was changed");
        Assert.NotNull(sites["Shop"].WhyNotRemover("Office", sites["Office"].State!.Own.Key[..8]));
        Assert.Null(sites["Office"].WhyNotRemover("Shop", ""));

        sites.Of("Shop").Policy = Admins("Nobody");
        await sites["Office"].RemoveAsync("Other", "");
        Assert.Equal("Office Other", sites["Shop"].State!.Names());
        Assert.Null(sites["Shop"].WhyNotRemover("Other", ""));
        Assert.NotNull(sites["Shop"].WhyNotRemover("Other", "", isStolen: true));
    }

    [Fact]
    public async Task A_third_site_with_the_defaults_gives_a_shop_no_right_over_its_admin()
    {
        await using var sites = await StartAsync(Admins("Office"), OnlyOfficeWrites, SitePolicy.Open);
        Assert.NotNull(sites["Shop"].WhyNotRemover("Office", ""));
        sites.Away.Add("Office");
        Assert.NotNull(sites["Shop"].WhyNotRemover("Office", ""));
    }

    [Fact]
    public async Task The_settings_of_a_stolen_site_do_not_keep_it_from_being_removed()
    {
        await using var sites = new FewMembers("Office", "Stolen");
        sites.Of("Stolen").Policy = Admins("Stolen");
        await sites.StartAsync();
        await sites.PassAsync(Gossip);
        Assert.NotNull(sites["Office"].WhyNotRemover("Stolen", ""));
        Assert.Null(sites["Office"].WhyNotRemover("Stolen", "", isStolen: true));
    }
}
