using Cheops.Agent.Hosting;
using Cheops.Agent.Settings;

namespace Cheops.Tests.Unit.Settings;

public class DefaultScopeTests
{
    [Theory]
    [InlineData("Site1 & Site2", "", "Site1 & Site2")]
    [InlineData("Site1 && Site2", "", "Site1 && Site2")]
    [InlineData("here &~ Site2", "", "here &~ Site2")]
    [InlineData("Site1&Site2, shop=here", "shop", "here")]
    [InlineData("shop-*=here & Site2, shop-a*=Site1 & Site3, shop-ab=here", "shop-ab", "here")]
    [InlineData("shop-*=here & Site2, shop-a*=Site1 & Site3, shop-ab=here", "shop-ac", "Site1 & Site3")]
    [InlineData("shop-*=here & Site2, shop-a*=Site1 & Site3, shop-ab=here", "shop-b", "here & Site2")]
    [InlineData("shop-*=here & Site2", "bank", null)]
    [InlineData("*=here & Site2", "bank", "here & Site2")]
    [InlineData("*=here & Site2", "", null)] // what is in no namespace
    public void The_most_specific_one_holds(string text, string place, string? expected) =>
        Assert.Equal(
            expected, DefaultScope.For(DefaultScope.Read(text, "Site1", Assert.Fail), place.Length == 0 ? [] : [place])?.Scope.ToString());

    [Theory]
    [InlineData("Site2", "'Site2' cannot be a default")]
    [InlineData("Site2 & Site3", "Join this site and others by &, such as 'Site1 & Site2', or write 'here'")]
    [InlineData("Site1 ; Site2", "cannot be a default")]
    [InlineData("Site1 && Site2 & Site3", "cannot be a default")]
    [InlineData("everywhere", "cannot be a default")]
    [InlineData("{glance: Site1, nova: Site2}", "cannot be a default")]
    [InlineData("shop=Site1 &", "'shop=Site1 &': ")]
    [InlineData("=here", "expected a namespace or project before =")]
    [InlineData("a*b=here", "expected a namespace or project before =")]
    [InlineData("here, Site1 & Site2", "there are two scopes for everything")]
    [InlineData("here,", "'': ")]
    public void Whatever_cannot_work_is_told_before_the_start(string text, string expected)
    {
        var variables = new Dictionary<string, string>
        {
            ["CHEOPS_SITE"] = "Site1",
            ["CHEOPS_SERVICES"] = "kube@127.0.0.1:16443=http://127.0.0.1:6443,shop@127.0.0.1:8080=http://127.0.0.1:8081",
            ["CHEOPS_DEFAULT_SCOPES_KUBE"] = text,
        };
        Assert.False(SettingsReader.TryRead(variables, out _, out var mistakes));
        var mistake = Assert.Single(mistakes).ToString();
        Assert.StartsWith("CHEOPS_DEFAULT_SCOPES_KUBE: ", mistake, StringComparison.Ordinal);
        Assert.Contains(expected, mistake, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("kubernetes", "kube", "a-*=here & Site2", null)]
    [InlineData(
        "openstack", "nova", "demo=here & Site2", "'demo': a request's project is looked up in keystone, which is not in CHEOPS_SERVICES")]
    [InlineData("openstack", "nova", "here & Site2", null)]
    [InlineData("rest", "shop", "here & Site2", "no profile describes the creates of shop; start one")]
    [InlineData("kubernetes", "kube", "here & Stie2",
        "'Stie2' is not in CHEOPS_PEERS: creates with this default are refused until a site of that name is linked; did you mean 'Site2'?")]
    public void What_a_service_cannot_have_is_told(string profile, string service, string text, string? expected)
    {
        var variables = new Dictionary<string, string>
        {
            ["CHEOPS_SITE"] = "Site1",
            ["CHEOPS_SERVICES"] = $"{service}@127.0.0.1:18080=http://127.0.0.1:8080",
            ["CHEOPS_PROFILES"] = profile,
            ["CHEOPS_PEERS"] = "Site2@127.0.2.1:7422",
            ["CHEOPS_DEFAULT_SCOPES"] = text,
        };
        Assert.True(SettingsReader.TryRead(variables, out var settings, out _));
        var told = ProfileLoader.CheckDefaultScopes(settings, ProfileLoader.Load(settings.Profiles, out _)).ToArray();
        if (expected is null) Assert.Empty(told);
        else Assert.Contains(expected, Assert.Single(told).ToString(), StringComparison.Ordinal);
    }
}
