using Cheops.Tests.Unit.Replication;

namespace Cheops.Tests.Unit.Collaboration;

/// <summary>A change that goes on to another site after a response tells its client.</summary>
[InSimulatedTime]
public sealed class WriteAtSecondSiteTests
{
    private const string Tea = "/v1/things/tea";

    [Theory]
    [InlineData("Site1 ; Site2", "PUT", Tea, 404)]
    [InlineData("Site1 ; Site2", "DELETE", Tea, 404)]
    [InlineData("Site1 ; Site2", "DELETE", "/v1/things/7", 404)]
    [InlineData("Site1 ; Site2", "PATCH", Tea, 410)]
    [InlineData("Site1 ; Site2", "POST", Tea + "/brew", 404)]
    [InlineData("Site1 ; Site2", "POST", "/v1/things", 409)]
    [InlineData("Site1 ; Site2", "PUT", Tea, 403)]
    [InlineData("Site1 ; Site2", "PUT", Tea, 500)]
    [InlineData("fastest(Site1, Site2)", "DELETE", Tea, 404)]
    public async Task The_client_hears_where_and_why(string scope, string method, string path, int first) => Assert.Equal(
        (200, $"299 Site1 \"the request failed at Site1 ({first}), so it was executed at Site2\""),
        await SendAsync(scope, method, path, first, 200));

    [Theory]
    [InlineData("GET", 404, 200, 200)]
    [InlineData("PUT", 200, 200, 200)]
    [InlineData("DELETE", 404, 404, 404)]
    [InlineData("PUT", 500, 404, 500)]
    public async Task Without_a_change_at_a_later_site_there_is_no_warning(string method, int first, int second, int status) =>
        Assert.Equal((status, null), await SendAsync("Site1 ; Site2", method, Tea, first, second));

    [Fact]
    public async Task A_refusal_does_not_hide_that_a_later_site_may_have_made_the_change() => Assert.Equal(
        (404, "299 Site1 \"the request went on to Site2, which may have executed it\""),
        await SendAsync("Site1 ; Site2", "DELETE", Tea, 404, 500));

    [Theory]
    [InlineData("DELETE", 404, 200, true)]
    [InlineData("DELETE", 404, 404, false)]
    [InlineData("DELETE", 404, 503, true)]
    [InlineData("PATCH", 404, 200, true)]
    [InlineData("PATCH", 200, 200, false)]
    [InlineData("PUT", 404, 200, false)]
    public async Task A_202_says_that_a_later_site_has_the_resource(string method, int readAtFirst, int readAtSecond, bool warns)
    {
        await using var pair = await PairOfSites.StartAsync(
            null,
            asked => PairOfSites.Answer(asked.FirstLine.StartsWith("GET", StringComparison.Ordinal) ? readAtFirst : 202, "{}"),
            asked => PairOfSites.Answer(asked.FirstLine.StartsWith("GET", StringComparison.Ordinal) ? readAtSecond : 500, "{}"));
        var response = await pair.AskAsync(method, Tea, "Scope: Site1 ; Site2\r\n", method == "DELETE" ? "" : "{}");
        Assert.Equal(202, PairOfSites.StatusOf(response));
        Assert.Equal(warns, response.Field("Warning")?.Contains("use the scope Site2", StringComparison.Ordinal) == true);
    }

    [Fact]
    public async Task A_site_that_is_down_is_passed_over_as_the_scope_asks() =>
        Assert.Equal((200, null), await SendAsync("Site3 ; Site2", "PUT", Tea, 404, 200));

    private static async Task<(int Status, string? Warning)> SendAsync(string scope, string method, string path, int first, int second)
    {
        await using var pair = await PairOfSites.StartAsync(
            null, _ => PairOfSites.Answer(first, "{}"), _ => PairOfSites.Answer(second, "{}"));
        pair.Sites.Down.Add("Site3");
        var response = await pair.AskAsync(method, path, $"Scope: {scope}\r\n", method is "GET" or "DELETE" ? "" : "{}");
        return (PairOfSites.StatusOf(response), response.Field("Warning"));
    }
}
