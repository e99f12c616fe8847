using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Hosting;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;
using Cheops.Tests.Twins;

namespace Cheops.Tests.Unit.Replication;

/// <summary>What the table says of replicants.</summary>
public sealed class ResourceIndexTests
{
    private const string MetaId = "5000000000000000";

    // As the profile of plain REST calls everything.
    private const string ConventionalResource = "resources";

    [Fact]
    public void A_put_that_came_in_where_the_replicant_was_not_known_leaves_its_ids()
    {
        var group = GroupId.Of(["Site1", "Site2"]);
        var replicants = new ResourceIndex(
            "Site1", ProfileLoader.Combine([], out _), new MemoryReplicantTable(), new FixedGroups("Site1", "Site2"));
        var made = StateOf(1, "POST", "/v1/things");
        replicants.Create(group, made, "Site1", "17");
        replicants.AddReplica(group, made, "Site2", "23");
        replicants.Create(group, StateOf(2, "PUT", $"/v1/things/{MetaId}"), "Site2", "23");

        var record = replicants.Find(group, made.Key)!;
        Assert.Equal(made.Id, record.CreatedBy);
        Assert.Equal(["Site1=17", "Site2=23"], record.LocalIds.Select(one => $"{one.Key}={one.Value}"));
    }

    // The replica is recorded after the record was read, and before it is asked whether it is still to be made.
    [Fact]
    public void What_is_made_while_it_is_looked_for_is_found()
    {
        var group = GroupId.Of(["Site1", "Site2"]);
        var groups = new FixedGroups("Site1", "Site2");
        var replicants = new ResourceIndex("Site1", ProfileLoader.Combine([], out _), new MemoryReplicantTable(), groups);
        var made = StateOf(1, "POST", "/v1/things");
        replicants.Create(group, made, "Site2", MetaId);
        groups.IsAwaited = _ =>
        {
            replicants.AddReplica(group, made, "Site1", MetaId);
            return false;
        };
        Assert.True(replicants.Find("numbers", Encoding.ASCII.GetBytes($"/v1/things/{MetaId}"))?.Record!.LocalIds.ContainsKey("Site1"));
    }

    [Theory]
    [InlineData("kube", "/apis/networking.k8s.io/v1/namespaces/a/ingresses", "/apis/extensions/v1beta1/namespaces/a/ingresses")]
    [InlineData(
        "kube", "/apis/autoscaling/v2/namespaces/a/horizontalpodautoscalers", "/apis/autoscaling/v1/namespaces/a/horizontalpodautoscalers")]
    [InlineData("kube", "/k8s/c1/apis/autoscaling/v2/namespaces/a/horizontalpodautoscalers",
        "/k8s/c1/apis/autoscaling/v1/namespaces/a/horizontalpodautoscalers")]
    [InlineData("cinder", "/v3/0a0a/volumes", "/v3/volumes")]
    [InlineData("cinder", "/v3/volumes", "/v3/0a0a/volumes")]
    public void One_thing_is_found_at_each_of_its_paths(string service, string one, string other)
    {
        var group = GroupId.Of(["Site1", "Site2"]);
        var profiles = ProfileLoader.Combine([BuiltInProfiles.Find("kubernetes")!, BuiltInProfiles.Find("openstack")!], out _);
        var table = new MemoryReplicantTable();
        var made = StateOf(new ReplicantKey(service, one, "web"), service == "kube" ? "group" : "volumes");

        // By an agent that knew nothing of several paths.
        var earlier = new ResourceIndex("Site1", ProfileLoader.Combine([], out _), table, new FixedGroups("Site1", "Site2"));
        earlier.Create(group, made, "Site1", "web");
        earlier.Store.Flush(group, made.Key);
        var replicants = new ResourceIndex("Site1", profiles, table, new FixedGroups("Site1", "Site2"));
        Assert.Equal(one == "/v3/volumes", replicants.Find(service, Encoding.ASCII.GetBytes($"{other}/web")) is not null);
        replicants.Store.AddCommonPaths();
        AssertFound(true);
        Assert.Null(replicants.Find(service, Encoding.ASCII.GetBytes($"{other}/another")));
        replicants.Remove(group, made.Key);
        AssertFound(false);
        replicants.Create(group, made, "Site1", "web");
        AssertFound(true);

        void AssertFound(bool isThere)
        {
            foreach (var path in (string[])[one, other])
            {
                Assert.Equal(isThere, replicants.Find(service, Encoding.ASCII.GetBytes($"{path}/web")) is not null);
                Assert.Equal(isThere, replicants.MayName(service, Encoding.ASCII.GetBytes($"{path}/web")));
                Assert.Equal(isThere ? 1 : 0, replicants.ListCollection(service, Encoding.ASCII.GetBytes(path)).Length);
            }
        }
    }

