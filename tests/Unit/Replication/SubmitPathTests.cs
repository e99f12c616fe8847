using System.Text.Json.Nodes;
using Cheops.Agent.Settings;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Formats;

namespace Cheops.Tests.Unit.Replication;

/// <summary>A write whose sites come from a default scope, an owner or a recent deletion is submitted like one with a scope.</summary>
public sealed class SubmitPathTests : RecordedSites
{
    private const string Red = """{"id":"red"}""";

    [Fact]
    public Task A_create_with_a_scope_that_times_out_names_its_operation() => TimeOutAsync("POST /v1/tags", Red, Both);

    [Fact]
    public async Task A_create_by_default_scope_that_times_out_names_its_operation()
    {
        Sites["Site1"].DefaultScopes = DefaultScope.Read(Both, "Site1", Assert.Fail);
        await TimeOutAsync("POST /v1/tags", Red);
    }

    [Fact]
    public async Task The_create_of_a_part_that_times_out_names_its_operation()
    {
        var (order, _) = await CreateAsync("/v1/orders", "{}");
        await TimeOutAsync("POST /v1/notes", $$"""{"order":"{{order.Split('/')[^1]}}"}""");
    }

    [Fact]
    public async Task A_create_after_a_recent_deletion_that_times_out_names_its_operation()
    {
        await CreateAsync("/v1/tags", Red);
        await SendAsync("Site1", "DELETE /v1/tags/red");
        await TimeOutAsync("POST /v1/tags", Red);
    }

    [Fact]
    public async Task The_deletion_of_a_collection_that_times_out_names_the_operation_that_it_waited_for()
    {
        await CreateAsync("/v1/tags", Red);
        await TimeOutAsync("DELETE /v1/tags", unanswered: "/red");
    }

    [Theory]
    [InlineData(Both, "here")]
    [InlineData("", Both)]
    public async Task A_site_that_was_never_heard_is_reached_before_the_credential_is_sealed(string scope, string defaultScope)
    {
        Sites.Idle.Add("Site2");
        Sites["Site1"].DefaultScopes = DefaultScope.Read(defaultScope, "Site1", Assert.Fail);
        await CreateAsync("/v1/orders", "{}", scope);
        var create = Assert.Single(Sites["Site2"].Log, one => one.Asked.FirstLine.StartsWith("POST ", StringComparison.Ordinal));
        Assert.Equal("secret", create.Asked.Field("X-Auth-Token"));
    }

    // The service at Site1 never responds to the request, so that its operation is the only open one. Where it is a request below
    // that one to which it never responds, it only accepts the first.
    private async Task TimeOutAsync(string request, string body = "", string scope = "", string unanswered = "")
    {
        At("Site1").Instead = asked =>
            asked.FirstLine.StartsWith(request + unanswered, StringComparison.Ordinal) ? new TaskCompletionSource<string?>().Task
            : asked.FirstLine.StartsWith(request, StringComparison.Ordinal) ? Task.FromResult<string?>(SimulatedSites.Answer(202, ""))
            : null;
        var response = await SendAsync("Site1", request, body, scope);
        Assert.Contains(" 504 ", response.FirstLine, StringComparison.Ordinal);
        var error = JsonNode.Parse(response.Content)!;
        var open = JsonNode.Parse((await ApiAsync("Site1", "GET operations")).Body.Span)!["operations"]!.AsArray();
        var id = (string)Assert.Single(open)!["id"]!;
        Assert.Equal(id, (string?)error["operation"]);
        Assert.Contains($"/_cheops/v1/operations/{id}", (string?)error["detail"], StringComparison.Ordinal);
    }
}
