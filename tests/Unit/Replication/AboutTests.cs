using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Applications;
using Cheops.Agent.Hosting;
using Cheops.Agent.Identity;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication;

/// <summary>A request whose path is not that of its item reaches that item at each site, also when it gives the item another id.</summary>
[InSimulatedTime]
public sealed class AboutTests : IAsyncLifetime
{
    private const string Both = "Site1 & Site2";

    private const string Profile = """
        { "profile": "p", "services": { "desk": { "resources": {
          "notes": { "collection": "/notes", "item": "/note/{id}", "about": { "item": "/note/{id}" }, "id": "id", "newId": "noteID" },
          "uploads": { "collection": "/files/{note}/upload", "about": { "item": "/note/{note}", "suffix": ".txt", "failure": "rejected" } },
          "fetches": { "collection": "/files/{note}/fetch", "about": { "item": "/note/{note}" }, "visibility": "none" },
          "events": { "collection": "/events", "items": "none" } } } } }
        """;

    private static readonly string[] Names = ["Site1", "Site2", "Site3"];

    private readonly SimulatedSites _sites;
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private readonly Desk _one = new(1), _two = new(2);
    private CredentialSeal _seal = null!;

    public AboutTests()
    {
        Assert.True(ProfileLoader.TryRead(Encoding.UTF8.GetBytes(Profile), out var profile, out var wrong), string.Join("; ", wrong));
        _sites = new SimulatedSites(profile!, new MemoryBodyStore(), Names);
    }

    public Task InitializeAsync()
    {
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        foreach (var (name, desk) in Names.Zip([_one, _two, new Desk(3)])) _sites[name].Services["desk"] = desk.AnswerAsync;
        return _sites.ReplicateAsync(1, _seal);
    }

