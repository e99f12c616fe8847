using System.Text.Json.Nodes;
using Cheops.Agent.Identity;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Settings;
using Cheops.Proto.Scopes;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Architecture;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Profiles;

namespace Cheops.Tests.Unit.Replication.Guards;

/// <summary>Each of the <see cref="GuardCases"/> with each operator, by a client's requests to two whole sites.</summary>
[InSimulatedTime]
public sealed class GuardTableTests : IAsyncLifetime
{
    // A fleet's author signs an edition after 2 s without a write.
    private const int FollowMs = 6_000;

    private static readonly string[] Names = ["Site1", "Site2"];

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private readonly SimulatedSites _sites = new(ProfileReaderTests.Read(TenantShop.Profile), new MemoryBodyStore(), Names);
    private readonly Dictionary<string, TenantShop> _shops = Names.ToDictionary(site => site, site => new TenantShop(site));
    private CredentialSeal _seal = null!;

    public static TheoryData<string, string> Cells()
    {
        var cells = new TheoryData<string, string>();
        foreach (var guard in GuardCases.All.Keys)
        {
            foreach (var column in Column.All) cells.Add(guard, column.Name);
        }

        return cells;
    }

    public async Task InitializeAsync()
    {
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        foreach (var (site, shop) in _shops)
        {
            _sites[site].Services["shop"] = shop.RespondAsync;
            _sites[site].Fleets = new InvitedSite(site, Names).Surroundings(_sites.Time);
            shop.Things["test/v1/items/tea"] = new() { ["name"] = "tea", ["count"] = 1, ["price"] = 99 };
        }

        await _sites.ReplicateAsync(1, _seal);
        _sites["Site1"].Fleets!.Labels.Sign(new Dictionary<string, Labels> { ["Site2"] = Labels.Parse("kind=shop")! });
    }

