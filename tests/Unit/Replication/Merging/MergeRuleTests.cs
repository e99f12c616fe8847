using Cheops.Agent.Api;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Merging.Sync;
using Cheops.Proto;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication.Merging;

/// <summary>What changes that were made apart come to. Site2 acts after Site1, and Site3 only follows.</summary>
public sealed class MergeRuleTests : MergingSites
{
    private const string Sell = "POST /sell";
    private const string Tags = "PUT /tags {'tags':[{'sku':2}]}";

    [Theory]
    [InlineData("{'a':1,'b':1}", "PUT {'a':2,'b':1}", "PUT {'a':1,'b':2}", "{'a':2,'b':2}")]
    [InlineData("{'a':1,'b':1}", "PUT {'b':1}", "PUT {'a':1,'b':1,'c':3}", "{'b':1,'c':3}")]
    [InlineData("{'a':1}", "PATCH {'a':2}", "PATCH {'a':3}", "{'a':3}", "a=2")]
    [InlineData("{'a':1}", "PATCH {'a':2}", "PUT {'a':2}", "{'a':2}")]
    [InlineData("{'a':1}", "PATCH {'a':2}", "PUT {'a':1}", "{'a':2}")]
    [InlineData("{'a':1,'b':1}", "PATCH {'a':null}", "PATCH {'a':3}", "{'a':3,'b':1}", "a=(removed)")]
    [InlineData("{'o':null}", "PUT {'o':{'a':1}}", "PUT {'o':{'b':2}}", "{'o':{'a':1,'b':2}}")]
    [InlineData("{'l':[1]}", "PUT {'l':[1,2]}", "PUT {'l':[1,3]}", "{'l':[1,3]}", "l=[1,2]")]
    [InlineData("{'l':[]}", "PUT {'l':[{'name':'x'}]}", "PUT {'l':[{'name':'y'}]}", "{'l':[{'name':'y'},{'name':'x'}]}")]
    [InlineData("{'l':[{'id':1,'v':1}]}", "PUT {'l':[]}", "PUT {'l':[{'id':1,'v':2}]}", "{'l':[]}", "l[id=1].v=2")]
    [InlineData("{'a':1,'password':'x'}", "PATCH {'password':'y'}", "PUT {'a':2,'password':'x'}", "{'a':2,'password':'y'}")]
    [InlineData("{'a':1}", "PATCH {'password':'y'}", "PATCH {'password':'z'}", "{'a':1,'password':'z'}", "password='y'")]
    [InlineData("{'stock':5}", Sell, Sell, "{'stock':3}")]
    [InlineData("{'a':1}", "PATCH a=x&password=y", "PATCH b=x&password=z", "{'a':'x','b':'x','password':'z'}", "password='y'")]
    [InlineData("{'a':1}", "PUT {'a':1,'created':1,'updated':1}", "PUT {'a':2,'updated':2}", "{'a':2,'created':1,'updated':2}")]
    [InlineData("{'stock':5}", "PATCH {'add':1}", "PATCH {'add':1}", "{'stock':7}")]
    [InlineData("{'stock':1}", Sell, Sell, "{'stock':0}", "='POST /v1/things/a/sell'", "='POST /v1/things/a/sell'")]
    [InlineData("{'stock':9}", "PATCH {'stock':50}", Sell, "{'stock':49}", "stock=50")]
    [InlineData("{'stock':9}", Sell, "PATCH {'stock':50}", "{'stock':50}", "stock=49")]
    [InlineData("{'labels':{'a':1}}", "POST /reset", "PATCH {'labels':{'a':1,'b':2}}", "{'labels':{'a':0,'b':2}}", "labels.b=(removed)")]
    [InlineData("{'labels':{'a':1}}", "PATCH {'labels':{'a':1,'b':2}}", "POST /reset", "{'labels':{'a':0}}", "labels.b=2")]
    [InlineData("{'labels':{'a':1}}", "POST /reset", "PATCH {'size':2}", "{'labels':{'a':0},'size':2}")]
    [InlineData("{'a':1,'b':1}", "DELETE", "PATCH {'a':2}", null, "={'a':2,'b':1}")]
    [InlineData("{'stock':9}", Sell, "DELETE", null, "={'stock':8}")]
    [InlineData("{'a':1}", "DELETE", "PATCH {'a':2}|DELETE", null)]
    [InlineData("{'a':1}", "DELETE|PUT {'b':1}", "PATCH {'a':2}", "{'b':1}", "={'a':2}")]
    [InlineData(null, "PUT {'a':1,'b':1,'c':1}", "PUT {'a':1,'b':2}", "{'a':1,'b':2}", "b=1", "c=1")]
    [InlineData(null, "PUT {'a':1}|DELETE", "PUT {'b':2}", "{'b':2}")]
    [InlineData("{'min':1,'max':5}", "PATCH {'max':20}|PATCH {'min':15}|PATCH {'max':30}", "PATCH {'a':1}", "{'min':15,'max':30,'a':1}")]
    public async Task Changes_merge(string? before, string first, string second, string? after, params string[] conflicts)
    {
        await ApartAsync(before, first, second);
        await ExpectAsync(after, conflicts);
    }

