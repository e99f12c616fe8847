using System.Security.Cryptography;
using Cheops.Agent.Mesh;
using Cheops.Tests.Unit.Collaboration;
using static Cheops.Tests.Unit.Formats.Wire;

namespace Cheops.Tests.Unit.Formats;

/// <summary>The calls between agents, on which a mesh of mixed versions depends: what callers send, and how callees respond.</summary>
public sealed class AgentCallTests : RecordedSites
{
    private static readonly byte[] LargerThanAnEntry = new byte[(352 * 1024) + 1];

    [Fact]
    public async Task A_large_body_is_fetched_by_its_hash_from_an_offset()
    {
        var tap = Tap("cheops.contents");
        var body = $$"""{"padding":"{{new string('x', 270_000)}}"}""";
        var hash = Convert.ToHexStringLower(SHA256.HashData(Raw(body)));
        At("Site2").Refuse("POST", 503);
        await CreateAsync("/v1/orders", body);
        Golden.AddSet("a following site fetches the body", tap.Take());

        Task FetchAsync(string title, string name, string range) =>
            CallAsync(title, "cheops.contents", $"GET /{name}", [], range.Length > 0 ? $"Range: {range}\r\n" : "");
        await FetchAsync("the rest of it", hash, "bytes=270004-");
        await FetchAsync("without a range", hash, "");
        await FetchAsync("a range of another form", hash, "bytes=1-2");
        await FetchAsync("a range past the end", hash, "bytes=300000-");
        await FetchAsync("a body that is not here", new string('a', 64), "bytes=0-");
        await FetchAsync("no hash", "nothing", "bytes=0-");
        Golden.Check("calls-contents");
    }

    [Fact]
    public async Task A_site_without_a_replica_asks_the_others_for_the_replicant()
    {
        var (order, create) = await CreateAsync("/v1/orders", "{}");
        Golden.Name(create, "create");
        var tap = Tap("cheops.replicants");
        var found = await SendAsync("Site3", $"GET {order}");
        Golden.AddSet($"Site3 reads it: {found.FirstLine}", tap.Take());

        await CallAsync("an unknown id", "cheops.replicants", "GET /shop/v1/orders/7", []);
        await CallAsync("the local id", "cheops.replicants", "GET /shop/v1/orders/201", []);
        await CallAsync("an unknown service", "cheops.replicants", $"GET /other{order}", []);
        await CallAsync("no path", "cheops.replicants", "GET /shop", []);

        tap.Instead = _ => SimulatedSites.Answer(200, "not three words of that kind");
        await Sites.PassAsync(2_000);
        Golden.Add("Site3 reads it, and the responses are malformed", (await SendAsync("Site3", $"GET {order}")).FirstLine);
        Golden.Check("calls-replicants");
    }

    [Fact]
    public async Task A_site_that_leaves_has_the_next_group_founded_and_asks_it_where_the_replicant_is()
    {
        await CreateAsync(Maps, Map("web"));
        var tap = Tap("cheops.moves");
        await ApiAsync("Site1", Command(Web, "sites?remove=Site1&replica=delete"));
        Golden.AddSet("Site1 leaves", tap.Take());
        await RecordAsync("the name is created again for the former sites", "Site1", $"POST {Maps}", Map("web"), Both);
        Golden.AddSet("for which Site1 asks", tap.Take());

        static byte[] Where(string site, int hops, string name) =>
            [.. Group(site), .. Texts("Site1", "Site2"), .. Int(hops), .. Key("kube", Maps, name)];
        await CallAsync("one that lives", "cheops.moves", "POST /where", Where("Site2", 0, "web"));
        await CallAsync("one that is gone", "cheops.moves", "POST /where", Where("Site2", 0, "other"));
        await CallAsync("an unknown group", "cheops.moves", "POST /where", Where("Site3", 0, "web"));
        await CallAsync("too many hops", "cheops.moves", "POST /where", Where("Site2", 1000, "web"));
        await CallAsync("negative hops", "cheops.moves", "POST /where", Where("Site2", -1, "web"));
        await CallAsync("a byte too many", "cheops.moves", "POST /where", [.. Where("Site2", 0, "web"), 0]);
        await CallAsync("the largest body", "cheops.moves", "POST /where", new byte[64 * 1024]);
        await CallAsync("an oversized body", "cheops.moves", "POST /where", new byte[(64 * 1024) + 1]);
        await CallAsync("an unknown path", "cheops.moves", "POST /other", [0]);
        await CallAsync("founding", "cheops.moves", "POST /found", Texts("Site2", "Site3"));
        await CallAsync("founding for other sites", "cheops.moves", "POST /found", Texts("Site1", "Site3"));
        await CallAsync("founding, malformed", "cheops.moves", "POST /found", [1]);
        await CallAsync("founding with a site that is not reached", "cheops.moves", "POST /found", Texts("Site2", "Site9"));
        Golden.Check("calls-moves");
    }

