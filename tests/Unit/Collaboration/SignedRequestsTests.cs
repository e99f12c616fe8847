namespace Cheops.Tests.Unit.Collaboration;

/// <summary>Requests that are good only as they were sent. Site2 alone has the object.</summary>
[InSimulatedTime]
public sealed class SignedRequestsTests
{
    private const string Version4 = "Authorization: AWS4-HMAC-SHA256 Credential=k/20260101/us-east-1/s3/aws4_request, Signature=1\r\n";

    [Theory]
    [InlineData("Site2", "PUT", "/bucket/key", Version4, "200", "Site2")]
    [InlineData("Site1 ; Site2", "GET", "/bucket?list-type=2", Version4, "200", "Site1 Site2")]
    [InlineData("everywhere", "GET", "/bucket/key", Version4, "200", "Site1 Site2")]
    [InlineData("Site1 & Site2", "GET", "/bucket/a/b?X-Amz-Credential=k&X-Amz-Signature=1", "", "200", "Site1 Site2")]
    [InlineData("everywhere", "GET", "/", Version4, "422", "")]
    [InlineData("everywhere", "GET", "/bucket/?AWSAccessKeyId=k&Signature=1", "", "422", "")]
    [InlineData("everywhere", "POST", "/bucket/key?uploads", Version4, "422", "")]
    [InlineData("Site1 + Site2", "DELETE", "/bucket/key", "Authorization: AWS k:1\r\n", "422", "")]
    public async Task A_site_gets_it_as_it_was_sent_or_it_is_refused(
        string scope, string method, string target, string signature, string status, string asked)
    {
        string[] names = ["Site1", "Site2"];
        await using var sites = new SimulatedSites(names);
        foreach (var name in names)
            sites[name].Services["shop"] = _ => Task.FromResult<string?>(SimulatedSites.Answer(name == "Site2" ? 200 : 404, ""));
        if (scope.Contains('&', StringComparison.Ordinal)) await ReplicateAsync(sites);

        var answer = await sites.WithTimeAsync(sites["Site1"].AskAsync("shop", method, target, $"Scope: {scope}\r\n{signature}"));

        Assert.Equal(status, answer.FirstLine.Split(' ')[1]);
        Assert.Equal(asked, string.Join(' ', names.Where(name => sites[name].Log.Count > 0)));
        Assert.All(names.SelectMany(name => sites[name].Log), one => Assert.Equal($"{method} {target} HTTP/1.1", one.Asked.FirstLine));
        Assert.All(names.SelectMany(name => sites[name].Log), one => Assert.Equal(scope, one.Asked.Field("Scope")));
    }

    private static Task ReplicateAsync(SimulatedSites sites)
    {
        var directory = Directory.CreateTempSubdirectory("cheops-unit-");
        using var seal = Cheops.Agent.Identity.CredentialSeal.Open(Path.Combine(directory.FullName, "key"));
        directory.Delete(recursive: true);
        return sites.ReplicateAsync(1, seal);
    }
}
