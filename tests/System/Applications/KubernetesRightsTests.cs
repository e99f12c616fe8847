using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Applications;

/// <summary>Users and sites get what each cluster's own RBAC gives them.</summary>
public sealed partial class KubernetesReplicationTests
{
    private async Task DirectAsync(int site, string command) =>
        (await sites.RunAsync(site, "admin", "direct", command.Split(' '))).Succeeded();

    // In a namespace of the test's own, so that no other test's user gains a right.
    private async Task GrantAsync(int site, string space, string subject, string verbs)
    {
        var name = verbs.Replace(',', '-');
        await DirectAsync(site, $"create role {name} --verb={verbs} --resource=secrets -n {space}");
        await DirectAsync(site, $"create rolebinding {name} --role={name} --user={subject} -n {space}");
        string[] question = ["auth", "can-i", verbs.Split(',')[0], "secrets", "-n", space, "--as", subject];
        await Poll.UntilAsync("the role holds", async () => (await sites.RunAsync(site, "admin", "direct", question)).ExitCode == 0);
    }

    private async Task<string?> LabelAsync(int site, string space) =>
        await sites.RunAsync(site, "admin", "direct", "get", "secret", "db", "-n", space, "-o", "jsonpath={.metadata.labels.by}")
            is { ExitCode: 0 } ran ? ran.Output : null;

    [Fact]
    public async Task ATenantTiesAndSeesOnlyWhatItsRolesAllowAndANarrowRoleChangesAllReplicas()
    {
        const string Space = "tenants";
        string[] label = ["patch", "secret", "db", "-n", Space, "--as=tenant", "-p", """{"metadata":{"labels":{"by":"tenant"}}}"""];
        foreach (var site in (int[])[1, 2])
        {
            await DirectAsync(site, $"create namespace {Space}");
            await DirectAsync(site, $"create secret generic db --from-literal=password=sesame -n {Space}");
        }

        var manifest = $$$"""{"apiVersion":"v1","kind":"Secret","metadata":{"name":"db","namespace":"{{{Space}}}"}}""";
        var shown = await sites.RunWithAsync(manifest, 1, "admin", Both, "apply", "--dry-run=client", "-ojson", "-f-", "--as=tenant");
        Assert.True(shown.ExitCode != 0 && !shown.All.Contains("c2VzYW1l", StringComparison.Ordinal), shown.All);

        await GrantAsync(1, Space, "tenant", "get");
        await GrantAsync(2, Space, "tenant", "get");
        Assert.Contains("cannot patch", (await sites.RunAsync(1, "admin", Both, label)).Error, StringComparison.Ordinal);
        await GrantAsync(1, Space, "tenant", "patch");
        Assert.Matches(@"Site2 .*own db\b", (await sites.RunAsync(1, "admin", Both, label)).Error);
        Assert.DoesNotContain($"/{Space}/", (await sites.Mesh[1].CheopsAsync("replicants")).Output, StringComparison.Ordinal);
        Assert.Equal(("", ""), (await LabelAsync(1, Space), await LabelAsync(2, Space)));

        await GrantAsync(2, Space, "tenant", "patch");
        (await sites.RunAsync(1, "admin", Both, label)).Succeeded();
        await Poll.UntilAsync("Site2 follows", async () => await LabelAsync(2, Space) == "tenant", more: () => Told);

        // A follower reads its replica before a PUT, which this role may not.
        await GrantAsync(1, Space, "writer", "update");
        await GrantAsync(2, Space, "writer", "update");
        var whole = manifest.Replace("\"db\"", "\"db\",\"labels\":{\"by\":\"writer\"}", StringComparison.Ordinal);
        var path = $"/api/v1/namespaces/{Space}/secrets/db";
        (await sites.RunWithAsync(whole, 1, "admin", "", "replace", "--raw", path, "-f-", "--as=writer")).Succeeded();
        await Poll.UntilAsync("Site2 follows", async () => await LabelAsync(2, Space) == "writer", more: () => Told);
        await QuietAsync();
    }