    // Site2's name comes after Site1's, and only Site1 finds that the action overwrites the field.
    [Fact]
    public async Task A_change_wins_over_an_earlier_action_that_turns_out_to_overwrite_its_field()
    {
        await CutWithAsync("{'labels':{'a':1}}");
        await SendAsync(2, "POST", path: $"{Item}/reset");
        await SendAsync(1, "PATCH", "{'labels':{'a':1,'b':2}}");
        await ExpectAsync("{'labels':{'a':0,'b':2}}", "labels.b=(removed)");
    }

    [Theory]
    [InlineData("{'seenBy':1}", "PATCH {'seenBy':2}", "PATCH {'seenBy':3}", "{'seenBy':3}")]
    [InlineData("{'l':[]}", "PUT {'l':[{'sku':1}]}", "PUT {'l':[{'sku':2}]}", "{'l':[{'sku':2},{'sku':1}]}")]
    [InlineData("{'a':1}", "POST /start", "POST /stop", "{'a':1,'power':'stop'}", "power='start'")]
    [InlineData("{'stock':5}", Sell, Sell, "{'stock':3}")]
    [InlineData("{'tags':[]}", "PUT /tags {'tags':[{'sku':1}]}", Tags, "{'tags':[{'sku':2}]}", @"/tags='{\'tags\':[{\'sku\':1}]}'")]
    [InlineData("{'tags':[]}", "PUT /tags/x", Tags, "{'tags':[{'sku':2}]}", "/tags/x=''")]
    [InlineData("{'tags':[]}", Tags, "PUT /tags/x", "{'tags':[{'sku':2},{'sku':'x'}]}")]
    public Task A_profile_refines_the_merge(string before, string first, string second, string after, params string[] conflicts)
    {
        Service = "shop";
        return Changes_merge(before, first, second, after, conflicts);
    }

    [Fact]
    public async Task A_merge_that_the_service_refuses_ends_in_one_sites_version()
    {
        await ApartAsync("{'min':1,'max':9}", "PATCH {'min':8}", "PATCH {'max':5}");
        await LinkAsync();
        await ((int)Stores["Site1"].Documents[Item]["min"]! == 8
            ? ExpectAsync("{'min':8,'max':9}", "max=5")
            : ExpectAsync("{'min':1,'max':5}", "min=8"));
    }

    [Theory]
    [InlineData("PATCH {'a':2}", "PATCH {'a':3}", "restore", "{'a':2,'password':'x'}")]
    [InlineData("PATCH {'a':2}", "PATCH {'a':3}", "dismiss", "{'a':3,'password':'x'}")]
    [InlineData("PATCH {'password':'y'}", "PATCH {'password':'z'}", "restore", "{'a':1,'password':'y'}")]
    [InlineData("PATCH {'a':2}", "DELETE", "restore", "{'a':2}")]
    [InlineData("PATCH {'a':2}", "DELETE", "dismiss", null)]
    public async Task A_person_ends_a_conflict_at_any_site(string first, string second, string verb, string? after)
    {
        await ApartAsync("{'a':1,'password':'x'}", first, second);
        await LinkAsync();
        var id = Assert.Single(await ConflictsAsync("Site1"))!["id"]!.ToString();
        Assert.Equal(403, (int)(await ApiAsync("Site3", HttpMethod.Post, $"conflicts/{id}/{verb}", mayChange: false))["status"]!);
        var told = await ApiAsync("Site3", HttpMethod.Post, $"conflicts/{id}/{verb}");
        Assert.True(told["ended"]?[0]?.ToString() == id, told.ToJsonString());
        await ExpectAsync(after);
        Assert.All(Names, name => Assert.Equal(after is null ? 0 : 1, Sites[name].Replication!.Merging.All[0].Store.SlotCount));
    }

