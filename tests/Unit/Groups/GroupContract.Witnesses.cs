namespace Cheops.Tests.Unit.Groups;

/// <summary>Two sites that are given a witness when they are a group already.</summary>
public abstract partial class GroupContract
{
    [Fact]
    public async Task Two_sites_get_a_witness_later_and_then_either_may_go()
    {
        var id = await PairAsync("one", "two");
        Assert.Null(await Cluster.LookForWitnessAsync("A", id, "W"));
        await Cluster.StartAllAsync("W");
        await Cluster.GiveWitnessAsync(id, "W");
        await Cluster.UntilAsync(
            () => Cluster.Host("W").Find(id) is not null && Cluster.Machine("W", id).Entries.Contains("two"), "W has all that was there");

        await Cluster.CrashAsync("B");
        await Cluster.InsistAsync(() => Cluster.Host("A").Find(id)!, "without B");
        await Cluster.StartAsync("B");
        await Cluster.UntilAsync(() => Cluster.Machine("B", id).Entries.Contains("without B"), "B catches up");
        await Cluster.CrashAsync("A");
        await Cluster.InsistAsync(() => Cluster.Host("B").Find(id)!, "without A");
        await Cluster.StartAsync("A");
        await Cluster.UntilAsync(() => Cluster.Machine("A", id).Entries.Contains("without A"), "A catches up");
        Assert.Equal(["one", "two", "without B", "without A"], Cluster.Machine("A", id).Entries.Distinct());
        Assert.Equal(Cluster.Machine("B", id).Applied, Cluster.Machine("A", id).Applied);

        // The witness may have replicas, too: of another group.
        var all = await Cluster.FoundAsync("A", "B", "W");
        await Cluster.InsistAsync(() => all, "of all three");
        Assert.Equal("W", Cluster.Host("A").Find(id)!.Witness);
    }

    [Fact]
    public async Task Of_two_witnesses_that_are_added_at_once_one_is()
    {
        var id = await PairAsync("one");
        await Cluster.StartAllAsync("W", "X");
        await Task.WhenAll(Cluster.LookForWitnessAsync("A", id, "W"), Cluster.LookForWitnessAsync("B", id, "X"));
        await Cluster.GiveWitnessAsync(id, "W", "X");
        Assert.Equal(Cluster.Host("A").Find(id)!.Witness, Cluster.Host("B").Find(id)!.Witness);
        await Cluster.InsistAsync(() => Cluster.Host("B").Find(id)!, "two");
    }

    [Fact]
    public async Task A_witness_that_neither_reaches_or_that_was_removed_is_replaced()
    {
        var id = await PairAsync("one");
        await Cluster.StartAllAsync("W", "X");
        await Cluster.GiveWitnessAsync(id, "W");
        foreach (var site in new[] { "A", "B" }) Assert.Null(await Cluster.LookForWitnessAsync(site, id, "X"));

        // A witness that goes before it has heard of the group has nothing to learn later.
        await Cluster.FindAsync("W", id);
        await Cluster.CrashAsync("W");
        await Cluster.GiveWitnessAsync(id, "X");
        await Cluster.StartAsync("W");
        await Cluster.UntilAsync(() => Cluster.Host("W").Find(id)!.Status.Removed.Contains("W"), "W learns that it is none any more");
        await Cluster.CrashAsync("B");
        await Cluster.InsistAsync(() => Cluster.Host("A").Find(id)!, "with X");
        await Cluster.StartAsync("B");

        await Cluster.InsistAsync(() => Cluster.Host("B").Find(id)!, "with both");
        Assert.True(Assert.Single(await Cluster.RunAsync(Cluster.Host("A").RemoveSiteAsync("X").AsTask())).IsDone);
        Assert.Null(Cluster.Host("A").Find(id)!.Witness);
        await Cluster.GiveWitnessAsync(id, "W");
        await Cluster.CrashAsync("A");
        await Cluster.InsistAsync(() => Cluster.Host("B").Find(id)!, "with W again");
        Assert.Equal(["one", "with X", "with both", "with W again"], Cluster.Machine("B", id).Entries.Distinct());
    }

    private async Task<Proto.Operations.GroupId> PairAsync(params string[] entries)
    {
        var group = await Cluster.FoundAsync("A", "B");
        foreach (var entry in entries) await Cluster.InsistAsync(() => group, entry);
        await Cluster.FindAsync("B", group.Founding.Id);
        return group.Founding.Id;
    }
}
