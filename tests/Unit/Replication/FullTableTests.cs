using Cheops.Proto.Operations;
using static Cheops.Tests.Unit.Replication.RestorableShops;

namespace Cheops.Tests.Unit.Replication;

[InSimulatedTime]
public sealed class FullTableTests
{
    [Fact]
    public async Task An_early_report_gives_no_client_the_local_id_of_a_replica_that_the_table_lacks()
    {
        await using var shops = await StartAsync();
        var site = shops.Sites["Site1"];
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"first"}""", All);
        site.Table.IsFull = true;
        var create = site.AskAsync("shop", "POST", "/v1/numbers", $"Scope: {All}\r\nContent-Type: application/json\r\n", """{"n":1}""");
        await shops.Sites.PassAsync(200);
        var open = Assert.Single(site.Replication!.Protocol.Groups.Single().Open(_ => true));
        site.Machines.Values.Single().Reported("Site2", new AppliedManyEntry("Site2", [(open.Id, new(201, "200", ""))]).Encode());
        await shops.Sites.PassAsync(2_000);

        site.Table.IsFull = false;
        Assert.Equal(open.Key.MetaId, IdIn(await shops.Sites.WithTimeAsync(create)));
        Assert.NotEqual("100", open.Key.MetaId);
    }
}