    // After a start the table may have the group after, and not yet again what the group before says of who has left.
    [Fact]
    public void A_replica_of_a_site_that_has_left_is_forgotten_as_soon_as_that_is_known()
    {
        string[] sites = ["Site1", "Site2"];
        var (before, after) = (GroupId.Of(["Site1", "Site2", "Site3"]), GroupId.Of(sites));
        var made = StateOf(1, "POST", "/v1/things");
        var replicants = new ResourceIndex("Site1", ProfileLoader.Combine([], out _), new MemoryReplicantTable(),
            new FixedGroups(group => group == after ? [.. sites] : ["Site1", "Site2", "Site3"]));
        replicants.Create(before, made, "Site1", "17");
        var record = replicants.Find(before, made.Key)!;
        replicants.MoveIn(after, record with { Group = after, Moves = 1, LocalIds = record.LocalIds.SetItem("Site2", "23") }, before);
        replicants.AddReplica(before, made, "Site3", "41");
        replicants.SaveMoves(
            before, new ReplicantMoves(made.Key, [new MoveMark(9, MoveMarkKind.Closed, new OperationId(8), after, [.. sites], 0)]));
        Assert.Equal(["Site1=17", "Site2=23"], replicants.Find(made.Key)!.LocalIds.Select(one => $"{one.Key}={one.Value}"));

        // Nor is it noted again.
        replicants.AddReplica(before, made, "Site3", "41");
        replicants.AddReplica(before, made, "Site2", "24");
        Assert.Equal(["Site1=17", "Site2=24"], replicants.Find(made.Key)!.LocalIds.Select(one => $"{one.Key}={one.Value}"));
    }

    // A site that has lost its data reads the logs in any order. The first log closes at entry 9; Site3 was left out and added again.
    [Theory]
    [InlineData("Site3", 5L, "new")]
    [InlineData("Site3", 12L, "new")]
    [InlineData("Site2", 5L, "new")]
    [InlineData("Site2", 12L, "reported")]
    [InlineData("Site3", null, "reported")]
    public void A_report_from_an_earlier_group_replaces_an_id_only_if_it_can_be_newer(string site, long? reportedAt, string expected)
    {
        ImmutableArray<string> all = ["Site1", "Site2", "Site3", "Site4"], three = all[..3], two = all[..2];
        var (first, second, third) = (GroupId.Of(all.AsSpan()), GroupId.Of(three.AsSpan()), GroupId.Of(two.AsSpan()));
        var made = StateOf(1, "POST", "/v1/things");
        var replicants = new ResourceIndex("Site1", ProfileLoader.Combine([], out _), new MemoryReplicantTable(),
            new FixedGroups(group => group == first ? all : three));
        replicants.Create(first, made, "Site1", "17");
        var record = replicants.Find(first, made.Key)!;
        replicants.MoveIn(second, record with { Group = second, Moves = 3, LocalIds = record.LocalIds.SetItem(site, "new") }, first);
        replicants.SaveMoves(second, new ReplicantMoves(made.Key,
        [
            new MoveMark(2, MoveMarkKind.Opened, new OperationId(7), first, all, 9),
            new MoveMark(3, MoveMarkKind.Closed, new OperationId(8), third, two, 0),
            new MoveMark(5, MoveMarkKind.Opened, new OperationId(9), third, two, 3),
        ]));
        if (reportedAt > 9)
            replicants.SaveMoves(
                first, new ReplicantMoves(made.Key, [new MoveMark(9, MoveMarkKind.Closed, new OperationId(7), second, three, 0)]));

        replicants.AddReplica(first, made, site, "reported", reportedAt: reportedAt);

        Assert.Equal(expected, replicants.Find(made.Key)!.LocalIds[site]);
    }