    public async Task DisposeAsync()
    {
        await _sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    [Fact]
    public void Each_policy_has_a_column() => Assert.Equal(
        Product.AgentTypes.Where(type => !type.IsAbstract && type.IsAssignableTo(typeof(OperatorPolicy)))
            .Select(type => type.Name).Order(),
        Column.All.Select(column => column.Policy.Name).Order());

    [Fact]
    public void Each_operator_has_a_column() => Assert.Equal(Enum.GetValues<ReplicationOperator>().Length, Column.All.Length);

    [Theory]
    [MemberData(nameof(Cells))]
    public async Task A_guard_holds(string guard, string of)
    {
        var (row, column) = (GuardCases.All[guard], Column.All.Single(one => one.Name == of));
        await ArrangeAsync(row, column);
        var before = Snapshot();

        var response = await SendAsync(row.At, row.Request, row.Scope ?? column.Scope, row.Header);
        await SimulatedTime.PassAsync(_sites.Time, FollowMs, 50);

        var expected = row.For(column);
        var says = expected.Says is null
            ? response.Field("Warning") is null
            : $"{response}".Replace("\\u0027", "'", StringComparison.Ordinal).Contains(expected.Says, StringComparison.Ordinal);
        var seen = (response.FirstLine.Split(' ')[1], ChangesSince(before));
        Assert.All(Names, site => Assert.Empty(_sites[site].Errors));
        Assert.True(says && seen == ($"{expected.Status}", expected.Changes), $"{seen}: {response.Field("Warning")} {response.Content}");
        if (!row.HasTwin) return;

        // The replicant has outlived the write.
        before = Snapshot();
        await SendAsync("Site1", """PATCH /v1/items/tea {"price":5}""", column == Column.Fleet ? column.Scope : "", row.GivenHeader);
        await SimulatedTime.PassAsync(_sites.Time, FollowMs, 50);
        Assert.Matches("^Site1 ~(prod)?/v1/items/tea, Site2 ~(prod)?/v1/items/tea$", ChangesSince(before));
    }

    [Fact]
    public async Task A_forwarded_write_spares_the_users_own_resource_at_the_other_site()
    {
        const string Key = """POST /v1/keys {"name":"main"}""", Ann = "Authorization: Bearer ann", Bob = "Authorization: Bearer bob";
        await SendAsync("Site1", Key, "Site1 & Site2", Ann);
        foreach (var site in Names) await SendAsync(site, Key, "here", Bob);

        // Site1 is stuck on a change of the replicant, so it forwards the next write of that path.
        _sites["Site1"].Services["shop"] = asked => asked.FirstLine.StartsWith("PATCH", StringComparison.Ordinal)
            ? Task.FromResult<string?>(SimulatedSites.Answer(503, "{}"))
            : _shops["Site1"].RespondAsync(asked);
        await SendAsync("Site2", """PATCH /v1/keys/main {"price":5}""", "", Ann);
        var before = Snapshot();
        var response = await SendAsync("Site1", "DELETE /v1/keys/main", "", Bob);
        Assert.Equal("", ChangesSince(before));
        Assert.Contains("was forwarded to Site2", response.Content, StringComparison.Ordinal);

        _sites["Site1"].Services["shop"] = _shops["Site1"].RespondAsync;
        await _sites.UntilAsync("Site1 has the change", () => _shops["Site1"].Things["ann/v1/keys/main"].ContainsKey("price"));
        await SimulatedTime.PassAsync(_sites.Time, 1_000, 50);
        before = Snapshot();
        await SendAsync("Site1", "DELETE /v1/keys/main", "", Bob);
        Assert.Equal("Site1 -bob/v1/keys/main", ChangesSince(before));
    }

    private async Task ArrangeAsync(GuardCase row, Column column)
    {
        var given = await SendAsync("Site1", row.Given, column.Scope, row.GivenHeader);
        Assert.True(given.FirstLine.Contains(" 20", StringComparison.Ordinal), $"{given}");
        await _sites.UntilAsync("both sites have the resource", () => _shops.Values.All(shop => shop.Things.Count == 2));
        await SimulatedTime.PassAsync(_sites.Time, 1_000, 50);
        foreach (var things in _shops.Values.Select(shop => shop.Things).Where(_ => row.HasTwin))
            things["test/v1/items/tea"] = things.Single(thing => thing.Key != "test/v1/items/tea").Value.DeepClone().AsObject();
        if (row.Own.Split(' ', 3) is [var method, var target, var body])
            await _shops["Site1"].RespondAsync(new($"{method} {target} HTTP/1.1\r\n{row.Header}\r\n", body));
        if (row.HasDefaultScope) _sites["Site1"].DefaultScopes = DefaultScope.Read(column.Scope, "Site1", static _ => { });
    }

    private Task<Asked> SendAsync(string site, string request, string scope, string header = "")
    {
        var parts = request.Split(' ', 3);
        string[] lines = [header, scope.Length > 0 ? $"Scope: {scope}" : "", parts.Length > 2 ? "Content-Type: application/json" : ""];
        var headers = string.Concat(lines.Where(line => line.Length > 0).Select(line => $"{line}\r\n"));
        return _sites.WithTimeAsync(_sites[site].AskAsync("shop", parts[0], parts[1], headers, parts.ElementAtOrDefault(2) ?? ""));
    }

    private Dictionary<(string Site, string Path), JsonNode> Snapshot() => (
        from site in Names
        from thing in _shops[site].Things
        select KeyValuePair.Create((site, thing.Key), thing.Value.DeepClone())).ToDictionary();

    private string ChangesSince(Dictionary<(string Site, string Path), JsonNode> before)
    {
        var after = Snapshot();
        return string.Join(", ",
            from key in before.Keys.Union(after.Keys).Order()
            let change = !before.ContainsKey(key) ? '+' : !after.ContainsKey(key) ? '-' : '~'
            where change != '~' || !JsonNode.DeepEquals(before[key], after[key])
            select $"{key.Site} {change}{key.Path}");
    }
}
