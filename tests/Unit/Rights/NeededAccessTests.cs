using System.Text;
using Cheops.Agent.Hosting;
using Cheops.Agent.Planning;
using Cheops.Agent.Settings;

namespace Cheops.Tests.Unit.Rights;

/// <summary>Which targets a site may read that is allowed only to read, and how the settings' mistakes are told.</summary>
public sealed class NeededAccessTests
{
    [Theory]
    [InlineData("kube", "/api/v1/secrets", "credentials")]
    [InlineData("kube", "/api/v1/namespaces/a/secrets?watch=1", "credentials")]
    [InlineData("kube", "/api/v1/watch/secrets", "credentials")]
    [InlineData("kube", "/api/v1/watch/namespaces/a/secrets/db", "credentials")]
    [InlineData("kube", "/api/v1/namespaces/a/%73ecrets/db", "credentials")]
    [InlineData("kube", "/api/v1/namespaces/a%2Fsecrets%2Fdb", "credentials")]
    [InlineData("kube", "//api/./v1/namespaces/a//secrets/", "credentials")]
    [InlineData("kube", "/api/v1/namespaces//secrets", "credentials")]
    [InlineData("kube", "/api/v1/namespaces/a/pods/../secrets", "a path with '..'")]
    [InlineData("kube", "/api/v1/namespaces/a/services/https:web:443/proxy/", "a proxy")]
    [InlineData("kube", "/api/v1/namespaces/a/pods/p/%70roxy", "a proxy")]
    [InlineData("kube", "/apis/cluster.example/v1/clusters/c/proxy/version", "a proxy")]
    [InlineData("kube", "/api/v1/namespaces/secrets/configmaps/secrets", null)]
    [InlineData("kube", "/api/v1/namespaces/proxy/pods/proxy/log", null)]
    [InlineData("kube", "/apis/apps/v1/namespaces/a/deployments?labelSelector=secrets", null)]
    [InlineData("keystone", "/identity/v3/credentials.json", "credentials")]
    [InlineData("keystone", "/v3/users/7/credentials/OS-EC2", "credentials")]
    [InlineData("keystone", "/v3/users/7", null)]
    [InlineData("nova", "/v2.1/7f3a/servers/9/os-server-password", "credentials")]
    [InlineData("shop", "/v1/users/ann/Tokens;v=2", "credentials")]
    [InlineData("shop", "/v1/items/tea?a=1&_method=DELETE", "another method in the query")]
    [InlineData("shop", "/v1/items/secrets-of-tea", null)]
    public void A_target_is_no_read_in_any_spelling_of_a_credential_or_a_proxy(string service, string target, string? reason)
    {
        string[] names = ["kubernetes", "openstack", "rest"];
        var profiles = ProfileLoader.Combine([.. names.Select(name => BuiltInProfiles.Find(name)!)], out _);
        Assert.Equal(reason, profiles.For(service).WhyNoRead(Encoding.ASCII.GetBytes(target)));
    }

    [Theory]
    [InlineData("CHEOPS_ALLOW", "Site2", "is not SITE=write")]
    [InlineData("CHEOPS_ALLOW", "Site2=admin", "is not SITE=write")]
    [InlineData("CHEOPS_ALLOW", "Site2=read,", "is not SITE=write")]
    [InlineData("CHEOPS_ALLOW_SHOP", "*-edge=read", "is neither a site name nor")]
    [InlineData("CHEOPS_ALLOW", "a=read, a=write", "is named twice")]
    [InlineData("CHEOPS_ALLOW", "a..b=read", Wording.NotLinkable)]
    [InlineData("CHEOPS_ADMINS", "a,b.", Wording.NotLinkable)]
    [InlineData("CHEOPS_FOREIGN_USERS", "prefix", "is neither same nor prefixed")]
    [InlineData("CHEOPS_ADMINS", "Site1 Site2", "is not a valid site name")]
    public void A_mistake_in_a_setting_is_told_by_its_variable(string variable, string value, string message)
    {
        var variables = new Dictionary<string, string>
        {
            ["CHEOPS_SITE"] = "Site1",
            ["CHEOPS_SERVICES"] = "shop@127.0.0.1:1=http://127.0.0.1:2",
            [variable] = value,
        };
        Assert.False(SettingsReader.TryRead(variables, out _, out var mistakes));
        Assert.Equal(variable, Assert.Single(mistakes).Variable);
        Assert.Contains(message, mistakes[0].Message, StringComparison.Ordinal);
    }
}
