using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Proto.Operations;
using Cheops.Store.Log;
using Cheops.Tests.Twins;
using static Cheops.Tests.Unit.Formats.Wire;

namespace Cheops.Tests.Unit.Formats;

/// <summary>A site starts on a table and a journal that are given byte by byte.</summary>
public sealed class EarlierDataTests : RecordedSites
{
    private const string Order = "/v1/orders/1099511627776";

    private static readonly byte[] Pair = Group("Site1", "Site2");

    protected override async Task BeforeStartAsync()
    {
        var table = Sites["Site1"].Table;
        byte[] key = [(byte)'R', .. Pair, .. Raw("shop\0/v1/orders\01099511627776\0")];
        table.Put(key,
        [
            2, 0, .. Key("shop", "/v1/orders", "1099511627776"), .. Text("orders"), .. Bytes(Pair), .. Id(6), .. Long(Time), .. Int(0),
            .. Text("POST"), .. Text(""), .. Texts(), .. Int(2), .. Text("Site1"), .. Text("101"), .. Text("Site2"), .. Text("201"),
        ]);
        foreach (var name in (string[])[$"Mshop\0{Order}", "Lshop\0/v1/orders/101", "Tshop", "Cshop\0/v1/orders"])
            table.Put(Raw(name), key);
        await table.CheckpointAsync((byte[])[1, .. Int(2), .. Bytes(Id(5)), .. Long(77), .. Bytes(Group("Site1", "Site3")), .. Long(1)]);
        Sites["Site1"].Table = table.Crash();
        At("Site1").Put("/v1/orders", "{}");
    }

    [Theory]
    [InlineData(Order)]
    [InlineData("/v1/orders/101")]
    public async Task A_replicant_is_found_by_its_meta_id_and_by_its_local_id(string path)
    {
        var response = await SendAsync("Site1", $"GET {path}");
        Assert.Equal("""{"id":1099511627776}""", response.Content);
        Assert.Equal("GET /v1/orders/101 HTTP/1.1", Sites["Site1"].Log[^1].Asked.FirstLine);
    }

    [Fact]
    public async Task The_mark_of_a_group_that_is_not_open_is_read_and_written_again()
    {
        await CreateAsync(Maps, Map("web"), "Site1 & Site3");
        await Sites.PassAsync(10_000);
        var mark = Sites["Site1"].Table.Crash().Mark;
        var shown = Layouts.Show(mark, one => one.Byte("version").Many("groups", group => group.Line().Group("id").Long("from")));
        var groups = shown.Split('\n');
        Assert.Equal("version=1 groups=2", groups[0]);
        Assert.Contains("id=00000000000000000000000000000005 from=77", groups);
        Assert.DoesNotContain($"id={Printed(Group("Site1", "Site3"))} from=1", groups);
    }

    [Fact]
    public void Records_128_and_129_tell_what_was_sent_and_what_the_service_responded()
    {
        var recovery = new Journal.Recovery();
        void Read(long position, byte kind, long operation, int status, string localId) => recovery.Visit(
            position,
            new LogRecord { Group = new GroupId(1), Kind = kind },
            [.. Id(5), .. Long(10 * operation), .. Id(operation), .. Int(status), .. Text(localId)]);
        Read(100, 128, 7, 0, "");
        Read(200, 128, 8, 0, "");
        Read(300, 129, 8, 201, "101");
        Read(400, 130, 9, 0, "");
        var journal = recovery.Open(new MemoryOperationLog(), new LogRetention());
        Assert.Equal(new(new GroupId(5), 70, 100, 0, ""), journal.Find(new OperationId(7)));
        Assert.Equal(new(new GroupId(5), 80, 200, 201, "101"), journal.Find(new OperationId(8)));
        Assert.Null(journal.Find(new OperationId(9)));
    }
}
