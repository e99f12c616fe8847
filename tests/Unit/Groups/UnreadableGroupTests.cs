using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft.Log;
using Cheops.Raft.Protocol;
using Cheops.Store.Log;

namespace Cheops.Tests.Unit.Groups;

/// <summary>A member whose log has a record that is whole, and that it cannot read.</summary>
[InSimulatedTime]
public sealed class UnreadableGroupTests
{
    [Theory]
    [InlineData((byte)GroupRecordKind.Founding)]
    [InlineData((byte)GroupRecordKind.Entry)]
    [InlineData((byte)GroupRecordKind.Begin)]
    public async Task Its_group_goes_on_without_it_and_its_other_groups_go_on_with_it(byte kind)
    {
        await using var cluster = new SimulatedCluster(1);
        var (all, pair) = ((await cluster.FoundAsync("A", "B", "C")).Founding.Id, (await cluster.FoundAsync("A", "C")).Founding.Id);
        await cluster.FindAsync("C", all);
        await cluster.FindAsync("C", pair);
        await cluster.Log("C").AppendAsync(new LogRecord { Group = all, Kind = kind, Index = 1000, Term = 1 });
        await cluster.CrashAsync("C");
        await cluster.StartAsync("C");

        var unreadable = Assert.Single(cluster.Host("C").Unreadable);
        Assert.Equal((all, "A B C"), (unreadable.Id, string.Join(' ', unreadable.Sites)));
        await cluster.InsistAsync(() => cluster.Host("C").Find(pair)!, "of the pair");
        await cluster.InsistAsync(() => cluster.Host("A").Find(all)!, "of all");

        // With a log that began anew it would vote a second time.
        await Assert.ThrowsAsync<GroupException>(() => cluster.RunAsync(cluster.Host("C").FoundAsync(["A", "B", "C"], null).AsTask()));
        Assert.Null(cluster.Host("C").Find(all));
    }

    [Fact]
    public void All_sites_of_the_largest_mesh_are_read_as_met()
    {
        var met = Enumerable.Range(0, Bounds.MembersMax)
            .ToDictionary(at => $"{at}".PadLeft(Bounds.SiteNameLengthMax, 'a'), _ => default(Incarnation));
        var bytes = MetSites.ToBytes(met);
        Assert.InRange(bytes.Length, 1, OperationLogOptions.LogPayloadSizeMax);
        Assert.Equal(met.Count, MetSites.Read(bytes)?.Count);
    }
}
