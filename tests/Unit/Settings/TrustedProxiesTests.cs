using System.Net;
using Cheops.Agent.Settings;

namespace Cheops.Tests.Unit.Settings;

public sealed class TrustedProxiesTests
{
    private static (AgentSettings? Settings, string Mistakes) Read(string? proxies, string? scopes = null, string scopesOf = "")
    {
        var variables = new Dictionary<string, string>
        {
            ["CHEOPS_SITE"] = "Site1",
            ["CHEOPS_SERVICES"] = "my-shop@127.0.1.1:18000=http://127.0.1.1:8000,crm@127.0.1.1:18001=http://127.0.1.1:8001",
        };
        if (proxies is not null) variables["CHEOPS_TRUSTED_PROXIES"] = proxies;
        if (scopes is not null) variables["CHEOPS_PATH_SCOPES" + scopesOf] = scopes;
        SettingsReader.TryRead(variables, out var settings, out var mistakes);
        return (settings, string.Join('\n', mistakes));
    }

    [Theory]
    [InlineData(null, "127.0.0.1 127.9.9.9 ::1 ::ffff:127.0.0.1", "192.0.2.1 ::2")]
    [InlineData("", "", "127.0.0.1 ::1")]
    [InlineData("10.1.2.3/8, 192.0.2.7", "10.255.0.1 192.0.2.7 ::ffff:10.0.0.1", "127.0.0.1 192.0.2.8 11.0.0.1")]
    [InlineData("2001:db8::/33,[::1]", "2001:db8:7fff::1 ::1", "2001:db8:8000::1 ::2")]
    [InlineData("0.0.0.0/0", "1.2.3.4", "::1")]
    [InlineData("172.16.0.0/12", "172.31.255.255", "172.32.0.0")]
    public void Addresses_and_networks_are_trusted(string? setting, string trusted, string others)
    {
        var proxies = Read(setting).Settings!.TrustedProxies;
        foreach (var address in trusted.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            Assert.True(proxies.Contains(IPAddress.Parse(address)), address);
        foreach (var address in others.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            Assert.False(proxies.Contains(IPAddress.Parse(address)), address);
    }

    [Theory]
    [InlineData("balancer.example")]
    [InlineData("10.0.0.0/33")]
    [InlineData("10.0.0.0/")]
    [InlineData("10.0/8")]
    [InlineData("10.0.0.1:80")]
    [InlineData("fe80::1%1")]
    public void What_is_none_is_named(string setting) =>
        Assert.Equal(
            $"CHEOPS_TRUSTED_PROXIES: '{setting}' is neither an address nor a network, such as 192.0.2.7, 10.0.0.0/8 or 2001:db8::/32",
            Read(setting).Mistakes);

    [Theory]
    [InlineData(null, "", true, true)]
    [InlineData("off", "", false, false)]
    [InlineData("OFF", "_MY_SHOP", false, true)]
    [InlineData("on", "_CRM", true, true)]
    public void The_paths_of_a_service_may_be_its_own(string? value, string suffix, bool shop, bool crm) =>
        Assert.Equal([shop, crm], Read(null, value, suffix).Settings!.Services.Select(service => service.TakesPathScopes));

    [Fact]
    public void What_is_neither_on_nor_off_is_named_once() =>
        Assert.StartsWith("CHEOPS_PATH_SCOPES: 'no' is neither on nor off;", Assert.Single(Read(null, "no").Mistakes.Split('\n')),
            StringComparison.Ordinal);
}