    [Fact]
    public async Task A_conflict_outlives_later_changes_and_is_told_without_its_value()
    {
        await CutWithAsync("{'a':1}");
        await SendAsync(1, "PATCH", "{'a':'hush'}", fields: "Authorization: Basic YW5uOnNlY3JldA==\r\n");
        await SendAsync(2, "PATCH", "{'a':3}");
        await LinkAsync();
        string[] told =
        [
            (await SendAsync(3, "PATCH", "{'a':4}")).Field("Warning")!, (await SendAsync(2, "GET")).Field("Warning")!,
            Assert.Single(Sites["Site1"].Warnings),
        ];
        Assert.All(told, text => Assert.Contains(": Site1's change of a (20", text, StringComparison.Ordinal));
        Assert.All(told, text => Assert.DoesNotContain("hush", text, StringComparison.Ordinal));
        var lost = (await ConflictsAsync("Site2", mayChange: false))[0]!["lost"]!;
        Assert.Equal((Confidential.Hidden, "ann"), (lost["value"]!.ToString(), lost["user"]!.ToString()));
        await ExpectAsync("{'a':4}", "a='hush'");
    }

    [Fact]
    public async Task A_change_that_waits_for_a_credential_holds_up_no_user()
    {
        await CutWithAsync("{'a':1}");
        Stores["Site2"].Refuses = asked => asked.Field("Authorization") == "old" ? 401 : 0;
        await SendAsync(1, "PATCH", "{'a':2}", fields: "Authorization: old\r\n");
        await LinkAsync();
        var began = Sites.Time.GetTimestamp();
        await SendAsync(2, "PUT", "{'a':1,'b':1}");
        Assert.Equal(5, Sites.Time.GetElapsedTime(began).TotalMilliseconds);
        Assert.Contains("401", (await ApiAsync("Site2", HttpMethod.Get, "operations")).ToJsonString(), StringComparison.Ordinal);

        Stores["Site2"].Refuses = _ => 0;
        await Sites.PassAsync(5_000);
        await ExpectAsync("{'a':2,'b':1}");
    }

    [Fact]
    public async Task A_site_that_was_away_for_long_gets_whole_records_through_a_third_one()
    {
        await SendAsync(1, "PUT", "{'a':1}", "/v1/things/gone");
        await CutWithAsync("{'a':1}");
        await SendAsync(1, "DELETE", path: "/v1/things/gone");
        await SendAsync(2, "PATCH", "{'b':1}");
        for (var round = 0; round < 120; round++) await SendAsync(1, "PATCH", $"{{'a':'{round}{new string('x', 10_000)}'}}");
        await SendAsync(1, "PATCH", "{'a':2}");
        var store = Sites["Site1"].Replication!.Merging.All[0].Store;
        Assert.Null(store.Tail.Since(Sites["Site2"].Replication!.Merging.All[0].Store.Seen, null, out _));
        Assert.InRange(store.Slots.Sum(slot => slot.Record.Edits.Count), 2, Bounds.MergeReplacedKept + 4);

        await LinkAsync((one, other) => one == other || one == "Site3" || other == "Site3");
        Assert.Equal("""{"a":2,"b":1}""", Assert.Single(Stores["Site2"].Documents).Value.ToJsonString());
        await ExpectAsync("{'a':2,'b':1}");
        Assert.InRange(Sites["Site1"].MergeLog!.DiskBytes, 1, 2 * MergeStorage.MergeLogSlack);
    }

