using Cheops.Agent.Settings;

namespace Cheops.Tests.Unit.Formats;

/// <summary>What clients get for replicated requests: the headers in their order, and the errors.</summary>
public sealed class ResponseHeaderTests : RecordedSites
{
    [Fact]
    public async Task A_response_names_the_operation_the_replicas_and_the_plan()
    {
        await RecordAsync("a create", "Site1", $"POST {Maps}", Map("web"), Both);
        await RecordAsync("a change", "Site2", $"PATCH {Web}", Map("web", "two"));
        await RecordAsync("a read", "Site1", $"GET {Web}");
        await RecordAsync("a read at another site", "Site3", $"GET {Web}", scope: "Site2");
        await RecordAsync("a deletion", "Site1", $"DELETE {Web}");
        await RecordAsync("a divided create", "Site1", $"POST {Deployments}", Deployment(5), "Site2 % Site1");
        await CreateAsync("/v1/tags", """{"id":"red"}""");
        await SendAsync("Site1", "PUT /v1/tags/red", """{"size":1}""");
        await RecordAsync("a change that alters nothing", "Site1", "PUT /v1/tags/red", """{"size":1}""");
        At("Site1").Refuse("PUT", 422);
        await RecordAsync("a change that is refused", "Site1", "PUT /v1/tags/red", """{"size":2}""");
        CutOff("Site2");
        await ApiAsync("Site1", "POST removed-sites/Site2");
        await RecordAsync("a read after a site is removed", "Site1", "GET /v1/tags/red");
        Golden.Check("responses");
    }

    [Fact]
    public async Task Warnings_name_the_agent_or_each_site_that_has_not_executed_the_request()
    {
        const string All = "Site1 & Site2 & Site3";
        await CreateAsync("/v1/tags", """{"id":"red"}""", All);
        await CreateAsync("/v1/tags", """{"id":"blue"}""");
        await RecordAsync("a change of one replica", "Site3", "PUT /v1/tags/blue", "{}", "Site2");
        const string Owned = """{"metadata":{"name":"owned","ownerReferences":[{"controller":true}]}}""";
        await RecordAsync("what belongs to its site", "Site1", $"POST {Maps}", Owned, Both);

        await SendAsync("Site1", "DELETE /v1/tags/red");
        At("Site2").Refuse("POST", 422);
        CutOff("Site3");
        await RecordAsync("both forms: created again, refused at Site2, Site3 down", "Site1", "POST /v1/tags", """{"id":"red"}""");
        await RecordAsync("a read of it", "Site1", "GET /v1/tags/red");
        CutOff("Site3", isCut: false);

        At("Site2").Recover();
        await CreateAsync(Maps, Map("web"));
        At("Site2").Refuse("PATCH", 503);
        await RecordAsync("under way", "Site1", $"PATCH {Web}", Map("web", "two"));
        await RecordAsync("behind an earlier change", "Site1", $"PATCH {Web}", Map("web", "three"));
        await RecordAsync("a read of it", "Site1", $"GET {Web}");
        At("Site2").Refuse("POST", 500);
        await RecordAsync("in doubt", "Site1", "POST /v1/orders", "{}", Both);
        Golden.Check("responses-warnings");
    }

    [Fact]
    public async Task Errors_of_replication_reach_the_client_with_site_and_service()
    {
        Sites.Old.Add("Site3");
        await CreateAsync("/v1/tags", """{"id":"red"}""");
        await RecordAsync("an id that is no text", "Site1", "PUT /v1/tags/%00", "{}", Both);
        await RecordAsync("other sites than the replicant's", "Site1", "PUT /v1/tags/red", "{}", "Site1 & Site3");
        Sites["Site1"].DefaultScopes = DefaultScope.Read(Both, "Site1", Assert.Fail);
        At("Site2").Put("/v1/tags", """{"id":"blue"}""");
        await RecordAsync("a default scope, and the name is taken", "Site1", "POST /v1/tags", """{"id":"blue"}""");
        await RecordAsync("an agent that is too old", "Site1", $"POST {Deployments}", Deployment(2), "Site1 % Site3");
        At("Site1").Instead = _ => Task.FromResult<string?>(null);
        await RecordAsync("the response is lost", "Site1", "POST /v1/orders", "{}", Both);
        Sites["Site1"].Services.Remove("shop");
        await RecordAsync("the service is down", "Site1", "POST /v1/orders", "{}", Both);
        CutOff("Site2");
        CutOff("Site3");
        await RecordAsync("no majority", "Site1", "POST /v1/orders", "{}", Both);
        Golden.Check("responses-errors");
    }
}