    [Fact]
    public async Task Before_a_create_the_other_sites_are_asked_whether_they_would_accept_it()
    {
        var tap = Tap("cheops.trials");
        await CreateAsync(Maps, Map("web"));
        Golden.AddSet("accepted", tap.Take());

        At("Site2").Refuse("POST", 422);
        await RecordAsync("refused", "Site1", $"POST {Maps}", Map("bad"), Both);
        Golden.AddSet("its call", tap.Take());

        At("Site2").Recover();
        At("Site2").Put("/v1/products", """{"name":"pen"}""");
        await RecordAsync("the name is taken, with another id", "Site1", "POST /v1/products", """{"name":"pen"}""", Both);
        Golden.AddSet("its call", tap.Take());

        static byte[] Create(string name, byte kind = 1) => [1, 1, .. OperationOn(name, 7, kind, "POST", Maps, Map(name))];
        await CallAsync("a free name", "cheops.trials", "POST /", Create("new"));
        await CallAsync("a name that is taken", "cheops.trials", "POST /", Create("web"));
        await CallAsync("no create", "cheops.trials", "POST /", Create("new", kind: 2));
        await CallAsync("a byte too few", "cheops.trials", "POST /", Create("new")[..^1]);
        await CallAsync("an oversized body", "cheops.trials", "POST /", LargerThanAnEntry);

        tap.Instead = _ => SimulatedSites.Answer(404, "");
        await RecordAsync("the other agent does not know the service", "Site1", $"POST {Maps}", Map("old"), Both);
        Golden.Check("calls-trials");
    }

    [Fact]
    public async Task Other_sites_compare_what_they_have_and_respond_with_names_of_fields()
    {
        var tap = Tap("cheops.looks");
        At("Site1").Put(Maps, Map("web"));
        await ApiAsync("Site1", Command(Web, "sites?add=Site2"));
        Golden.AddSet("adoption", tap.Take());
        await ApiAsync("Site1", "POST replicants/check");
        Golden.AddSet("a check", tap.Take());

        // An agent of an earlier release refuses the content, and is asked as it always was.
        tap.Instead = path => path == "/content" ? SimulatedSites.Answer(400, "") : null;
        await ApiAsync("Site1", "POST replicants/check");
        Golden.AddSet("a check with an older agent", tap.Take("/said"));
        At("Site2").Objects[Web]["data"]!["of"] = "drifted";
        await RecordApiAsync("a repair with an older agent", Command(Web, "repair"));
        Golden.AddSet("its comparison", tap.Take("/whole"));
        tap.Instead = _ => null;
        At("Site2").Put(Maps, Map("own", "other"));
        await RecordAsync("a create whose name is taken", "Site1", $"POST {Maps}", Map("own"), Both);
        Golden.AddSet("its call", tap.Take());

        static byte[] Described(string name, string body) => [1, 1, .. OperationOn(name, 7, 2, "GET", $"{Maps}/{name}", body)];
        const string Part = """{"metadata":{"name":"web"}}""";
        await CallAsync("a part, as what was said", "cheops.looks", "POST /said", Described("web", Part));
        await CallAsync("a part, as the whole", "cheops.looks", "POST /whole", Described("web", Part));
        await CallAsync("a part, by an unknown path", "cheops.looks", "POST /other", Described("web", Part));
        await CallAsync("a missing one", "cheops.looks", "POST /said", Described("none", Part));
        await CallAsync("no meta-id", "cheops.looks", "POST /said", Described("", Part));
        await CallAsync("a byte too few", "cheops.looks", "POST /said", Described("web", Part)[..^1]);
        await CallAsync("an oversized body", "cheops.looks", "POST /said", LargerThanAnEntry);
        foreach (var status in (int[])[403, 500])
        {
            At("Site2").Refuse("GET", status);
            await CallAsync($"the service responds with {status}", "cheops.looks", "POST /said", Described("web", Part));
        }

        tap.Instead = _ => SimulatedSites.Answer(404, "");
        await RecordApiAsync("the other agent does not know the service", "POST replicants/check");
        Golden.Check("calls-looks");
    }