    public async Task DisposeAsync()
    {
        foreach (var name in Names) Assert.Empty(_sites[name].Errors);
        await _sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    [Fact]
    public async Task A_site_that_is_behind_follows_changes_that_each_give_a_new_id()
    {
        var id = await PostAsync("Site1", Both, "", "first");
        _two.IsBusy = true;
        Assert.Equal(id, await PostAsync("Site1", "", id, "second"));
        Assert.Equal(id, await PostAsync("Site1", Both, id, "third"));
        _two.IsBusy = false;
        await _sites.UntilAsync("Site2 follows", () => _two.Current == "third");
        Assert.Equal(id, await PostAsync("Site2", "", id, "fourth"));
        Assert.Equal(("fourth", "fourth"), (_one.Current, _two.Current));

        // What a change has left behind is the site's own.
        await AskAsync("Site1", "DELETE", $"/note/{_one.Notes.Keys.First()}");
        Assert.Equal(("fourth", "fourth", 3, 4), (_one.Current, _two.Current, _one.Notes.Count, _two.Notes.Count));
        await AskAsync("Site2", "DELETE", $"/note/{id}");
        Assert.Equal(("", ""), (_one.Current, _two.Current));
    }

    [Theory]
    [InlineData("Site3", Both, "", 200, "new")]
    [InlineData("Site1", "everywhere", "", 200, "new")]
    [InlineData("Site1", "", "Expect: 100-continue\r\n", 200, "new")]
    [InlineData("Site1", "Site1", "", 409, "old")]
    public async Task The_id_in_the_body_names_the_replicant(string site, string scope, string headers, int status, string text)
    {
        var id = await PostAsync("Site1", Both, "", "old");
        await AskAsync(site, "POST", "/notes", scope, $$"""{"text": "new", "id": "{{id}}"}""", status, headers);
        Assert.Equal((text, text), (_one.Current, _two.Current));
    }

    [Fact]
    public async Task A_change_at_several_sites_as_one_place_goes_where_the_item_is()
    {
        await PostAsync("Site1", "everywhere", await PostAsync("Site2", "", "", "old"), "new");
        Assert.Equal(("", "new"), (_one.Current, _two.Current));
    }

    [Fact]
    public async Task A_body_that_is_too_large_to_show_whether_it_has_an_id_is_refused()
    {
        var id = await PostAsync("Site1", Both, "", "old");
        await AskAsync("Site1", "POST", "/notes", "", $$"""{"text": "{{new string('x', 600_000)}}", "id": "{{id}}"}""", 413);
        Assert.Equal(("old", "old"), (_one.Current, _two.Current));
    }

    [Theory]
    [InlineData("taken", "taken", "applied")]
    [InlineData("rejected", "rejected", "applied")]
    [InlineData("taken", "rejected", "failed")]
    [InlineData("rejected", "taken", "failed")]
    public async Task A_failure_that_only_a_successful_response_reports_counts(string atOne, string atTwo, string state)
    {
        var id = await PostAsync("Site1", Both, "", "note");
        (_one.Verdict, _two.Verdict) = (atOne, atTwo);
        var response = await AskAsync("Site1", "POST", $"/files/{id}.txt/upload", body: "{}");
        Assert.Equal($"Site1=applied; Site2={state}", response.Field("Cheops-Replicas"));
        Assert.Equal(state == "failed", response.Field("Warning") is not null);
    }

    [Fact]
    public async Task A_POST_that_only_reads_its_item_runs_at_one_site()
    {
        var id = await PostAsync("Site1", Both, "", "note");
        foreach (var scope in (string[])["", Both, "everywhere", "Site1"])
            await AskAsync("Site1", "POST", $"/files/{id}/fetch", scope, "{}");
        Assert.Equal((4, 0), (_one.Posted.Count, _two.Posted.Count));
    }

    [Fact]
    public async Task What_gets_no_path_is_executed_everywhere_in_order_and_leaves_no_record()
    {
        _two.IsBusy = true;
        foreach (var text in (string[])["[1]", "[2]", "[3]"]) await AskAsync("Site1", "POST", "/events", Both, text);
        _two.IsBusy = false;
        await _sites.UntilAsync("Site2 follows", () => _two.Posted.Count == 3);
        Assert.Equal(["[1]", "[2]", "[3]"], _two.Posted);
        Assert.Null(_sites["Site1"].Replication!.Index.Find("desk", "/events/all"u8));
    }

    [Theory]
    [InlineData("\"about\": { \"item\": \"/nowhere/{id}\" }", "is not the item of any resource")]
    [InlineData("\"about\": { \"item\": \"note\" }", "is not the path of an item")]
    [InlineData("\"about\": { \"suffix\": \".txt\" }", "'item' is missing")]
    [InlineData("\"readAt\": \"/public/{name}\"", "variables")]
    public void A_mistake_is_reported(string member, string expected)
    {
        var text = $$"""{ "profile": "p", "services": { "s": { "resources": { "r": { "collection": "/r", {{member}} } } } } }""";
        Assert.False(ProfileLoader.TryRead(Encoding.UTF8.GetBytes(text), out _, out var mistakes));
        Assert.Contains(expected, string.Join("; ", mistakes), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("gitea")]
    [InlineData("alertmanager")]
    public void A_profile_of_a_user_gets_nothing_by_having_the_name_of_a_built_in_one(string name)
    {
        var text = $$"""{ "profile": "{{name}}", "services": { "{{name}}": { } } }""";
        Assert.True(ProfileLoader.TryRead(Encoding.UTF8.GetBytes(text), out var profile, out _));
        Assert.Same(KnownApplications.Catalog.DefaultRules, profile.Services[name].Rules);
        Assert.Same(ProblemErrors.Instance, profile.Services[name].Errors);
    }

    private async Task<string> PostAsync(string site, string scope, string id, string text) =>
        JsonNode.Parse((await AskAsync(site, "POST", "/notes", scope, $$"""{"text": "{{text}}", "id": "{{id}}"}""")).Content)!["noteID"]!
            .ToString();

    private async Task<Asked> AskAsync(
        string site, string method, string target, string scope = "", string body = "", int status = 200, string headers = "")
    {
        headers += (scope.Length > 0 ? $"Scope: {scope}\r\n" : "") + (body.Length > 0 ? "Content-Type: application/json\r\n" : "");
        var response = await _sites.WithTimeAsync(_sites[site].AskAsync("desk", method, target, headers, body));
        Assert.True(response.FirstLine.Contains($" {status} ", StringComparison.Ordinal), $"{target}: {response.Head}{response.Content}");
        await _sites.PassAsync(1_500);
        return response;
    }

    // A change leaves the former note behind without its text.
    private sealed class Desk(int site)
    {
        private int _made;

        public SortedDictionary<string, string> Notes { get; } = new(StringComparer.Ordinal);

        public List<string> Posted { get; } = [];

        public string Current => string.Concat(Notes.Values);

        public string Verdict { get; set; } = "taken";

        public bool IsBusy { get; set; }

        public Task<string?> AnswerAsync(Asked asked)
        {
            var (method, path) = (asked.FirstLine.Split(' ')[0], asked.FirstLine.Split(' ')[1]);
            var (status, body) = IsBusy ? (429, "{}") : path == "/notes" ? Post(JsonNode.Parse(asked.Content)!)
                : method == "POST" ? Take(asked.Content)
                : Item(method, path["/note/".Length..]);
            return Task.FromResult<string?>(SimulatedSites.Answer(status, body, "Content-Type: application/json\r\n"));
        }

        private (int, string) Post(JsonNode note)
        {
            var (former, id) = (note["id"]!.ToString(), $"0000000{site}-0000-4000-8000-{++_made:x12}");
            if (former.Length > 0 && Notes.GetValueOrDefault(former, "").Length == 0) return (404, "{}");
            if (former.Length > 0) Notes[former] = "";
            Notes[id] = note["text"]!.ToString();
            return (200, $$"""{"noteID": "{{id}}"}""");
        }

        private (int, string) Take(string content)
        {
            Posted.Add(content);
            return (200, $"\"{Verdict}\"");
        }

        private (int, string) Item(string method, string id) =>
            !Notes.TryGetValue(id, out var text) ? (404, "{}")
            : method == "DELETE" && Notes.Remove(id) ? (200, "{}")
            : (200, $$"""{"id": "{{id}}", "text": "{{text}}"}""");
    }
}
