using Cheops.Agent.Hosting;
using Cheops.Agent.Identity;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication;

/// <summary>An image at two sites, and requests that say where its data lie.</summary>
[InSimulatedTime]
public sealed class PlacesOfDataTests
{
    private const string Image = "/v2/images/abababab-abab-4bab-8bab-abababababab";
    private const string Json = "application/json";
    private const string Patch = "application/openstack-images-v2.1-json-patch";
    private const string AddLocation = """[{"op": "add", "path": "/locations/-", "value": {"url": "rbd:\/\/own/x"}}]""";

    [Theory]
    [InlineData("queued", "POST", "/locations", Json, """{"url": "rbd://own/x"}""", "422", "")]
    [InlineData("queued", "POST", "/locations", Json, """{"url": "https://own.example/x"}""", "200", "Site1 Site2")]
    [InlineData("queued", "PATCH", "", Patch, AddLocation, "422", "")]
    [InlineData("active", "PATCH", "", Patch, AddLocation, "200", "Site1")]
    [InlineData("queued", "PATCH", "", Patch, """[{"op": "add", "path": "/source", "value": "rbd://own/x"}]""", "200", "Site1 Site2")]
    [InlineData("active", "POST", "/import", Json, """{"method": {"name": "copy-image"}, "stores": ["own"]}""", "200", "Site1")]
    [InlineData("queued", "POST", "/import", Json, """{"method": {"name": "glance-direct"}, "stores": ["own"]}""", "200", "Site1")]
    [InlineData("queued", "PUT", "/file", "application/octet-stream", "data", "200", "Site1")]
    public async Task A_place_of_one_site_reaches_no_other_and_leaves_none_without_data(
        string state, string method, string below, string type, string body, string status, string told)
    {
        var directory = Directory.CreateTempSubdirectory("cheops-unit-");
        using var seal = CredentialSeal.Open(Path.Combine(directory.FullName, "key"));
        directory.Delete(recursive: true);
        string[] names = ["Site1", "Site2"];
        await using var sites = new SimulatedSites(BuiltInProfiles.Find("openstack")!, new MemoryBodyStore(), names);
        var image = $$"""{"id": "{{Image[^36..]}}", "status": "{{state}}"}""";
        foreach (var name in names) sites[name].Services["glance"] = _ => Task.FromResult<string?>(SimulatedSites.Answer(200, image));
        await sites.ReplicateAsync(1, seal);
        await sites.WithTimeAsync(sites["Site1"].AskAsync("glance", "POST", "/v2/images", "Scope: Site1 & Site2\r\n", image));

        var headers = $"Content-Type: {type}\r\n" + (method == "PUT" ? "x-image-meta-store: own\r\n" : "");
        var answer = await sites.WithTimeAsync(sites["Site1"].AskAsync("glance", method, Image + below, headers, body));

        Assert.Equal(status, answer.FirstLine.Split(' ')[1]);
        var knowing = names.Where(name => sites[name].Log.Any(one => one.Asked.ToString().Contains("own", StringComparison.Ordinal)));
        Assert.Equal(told, string.Join(' ', knowing));
        Assert.DoesNotContain(sites["Site2"].Log, one => one.Asked.Body.Contains("copy-image", StringComparison.Ordinal));
    }
}
