using Cheops.Agent.Hosting;
using Cheops.Agent.Replication.Consensus.Groups;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Store.Log;
using Cheops.Tests.Unit.Collaboration;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication.Merging;

/// <summary>Damaged logs, unreadable groups, exceptions in changes, and requests beyond a limit.</summary>
public sealed class DamageTests : MergingSites
{
    private const string Other = "/v1/things/b";

    private SimulatedSites.Site Site1 => Sites["Site1"];

    private IEnumerable<string> Incidents => Names.SelectMany(name => Sites[name].Incidents.All.Select(one => $"{name}: {one.Summary}"));

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public async Task Creates_behind_the_damage_reach_the_other_sites(int damaged)
    {
        await CutWithAsync("{'n':0}");
        var before = (await RecordsOfSite1Async()).Count;
        for (var n = 1; n <= 4; n++) await SendAsync(1, "PUT", $"{{'n':{n}}}", $"{Item}{n}");
        await SendAsync(1, "PATCH", "{'n':30}", $"{Item}3");
        await SendAsync(1, "DELETE", path: $"{Item}4");
        await RestartDamagedAsync(before + damaged - 1);
        Assert.Contains($"{Item}3", Assert.Single(Incidents), StringComparison.Ordinal);

        await LinkAsync();
        await Sites.PassAsync(15_000);
        foreach (var name in Names)
        {
            Assert.Equal("a=0 a1=1 a2=2 a3=30", Describe(name));
            Assert.Empty(await ConflictsAsync(name));
        }

        await SendAsync(2, "PATCH", "{'n':31}", $"{Item}3");
        await LinkAsync();
        Assert.Equal("a=0 a1=1 a2=2 a3=31", Describe("Site1"));
    }

    [Fact]
    public async Task A_create_behind_the_damage_that_others_have_got_and_deleted_stays_deleted()
    {
        await SendAsync(1, "PUT", "{'n':0}");
        await LinkAsync();
        var before = (await RecordsOfSite1Async()).Count;
        await SendAsync(1, "PUT", "{'n':1}", Other);
        await LinkAsync();
        Cut();
        await SendAsync(2, "DELETE", path: Other);
        await RestartDamagedAsync(before);
        await Sites.PassAsync(3_000);

        await LinkAsync();
        await Sites.PassAsync(15_000);
        Assert.All(Names, name => Assert.Equal("a=0", Describe(name)));
    }

    [Fact]
    public async Task Salvaged_creates_outlast_restarts_and_are_recorded_once()
    {
        await CutWithAsync("{'n':0}");
        var before = (await RecordsOfSite1Async()).Count;
        for (var n = 1; n <= 3; n++) await SendAsync(1, "PUT", $"{{'n':{n}}}", $"{Item}{n}");
        await RestartDamagedAsync(before);
        await RestartAsync();
        await LinkAsync();
        await Sites.PassAsync(15_000);
        Assert.All(Names, name => Assert.Equal("a=0 a1=1 a2=2 a3=3", Describe(name)));

        await SendAsync(2, "DELETE", path: $"{Item}3");
        await LinkAsync();
        await RestartAsync();
        await Sites.PassAsync(15_000);
        Assert.All(Names, name => Assert.Equal("a=0 a1=1 a2=2", Describe(name)));

        async Task RestartAsync()
        {
            await CrashAsync("Site1");
            await StartAsync("Site1");
        }
    }

