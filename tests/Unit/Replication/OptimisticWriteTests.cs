using Cheops.Proto.Operations;

namespace Cheops.Tests.Unit.Replication;

/// <summary>A create that asks far sites beside its proposal ends as one that has asked first.</summary>
public sealed class OptimisticWriteTests : TwoClusters
{
    public OptimisticWriteTests() => Sites.RoundTrip = TimeSpan.FromMilliseconds(100);

    private Decision?[] Decisions =>
        [.. Sites["Site1"].Replication!.Protocol.Groups.Single().History().Select(operation => operation.Decision)];

    [Fact]
    public async Task Without_an_objection_it_is_one_operation()
    {
        Assert.Equal("201", await CreateAsync());
        await QuietAsync();
        Assert.Equal(("new", "new"), Seen);
        Assert.Equal([Decision.Accepted], Decisions);
    }

    [Theory]
    [InlineData(GroupEntry.Newest, 1)]
    [InlineData(GroupEntry.Operators, 0)]
    public async Task A_name_in_use_at_the_other_site_refuses_it_for_all(byte entryVersion, int withdrawn)
    {
        Sites.EntryVersion = entryVersion;
        Clusters["Site2"].Replace("web", "own");
        var refused = await AskAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object("web", "new"));
        await QuietAsync();
        Assert.Contains(" 409 ", refused.FirstLine, StringComparison.Ordinal);
        Assert.Contains("Site2 has a different web of its own", refused.Content, StringComparison.Ordinal);
        Assert.Equal((null, "own"), Seen);
        Assert.Equal(Enumerable.Repeat<Decision?>(Decision.NotExecuted, withdrawn), Decisions);
    }

    [Fact]
    public async Task Two_such_creates_at_once_do_not_hide_the_objection_from_each_other()
    {
        Clusters["Site2"].Replace("web", "own");
        var creates = Enumerable.Range(0, 2)
            .Select(_ => Sites["Site1"].AskAsync("kube", "POST", Maps, Both + Json, ConfigMaps.Object("web", "new")));
        var refused = await Sites.WithTimeAsync(Task.WhenAll(creates));
        Assert.All(refused, one => Assert.DoesNotContain(" 201 ", one.FirstLine, StringComparison.Ordinal));
        Assert.Equal((null, "own"), Seen);
    }

    [Fact]
    public async Task An_equal_resource_there_becomes_the_replica_at_the_second_attempt()
    {
        Assert.Equal("201", await StatusAsync("Site2", "POST", Maps, Json, ConfigMaps.Object("web", "new")));
        Assert.Equal("201", await CreateAsync());
        await QuietAsync();
        Assert.Equal([Decision.NotExecuted, Decision.Accepted], Decisions);
        Assert.Equal("200", await StatusAsync("Site1", "PATCH", Web, Merge, """{"data":{"of":"later"}}"""));
        await QuietAsync();
        Assert.Equal(("later", "later"), Seen);
    }

    private Task<string> CreateAsync() => StatusAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object("web", "new"));
}
