using Cheops.Agent.Replication.Reconciliation;
using Cheops.Proto.Operations;
using Cheops.Tests.Twins.Kubernetes;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Tools that bring the same manifest again and again.</summary>
public sealed class NoOpWriteFilterTests : TwoClusters
{
    private static readonly string Manifest = ConfigMaps.Object("web", "said");

    // The group's log holds each operation, be it refused.
    private long Operations => Sites["Site1"].Replication!.Groups.Max(runner => runner.AppliedIndex);

    private async Task MadeAsync()
    {
        foreach (var cluster in Clusters.Values) cluster.DryRunMethods = ["PATCH"];
        Assert.Equal("201", await StatusAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object("web", "before")));
        Assert.Equal("200", await StatusAsync("Site1", "PATCH", Web, Merge, Manifest));
        await QuietAsync();
    }

    [Theory]
    [InlineData("Site1")]
    [InlineData("Site2")]
    public async Task Make_no_operation_while_every_site_is_as_it_says(string site)
    {
        await MadeAsync();
        var (before, there) = (Operations, Clusters[site == "Site1" ? "Site2" : "Site1"]);
        there.TakeWrites();
        var answer = await AskAsync(site, "PATCH", Web, Merge, Manifest);
        Assert.Contains(" 200 ", answer.FirstLine, StringComparison.Ordinal);
        Assert.Contains("\"of\":\"said\"", answer.Content, StringComparison.Ordinal);
        Assert.Equal("Site1=applied; Site2=applied", answer.Field("Cheops-Replicas"));
        Assert.Equal((before, 0), (Operations, there.TakeWrites().Length));
    }

    [Theory]
    [InlineData("Site1")]
    [InlineData("Site2")]
    public async Task Change_back_what_was_changed_at_one_site(string drifted)
    {
        await MadeAsync();
        Clusters[drifted].Change("web", "drifted");
        Assert.Equal("200", await StatusAsync("Site1", "PATCH", Web, Merge, Manifest));
        await QuietAsync();
        Assert.Equal(("said", "said"), Seen);
    }

    [Fact]
    public async Task Give_a_site_that_is_away_one_operation_and_not_one_each_time()
    {
        await MadeAsync();
        Clusters["Site2"].Fault = Fault.OnWrites(500);
        Assert.Equal("200", await StatusAsync("Site1", "PATCH", Web, Merge, ConfigMaps.Object("web", "next")));
        var before = Operations;
        for (var i = 0; i < 3; i++)
        {
            var answer = await AskAsync("Site1", "PATCH", Web, Merge, ConfigMaps.Object("web", "next"));
            Assert.Equal("Site1=applied; Site2=pending", answer.Field("Cheops-Replicas"));
            Assert.Contains($"configmaps/web at Site2: {Wording.InProgress}", answer.Field("Warning"), StringComparison.Ordinal);
        }

        Assert.Equal(before, Operations);
        Clusters["Site2"].Fault = null;
        await QuietAsync();
        Assert.Equal(("next", "next"), Seen);
    }

    // ---- two writers ------------------------------------------------------------------------------------------------------

    [Fact]
    public async Task Of_two_manifests_tell_both_clients_and_the_operator_once()
    {
        await MadeAsync();
        var warnings = new List<string?>();
        for (var i = 0; i < 3; i++)
        {
            foreach (var site in (string[])["Site1", "Site2"])
            {
                warnings.Add((await AskAsync(site, "PATCH", Web, Merge, ConfigMaps.Object("web", site))).Field("Warning"));
                await QuietAsync();
            }
        }

        const string Told = "299 - \"a client at Site1 and a client at Site2 keep overwriting each other's changes of configmaps/web. "
            + "Let only one of them write it\"";
        Assert.Equal([null, null, null, Told, Told, Told], warnings);
        foreach (var site in Clusters.Keys)
        {
            Assert.Single(Sites[site].Warnings, warning => warning.Contains("overwriting each other", StringComparison.Ordinal));
            Assert.Equal("a client at Site1, a client at Site2", string.Join(", ", WritersAt(site)));
        }

        await StatusAsync("Site1", "PATCH", Web, Merge, ConfigMaps.Object("web", "settled"));
        Assert.Empty(WritersAt("Site1"));

        IEnumerable<string> WritersAt(string site)
        {
            var replication = Sites[site].Replication!;
            return replication.Status.Describe(replication.Index.Find(new ReplicantKey("kube", Maps, "web"))!).ConflictingWriters;
        }
    }

    [Theory]
    [InlineData("1a 2b 1a 2b", true)]
    [InlineData("1a 2b 1a 2b 3c 1a", true)]
    [InlineData("1a 2b 1a", false)]
    [InlineData("1a 2b 2b 1a", false)]
    [InlineData("1a 1b 1a 1b", false)]
    [InlineData("1a 2a 1a 2a", false)]
    [InlineData("1a 2b 1c 2d", false)]
    public void Two_writers_overwrite_each_other_when_each_has_said_the_same_twice_in_turn(string changes, bool areRivals)
    {
        RecentChange[] said =
        [
            .. changes.Split(' ').Select((one, at) => new RecentChange(new OperationId((UInt128)at + 1), one[1], $"Site{one[0]}", "", at)),
        ];
        Assert.Equal(areRivals, WriteConflictDetector.FindAlternation(said) is not null);
        Assert.Null(WriteConflictDetector.FindAlternation([.. said.Select(one => one with { AtUnixMs = one.AtUnixMs * 10_000_000 })]));
    }
}
