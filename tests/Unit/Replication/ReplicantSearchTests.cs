using System.Buffers;
using System.Text;
using Cheops.Agent.Hosting;
using Cheops.Agent.Replication.Index;
using Cheops.Proto.Operations;
using Cheops.Store.Table;
using Cheops.Tests.Twins;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Replication;

/// <summary>How a person's words find a replicant, and for which of them all replicants must be read.</summary>
public sealed class ReplicantSearchTests
{
    private const string Profile = """
        { "profile": "p", "services": {
            "shop": { "resources": { "orders": { "collection": "/v1/orders" }, "images": { "collection": "/v2/images",
              "idChosenBy": "client" } } },
            "kube": { "resources": { "pods": { "collection": "/api/v1/namespaces/{namespace}/pods", "id": "metadata.name",
              "idChosenBy": "client" } } } } }
        """;

    private const string Image = "0b9a3f6e-55a1-4a53-9d0f-0f6f3c1b2a77";
    private const string Order = "5000000000000000";

    private static readonly string[] Services = ["shop", "kube", "other"];

    private readonly WatchedTable _table = new();
    private readonly FakeTimeProvider _time = new();
    private readonly ResourceIndex _index;
    private readonly ReplicantSearch _search;

    public ReplicantSearchTests()
    {
        Assert.True(ProfileLoader.TryRead(Encoding.UTF8.GetBytes(Profile), out var profile, out _));
        var profiles = ProfileLoader.Combine([profile!], out _);
        _index = new ResourceIndex("Site1", profiles, _table, new FixedGroups("Site1", "Site2"));
        _search = new ReplicantSearch("Site1", profiles, _index, _time);
        Add("shop", "orders", "/v1/orders", Order, "17");
        Add("shop", "images", "/v2/images", Image, Image);
        Add("shop", "images", "/v2/images", "a b/c", "a b/c");
        Add("kube", "pods", "/api/v1/namespaces/a/pods", "web", "web");
        Add("kube", "pods", "/api/v1/namespaces/a/pods", "db", "db");
        Add("kube", "pods", "/api/v1/namespaces/b/pods", "db", "db");
        Add("other", "resources", "/things", "5000000000000001", "18");
    }

    private void Add(string service, string resource, string collection, string metaId, string localId) => _index.Import(new ReplicantRecord
    {
        Key = new ReplicantKey(service, collection, metaId),
        Resource = resource,
        Group = GroupId.Of(["Site1", "Site2"]),
        LocalIds = new ReplicantRecord { Key = new ReplicantKey("", "", ""), Resource = "", Group = default }.LocalIds.Add("Site1", localId)
            .Add("Site2", "99"),
    });

    private string[] Find(string name, string[]? services = null)
    {
        var named = _search.Find(name, services ?? Services);
        Assert.True(named.IsExhaustive);
        return [.. named.Found.Select(record => record.Key.ToString())];
    }

    [Theory]
    [InlineData("/v1/orders/" + Order, "shop /v1/orders/" + Order)]
    [InlineData("/v1/orders/17", "shop /v1/orders/" + Order)]
    [InlineData("/v2/images/a b/c", "shop /v2/images/a b/c")]
    [InlineData("/api/v1/namespaces/b/pods/db", "kube /api/v1/namespaces/b/pods/db")]
    [InlineData("/things/18", "other /things/5000000000000001")]
    [InlineData("/v1/orders/99")]
    [InlineData("/v1/orders")]
    [InlineData("/")]
    [InlineData(Order, "shop /v1/orders/" + Order)]
    [InlineData(Image, "shop /v2/images/" + Image)]
    public void A_path_and_an_id_that_nothing_else_can_have_are_found_without_reading_all(string name, params string[] found)
    {
        Assert.Equal(found, Find(name));
        Assert.Equal(0, _table.Visits);
    }

    [Theory]
    [InlineData("17", "shop /v1/orders/" + Order)]
    [InlineData("a b/c", "shop /v2/images/a b/c")]
    [InlineData("nothing")]
    [InlineData("99")]
    public void Where_no_collection_has_variables_nothing_else_is_either(string name, params string[] found)
    {
        Assert.Equal(found, Find(name, ["shop"]));
        Assert.Equal(0, _table.Visits);
    }

