using System.Collections.Immutable;
using Cheops.Agent.Api;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Replication;

namespace Cheops.Tests.Unit.Rights;

/// <summary>A user lacks one right that a request needs at one of its sites.</summary>
public sealed class UnequalRolesTests : GuardedSites
{
    private const string Change = """{"data":{"of":"now"}}""";

    private static readonly string Replicant = $"{ReplicationPaths.Replicants}/{Uri.EscapeDataString(Web)}";

    [Fact]
    public async Task A_change_that_another_site_refuses_fails_there_until_a_person_repairs()
    {
        await ShareAsync();
        (Rights[("Site1", "dev")], Rights[("Site2", "dev")]) = (All, "GET");
        Refuse("Site2", asked => MethodOf(asked) == "PATCH", """User \"dev\" cannot patch resource \"configmaps\" in API group \"\" """);

        var response = await KubeAsync("Site1", "dev", "PATCH", Web, Merge, Change);
        Assert.Equal((200, "Site1=applied; Site2=failed"), (StatusOf(response), response.Field("Cheops-Replicas")));
        Assert.Contains("Site2", response.Field("Warning"), StringComparison.Ordinal);
        await Sites.PassAsync(60_000);
        Assert.Equal(("now", "one"), (Clusters["Site1"].Of("web"), Clusters["Site2"].Of("web")));

        await Sites.SayAsync("Site1", $"{Replicant}/repair");
        await QuietAsync();
        Assert.Equal("now", Clusters["Site2"].Of("web"));
    }

    [Fact]
    public async Task A_copy_that_a_person_asks_for_has_the_values_of_a_user_without_rights_there()
    {
        await ShareAsync();
        Rights[("Site1", "dev")] = Rights[("Site2", "dev")] = All;
        await KubeAsync("Site1", "dev", "PATCH", Web, Merge, Change);
        await QuietAsync();

        var query = ImmutableDictionary<string, string>.Empty.Add("add", "Site3");
        var request = new ApiRequest(Proto.Http.HttpMethod.Post, $"{Replicant}/sites", query, MayChange: true);
        await Sites.WithTimeAsync(Sites["Site1"].Replication!.Api.AnswerAsync(request).AsTask());
        await QuietAsync();
        Assert.Equal("now", Clusters["Site3"].Of("web"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Another_site_deletes_the_items_of_a_collection_as_the_user(bool mayDeleteItems)
    {
        await ShareAsync();
        Clusters["Site2"].Replace("own", "one");
        Rights[("Site1", "dev")] = Rights[("Site2", "dev")] = All;
        Refuse("Site2", asked => !mayDeleteItems && asked.FirstLine.StartsWith($"DELETE {Web}", StringComparison.Ordinal));

        Assert.Equal(200, StatusOf(await KubeAsync("Site1", "dev", "DELETE", Maps)));
        await Sites.PassAsync(60_000);
        var left = (Clusters["Site1"].Of("web"), Clusters["Site2"].Of("web"), Clusters["Site2"].Of("own"));
        Assert.Equal((null, mayDeleteItems ? null : "one", "one"), left);
        var deletions = Got("Site2").Where(asked => MethodOf(asked) == "DELETE");
        Assert.Equal([$"dev {Web}"], deletions.Select(asked => $"{UserOf(asked)} {asked.FirstLine.Split(' ', '?')[1]}").Distinct());
    }

    [Theory]
    [InlineData("PATCH", All, null)]
    [InlineData("GET PATCH", "GET PATCH", null)]
    [InlineData("GET PATCH", "GET POST PATCH", "now")]
    public async Task A_copy_needs_the_read_here_and_the_create_there(string here, string there, string? copied)
    {
        (Rights[("Site1", "dev")], Rights[("Site2", "dev")]) = (here, there);
        Clusters["Site1"].Replace("web", "one");
        await KubeAsync("Site1", "dev", "PATCH", Web, Both + Merge, Change);
        await Sites.PassAsync(60_000);
        Assert.Equal(copied, Clusters["Site2"].Of("web"));
    }

    [Theory]
    [InlineData("", "", true)]
    [InlineData("Site1", "GET", false)]
    [InlineData("Site1", "PATCH", false)]
    [InlineData("Site2", "POST", false)]
    public async Task Deep_copies_a_secret_only_with_the_users_rights(string site, string refused, bool isCopied)
    {
        const string Secrets = "/api/v1/namespaces/a/secrets", Deployments = "/apis/apps/v1/namespaces/a/deployments";
        const string Deployment = """
            {"metadata":{"name":"web"},"spec":{"template":{"spec":{"volumes":[{"secret":{"secretName":"db"}}]}}}}
            """;
        Rights[("Site1", "dev")] = Rights[("Site2", "dev")] = All;
        Clusters["Site1"].Create(Secrets, """{"metadata":{"name":"db"},"data":{"of":"c2VzYW1l"}}""");
        if (!isCopied) Refuse(site, asked => asked.FirstLine.StartsWith($"{refused} {Secrets}", StringComparison.Ordinal));

        await KubeAsync("Site1", "dev", "POST", Deployments, "Scope: deep(Site1 & Site2)\r\n" + Json, Deployment);
        await Sites.PassAsync(60_000);
        Assert.Equal(isCopied, Clusters["Site2"][$"{Secrets}/db"] is not null);
    }

    private async Task ShareAsync()
    {
        await KubeAsync("Site1", "admin", "POST", Maps, Both + Json, ConfigMaps.Object("web", "one"));
        await QuietAsync();
    }

    // Only the user is refused, so a request that the agent sends as itself would succeed.
    private void Refuse(string site, Func<Asked, bool> isRefused, string message = "no")
    {
        var (serve, refusal) = (Sites[site].Services["kube"], SimulatedSites.Answer(403, $$"""{"message":"{{message}}"}""", Json));
        Sites[site].Services["kube"] =
            asked => UserOf(asked) == "dev" && isRefused(asked) ? Task.FromResult<string?>(refusal) : serve(asked);
    }
}
