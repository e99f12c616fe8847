namespace Cheops.Tests.Unit.Replication.Runs;

/// <summary>A namespace that a site had before stays its own until a person there confirms it.</summary>
public sealed class OwnContainerTests : JobSites
{
    private const string Shop = $"{Namespaces}/a";
    private const string Theirs = $"{Maps}/theirs";
    private const string Differing = ",'spec':{'tier':'gold'}";
    private const string Told = "Site2 had a before";

    // Returns what the user or the operator is told.
    private async Task<string> AdoptAsync(string how, string symbol = "&")
    {
        Scope = $"Site1 {symbol} Site2";
        Second.Add(Shop);
        Second.Add(Theirs);
        await Sites.PassAsync(1500);
        if (how is "change" or "add-site") First.Create(Namespaces, """{"metadata":{"name":"a"},"spec":{"tier":"gold"}}""");
        if (how == "move")
        {
            Scope = "Site1 & Site3";
            await CreateAsync(Namespaces, "a", Differing);
            Scope = "";
        }

        if (how == "create while away")
        {
            // A group is founded only while its sites are up.
            await CreateAsync($"{Namespaces}/b/configmaps", "first");
            await DeleteAsync($"{Namespaces}/b/configmaps/first");
        }

        CutSecond(how == "create while away");
        var told = how switch
        {
            "change" => await SetAsync(Shop, "1"),
            "add-site" or "move" => (await AddAsync(Shop, "Site2")).Told,
            "create equal" => await CreateAsync(Namespaces, "a"),
            _ => await CreateAsync(Namespaces, "a", Differing),
        };
        CutSecond(false);
        await SettleAsync();
        return told;
    }

    private Task ConfirmAsync() => SucceedsAsync(CommandAsync($"{Uri.EscapeDataString(Shop)}/confirm", site: "Site2"));

    [Theory]
    [InlineData("create", "&")]
    [InlineData("create equal", "&")]
    [InlineData("create", "&&")]
    [InlineData("create", "&~")]
    [InlineData("create while away", "&")]
    [InlineData("change", "&")]
    [InlineData("change", "&~")]
    [InlineData("add-site", "&")]
    public async Task What_is_put_into_it_replicates_and_its_deletion_takes_only_that(string how, string symbol)
    {
        var told = await AdoptAsync(how, symbol);
        if (how != "create while away" && (how, symbol) != ("create", "&~")) Assert.Contains(Told, told, StringComparison.Ordinal);
        TakeWritesOfSecond();
        Assert.Contains(Told, await CreateAsync(Maps, "web"), StringComparison.Ordinal);
        await SetAsync(Shop, "2");
        await SettleAsync();
        Assert.Equal("POST configmaps/web", TakeWritesOfSecond());

        Assert.Contains(Told, await DeleteAsync(Shop), StringComparison.Ordinal);
        await SettleAsync();
        Assert.Equal("DELETE configmaps/web", TakeWritesOfSecond());
        Assert.Null(First[Shop]);
        await SettleAsync();
        Assert.Equal((0, 0), (await ReplicantsAtAsync("Site1"), await ReplicantsAtAsync("Site2")));
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task A_confirmation_outlasts_a_crash_and_makes_it_a_replica(string symbol)
    {
        await AdoptAsync("create", symbol);
        await ConfirmAsync();
        await CrashAsync("Site2");
        await StartAsync("Site2");
        await SettleAsync();
        Assert.DoesNotContain(Told, await CreateAsync(Maps, "web"), StringComparison.Ordinal);
        await DeleteAsync(Shop);
        await SettleAsync();
        Assert.Null(Second[Shop]);
    }

    [Fact]
    public async Task Neither_a_crash_nor_a_repair_nor_a_scoped_deletion_at_that_site_confirms_it()
    {
        await AdoptAsync("create");
        await CrashAsync("Site2");
        await StartAsync("Site2");
        await SetAsync(Shop, "2");
        await FailsAsync(RepairAsync(Shop), "Site2");
        await DeleteAsync(Shop, "Site2");
        await SettleAsync();
        Assert.Null(First[Shop]);
        Assert.Null(Second[Shop]!["data"]);
        Assert.NotNull(Second[Theirs]);
    }

    [Fact]
    public async Task A_replicant_that_gets_another_site_leaves_what_that_had()
    {
        Assert.Contains(Told, await AdoptAsync("move"), StringComparison.Ordinal);
        await DeleteAsync(Shop);
        await SettleAsync();
        Assert.Null(Second[Shop]!["spec"]);
        Assert.NotNull(Second[Theirs]);
    }

    [Fact]
    public async Task Without_a_scope_the_site_deletes_its_own_alone()
    {
        await AdoptAsync("create");
        Scope = "";
        Assert.Contains("executed at Site2 alone", await DeleteAsync(Shop, "Site2"), StringComparison.Ordinal);
        await SettleAsync();
        Assert.Null(Second[Shop]);
        Assert.NotNull(First[Shop]);
    }

    [Fact]
    public async Task A_site_that_leaves_keeps_it_even_if_its_replica_is_to_be_deleted()
    {
        await AdoptAsync("create");
        await CreateAsync(Maps, "web");
        await CommandAsync($"{Uri.EscapeDataString(Shop)}/sites", "remove=Site2&replica=delete");
        await SettleAsync();
        Assert.NotNull(Second[Theirs]);
    }

    [Fact]
    public async Task One_that_the_create_has_made_is_a_replica_at_once()
    {
        Assert.DoesNotContain("Warning", await CreateAsync(Namespaces, "a"), StringComparison.Ordinal);
        await DeleteAsync(Shop);
        await SettleAsync();
        Assert.Equal("POST namespaces/a, DELETE namespaces/a", TakeWritesOfSecond());
    }
}