    // After a start, one group's entries may be applied before older ones of another.
    [Fact]
    public void What_was_made_anew_keeps_its_name_while_it_is_heard_again_that_the_one_before_had_moved()
    {
        var (first, second) = (GroupId.Of(["Site1", "Site2", "Site3"]), GroupId.Of(["Site1", "Site2"]));
        var replicants = new ResourceIndex("Site1", ProfileLoader.Combine([], out _), new MemoryReplicantTable(),
            new FixedGroups(group => group == first ? ["Site1", "Site2", "Site3"] : ["Site1", "Site2"]));
        var anew = StateOf(2, "POST", "/v1/things");
        replicants.Create(first, anew, "Site1", "18");
        replicants.MoveIn(second, new ReplicantRecord
        {
            Key = anew.Key,
            Resource = "things",
            Group = second,
            CreatedBy = new OperationId(1),
            CreatedUnixMs = 1,
            Moves = 1,
        }, first);
        replicants.Remove(second, anew.Key);
        Assert.Equal(anew.Id, replicants.Find(anew.Key)?.CreatedBy);
    }

    // Its deletion is looked after until the replica is gone: that must not take along what the site gets anew.
    [Fact]
    public void A_replica_that_is_made_anew_is_not_the_one_that_is_still_ending()
    {
        string[] sites = ["Site1", "Site2"];
        var (both, alone) = (GroupId.Of(sites), GroupId.Of(["Site2"]));
        var made = StateOf(1, "POST", "/v1/things");
        var replicants = new ResourceIndex("Site1", ProfileLoader.Combine([], out _), new MemoryReplicantTable(),
            new FixedGroups(group => group == both ? [.. sites] : ["Site2"]));
        replicants.Create(both, made, "Site1", "17", "old");
        replicants.MarkTerminating(both, made.Key, made.Id);
        var record = replicants.Find(both, made.Key)!;
        replicants.MoveIn(both, record with
        {
            Moves = 2,
            LocalIds = record.LocalIds.Clear().Add("Site2", "23"),
            Identities = record.Identities.Clear(),
            IsTerminating = false,
        }, alone);
        replicants.RemoveTerminated(both, made.Key, made.Id);
        Assert.Equal("Site2=23", Assert.Single(replicants.Find(both, made.Key)!.LocalIds.Select(static one => $"{one.Key}={one.Value}")));
        replicants.AddReplica(both, made, "Site1", "18", "new");
        var anew = replicants.Find(both, made.Key)!;
        Assert.Equal(("18", "new", false), (anew.LocalIds["Site1"], anew.Identities["Site1"], anew.IsTerminating));
    }

    // Both groups' entries are applied again at once after a start.
    [Fact]
    public async Task A_replicant_is_found_by_its_name_whatever_two_groups_make_of_it_at_the_same_time()
    {
        const int Rounds = 2_000;
        var (before, after) = (GroupId.Of(["Site1", "Site2"]), GroupId.Of(["Site1", "Site2", "Site3"]));
        var made = StateOf(1, "POST", "/v1/things");
        var record = new ReplicantRecord { Key = made.Key, Resource = "things", Group = after, CreatedBy = made.Id, Moves = 1 };
        var all = Enumerable.Range(0, Rounds).Select(_ => new ResourceIndex("Site1", ProfileLoader.Combine([], out var _),
            new MemoryReplicantTable(), new FixedGroups("Site1", "Site2", "Site3"))).ToArray();
        foreach (var one in all) one.Create(before, made, "Site2", "23");
        using var together = new Barrier(2);
        var first = Task.Run(() => Each(one => one.AddReplica(before, made, "Site1", "17")));
        await Task.WhenAll(first, Task.Run(() =>
            Each(one => one.MoveIn(after, record with { LocalIds = record.LocalIds.SetItem("Site1", "17") }, before))));
        foreach (var one in all)
        {
            Assert.Equal(after, one.Find("numbers", Encoding.ASCII.GetBytes($"/v1/things/{MetaId}"))?.Record?.Group);
            Assert.Equal(after, one.Find("numbers", "/v1/things/17"u8)?.Record?.Group);
            Assert.Null(one.Find(before, made.Key));
        }

        void Each(Action<ResourceIndex> change)
        {
            foreach (var one in all)
            {
                together.SignalAndWait();
                change(one);
            }
        }
    }