    [Theory]
    [InlineData("web", "kube /api/v1/namespaces/a/pods/web")]
    [InlineData("db", "kube /api/v1/namespaces/a/pods/db", "kube /api/v1/namespaces/b/pods/db")]
    [InlineData("17", "shop /v1/orders/" + Order)]
    [InlineData("18", "other /things/5000000000000001")]
    [InlineData("5000000000000001", "other /things/5000000000000001")]
    [InlineData("nothing")]
    [InlineData("99")]
    public void Other_words_are_looked_for_among_all(string name, params string[] found)
    {
        Assert.Equal(found, Find(name));
        Assert.Equal(1, _table.Visits);
    }

    [Fact]
    public void A_search_that_takes_too_long_is_not_whole()
    {
        for (var i = 0; i < 2_000; i++) Add("kube", "pods", "/api/v1/namespaces/c/pods", $"pod-{i}", $"pod-{i}");
        Assert.Empty(Find("nothing"));
        Assert.Equal(["kube /api/v1/namespaces/c/pods/pod-1999"], Find("pod-1999"));

        _time.AutoAdvanceAmount = TimeSpan.FromMilliseconds(ReplicantSearch.NameSearchTimeMaxMs);
        Assert.False(_search.Find("nothing", Services).IsExhaustive);
        Assert.False(_search.Containing("nothing", "", 10).IsExhaustive);
        Assert.False(_search.FindAbbreviated("0b9a3f6e", Services).IsExhaustive);
        Assert.Equal(["kube /api/v1/namespaces/c/pods/pod-1999"], Find("/api/v1/namespaces/c/pods/pod-1999"));
    }

    [Theory]
    [InlineData("PODS/w", "", "web")]
    [InlineData("Kube", "", "db", "web", "db")]
    [InlineData("äpfel", "", "Äpfel")]
    [InlineData("18", "", "5000000000000001")]
    [InlineData("99", "other", "5000000000000001")]
    [InlineData("/", "other", "5000000000000001")]
    [InlineData("Site1", "")]
    [InlineData("web/pods", "")]
    public void A_text_is_searched_in_services_paths_and_local_ids(string text, string service, params string[] found)
    {
        Add("shop", "images", "/v2/images", "Äpfel", "Äpfel");
        Assert.Equal(found, _search.Containing(text, service, 10).Found.Select(record => record.Key.MetaId));
    }

    [Fact]
    public void A_search_ends_at_its_limit() => Assert.Equal(2, _search.Containing("pods", "", 2).Found.Count);

    [Theory]
    [InlineData("0b9a3f6e..2a77", 1)]
    [InlineData("/v2/images/0b9a3f6e..2a77", 1)]
    [InlineData("0B9A3F6E-55", 1)]
    [InlineData("0b9a3f6e", 2)]
    [InlineData("0b9a3f6", 0)]
    [InlineData("0b9a3f6e..2a78", 0)]
    [InlineData("/v1/orders/0b9a3f6e..2a77", 0)]
    [InlineData("50000000", 0)]
    [InlineData("deadbeef", 0)]
    public void Only_a_uuid_may_be_abbreviated(string name, int count)
    {
        Add("shop", "images", "/v2/images", "0b9a3f6e-0000-4a53-9d0f-0f6f3c1b0000", "1");
        Add("shop", "images", "/v2/images", "deadbeef-2", "2");
        Assert.Equal(count, _search.FindAbbreviated(name, Services).Found.Count);
    }

    [Fact]
    public void What_cannot_be_a_name_is_found_nowhere()
    {
        Assert.Empty(Find('/' + new string('x', 100_000)));
        Assert.Empty(Find(new string('x', 100_000), ["shop"]));
        Assert.Equal(0, _table.Visits);
    }

    private sealed class WatchedTable : IReplicantTable
    {
        private readonly MemoryReplicantTable _table = new();

        public int Visits { get; private set; }

        public ReadOnlyMemory<byte> Mark => _table.Mark;

        public string? Damage => _table.Damage;

        public long Count => _table.Count;

        public long DiskBytes => _table.DiskBytes;

        public bool MayHold(ReadOnlySpan<byte> key) => _table.MayHold(key);

        public bool TryGet(ReadOnlySpan<byte> key, IBufferWriter<byte> value) => _table.TryGet(key, value);

        public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => _table.Put(key, value);

        public void Remove(ReadOnlySpan<byte> key) => _table.Remove(key);

        public void Visit(ReadOnlySpan<byte> prefix, TableVisitor visitor)
        {
            Visits++;
            _table.Visit(prefix, visitor);
        }

        public ValueTask CheckpointAsync(ReadOnlyMemory<byte> mark, CancellationToken cancellation = default) =>
            _table.CheckpointAsync(mark, cancellation);

        public ValueTask DisposeAsync() => _table.DisposeAsync();
    }
}
