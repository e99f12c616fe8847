using System.Text.Json.Nodes;
using Cheops.Tests.Twins;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication.Merging;

/// <summary>Site3's agent or service is put back to a snapshot, and a person restores conflicts.</summary>
public sealed class SnapshotTests : MergingSites
{
    private const string First = "{'price':1,'old':true,'ips':['a'],'records':[{'name':'a','ip':1},{'name':'b','ip':2}]}";
    private const string Last = "{'price':3,'new':{'x':1},'ips':['a','b'],'records':[{'name':'a','ip':5},{'name':'c','ip':3}]}";

    private (MemoryOperationLog? Log, MemoryReplicantTable Table, byte[]? Keyring) _agent = (null, new(), null);
    private JsonObject _replica = [];

    [Theory]
    [InlineData("both")]
    [InlineData("agent")]
    [InlineData("service, new disk")]
    [InlineData("agent, later service")]
    public async Task An_outdated_replica_is_no_conflict(string restored)
    {
        await BeginAsync(hasAgent: restored != "service, new disk");
        await SendAsync(1, "PATCH", "{'price':2,'brief':1}");
        await LinkAsync();
        if (restored == "agent, later service") SaveService();
        await SendAsync(2, "PUT", Last);
        await LinkAsync();

        await PutBackAsync(alsoService: restored != "agent");
        await ExpectAsync(Last);
        Assert.Equal(restored != "agent", Sites["Site3"].Warnings.Any(one => one.Contains("has earlier values", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_replica_that_lacks_a_removal_which_is_still_to_come_is_no_conflict()
    {
        await BeginAsync();
        await SendAsync(1, "PATCH", "{'records':[{'name':'a','ip':1},{'name':'d','ip':4}]}");
        await LinkAsync();
        Cut();
        await SendAsync(2, "PUT", Last);
        await PutBackAsync(alsoService: false);
        await ExpectAsync(Last);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_replica_that_was_deleted_since_is_no_conflict(bool isCreatedAgain)
    {
        await BeginAsync();
        await SendAsync(1, "DELETE");
        await LinkAsync();
        if (isCreatedAgain) await SendAsync(1, "PUT", Last);
        await LinkAsync();

        await PutBackAsync(alsoService: true);
        await LinkAsync();
        if (isCreatedAgain) await ExpectAsync(Last);
        foreach (var name in Names) Assert.Empty(await ConflictsAsync(name));
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(3, true)]
    [InlineData(1, false)]
    public async Task A_deleted_resource_that_a_snapshot_brings_back_raises_an_incident(int deletedAt, bool alsoService)
    {
        await BeginAsync();
        await SendAsync(deletedAt, "DELETE");
        await LinkAsync();

        await PutBackAsync(alsoService);
        Assert.Equal(alsoService, Sites["Site3"].Incidents.All.Any(one => one.Summary.Contains(Item, StringComparison.Ordinal)));
        Assert.Empty(Sites["Site1"].Incidents.All.Concat(Sites["Site2"].Incidents.All));
    }

    [Fact]
    public async Task A_restart_before_the_service_is_back_changes_nothing()
    {
        await BeginAsync();
        await SendAsync(2, "PUT", Last);
        await LinkAsync();
        Stores["Site3"].Refuses = static _ => 503;
        await PutBackAsync(alsoService: true);
        await Sites["Site3"].Table.CheckpointAsync(Sites["Site3"].Table.Mark);
        await CrashAsync("Site3");
        Stores["Site3"].Refuses = static _ => 0;
        await StartAsync("Site3");
        await Sites.PassAsync(10_000);
        await ExpectAsync(Last);
    }

    [Fact]
    public async Task What_the_services_set_by_themselves_is_no_conflict()
    {
        await BeginAsync();
        foreach (var name in Names) Stores[name].Documents[Item]["sensor"] = name;
        SaveService();
        await SendAsync(1, "PATCH", "{'price':2}");
        await LinkAsync();
        await PutBackAsync(alsoService: true);
        await LinkAsync();
        Assert.Empty(await ConflictsAsync("Site1"));
    }

    [Theory]
    [InlineData("{'price':9}", "price=9")]
    [InlineData("{'more':1}", "more=1")]
    [InlineData("{'old':null}", "old=(removed)")]
    [InlineData("{'records':[{'name':'a','ip':1}]}", "records[name=b]=(removed)")]
    [InlineData("{'records':[{'name':'a','ip':1},{'name':'b','ip':2},{'name':'z','ip':9}]}", "records[name=z].ip=9")]
    public async Task A_lost_write_is_kept_without_the_outdated_fields_and_its_restore_removes_nothing_else(string patch, string conflict)
    {
        await BeginAsync();
        await SendAsync(1, "PATCH", "{'n':1}");
        await LinkAsync();
        Cut();
        await SendAsync(3, "PATCH", patch);
        SaveService();
        await LinkAsync(static (one, other) => one == other || (one != "Site3" && other != "Site3"));
        await SendAsync(1, "PATCH", "{'ips':['a','b'],'new':1}");
        var (merged, written) = (Stores["Site1"].Documents[Item].DeepClone(), _replica.DeepClone());
        await PutBackAsync(alsoService: true);
        await ExpectAsync(merged.ToJsonString(), conflict);

        await ApiAsync("Site1", HttpMethod.Post, "conflicts/restore");
        (written["ips"], written["new"]) = (new JsonArray("a", "b"), 1);
        await ExpectAsync(written.ToJsonString());
    }

    [Fact]
    public async Task A_lost_write_of_a_value_from_before_the_snapshot_is_kept()
    {
        await SendAsync(1, "PUT", "{'on':true}");
        await LinkAsync();
        await SendAsync(1, "PATCH", "{'on':false,'more':1}");
        await LinkAsync();
        await SaveAgentAsync();
        await SendAsync(1, "PATCH", "{'n':1}");
        await LinkAsync();
        Cut();
        await SendAsync(3, "PATCH", "{'on':true,'more':null}");
        await PutBackAsync(alsoService: false);
        await ExpectAsync("{'on':false,'more':1,'n':1}", "on=true", "more=(removed)");
    }

    [Fact]
    public async Task A_preview_names_what_a_restore_removes_and_changes_nothing()
    {
        await CutWithAsync(First);
        await SendAsync(1, "DELETE");
        await SendAsync(2, "PATCH", "{'price':2}");
        await LinkAsync();
        Assert.Equal("creates the resource again", (await PreviewAsync())["note"]!.ToString());
        await SendAsync(1, "PUT", Last);
        await LinkAsync();

        var preview = await PreviewAsync();
        Assert.Equal(["ips: 'b'", "new.x: 1", "records[name=c]: {'name':'c','ip':3}"], Texts(preview["removes"]));
        Assert.Contains("price from 3 to 2", Texts(preview["sets"]));
        Assert.Empty(Texts((await PreviewAsync(mayChange: false))["removes"]));
        Assert.True(JsonNode.DeepEquals(Parse(Last), Stores["Site1"].Documents[Item]));

        async Task<JsonNode> PreviewAsync(bool mayChange = true) =>
            Assert.Single((await ApiAsync("Site1", HttpMethod.Get, "conflicts/preview", mayChange))["conflicts"]!.AsArray())!;

        static string[] Texts(JsonNode? list) => [.. list!.AsArray().Select(one => one!.ToString().Replace('"', '\''))];
    }

    private async Task BeginAsync(bool hasAgent = true)
    {
        await SendAsync(1, "PUT", First);
        await LinkAsync();
        if (hasAgent) await SaveAgentAsync();
        SaveService();
    }

    private void SaveService() => _replica = Stores["Site3"].Documents[Item].DeepClone().AsObject();

    private async Task SaveAgentAsync()
    {
        var site = Sites["Site3"];
        await site.Table.CheckpointAsync(site.Table.Mark);
        await CrashAsync("Site3");
        _agent = (site.MergeLog!.Copy(new Random(1)), site.Table.Crash(), site.StoredKeyring);
        site.Table = site.Table.Crash();
        await StartAsync("Site3");
        await LinkAsync();
    }

    private async Task PutBackAsync(bool alsoService)
    {
        await CrashAsync("Site3");
        var site = Sites["Site3"];
        (site.MergeLog, site.Table, site.StoredKeyring) = _agent;
        if (alsoService) Stores["Site3"].Documents[Item] = _replica.DeepClone().AsObject();
        await Sites.PassAsync(3_000);
        await StartAsync("Site3");
        await LinkAsync();
        await Sites.PassAsync(10_000);
    }
}
