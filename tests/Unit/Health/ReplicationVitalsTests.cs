using Cheops.Agent.Health;
using Cheops.Agent.Replication.Checking;
using Cheops.Proto;
using Cheops.Tests.Unit.Formats;

namespace Cheops.Tests.Unit.Health;

/// <summary>What three simulated sites count while changes wait, fail and differ, and that each count ends with its cause.</summary>
public sealed class ReplicationVitalsTests : RecordedSites
{
    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task A_change_that_a_site_lacks_counts_until_it_has_arrived(string how)
    {
        await CreateAsync(Maps, Map("web"), $"Site1 {how} Site2 {how} Site3");
        CutOff("Site2");
        await SendAsync("Site1", $"PATCH {Web}", Map("web", "two"));
        await Sites.PassAsync(10_000);
        Assert.Equal((1, 0), (Of("Site2").Pending.Count, Of("Site3").Pending.Count));
        Assert.InRange(Of("Site2").Pending.AgeSeconds(Sites.Time.GetUtcNow()), 10, 30);

        CutOff("Site2", isCut: false);
        await Sites.PassAsync(10_000);
        Assert.Equal(0, Of("Site2").Pending.Count);
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task A_failed_change_that_is_skipped_leaves_a_differing_replica_until_its_repair(string how)
    {
        await CreateAsync(Maps, Map("web"), $"Site1 {how} Site2");
        At("Site2").Refuse("P", 422);
        var id = (await SendAsync("Site1", $"PATCH {Web}", Map("web", "two"))).Field("Cheops-Operation");
        await Sites.PassAsync(5_000);
        Assert.Equal((1, id), (Of("Site2").Failed.Count, Of("Site2").Failed.Oldest.ToString()));

        Assert.Equal(200, (await ApiAsync("Site1", $"POST operations/{id}/skip?site=Site2")).Status);
        await Sites.PassAsync(10_000);
        Assert.Equal((0, 1, Web), (Of("Site2").Failed.Count, Of("Site2").Differing, VitalsAt("Site1").Findings.Single().Path));

        At("Site2").Recover();
        Assert.Equal(200, (await ApiAsync("Site1", Command(Web, "repair"))).Status);
        Assert.Equal(0, Of("Site2").Differing);
    }

    [Fact]
    public async Task A_change_that_is_skipped_while_its_service_fails_is_compared_when_the_service_is_back()
    {
        await CreateAsync(Maps, Map("web"));
        At("Site2").Refuse("P", 422);
        var id = (await SendAsync("Site1", $"PATCH {Web}", Map("web", "two"))).Field("Cheops-Operation");
        await Sites.PassAsync(5_000);
        At("Site2").Refuse("", 500);
        Assert.Equal(200, (await ApiAsync("Site1", $"POST operations/{id}/skip?site=Site2")).Status);
        await Sites.PassAsync(20_000);
        Assert.Equal(1, Of("Site2").Differing);

        // Later changes take its place among the latest.
        At("Site2").Recover();
        for (var i = 0; i < ReplicaSweep.LatestMax; i++) await CreateAsync(Maps, Map($"later{i}"));
        await Sites.PassAsync(Bounds.SamplePauseMs + 5_000);
        Assert.Equal(1, Of("Site2").Differing);
    }

    [Fact]
    public async Task An_operation_in_doubt_counts_and_has_a_line_in_the_log()
    {
        At("Site2").Instead = asked => asked.FirstLine.StartsWith("POST", StringComparison.Ordinal) ? Task.FromResult<string?>(null) : null;
        var (_, id) = await CreateAsync("/v1/orders", "{}");
        await Sites.PassAsync(60_000);
        Assert.Equal(1, Of("Site2").InDoubt.Count);
        Assert.Single(Sites["Site2"].Warnings, line => line.Contains(id, StringComparison.Ordinal) && line.Contains("in doubt at Site2"));

        // Site2 has chosen an id of its own, which only the person knows.
        Assert.Equal(422, (await ApiAsync("Site1", $"POST operations/{id}/done?site=Site2")).Status);
        Assert.Equal(1, Of("Site2").InDoubt.Count);
    }

    [Theory]
    [InlineData("by hand", Bounds.SamplePauseMs + 5_000)]
    [InlineData("at the other site", 5_000)]
    [InlineData("by deletion", 0)]
    public async Task A_difference_that_is_ended_unseen_stops_counting(string how, int withinMs)
    {
        await CreateAsync(Maps, Map("web"));
        At("Site1").Objects[Web]["data"]!["of"] = "other";
        await ApiAsync("Site2", "POST replicants/check");
        Assert.Equal(1, Of("Site1", at: "Site2").Differing);

        // A site that cannot be asked is not thereby equal.
        CutOff("Site1");
        await ApiAsync("Site2", "POST replicants/check");
        await Sites.PassAsync(2 * Bounds.SamplePauseMs);
        CutOff("Site1", isCut: false);
        await Sites.PassAsync(5_000);
        Assert.Equal(1, Of("Site1", at: "Site2").Differing);

        if (how == "by hand") At("Site1").Objects[Web]["data"]!["of"] = "one";
        else if (how == "by deletion") await SendAsync("Site1", $"DELETE {Web}");
        else await ApiAsync("Site1", Command(Web, "repair"));
        await Sites.PassAsync(withinMs + 500);
        Assert.Equal(0, Of("Site1", at: "Site2").Differing);
    }

    [Theory]
    [InlineData("repair", 503)]
    [InlineData("reset", 200)]
    public async Task A_command_that_does_not_reach_a_site_leaves_its_difference(string command, int status)
    {
        await CreateAsync(Maps, Map("web"), "Site1 & Site2 & Site3");
        At("Site2").Objects[Web]["data"]!["of"] = "other";
        await ApiAsync("Site1", "POST replicants/check");
        CutOff("Site2");
        Assert.Equal(status, (await ApiAsync("Site1", Command(Web, command))).Status);
        Assert.Equal(1, Of("Site2").Differing);

        CutOff("Site2", isCut: false);
        await Sites.PassAsync(10_000);
        Assert.Equal(1, Of("Site2").Differing);
        Assert.Equal(200, (await ApiAsync("Site1", Command(Web, "repair"))).Status);
        Assert.Equal(0, Of("Site2").Differing);
    }

    [Fact]
    public async Task A_loss_soon_after_another_difference_is_found_whole_although_the_latest_are_repaired()
    {
        var names = Enumerable.Range(0, 12).Select(number => $"m{number}").ToArray();
        foreach (var name in names) await CreateAsync(Maps, Map(name));
        foreach (var lost in (string[][])[names[^ReplicaSweep.LatestMax..], names])
        {
            foreach (var name in lost) At("Site2").Objects[$"{Maps}/{name}"]["data"]!["of"] = "other";
            await Sites.PassAsync(2 * Bounds.SamplePauseMs);
            foreach (var name in names[^ReplicaSweep.LatestMax..])
                Assert.Equal(200, (await ApiAsync("Site1", Command($"{Maps}/{name}", "repair"))).Status);
            await Sites.PassAsync(2 * Bounds.SamplePauseMs);
        }

        Assert.Equal((names.Length - ReplicaSweep.LatestMax, 0), (Of("Site2").Differing, Of("Site1", at: "Site2").Differing));

        foreach (var name in names[..^ReplicaSweep.LatestMax]) At("Site2").Objects[$"{Maps}/{name}"]["data"]!["of"] = "one";
        await Sites.PassAsync(2 * Bounds.SamplePauseMs);
        Assert.Equal(0, Of("Site2").Differing);
        At("Site2").Objects[$"{Maps}/{names[0]}"]["data"]!["of"] = "other";
        await Sites.PassAsync(2 * Bounds.SamplePauseMs);
        Assert.Equal(1, Of("Site2").Differing);
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task What_a_removed_site_lacks_counts_once_it_is_back(string how)
    {
        string[] names = ["a", "b", "c", "d", "e"];
        foreach (var name in names) await CreateAsync(Maps, Map(name), $"Site1 {how} Site2 {how} Site3");
        CutOff("Site3");
        await Sites.PassAsync(10_000);
        Assert.Equal(200, (await ApiAsync("Site1", "POST removed-sites/Site3")).Status);
        At("Site3").Objects.Clear();
        await Sites.PassAsync(2 * Bounds.SamplePauseMs);
        Assert.DoesNotContain(VitalsAt("Site1").Members, member => member.Differing > 0);

        CutOff("Site3", isCut: false);
        await Sites.PassAsync(2 * Bounds.SamplePauseMs);
        Assert.Equal(names.Length, Of("Site3").Differing);
    }

    // Equal resources are adopted without an operation. So the agents know of no change, as after a restart.
    [Fact]
    public async Task A_loss_is_found_although_no_change_is_known()
    {
        foreach (var site in Names) At(site).Put(Maps, Map("web"));
        Assert.Equal(200, (await ApiAsync("Site1", Command(Web, "sites?add=Site2&service=kube"))).Status);
        await Sites.PassAsync(3 * Bounds.SamplePauseMs);
        At("Site2").Objects.Clear();
        await Sites.PassAsync(2 * Bounds.SamplePauseMs);
        Assert.Equal(1, Of("Site2").Differing);
    }

    [Fact]
    public async Task A_resource_that_expires_at_all_sites_is_no_difference()
    {
        await CreateAsync(Maps, Map("web"));
        At("Site2").Objects.Remove(Web);
        await ApiAsync("Site1", "POST replicants/check");
        Assert.Equal(1, Of("Site2").Differing);

        At("Site1").Objects.Remove(Web);
        await Sites.PassAsync(10_000);
        Assert.Equal((0, 0), (Of("Site1").Differing, Of("Site2").Differing));
    }

    [Fact]
    public async Task A_replica_that_has_expired_hides_no_difference_at_another_site()
    {
        const string Jobs = "/apis/batch/v1/namespaces/a/jobs";
        await CreateAsync(Jobs, """{"metadata":{"name":"once"},"spec":{"parallelism":1}}""", "Site1 & Site2 & Site3");
        At("Site2").Objects.Remove($"{Jobs}/once");
        At("Site3").Objects[$"{Jobs}/once"]["spec"]!["parallelism"] = 2;
        await ApiAsync("Site1", "POST replicants/check");
        Assert.Equal((0, 1), (Of("Site2").Differing, Of("Site3").Differing));
    }

    [Fact]
    public async Task A_difference_that_a_command_has_seen_and_left_counts()
    {
        await CreateAsync(Maps, Map("web"));
        At("Site2").Objects[Web]["data"]!["of"] = "other";
        Assert.Equal(409, (await ApiAsync("Site1", Command(Web, "sites?add=Site2"))).Status);
        await Sites.PassAsync(5_000);
        Assert.Equal(1, Of("Site2").Differing);
    }

    [Fact]
    public async Task A_failed_operation_counts_as_failed_until_a_retry_succeeds()
    {
        await CreateAsync(Maps, Map("web"));
        At("Site2").Refuse("PATCH", 422);
        var id = (await SendAsync("Site1", $"PATCH {Web}", Map("web", "two"))).Field("Cheops-Operation");
        await Sites.PassAsync(5_000);
        Assert.Equal(1, Of("Site2").Failed.Count);

        CutOff("Site2");
        Assert.Equal(200, (await ApiAsync("Site1", $"POST operations/{id}/retry?site=Site2")).Status);
        Assert.Equal((1, 0), (Of("Site2").Failed.Count, Of("Site2").Pending.Count));
        At("Site2").Recover();
        CutOff("Site2", isCut: false);
        await Sites.PassAsync(10_000);
        Assert.Equal((0, 0), (Of("Site2").Failed.Count, Of("Site2").Pending.Count));
    }

    [Fact]
    public async Task A_group_without_replicants_has_no_outage()
    {
        await CreateAsync(Maps, Map("web"));
        await SendAsync("Site1", $"DELETE {Web}");
        await Sites.PassAsync(5_000);
        CutOff("Site1");
        Assert.Equal("", Assert.Single(VitalsAt("Site1").Groups).Outage);
    }

    [Fact]
    public async Task A_group_without_a_quorum_has_an_outage()
    {
        await CreateAsync(Maps, Map("web"));
        Assert.Equal("", Assert.Single(VitalsAt("Site1").Groups).Outage);
        CutOff("Site1");
        Assert.Contains("no quorum", Assert.Single(VitalsAt("Site1").Groups).Outage, StringComparison.Ordinal);
        Assert.Equal("", Assert.Single(VitalsAt("Site2").Groups).Outage);
    }

    [Fact]
    public async Task An_outage_counts_while_any_replicant_of_the_group_is_left()
    {
        await CreateAsync(Maps, Map("web"));
        await CreateAsync(Maps, Map("db"));
        foreach (var (deleted, counts) in ((string, bool)[])[("", true), ("web", true), ("db", false)])
        {
            if (deleted.Length > 0) await SendAsync("Site1", $"DELETE {Maps}/{deleted}");
            await Sites.PassAsync(5_000);
            CutOff("Site1");
            Assert.Equal(counts, Assert.Single(VitalsAt("Site1").Groups).Outage.Length > 0);
            CutOff("Site1", isCut: false);
            await Sites.PassAsync(10_000);
        }
    }

    private ReplicationVitals VitalsAt(string site) => Sites[site].Replication!.Vitals.Read();

    private MemberVitals Of(string member, string at = "Site1") => VitalsAt(at).Members.Single(one => one.Site == member);
}