    [Fact]
    public async Task A_crash_is_no_incident()
    {
        await CutWithAsync("{'n':0}");
        await SendAsync(1, "PATCH", "{'n':1}");
        await CrashAsync("Site1");
        await StartAsync("Site1");
        await ExpectAsync("{'n':1}");
        Assert.Empty(Incidents);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_unreadable_group_of_merges_refuses_its_replicants_and_no_others(bool isInTable)
    {
        await SendAsync(1, "PUT", "{'n':0}");
        await LinkAsync();

        // Only another writer's delta is stored unchecked.
        var store = Site1.Replication!.Merging.All[0].Store;
        var ruling = new Ruling(new(4, 1), "Site2", Resolve.Done, new('1', Bounds.LocalIdSizeMax + 1), false) { Dot = new(4, 2) };
        store.Transact(() => store.Apply(new(store.Slots.First().Key, [ruling], [])));
        Cut();
        await CrashAsync("Site1");
        if (!isInTable) Site1.Table = new();
        await StartAsync("Site1");
        Sites.Hears = static (_, _) => true;

        await ExpectUnreadableAsync("Site1 &~ Site2 &~ Site3");
        Assert.Equal("201", await StatusAsync("PUT", Other, "Site1 &~ Site2"));
        await Sites.UntilAsync("the other group works", () => Stores["Site2"].Documents.ContainsKey(Other));
    }

    [Fact]
    public async Task An_entry_that_cannot_be_applied_blocks_its_own_group_alone_until_it_can()
    {
        const string Scope = "Site1 & Site2 & Site3";
        Assert.Equal("201", await StatusAsync("PUT", Item, Scope));
        var isBroken = true;
        Site1.ProtocolParts!.Context.Events.Subscribe<OperationDecided>(decided =>
        {
            if (isBroken && decided.Operation.Sites.Length == 3) throw new InvalidOperationException("a bug");
        });
        await Sites.WithTimeAsync(Sites["Site2"].AskAsync(Service, "PATCH", Item, Json, """{"n":1}"""));
        await Sites.PassAsync(5_000);

        // The real host repeats an entry that has thrown. Its model does so only for a full table.
        var machine = (GroupRunner)Site1.Machines[GroupId.Of(Names)];
        var index = machine.AppliedIndex + 1;
        await Assert.ThrowsAsync<InvalidOperationException>(async () => await machine.ApplyAsync(index, default, isReplay: false));
        await ExpectUnreadableAsync(Scope);
        Assert.Equal("201", await StatusAsync("PUT", Other, "Site1 & Site2"));
        isBroken = false;
        await machine.ApplyAsync(index, default, isReplay: false);
        Assert.Equal("200", await StatusAsync("GET", Item));
        Assert.NotEmpty(Incidents);
    }

    [Theory]
    [InlineData("&", "Site1")]
    [InlineData("&", "Site2")]
    [InlineData("&&", "Site2")]
    [InlineData("&~", "Site1")]
    [InlineData("&~", "Site2")]
    public async Task An_exception_in_a_change_is_an_incident_that_outlasts_the_change(string joiner, string site)
    {
        Assert.Equal("201", await StatusAsync("PUT", Item, $"Site1 {joiner} Site2"));
        await Sites.PassAsync(3_000);
        var thrown = 0;
        Sites[site].ProtocolParts!.Context.Events.Subscribe<AttemptStarted>(_ =>
        {
            if (thrown++ == 0) throw new InvalidOperationException("a secret of the service");
        });
        await Sites.WithTimeAsync(Site1.AskAsync(Service, "PATCH", Item, Json, """{"n":1}"""));
        await Sites.PassAsync(20_000);
        Site1.Errors.Clear();

        var incident = Assert.Single(Incidents);
        Assert.Matches($"^{site}: operation .* on items {Item} was interrupted .*: InvalidOperationException$", incident);
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&&")]
    [InlineData("&~")]
    public async Task A_path_that_the_table_could_not_take_is_refused(string joiner)
    {
        var scope = $"Site1 {joiner} Site2";
        var longest = $"/{new string('v', ReplicantKey.ReplicantPathSizeMax - "//things/a".Length)}/things/a";
        var refused = await AskAsync("PUT", $"/{new string('v', Bounds.TableKeySizeMax)}/things/a", scope);
        refused.AssertProblem("not-replicable", $"{ReplicantKey.ReplicantPathSizeMax} bytes");
        Assert.Empty(Stores["Site1"].Documents);

        Assert.Equal("201", await StatusAsync("PUT", longest, scope));
        await Sites.PassAsync(3_000);
        Assert.Equal("200", await StatusAsync("DELETE", longest));
        await Sites.PassAsync(3_000);
        Assert.Empty(Stores["Site2"].Documents);
        Assert.Empty(Incidents);
    }

    [Fact]
    public async Task An_entry_that_no_member_could_read_is_not_proposed()
    {
        var group = await Sites.WithTimeAsync(Site1.Replication!.Protocol.OpenAsync(["Site1", "Site2"], default));
        var create = CreateIn("/v1/things") with { Credentials = [("Site2", new byte[Operation.SealedSizeMax + 1])] };
        var refused = await Assert.ThrowsAsync<GroupException>(() => Sites.WithTimeAsync(group.SubmitAsync(create, null, default)));
        Assert.Contains($"more than {Operation.SealedSizeMax} bytes", refused.Message, StringComparison.Ordinal);
        Assert.Empty(Incidents);
    }

    [Fact]
    public async Task A_path_that_an_earlier_release_has_let_in_does_not_block_its_group()
    {
        var group = await Sites.WithTimeAsync(Site1.Replication!.Protocol.OpenAsync(["Site1", "Site2"], default));
        _ = group.SubmitAsync(CreateIn($"/{new string('v', Bounds.TableKeySizeMax)}/things"), null, default);
        await Sites.PassAsync(3_000);

        Assert.Equal("201", await StatusAsync("PUT", Other, "Site1 & Site2"));
        await Sites.UntilAsync("the other site follows", () => Stores["Site2"].Documents.ContainsKey(Other));
        Assert.Contains(Incidents, one => one.Contains("refuses the record", StringComparison.Ordinal));
    }

    private DecodedOperation CreateIn(string collection) => new(RecordedCreateIn(collection), ProfileLoader.Combine([], out _));

    private Operation RecordedCreateIn(string collection) => new()
    {
        Id = new(7),
        Kind = OperationKind.Create,
        RetrySafety = RetrySafety.Idempotent,
        Origin = "Site1",
        Replicant = new(Service, collection, "a"),
        Resource = "resources",
        Method = "PUT",
        Target = $"{collection}/a",
        Headers = "Host: items.test\r\nContent-Type: application/json\r\n"u8.ToArray(),
        HasBody = true,
        Body = "{}"u8.ToArray(),
        BodySize = 2,
    };

    private async Task ExpectUnreadableAsync(string scope)
    {
        foreach (var method in (string[])["GET", "PUT", "DELETE"])
            Assert.Contains("group-unreadable", (await AskAsync(method, Item)).Content, StringComparison.Ordinal);
        Assert.Equal("503", await StatusAsync("PUT", "/v1/things/new", scope));
        Assert.Equal("201", await StatusAsync("PUT", "/v1/things/own"));
        Assert.Contains(Incidents, one => one.StartsWith("Site1: group ", StringComparison.Ordinal));
        var outage = Assert.Single(Site1.Replication!.Vitals.Read().Groups, group => group.Name == scope).Outage;
        Assert.Contains("cannot read", outage, StringComparison.Ordinal);
        Assert.Contains("cannot read", (await ApiAsync("Site1", HttpMethod.Get, "groups")).ToJsonString(), StringComparison.Ordinal);
    }

    private Task<Asked> AskAsync(string method, string path, string scope = "") => Sites.WithTimeAsync(
        Site1.AskAsync(Service, method, path, Json + (scope == "" ? "" : $"Scope: {scope}\r\n"), method == "PUT" ? """{"n":0}""" : ""));

    private async Task<string> StatusAsync(string method, string path, string scope = "") =>
        (await AskAsync(method, path, scope)).FirstLine.Split(' ')[1];

    private string Describe(string site) =>
        string.Join(' ', Stores[site].Documents.OrderBy(one => one.Key, StringComparer.Ordinal)
            .Select(one => $"{one.Key.Split('/')[^1]}={one.Value["n"]}"));

    private async Task<List<LogRecord>> RecordsOfSite1Async()
    {
        var (log, records) = (Site1.MergeLog!, new List<LogRecord>());
        for (var position = log.Begin; position < log.DurableUntil; position += records[^1].Size)
            records.Add(await log.ReadAsync(position));
        return records;
    }

    private async Task RestartDamagedAsync(int damaged)
    {
        await CrashAsync("Site1");
        var records = await RecordsOfSite1Async();
        Site1.MergeLog = new();
        foreach (var record in records.Take(damaged)) await Site1.MergeLog.AppendAsync(record);
        Site1.MergeDamage = new(LogDamageReason.Checksum, 0, records.Count - damaged) { Behind = records[(damaged + 1)..] };
        await StartAsync("Site1");
    }
}
