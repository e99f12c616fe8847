using Cheops.Tests.Unit.Collaboration;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication.Merging;

/// <summary>No site gets a value that it refuses from its author, or a change without its credential.</summary>
public sealed class MergeRightsTests : MergingSites
{
    private const string Guest = "Authorization: guest\r\n";
    private const string Admin = "Authorization: admin\r\n";

    [Theory]
    [InlineData("{'level':2}", "{'url':'a','level':2}")]
    [InlineData("{'url':'b'}", "{'url':'b','level':1}")]
    public async Task An_insistence_brings_a_value_only_as_its_author(string change, string kept)
    {
        await CutWithAsync("{'url':'a','level':1}");
        await SendAsync(2, "PATCH", "{'url':'guest'}", fields: Guest);
        await SendAsync(1, "PATCH", change, fields: Admin);
        Stores["Site1"].Refuses = ForbidGuest;
        Stores["Site2"].Refuses = IsImmutable;
        await SettleAsync();
        Assert.Equal(Parse(kept).ToJsonString(), Stores["Site1"].Documents[Item].ToJsonString());

        Stores["Site1"].Refuses = _ => 0;
        await ApiAsync("Site1", HttpMethod.Post, $"operations/{await FailedAtAsync("Site1")}/retry");
        await ExpectAsync("{'url':'guest','level':1}", change == "{'level':2}" ? "level=2" : "url='b'");
    }

    [Theory]
    [InlineData(0)]
    [InlineData(Proto.Bounds.MergeReplacedKept + 4)]
    public async Task A_refused_value_that_its_record_has_lost_does_not_arrive(int replaced)
    {
        await SendAsync(1, "PUT", "{'url':'a'}");
        await LinkAsync();
        Stores["Site3"].Refuses = ForbidGuest;
        await SendAsync(2, "PATCH", "{'url':'guest'}", fields: Guest);
        await SettleAsync();
        Cut();
        await SendAsync(2, "PATCH", "{'locked':true}", fields: Admin);
        for (var n = 0; n < replaced; n++) await SendAsync(1, "PATCH", $"{{'url':'b{n}'}}", fields: Admin);
        await SendAsync(1, "PATCH", "{'url':'b'}", fields: Admin);
        Stores["Site2"].Refuses = IsImmutable;
        await SettleAsync();
        Assert.Equal("guest", (string?)Stores["Site1"].Documents[Item]["url"]);
        Assert.NotEqual("guest", (string?)Stores["Site3"].Documents[Item]["url"]);
        await FailedAtAsync("Site3");
    }

    [Fact]
    public async Task A_comparison_does_not_bring_what_a_forbidden_action_has_done()
    {
        await CutWithAsync("{'stock':9}");
        Stores["Site1"].Refuses = ForbidGuest;
        await SendAsync(2, "POST", path: $"{Item}/sell", fields: Guest);
        await SendAsync(2, "PATCH", "{'a':1}", fields: Admin);
        await SettleAsync();
        Assert.Equal("""{"stock":9,"a":1}""", Stores["Site1"].Documents[Item].ToJsonString());
        await FailedAtAsync("Site1");
    }

    [Fact]
    public async Task A_replica_that_comes_late_gets_each_value_as_its_author()
    {
        Stores["Site2"].Refuses = asked => asked.Content.Length > 0 ? 403 : 0;
        await SendAsync(1, "PUT", "{'a':1}", fields: Admin);
        await SendAsync(1, "PATCH", "{'url':'guest'}", fields: Guest);
        await SendAsync(1, "PATCH", "{'a':2}", fields: Admin);
        await SettleAsync();
        Stores["Site2"].Refuses = ForbidGuest;
        await ApiAsync("Site2", HttpMethod.Post, $"operations/{await FailedAtAsync("Site2")}/retry");
        await SettleAsync();
        Assert.Equal("""{"a":2}""", Stores["Site2"].Documents[Item].ToJsonString());
        await FailedAtAsync("Site2");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_change_from_before_a_key_was_heard_arrives_with_its_credential(bool isDirect)
    {
        Cut();
        Sites.Unheard.Add("Site2");
        Sites["Site2"].Log.Clear();
        await SendAsync(1, "PUT", "{'a':1}", fields: Admin);
        Assert.Contains($"Site2 {Wording.NoKeyYet}", Assert.Single(Sites["Site1"].Warnings), StringComparison.Ordinal);
        Sites.Unheard.Clear();
        await LinkAsync((one, other) => isDirect || one == other || one == "Site3" || other == "Site3");
        var got = Assert.Single(Sites["Site2"].Log, one => one.Asked.Content.Length > 0).Asked;
        Assert.Equal("admin", got.Field("Authorization"));
        Assert.DoesNotContain("Unsealed", got.Head, StringComparison.Ordinal);
    }

    private static int ForbidGuest(Asked asked) => asked.Field("Authorization") == "guest" ? 403 : 0;

    private static int IsImmutable(Asked asked) => asked.Content.Length > 0 ? 422 : 0;

    // A refusal counts only when it has lasted.
    private async Task SettleAsync()
    {
        await LinkAsync();
        await Sites.PassAsync(3 * Proto.Bounds.FollowRefusedMs);
    }

    private async Task<string> FailedAtAsync(string site) => Assert.Single(
        (await ApiAsync(site, HttpMethod.Get, "operations"))["operations"]!.AsArray(),
        one => (string?)one!["sites"]![site]!["step"] == "failed")!["id"]!.ToString();
}
