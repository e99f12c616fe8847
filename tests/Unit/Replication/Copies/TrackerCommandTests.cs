using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Hosting;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication.Copies;

/// <summary>A command does its whole job or says what is left, and its advice can be followed.</summary>
public sealed class TrackerCommandTests : CommandedSites
{
    private const string Repo = "/repos/tea";

    private const string Profile = """
        { "profile": "p", "services": { "forge": { "resources": {
          "orgs": { "collection": "/orgs", "id": "title", "idChosenBy": "client", "copy": { "fields": ["title", "state"] } },
          "repos": { "collection": "/repos", "id": "title", "idChosenBy": "client",
                     "copy": { "refused": "push to it", "fields": ["title", "state"] } },
          "tickets": { "collection": "/repos/{repo}/tickets", "id": "number", "belongsTo": "parent" },
          "notes": { "collection": "/notes", "about": { "item": "/notes/{id}" }, "id": "id", "newId": "id",
                     "copy": { "fields": "title" } } } } } }
        """;

    private readonly Tracker _one = new() { PathField = "title" }, _two = new() { PathField = "title" };

    // The status with which Site2 refuses each change; 0 for none.
    private Func<Asked, int> _refusal = static _ => 0;

    public TrackerCommandTests() : base(NewSites())
    {
        Sites["Site1"].Services["forge"] = _one.AnswerAsync;
        Sites["Site3"].Services["forge"] = new Tracker().AnswerAsync;
        Sites["Site2"].Services["forge"] = asked =>
            !asked.FirstLine.StartsWith("GET", StringComparison.Ordinal) && _refusal(asked) is > 0 and var status
                ? Task.FromResult<string?>(SimulatedSites.Answer(status, """{"message":"not so"}""", Json))
                : _two.AnswerAsync(asked);
    }

    [Fact]
    public async Task A_deletion_that_the_leaving_site_refuses_fails_the_command_each_time()
    {
        await AskAsync("POST", "/repos", Both, "{'title':'tea'}");
        _refusal = static _ => 400;
        for (var times = 0; times < 2; times++)
            await FailsAsync(RemoveAsync(Repo, "delete"), "not deleted its replica: the service responded with 400: not so");
    }

    [Fact]
    public async Task A_deletion_that_still_waits_is_reported()
    {
        await AskAsync("POST", "/repos", Both, "{'title':'tea'}");
        _refusal = static _ => 429;
        await FailsAsync(RemoveAsync(Repo, "delete"), "Site2 has not deleted its replica yet", 200);
    }

    [Fact]
    public async Task The_parts_get_the_operator_of_their_parent_and_leave_with_it()
    {
        foreach (var name in (string[])["tea", "teapot"]) await AskAsync("POST", "/repos", Both, $"{{'title':'{name}'}}");
        _one.PathField = _two.PathField = "number";
        foreach (var repo in (string[])[Repo, Repo, "/repos/teapot"]) await AskAsync("POST", $"{repo}/tickets", "", "{'title':'a'}");

        await FailsAsync(CommandAsync($"{Uri.EscapeDataString(Repo)}/mode", "operator=%26~"), "\"parts\":2", 200);
        var records = Sites["Site2"].Replication!.Status.Records("", 100).Items;
        Assert.Equal([0, 0, 2, 2, 2], records.Select(record => (int)record.Operator).Order());
        await FailsAsync(RemoveAsync(Repo, "keep"), "Site2 was also removed from 2 parts", 200);
        Assert.Equal(2, await ReplicantsAtAsync("Site2"));
    }

    [Theory]
    [InlineData("keep", "Site1")]
    [InlineData("keep", "Site2")]
    [InlineData("delete", "Site1")]
    public async Task The_parts_leave_with_their_parent(string replica, string at)
    {
        foreach (var name in (string[])["tea", "teapot"]) await AskAsync("POST", "/repos", Both, $"{{'title':'{name}'}}");
        _one.PathField = _two.PathField = "number";
        await AskAsync("POST", $"{Repo}/tickets", "", "{'title':'first'}");
        var leaving = await AskAsync("POST", $"{Repo}/tickets", "", "{'title':'leaving'}");
        var staying = await AskAsync("POST", "/repos/teapot/tickets", "", "{'title':'staying'}");

        await FailsAsync(RemoveAsync(Repo, replica, at), "2 parts", 200);
        Assert.Equal(replica == "keep", _two.Items.ContainsKey(Repo));
        Assert.Equal(2, await ReplicantsAtAsync("Site2"));
        await AskAsync("PATCH", $"{Repo}/tickets/{leaving["number"]}", "", "{'state':'closed'}");
        await AskAsync("PATCH", $"/repos/teapot/tickets/{staying["number"]}", "", "{'state':'closed'}");
        Assert.Equal(("closed", null), (_one["leaving"]["state"]?.ToString(), _two["leaving"]["state"]));
        Assert.Equal("closed", _two["staying"]["state"]?.ToString());
    }

    [Fact]
    public async Task A_repair_that_lacks_a_credential_fails_at_once_and_holds_up_no_user()
    {
        await AskAsync("POST", "/repos", Both, "{'title':'tea','state':'open'}");
        _two["tea"]["state"] = "closed";
        _refusal = static asked => asked.Field("Authorization") is null ? 401 : 0;
        await FailsAsync(RepairAsync(Repo), "CHEOPS_SERVICE_CREDENTIAL_FORGE");
        await AskAsync("PATCH", Repo, "Authorization: Basic dTpw\r\n", "{'state':'new'}");
        Assert.Equal("new", _two["tea"]["state"]!.ToString());
    }

    [Fact]
    public async Task No_advice_is_to_copy_what_is_never_copied()
    {
        _one.Add("/repos", "pot");
        _two.Add("/repos", "pot");
        _two["pot"]["state"] = "own";
        await FailsAsync(AddAsync("/repos/pot", "Site2"), "push to it");
    }

    [Fact]
    public async Task A_name_in_another_spelling_makes_no_replicant()
    {
        _one.Items["/orgs/ACME"] = _one.Items[_one.Add("/orgs", "acme")];
        await FailsAsync(AddAsync("/orgs/ACME", "Site2"), "ACME is spelled acme at Site1");
        Assert.Equal((0, 0), (await ReplicantsAtAsync("Site1"), _two.Items.Count));
    }

    [Fact]
    public async Task An_id_that_a_resource_gets_by_becoming_a_replicant_is_reported()
    {
        _one.PathField = _two.PathField = "id";
        (_one.NewId, _two.NewId) = (() => "11111111-1111-4111-8111-111111111111", () => "22222222-2222-4222-8222-222222222222");
        await FailsAsync(AddAsync(_one.Add("/notes", "note"), "Site2"), $", since {_one.NewId()} is valid only at Site1", 200);
    }

    private static SimulatedSites NewSites()
    {
        Assert.True(ProfileLoader.TryRead(Encoding.UTF8.GetBytes(Profile), out var profile, out var wrong), string.Join("; ", wrong));
        return new SimulatedSites(profile!, new MemoryBodyStore(), Names);
    }

    private Task<(int Status, string Told)> RemoveAsync(string path, string replica, string at = "Site1") =>
        CommandAsync($"{Uri.EscapeDataString(path)}/sites", $"remove=Site2&replica={replica}", at);

    private async Task<JsonNode> AskAsync(string method, string path, string headers, string body)
    {
        var response = await Sites.WithTimeAsync(Sites["Site1"].AskAsync("forge", method, path, headers + Json, body.Replace('\'', '"')));
        await QuietAsync();
        return JsonNode.Parse(response.Content)!;
    }
}