    [Fact]
    public async Task A_change_waits_for_what_it_refers_to()
    {
        Service = "shop";
        await CutWithAsync("{'a':1}");
        Stores["Site2"].Refuses = asked => asked.Field("Authorization") == "old" ? 401 : 0;
        await SendAsync(1, "PUT", "{'a':1}", "/v1/things/b", "Authorization: old\r\n");
        await SendAsync(1, "PATCH", "{'needs':'b'}");
        await LinkAsync();
        Assert.Null(Stores["Site2"].Documents[Item]["needs"]);

        Stores["Site2"].Refuses = _ => 0;
        await Sites.PassAsync(5_000);
        await ExpectAsync("{'a':1,'needs':'b'}");
    }

    [Fact]
    public async Task A_full_disk_refuses_a_change_before_the_service_gets_it()
    {
        await CutWithAsync("{'a':1}");
        Sites["Site1"].MergeLog!.Capacity = 0;
        var refused = await Sites.WithTimeAsync(Sites["Site1"].AskAsync(Service, "PATCH", Item, Json, """{"a":2}"""));
        Assert.Contains(" 507 ", refused.FirstLine, StringComparison.Ordinal);

        Sites["Site1"].MergeLog!.Capacity = long.MaxValue;
        await SendAsync(1, "PATCH", "{'b':1}");
        await ExpectAsync("{'a':1,'b':1}");
    }

    [Fact]
    public async Task An_existing_resource_is_adopted_and_a_lost_replica_is_repaired()
    {
        Stores["Site1"].Documents[Item] = Parse("{'a':1}");
        Stores["Site3"].Documents[Item] = Parse("{'a':1}");
        await SendAsync(1, "PATCH", "{'b':1}");
        await ExpectAsync("{'a':1,'b':1}");

        Stores["Site2"].Documents.Clear();
        Stores["Site3"].Documents[Item]["a"] = 7;
        await SucceedsAsync(RepairAsync(Item));
        await SendAsync(2, "PATCH", "{'c':1}");
        await ExpectAsync("{'a':1,'b':1,'c':1}");
    }