    [Fact]
    public async Task WithPrefixedUsersTheOtherSitesAdministratorHasWhatThisSiteBinds()
    {
        const string Space = "foreign", Variable = "CHEOPS_FOREIGN_USERS";
        foreach (var site in (int[])[1, 2]) await DirectAsync(site, $"create namespace {Space}");
        string[] create = ["create", "secret", "generic", "db", "-n", Space];
        sites.Mesh[1].Reload(Variable, "prefixed");
        try
        {
            Ran refused = null!;
            await Poll.UntilAsync(
                "the reload holds", async () => (refused = await sites.RunAsync(2, "admin", "/@Site1", "get", "secrets")).ExitCode != 0);
            var user = refused.Error.Split('"').First(word => word.StartsWith("cheops:Site2:", StringComparison.Ordinal));
            Assert.Contains(user, (await sites.RunAsync(2, "admin", Both, create)).Error, StringComparison.Ordinal);
            Assert.Equal((null, null), (await LabelAsync(1, Space), await LabelAsync(2, Space)));

            await GrantAsync(1, Space, user, "create,patch");
            (await sites.RunAsync(2, "admin", Both, create)).Succeeded();
            (await sites.RunAsync(2, "admin", "", "label", "secret", "db", "by=other", "-n", Space)).Succeeded();
            await Poll.UntilAsync("Site1 follows", async () => await LabelAsync(1, Space) == "other", more: () => Told);
            (await sites.RunAsync(1, "admin", "", "delete", "secret", "db", "-n", Space)).Succeeded();
            await QuietAsync();
        }
        finally
        {
            sites.Mesh[1].Reload(Variable, null);
            await Poll.UntilAsync(
                "the reload holds", async () => (await sites.RunAsync(2, "admin", "/@Site1", "get", "secrets")).ExitCode == 0);
        }
    }

    [Fact]
    public async Task EachSitesRolesDecideWhatIsKnownThereAndWhatFollows()
    {
        const string Space = "makers", Plus = "/@Site1+Site2";
        foreach (var site in (int[])[1, 2]) await DirectAsync(site, $"create namespace {Space}");
        await GrantAsync(1, Space, "maker", "create,delete,update");
        Assert.Contains("where you may not create it", (await AsMakerAsync(1, Plus, "create", "secret", "generic", "planted")).Error);
        Assert.Contains("NotFound", (await sites.RunAsync(2, "admin", "", "get", "secret", "planted", "-n", Space)).Error);

        (await sites.RunAsync(1, "admin", Both, "create", "secret", "generic", "both", "-n", Space)).Succeeded();
        await QuietAsync();
        var (whole, path) = ("""{"metadata":{"name":"both","labels":{"by":"maker"}}}""", $"/api/v1/namespaces/{Space}/secrets/both");
        (await sites.RunWithAsync(whole, 1, "admin", "", "replace", "--raw", path, "-f-", "--as=maker")).Succeeded();
        var failed = "";
        await Poll.UntilAsync(
            "it fails", async () => (failed = (await sites.Mesh[2].CheopsAsync("operations")).Output).Contains("=failed"));
        Assert.Contains("cannot update", failed);

        await GrantAsync(2, Space, "maker", "create,delete,update");
        (await sites.RunAsync(1, "admin", "", "delete", "secret", "both", "-n", Space)).Succeeded();
        var made = await AsMakerAsync(1, Plus, "create", "secret", "generic", "db");
        Assert.Matches(@"^Warning: .* secrets .*only at Site1, .*\n$", made.Error);
        await AsMakerAsync(2, "", "delete", "secret", "db", "--wait=false");
        Assert.Null(await LabelAsync(1, Space));
        (await sites.RunAsync(1, "admin", "", "delete", "secret", "planted", "db", "--ignore-not-found", "-n", Space)).Succeeded();
        await QuietAsync();

        async Task<Ran> AsMakerAsync(int site, string scope, params string[] words) =>
            (await sites.RunAsync(site, "admin", scope, [.. words, "-n", Space, "--as=maker"])).Succeeded();
    }
}