    [Fact]
    public async Task A_site_lists_what_others_are_to_know_and_sends_what_they_lack()
    {
        static string NameOf(string path) => Convert.ToHexStringLower(SHA256.HashData(Raw($"Site1\nkube\n{path}"))[..16]);
        var (web, other) = (NameOf(Web), NameOf($"{Maps}/other"));
        Golden.Name(web, "web");
        Golden.Name(other, "other");
        var tap = Tap("cheops.known");

        // As between the sites of 0.1.0.
        Sites.EntryVersion = 3;
        await CreateAsync(Maps, Map("web"), "Site1 % Site2");
        Golden.AddSet("it is created for both sites", tap.Take());

        static byte[] Thing(string site) =>
        [
            1, .. Text(site), .. Text("kube"), .. Text($"{Maps}/other"), .. Texts(),
            .. Long(5), .. Long(Time), 0, .. Text(""), .. Text("{}"),
        ];
        await CallAsync("a state that it lacks", "cheops.known", "POST /states", Raw($"{other} 5"));
        await CallAsync("a thing of a third site", "cheops.known", "POST /thing", Thing("Site3"));
        await CallAsync("a malformed thing", "cheops.known", "POST /thing", Thing("Site1")[..^1]);
        await CallAsync("it still lacks the state", "cheops.known", "POST /states", Raw($"{other} 5"));
        await CallAsync("the thing", "cheops.known", "POST /thing", Thing("Site1"));
        await CallAsync("two states, of which it has the first", "cheops.known", "POST /states", Raw($"{other} 5\n{web} 6"));
        await CallAsync("an oversized body", "cheops.known", "POST /states", new byte[(256 * 1024) + 1]);
        Golden.Check("calls-known");
    }

    [Fact]
    public async Task A_known_resource_names_its_maker_to_a_site_that_reads_that()
    {
        Golden.Name(Convert.ToHexStringLower(SHA256.HashData(Raw($"Site1\nkube\n{Web}"))[..16]), "web");
        var tap = Tap("cheops.known");
        Sites["Site2"].MayCreate = static _ => false;
        await CreateAsync(Maps, Map("web"), "Site1 % Site2");
        Golden.AddSet("the other site refuses its maker; what is unread is the maker", tap.Take());
        Golden.Check("calls-known-maker");
    }

    [Fact]
    public async Task The_chosen_alternative_goes_along_with_a_request_that_is_handed_on()
    {
        var tap = Tap("shop");
        await RecordAsync("Site3 is none of the sites", "Site3", "POST /v1/orders", "{}", "Site1 & (Site2 ; Site3)");
        Golden.AddSet("its call", tap.Take());

        var workflow = new WorkflowOrigin(new string('7', 32), "{shop: Site2 & (Site1 ; Site3)}");
        var opening = new StreamOpening { Service = "shop", Replicate = true, Workflow = workflow };
        foreach (var chosen in (string[])["Site2 & Site3", "Site2 &"])
        {
            var headers = $"Cheops-Chosen: {chosen}\r\nContent-Type: application/json\r\n";
            var sending = LinkTap.SendAsync(Sites["Site1"], "Site2", opening, "POST /v1/orders", Raw("{}"), headers);
            Golden.Add($"Site2 gets the scope {workflow.Scope} and Cheops-Chosen: {chosen}", await Sites.WithTimeAsync(sending));
        }

        Golden.Check("calls-chosen");
    }

    // From Site1 to Site2.
    private async Task CallAsync(string title, string service, string line, byte[] body, string headers = "")
    {
        var sending = LinkTap.SendAsync(Sites["Site1"], "Site2", new StreamOpening { Service = service }, line, body, headers);
        Golden.Add(title, $"> {line} {headers.TrimEnd()}", await Sites.WithTimeAsync(sending));
    }
}