    [Fact]
    public void A_replicant_with_another_id_here_has_three_keys_and_one_with_the_same_has_two()
    {
        var (replicants, table) = New();
        replicants.Import(Record("shop", "orders", "/v1/orders", "m", "m"));
        Assert.Equal(2, table.Count);
        replicants.Import(Record("shop", "orders", "/v1/orders", "n", "17"));

        // The service and the collection are noted, once.
        Assert.Equal(2 + 3 + 2, table.Count);
        replicants.Import(Record("shop", "orders", "/v1/orders", "o", "18"));
        Assert.Equal(2 + 3 + 2 + 3, table.Count);
        Assert.Equal("n", replicants.Find("shop", "/v1/orders/17"u8)?.MetaId);
        Assert.Equal("n", replicants.Find("shop", "/v1/orders/n"u8)?.MetaId);
        Assert.Equal("n", replicants.FindByMetaId("shop", "/v1/orders/n"u8)?.Key.MetaId);
        Assert.Null(replicants.FindByMetaId("shop", "/v1/orders/17"u8));
        Assert.True(replicants.MayName("shop", "/v1/orders/17"u8) && replicants.MayName("shop", "/v1/orders/n"u8)
            && replicants.MayName("shop", "/v1/orders/m"u8));
        Assert.False(replicants.MayName("shop", "/v1/orders/19"u8));
    }

    [Theory]
    [InlineData("shop", "orders", "/v1/orders", "m", "17")]
    [InlineData("shop", "orders", "/v1/orders", "m e/t", "1 7")]
    [InlineData("shop", "volumes", "/v1/acme/volumes", "m", "17")]
    [InlineData("other", ConventionalResource, "/things", "m", "17")]
    public void Ids_are_found_both_ways_whether_the_resource_tells_its_collection_or_not(
        string service, string resource, string collection, string metaId, string localId)
    {
        var (replicants, table) = New();
        var record = Record(service, resource, collection, metaId, localId);
        replicants.Import(record);
        var named = replicants.Store.ResourceOf(record.Key, resource, localId);
        Assert.True(replicants.Store.TryToLocal(service, named, Encoding.UTF8.GetBytes(metaId), out var local));
        Assert.True(replicants.Store.TryToMeta(service, named, Encoding.UTF8.GetBytes(localId), out var meta));
        Assert.Equal((localId, metaId), (local, meta));
        Assert.False(replicants.Store.TryToLocal(service, named, Encoding.UTF8.GetBytes(localId), out _));
        Assert.False(replicants.Store.TryToMeta(service, named, Encoding.UTF8.GetBytes(metaId), out _));

        replicants.Remove(record.Group, record.Key);
        Assert.False(replicants.Store.TryToLocal(service, named, Encoding.UTF8.GetBytes(metaId), out _));
        Assert.False(replicants.Store.TryToMeta(service, named, Encoding.UTF8.GetBytes(localId), out _));

        // What was noted stays.
        Assert.Equal(2, table.Count);
    }

    [Fact]
    public void What_is_the_id_here_of_one_and_the_meta_id_of_another_is_a_name_of_both()
    {
        var (replicants, table) = New();
        var (first, second) = (Record("shop", "orders", "/v1/orders", "x", "y"), Record("shop", "orders", "/v1/orders", "z", "x"));
        replicants.Import(second);
        replicants.Import(first);
        Assert.Equal("z", replicants.Find("shop", "/v1/orders/x"u8)?.MetaId);
        Assert.Equal("x", replicants.FindByMetaId("shop", "/v1/orders/x"u8)?.Key.MetaId);
        Assert.Equal(first.Key, replicants.Find(first.Key)?.Key);
        Assert.True(replicants.Store.TryToLocal("shop", "orders", "x"u8, out var local) && local == "y");
        Assert.True(replicants.Store.TryToMeta("shop", "orders", "x"u8, out var meta) && meta == "z");

        replicants.Remove(second.Group, second.Key);
        Assert.Equal("x", replicants.Find("shop", "/v1/orders/x"u8)?.MetaId);
        replicants.Remove(first.Group, first.Key);
        Assert.Null(replicants.Find("shop", "/v1/orders/x"u8));
        Assert.Equal(2, table.Count);
    }

