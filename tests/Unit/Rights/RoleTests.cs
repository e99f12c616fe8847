namespace Cheops.Tests.Unit.Rights;

/// <summary>Users who share the name <c>app</c>, and differ in their roles, as Vault's AppRoles do.</summary>
public sealed class RoleTests : TokenSites
{
    private const string Db = "Authorization: Bearer Site1.app~db\r\n";
    private const string Metrics = "Authorization: Bearer Site1.app~metrics\r\n";
    private const string OfDb = "Site1:app role=db all Authorization: Bearer Site2.db";

    [Fact]
    public async Task A_role_gets_no_other_roles_stand_in()
    {
        SetFile("Site2", OfDb);
        Has(await CreateAsync("Site2", Db), 201);
        Has(await SendAsync("Site2", $"GET {Tea}", user: Metrics), 403, "Site1:app role=metrics");
        Has(await SendAsync("Site2", $"GET {Tea}", user: $"{Metrics}Cheops-Role: db;\r\n"), 403, "Site1:app role=metrics");
        var withoutRole = "Authorization: Bearer Site1.app\r\nCheops-Role: db;\r\n";
        Has(await SendAsync("Site2", $"GET {Tea}", user: withoutRole), 403, "only lines for roles");
        Assert.Single(Got("Site2"));
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&&")]
    [InlineData("&~")]
    public async Task Each_change_is_repeated_by_its_roles_line_or_else_by_that_of_all(string replication)
    {
        SetFile("Site2", $"{OfDb}\nSite1:app Authorization: Bearer Site2.rest");
        Has(await CreateAsync($"Site1 {replication} Site2", Db), 201);
        await ArrivesAsync("Site2", 1);
        Has(await SendAsync("", $"PATCH {Tea}", "{'price':2}", $"{Metrics}Cheops-Role: db;\r\n"), 200);
        await ArrivesAsync("Site2", 2);
        Assert.Equal(
            ["POST Bearer Site2.db", "PATCH Bearer Site2.rest"],
            Got("Site2").Select(static asked => $"{asked.FirstLine.Split(' ')[0]} {asked.Field("Authorization")}")
                .Where(static sent => !sent.StartsWith("GET", StringComparison.Ordinal)));
        var warning = Assert.Single(Sites["Site2"].Warnings, static line => line.Contains("every role", StringComparison.Ordinal));
        Assert.Contains("Site1:app role=metrics", warning, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_write_that_another_site_carries_out_keeps_its_role()
    {
        SetFile("Site2", OfDb);
        SetFile("Site3", "Site1:app role=db all Authorization: Bearer Site3.db");
        Has(await CreateAsync("Site2 & Site3", Db), 201);
        await ArrivesAsync("Site2", 1);
        await ArrivesAsync("Site3", 1);
    }

    [Fact]
    public async Task A_role_that_is_no_name_does_not_fall_back_to_the_line_of_all()
    {
        Users("Site2", "Site1:app all");
        Has(await CreateAsync("Site2", $"Authorization: Bearer Site1.app~{new string('r', 300)}\r\n"), 403, "user.role");
        Assert.Empty(Got("Site2"));
    }
}