    [Fact]
    public async Task A_patch_spreads_what_was_set_past_the_agent()
    {
        await CutWithAsync("{'a':1}");
        Stores["Site1"].Documents[Item]["a"] = 2;
        await SendAsync(1, "PATCH", "{'a':2}");
        await ExpectAsync("{'a':2}");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_site_that_has_lost_data_keeps_what_all_sites_have(bool isRepaired)
    {
        await SendAsync(1, "PUT", "{'a':1}");
        await LinkAsync();
        foreach (var name in isRepaired ? ["Site1"] : Names) Stores[name].Documents[Item]["a"] = 2;
        await SucceedsAsync(RepairAsync(Item));
        await LinkAsync();
        if (isRepaired) Stores["Site2"].Documents[Item]["b"] = 1;

        DataLoss.Note(Sites["Site2"].Replication!.Merging.All[0].Store);
        await ExpectAsync("{'a':2}", isRepaired ? ["b=1"] : []);
    }

    [Fact]
    public async Task Values_that_are_valid_only_together_are_restored_together()
    {
        await ApartAsync("{'min':1,'max':2}", "PATCH {'min':7,'max':8}", "PATCH {'min':3,'max':4}");
        await LinkAsync();
        var id = (await ConflictsAsync("Site1")).Single(one => one!["field"]!.ToString() == "min")!["id"];
        await ApiAsync("Site1", HttpMethod.Post, $"conflicts/{id}/restore");
        await ExpectAsync("{'min':7,'max':8}");
    }

    [Theory]
    [InlineData("dismiss", "")]
    [InlineData("restore", ",{'name':'y','v':1}")]
    public async Task A_lost_element_ends_with_its_members(string verb, string restored)
    {
        const string Twins = "{'name':'x'},{'name':'x'}";
        await ApartAsync("{'l':[{'name':'x'}]}", "PUT {'l':[{'name':'x'},{'name':'y','v':1}]}", $"PUT {{'l':[{Twins}]}}");
        await ExpectAsync($"{{'l':[{Twins}]}}", "l[name=y].v=1");
        await ApiAsync("Site1", HttpMethod.Post, $"conflicts/{verb}");
        await ExpectAsync($"{{'l':[{Twins}{restored}]}}");
    }

    [Fact]
    public async Task A_POST_with_a_strong_scope_below_a_mergeable_replicant_is_warned_of()
    {
        await CutWithAsync("{'stock':2}");
        await LinkAsync();
        var scope = $"Scope: {string.Join(" && ", Names)}\r\n";
        var response = await Sites.WithTimeAsync(Sites["Site1"].AskAsync("items", "POST", "/v1/things/a/sell", scope, ""));
        Wording.AssertNames(response.Warnings, "'&&'", "'&~'", "not ordered");
    }

    [Fact]
    public async Task A_refused_value_that_a_repair_has_brought_is_replaced_without_a_conflict()
    {
        await CutWithAsync("{'a':1}");
        Stores["Site2"].Refuses = asked => asked.Content.Length > 0 ? 422 : 0;
        await SendAsync(1, "PATCH", "{'a':2}");
        await LinkAsync();
        Stores["Site2"].Refuses = _ => 0;
        await SucceedsAsync(RepairAsync(Item));
        await LinkAsync();
        await SendAsync(2, "PATCH", "{'a':3}");
        await ExpectAsync("{'a':3}");
    }

    [Fact]
    public async Task A_deletion_does_not_overtake_the_change_that_ends_a_reference()
    {
        await SendAsync(1, "PUT", "{'n':1}", "/v1/things/old");
        await LinkAsync();
        await CutWithAsync("{'n':1,'owner':'old'}");
        Stores["Site2"].Refuses = asked => asked.Content.Length > 0 ? 503 : 0;
        await SendAsync(1, "PATCH", "{'owner':null}");
        await SendAsync(1, "DELETE", path: "/v1/things/old");
        await LinkAsync();
        Stores["Site2"].Refuses = _ => 0;
        await Sites.PassAsync(5_000);
        await ExpectAsync("{'n':1}");
    }

    [Fact]
    public async Task What_a_deletion_takes_along_unseen_is_a_conflict()
    {
        await SendAsync(1, "PUT", "{'n':1}", "/v1/things/old");
        await LinkAsync();
        Cut();
        await SendAsync(1, "DELETE", path: "/v1/things/old");
        await LinkAsync((one, other) => one == other || (one != "Site2" && other != "Site2"));
        await SendAsync(2, "PUT", "{'owner':'old'}");
        await ExpectAsync(null, "={'owner':'old'}");
    }

    [Fact]
    public async Task A_patch_keeps_the_members_that_its_service_requires()
    {
        await ApartAsync("{'login':'x'}", "PATCH {'login':'x','a':1}", "PATCH {'login':'x','b':1}");
        foreach (var store in Stores.Values)
            store.Refuses = asked => asked.Content.Length > 0 && !asked.Content.Contains("login", StringComparison.Ordinal) ? 422 : 0;
        await ExpectAsync("{'login':'x','a':1,'b':1}");
    }

    [Theory]
    [InlineData("{'a':'x','b':'x'}", "PATCH {'a':'y','b':'x'}", "PATCH {'a':'x','b':'y'}", "{'a':'y','b':'y'}")]
    [InlineData("{'a':'','b':''}", "PATCH {'a':'y'}", "PATCH {'b':'y'}", "{'a':'y','b':'y'}")]
    [InlineData("{'a':'x','b':'x'}", "PATCH {'a':'y'}", "PATCH {'a':'x','b':'x','c':1}", "{'a':'y','b':'','c':1}")]
    [InlineData("{'a':'','b':'','l':[{'id':1}]}", "PATCH {'l':[]}", "PATCH {'c':1}", "{'a':'','b':'','c':1,'l':null}")]
    public Task A_service_may_clear_what_a_patch_omits_and_show_an_empty_list_as_null(string before, string one, string two, string after)
    {
        foreach (var store in Stores.Values)
        {
            store.Refuses = asked => asked.Content.Contains("null", StringComparison.Ordinal) ? 422 : 0;
            store.AfterPatch = (document, sent) =>
            {
                foreach (var name in "a b".Split(' ').Where(name => !sent.ContainsKey(name))) document[name] = "";
                if (document["l"]?.AsArray().Count == 0) document["l"] = null;
            };
        }

        return Changes_merge(before, one, two, after);
    }

    [Fact]
    public async Task A_restore_keeps_what_the_service_clears_where_a_patch_omits_it()
    {
        await ApartAsync("{'a':'x','b':'y'}", "PATCH {'a':'lost'}", "PATCH {'a':'won','b':'kept'}");
        await LinkAsync();
        foreach (var store in Stores.Values)
        {
            store.AfterPatch = static (document, sent) =>
            {
                foreach (var name in "a b".Split(' ').Where(name => !sent.ContainsKey(name))) document[name] = "";
            };
        }

        await ApiAsync("Site1", HttpMethod.Post, "conflicts/restore");
        await Sites.PassAsync(10_000);
        Assert.All(Stores.Values, store => Assert.Equal("lost kept", $"{store.Documents[Item]["a"]} {store.Documents[Item]["b"]}"));
        Assert.Empty(await ConflictsAsync("Site2"));
    }

    [Theory]
    [InlineData("PUT {'_deleted':true}", "PATCH {'a':2}")]
    [InlineData("PATCH {'a':2}", "PUT {'_deleted':true}")]
    [InlineData("PATCH {'_deleted':true}", "PATCH {'a':2}")]
    public async Task A_deletion_by_a_field_keeps_the_document_with_a_change_that_it_did_not_know(string first, string second)
    {
        await ApartAsync("{'a':1,'b':1}", first, second);
        await LinkAsync();
        await Sites.PassAsync(3 * Proto.Bounds.FollowRefusedMs);
        Assert.All(Stores.Values, store => Assert.Empty(store.Documents));
        foreach (var name in Names)
            Assert.Contains(await ConflictsAsync(name), one => one!["lost"]!["value"]!.ToString() == """{"a":2,"b":1}""");
    }

    [Fact]
    public async Task What_an_interrupted_restore_leaves_cleared_is_a_conflict()
    {
        await ApartAsync("{'a':'x','b':'y'}", "PATCH {'a':'lost'}", "PATCH {'a':'won','b':'kept'}");
        await LinkAsync();
        foreach (var store in Stores.Values)
            store.AfterPatch = static (document, sent) => document["b"] = sent["b"]?.DeepClone() ?? "";
        Stores["Site1"].Refuses = static asked => asked.Content.Contains("kept", StringComparison.Ordinal) ? 403 : 0;
        await ApiAsync("Site1", HttpMethod.Post, "conflicts/restore");
        await CrashAsync("Site1");
        Stores["Site1"].Refuses = static _ => 0;
        await StartAsync("Site1");
        await Sites.PassAsync(10_000);
        await ExpectAsync("{'a':'lost','b':''}", "b='kept'");

        await ApiAsync("Site1", HttpMethod.Post, "conflicts/restore");
        await ExpectAsync("{'a':'lost','b':'kept'}");
    }

    [Fact]
    public async Task A_value_that_only_this_replica_has_is_not_called_restored()
    {
        await ApartAsync("{'a':1}", "PATCH {'a':2}", "PATCH {'a':3}");
        await LinkAsync();
        Stores["Site1"].Documents[Item]["a"] = 2;
        var told = await ApiAsync("Site1", HttpMethod.Post, "conflicts/restore");
        Assert.Contains("already has", told["failed"]![0]!["reason"]!.ToString(), StringComparison.Ordinal);
        Assert.Single(await ConflictsAsync("Site1"));
    }

    private async Task ApartAsync(string? before, params string[] ofSites)
    {
        if (before is not null) await CutWithAsync(before);
        Cut();
        foreach (var (at, requests) in ofSites.Index())
        {
            foreach (var words in requests.Split('|').Select(request => $"{request} ".Split(' ')))
                await SendAsync(at + 1, words[0], words[words[1] is ['/', ..] ? 2 : 1], words[1] is ['/', ..] ? Item + words[1] : Item);
        }
    }
}