    [Fact]
    public void A_replica_that_gets_its_id_here_later_leaves_nothing_of_the_time_before()
    {
        var (replicants, table) = New();
        var group = GroupId.Of(["Site1", "Site2"]);
        var made = StateOf(1, "POST", "/v1/things", ConventionalResource);
        replicants.Create(group, made, "Site2", "23");
        replicants.Store.Flush(group, made.Key);
        Assert.Equal(2 + 1, table.Count);
        replicants.AddReplica(group, made, "Site1", "17");
        Assert.Equal(3 + 2, table.Count);
        Assert.Equal(MetaId, replicants.Find("numbers", Encoding.ASCII.GetBytes($"/v1/things/{MetaId}"))?.MetaId);
        Assert.Equal(MetaId, replicants.Find("numbers", "/v1/things/17"u8)?.MetaId);
        replicants.Remove(group, made.Key);
        Assert.Equal(2, table.Count);
    }

    [Fact]
    public void A_replicant_that_was_made_without_a_profile_keeps_its_ids_when_one_describes_its_collection()
    {
        var (_, table) = New();
        var before = new ResourceIndex("Site1", ProfileLoader.Combine([], out _), table, new FixedGroups("Site1", "Site2"));
        before.Import(Record("shop", ConventionalResource, "/v1/products", MetaId, "2"));
        var after = New(table).Replicants.Store;
        Assert.True(after.TryToLocal("shop", "products", Encoding.UTF8.GetBytes(MetaId), out var localId));
        Assert.True(after.TryToMetaInPath("shop", "products", "2"u8, out var metaId));
        Assert.Equal(("2", MetaId), (localId, metaId));
    }

    private static (ResourceIndex Replicants, MemoryReplicantTable Table) New(MemoryReplicantTable? table = null)
    {
        const string Profile = """
            { "profile": "p", "services": { "shop": { "resources": {
                "products": { "collection": "/v1/products/" },
                "orders": { "collection": "/v1/orders" }, "volumes": { "collection": "/v1/{project}/volumes" } } } } }
            """;
        Assert.True(ProfileLoader.TryRead(Encoding.UTF8.GetBytes(Profile), out var profile, out _));
        table ??= new MemoryReplicantTable();
        return (new ResourceIndex("Site1", ProfileLoader.Combine([profile!], out _), table, new FixedGroups("Site1", "Site2")), table);
    }

    private static ReplicantRecord Record(string service, string resource, string collection, string metaId, string localId) => new()
    {
        Key = new ReplicantKey(service, collection, metaId),
        Resource = resource,
        Group = GroupId.Of(["Site1", "Site2"]),
        LocalIds = ImmutableSortedDictionary<string, string>.Empty.Add("Site1", localId),
    };

    private static OperationView StateOf(ReplicantKey key, string resource) => new(
        new Operation
        {
            Id = new OperationId(1),
            Kind = OperationKind.Create,
            RetrySafety = RetrySafety.VerifyByLookup,
            Origin = "Site1",
            Replicant = key,
            Resource = resource,
            Method = "POST",
            Target = key.Collection,
        },
        1, "Site1", ["Site1", "Site2"]);

    private static OperationView StateOf(int number, string method, string target, string resource = "things")
    {
        var operation = new Operation
        {
            Id = new OperationId((UInt128)number),
            Kind = OperationKind.Create,
            RetrySafety = RetrySafety.VerifyByLookup,
            Origin = "Site1",
            Replicant = new ReplicantKey("numbers", "/v1/things", MetaId),
            Resource = resource,
            Method = method,
            Target = target,
            AtUnixMs = number,
        };
        return new OperationView(operation, number, "Site1", ["Site1", "Site2"]);
    }
}
