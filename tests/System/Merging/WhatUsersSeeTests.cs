using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Merging;

/// <summary>The manual's table of what users see, for plain REST: two sites without a witness are changed apart, Site2 later.</summary>
/// <remarks>Clocks and long absences are in <see cref="MergeFaultTests"/>, namespaces in <see cref="KubernetesMergeTests"/>.</remarks>
public sealed class WhatUsersSeeTests : ShopSites
{
    [Fact]
    public async Task ChangesMadeApartMergeAndNoValueStaysInClear()
    {
        await StartAsync(2);
        await SharedCut.RunAsync(
            Mesh,
            DifferentFieldsOfWholePutsAsync,
            TheSameFieldAsync,
            EqualValuesAsync,
            BothAddAnElementAsync,
            ARemovedElementIsEditedAsync,
            AnUnchangedDocumentAsync,
            APutFromAStaleReadAsync,
            BothIncrementAsync,
            BothSellTheLastItemAsync,
            AValueAndASaleAsync,
            AMergeThatIsInvalidAsync,
            AValueThatOnlyGrowsAsync,
            AnImmutableItemIsChangedAsync,
            ADeletionThenAChangeAsync,
            AChangeThenADeletionAsync,
            BothCreateOneNameAsync,
            TheServiceChoosesIdsAsync,
            ADeletionOfAnotherCreateAsync,
            AChangeOfWhatWasRecreatedAsync,
            BothUploadAsync,
            TheNameIsTakenAsync,
            APasswordThatNoReadShowsAsync,
            ALargeDocumentAsync);

        // No merge is taken for drift, although each service has counted its own versions.
        var check = await Mesh[1].CheopsAsync("replicants", "check");
        Assert.Matches("/v1/items/taken.*missing", check.Output);
        Assert.False(check.Output.Contains("differs", StringComparison.Ordinal), check.All);

        var conflicts = await SharedCut.ListAsync(Mesh[1], "conflicts");
        Assert.Equal(conflicts.Length, await Mesh[2].MetricAsync("cheops_conflicts"));
        (await Mesh[1].CheopsAsync("conflicts", "dismiss", "--all")).Succeeded();
        await SharedCut.BothShowAsync("0", async site => $"{await Mesh[site].MetricAsync("cheops_conflicts")}");

        // Names are not sealed, which shows that the search finds.
        Assert.NotEmpty(await FilesWithAsync("Site2"));
        await Wait.UntilAsync("the large bodies are gone", () =>
            Mesh.Sites.All(site => Directory.GetFiles(Path.Combine(site.Directory, "data", "contents")) is []));
        Assert.Empty(await FilesWithAsync("marker-"));
        Assert.DoesNotContain("marker-", Mesh.Logs(), StringComparison.Ordinal);
    }

    private async Task<string[]> FilesWithAsync(string text)
    {
        var ran = await Commands.RunAsync(["grep", "-rlaFs", text, .. Mesh.Sites.Select(site => Path.Combine(site.Directory, "data"))]);

        // An agent may remove a file during the search.
        Assert.Empty(ran.Error);
        return [.. ran.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(file => file.Split("/data/")[^1])];
    }

    private async Task DifferentFieldsOfWholePutsAsync(SharedCut cut)
    {
        await CreateAsync(1, "fields", "{'price':3,'stock':50}");
        await cut.CutAsync();
        await PutAsync(1, "fields", "{'price':4,'stock':50}");
        await PutAsync(2, "fields", "{'price':3,'stock':40}");
        await cut.LinkAsync();
        await BothHaveAsync("fields", "price=4 stock=40");
        await cut.LostAsync("fields", "");
    }

    private async Task TheSameFieldAsync(SharedCut cut)
    {
        await CreateAsync(1, "same", "{'price':3,'stock':50}");
        await cut.CutAsync();
        await PatchAsync(1, "same", "{'price':4}");
        await PatchAsync(2, "same", "{'price':5}");
        await cut.LinkAsync();
        await BothHaveAsync("same", "price=5 stock=50");
        await cut.LostAsync("same", "price Site1 4");

        var listed = (await Mesh[2].CheopsAsync("conflicts")).Succeeded().Output;
        Assert.Matches(@"shop  /v1/items/same  price\n  lost  \S+ \S+  Site1  -  4\n  kept  \S+ \S+  Site2  -  5\n", listed);
        Assert.Matches("price.*Site1|Site1.*price", (await SendAsync(2, "GET", "/v1/items/same")).Fields.GetValueOrDefault("Warning"));
        Assert.All(Mesh.Sites, site => Assert.Matches("(?m)^(?=.*/v1/items/same)(?=.*price)(?=.*Site1)", site.Log));

        await cut.EndConflictAsync(2, "restore", "same");
        await BothHaveAsync("same", "price=4 stock=50");
        Assert.DoesNotContain("Warning", (await SendAsync(2, "GET", "/v1/items/same")).Fields.Keys);
    }

    private async Task EqualValuesAsync(SharedCut cut)
    {
        await CreateAsync(1, "equal", "{'price':3,'stock':50}");
        await cut.CutAsync();
        await PatchAsync(1, "equal", "{'stock':49}");
        await PatchAsync(2, "equal", "{'stock':49}");
        await cut.LinkAsync();
        await BothHaveAsync("equal", "price=3 stock=49");
        await cut.LostAsync("equal", "");
    }

    private async Task BothAddAnElementAsync(SharedCut cut)
    {
        await CreateAsync(1, "added", "{'env':[{'name':'X'}]}");
        await cut.CutAsync();
        await PutAsync(1, "added", "{'env':[{'name':'X'},{'name':'A'}]}");
        await PatchAsync(2, "added", "{'env':[{'name':'X'},{'name':'B'}]}");
        await cut.LinkAsync();
        await BothHaveAsync("added", @"env=\[{name:X},({name:A},{name:B}|{name:B},{name:A})\]");
        await cut.LostAsync("added", "");
    }

    private async Task ARemovedElementIsEditedAsync(SharedCut cut)
    {
        await CreateAsync(1, "removed", "{'env':[{'name':'X'},{'name':'Y','value':1}]}");
        await cut.CutAsync();
        await PutAsync(1, "removed", "{'env':[{'name':'X'}]}");
        await PutAsync(2, "removed", "{'env':[{'name':'X'},{'name':'Y','value':2}]}");
        await cut.LinkAsync();
        await BothHaveAsync("removed", @"env=\[{name:X}\]");
        await cut.LostAsync("removed", @"env\S*Y\S*value Site2 2");
    }

    private async Task AnUnchangedDocumentAsync(SharedCut cut)
    {
        await CreateAsync(1, "unchanged", "{'price':3,'stock':50}");
        await cut.CutAsync();
        await PatchAsync(1, "unchanged", "{'price':4}");
        await PutAsync(2, "unchanged", "{'price':3,'stock':50}");
        await cut.LinkAsync();
        await BothHaveAsync("unchanged", "price=4 stock=50");
        await cut.LostAsync("unchanged", "");
    }

    private async Task APutFromAStaleReadAsync(SharedCut cut)
    {
        await CreateAsync(1, "stale", "{'price':3,'stock':50}");
        await cut.CutAsync();
        await PatchAsync(1, "stale", "{'price':4}");
        await PutAsync(1, "stale", "{'price':3,'stock':40}");
        await cut.LinkAsync();
        await BothHaveAsync("stale", "price=3 stock=40");
        await cut.LostAsync("stale", "");
    }

    private async Task BothIncrementAsync(SharedCut cut)
    {
        await CreateAsync(1, "counted", "{'stock':50}");
        await cut.CutAsync();
        await ActAsync(1, "counted/add", "{'n':1}");
        await ActAsync(2, "counted/add", "{'n':10}");
        await ActAsync(1, "counted/add", "{'n':1}");
        await cut.LinkAsync();
        await BothHaveAsync("counted", "stock=62");
        await cut.LostAsync("counted", "");
    }

    private async Task BothSellTheLastItemAsync(SharedCut cut)
    {
        await CreateAsync(1, "last", "{'stock':1}");
        await cut.CutAsync();
        await ActAsync(1, "last/sell");
        await ActAsync(2, "last/sell");
        await cut.LinkAsync();
        await BothHaveAsync("last", "stock=0");
        await cut.LostAsync("last", "action Site1 [^;]*; action Site2 [^;]*");
    }

    private async Task AValueAndASaleAsync(SharedCut cut)
    {
        await CreateAsync(1, "sold", "{'stock':10}");
        await cut.CutAsync();
        await PatchAsync(1, "sold", "{'stock':50}");
        await ActAsync(2, "sold/sell");
        await cut.LinkAsync();
        await BothHaveAsync("sold", "stock=49");
        await cut.LostAsync("sold", ".+");
    }

    private async Task AMergeThatIsInvalidAsync(SharedCut cut)
    {
        await CreateAsync(1, "range", "{'min':1,'max':9}");
        await cut.CutAsync();
        await PatchAsync(1, "range", "{'min':6}");
        await PatchAsync(2, "range", "{'max':4}");
        await cut.LinkAsync();
        await BothHaveAsync("range", "max=9 min=6|max=4 min=1");
        await cut.LostAsync("range", ShopOf(1)["/v1/items/range"] == "max=9 min=6" ? "max Site2 4" : "min Site1 6");
    }

    private async Task AValueThatOnlyGrowsAsync(SharedCut cut)
    {
        await CreateAsync(1, "volume", "{'size':5}");
        await cut.CutAsync();
        await PatchAsync(1, "volume", "{'size':20}");
        await PatchAsync(2, "volume", "{'size':10}");
        await cut.LinkAsync();
        await BothHaveAsync("volume", "size=20");
        await cut.LostAsync("volume", "size Site2 10");

        // What the service refuses is not restored, and stays a conflict.
        var id = Assert.Single(await cut.ConflictsOfAsync("volume")).GetProperty("id");
        Assert.Equal(1, (await Mesh[1].CheopsAsync("conflicts", "restore", $"{id}")).ExitCode);
        await cut.EndConflictAsync(1, "dismiss", "volume");
        await BothHaveAsync("volume", "size=20");
    }

    private async Task AnImmutableItemIsChangedAsync(SharedCut cut)
    {
        await CreateAsync(1, "fixed", "{'price':3}");
        await cut.CutAsync();
        await PatchAsync(1, "fixed", "{'immutable':true}");
        await PatchAsync(2, "fixed", "{'price':5}");
        await cut.LinkAsync();
        Assert.Equal("immutable=true price=3", ShopOf(1)["/v1/items/fixed"]);
        if (ShopOf(2)["/v1/items/fixed"] != "immutable=true price=3")
        {
            await cut.SaysAsync("fixed", "differs");
            (await Mesh[1].CheopsAsync("replicants", "repair", "/v1/items/fixed", "--recreate")).Succeeded();
        }

        await BothHaveAsync("fixed", "immutable=true price=3");
        await cut.LostAsync("fixed", "price Site2 5");
    }

    private async Task ADeletionThenAChangeAsync(SharedCut cut)
    {
        await CreateAsync(1, "deleted", "{'price':3,'stock':50}");
        await cut.CutAsync();
        await DeleteAsync(1, "deleted");
        await PatchAsync(2, "deleted", "{'price':5}");
        await cut.LinkAsync();
        await BothHaveAsync("deleted", "gone");
        await cut.LostAsync("deleted", "document Site2 [^;]*price.:5[^;]*");
        await cut.EndConflictAsync(1, "restore", "deleted");
        await BothHaveAsync("deleted", "price=5 stock=50");
    }

    private async Task AChangeThenADeletionAsync(SharedCut cut)
    {
        await CreateAsync(1, "changed", "{'price':3,'stock':50}");
        await cut.CutAsync();
        await PatchAsync(1, "changed", "{'price':4}");
        await DeleteAsync(2, "changed");
        await cut.LinkAsync();
        await BothHaveAsync("changed", "gone");
        await cut.LostAsync("changed", "document Site1 [^;]*price.:4[^;]*");
    }

    private async Task BothCreateOneNameAsync(SharedCut cut)
    {
        await cut.CutAsync();
        await CreateAsync(1, "twice", "{'price':4,'stock':50}");
        await CreateAsync(2, "twice", "{'price':5,'stock':50}");
        await cut.LinkAsync();
        await BothHaveAsync("twice", "price=5 stock=50");
        await cut.LostAsync("twice", "price Site1 4");
    }

    private async Task TheServiceChoosesIdsAsync(SharedCut cut)
    {
        await cut.CutAsync();
        var first = await SendAsync(1, "POST", "/v1/orders", "{'item':'tea'}", Everywhere);
        var second = await SendAsync(2, "POST", "/v1/orders", "{'item':'tea'}", Everywhere);
        await cut.LinkAsync();
        await SharedCut.BothShowAsync("item=tea; item=tea", site => Task.FromResult(ShopOf(site).Orders));
        await SendAsync(2, "PATCH", $"/v1/orders/{first.Json.GetProperty("id")}", "{'of':1}");
        await SendAsync(1, "PATCH", $"/v1/orders/{second.Json.GetProperty("id")}", "{'of':2}");
        await SharedCut.BothShowAsync("item=tea of=1; item=tea of=2", site => Task.FromResult(ShopOf(site).Orders));
    }

    private async Task ADeletionOfAnotherCreateAsync(SharedCut cut)
    {
        await cut.CutAsync();
        await CreateAsync(1, "brief", "{'price':4}");
        await DeleteAsync(1, "brief");
        await CreateAsync(2, "brief", "{'price':5}");
        await cut.LinkAsync();
        await BothHaveAsync("brief", "price=5");
        await cut.LostAsync("brief", "");
    }

    private async Task AChangeOfWhatWasRecreatedAsync(SharedCut cut)
    {
        await CreateAsync(1, "anew", "{'price':3,'stock':50}");
        await cut.CutAsync();
        await DeleteAsync(1, "anew");
        await CreateAsync(1, "anew", "{'price':4}");
        await PatchAsync(2, "anew", "{'stock':40}");
        await cut.LinkAsync();
        await BothHaveAsync("anew", "price=4");
        await cut.LostAsync("anew", @"\w+ Site2 [^;]*40[^;]*");
    }

    private async Task BothUploadAsync(SharedCut cut)
    {
        await UploadAsync(1, "logo", "first");
        await cut.CutAsync();
        await UploadAsync(1, "logo", "marker-of-data-1");
        await UploadAsync(2, "logo", "marker-of-data-2");
        await cut.LinkAsync();
        await SharedCut.BothShowAsync("marker-of-data-2", site => Task.FromResult(ShopOf(site)["/v1/files/logo"]));
        await cut.EndConflictAsync(2, "restore", "logo");
        await SharedCut.BothShowAsync("marker-of-data-1", site => Task.FromResult(ShopOf(site)["/v1/files/logo"]));
    }

    private async Task TheNameIsTakenAsync(SharedCut cut)
    {
        await cut.CutAsync();
        await CreateAsync(1, "taken", "{'price':4}");
        await PutAsync(2, "taken", "{'price':5}");
        await cut.LinkAsync();
        await cut.SaysAsync("taken", "Site2=missing");
        await PatchAsync(1, "taken", "{'price':6}");
        await PatchAsync(2, "taken", "{'stock':1}");
        await SharedCut.RestAsync(Mesh[1], Mesh[2]);
        Assert.Equal(("price=6", "price=5 stock=1"), (ShopOf(1)["/v1/items/taken"], ShopOf(2)["/v1/items/taken"]));
    }

    private async Task APasswordThatNoReadShowsAsync(SharedCut cut)
    {
        await CreateAsync(1, "account", "{'password':'marker-0','hint':'marker-1'}");
        await cut.CutAsync();
        await PatchAsync(1, "account", "{'password':'marker-2','hint':'marker-3'}");
        await PatchAsync(2, "account", "{'password':'marker-4'}");
        await cut.LinkAsync();
        await BothHaveAsync("account", "hint=marker-3 password=marker-4");
        await cut.LostAsync("account", "password Site1 .marker-2.");
        Assert.Empty(await FilesWithAsync("marker-2"));
        Assert.DoesNotContain("marker-", (await SendAsync(1, "GET", "/v1/items/account")).Fields["Warning"], StringComparison.Ordinal);
    }

    private async Task ALargeDocumentAsync(SharedCut cut)
    {
        var text = string.Concat(Enumerable.Repeat("marker-large", 30_000));
        await CreateAsync(1, "large", $"{{'price':3,'text':'{text}'}}");
        await cut.CutAsync();
        await PutAsync(1, "large", $"{{'price':3,'text':'{text}!'}}");
        await PutAsync(2, "large", $"{{'price':5,'text':'{text}'}}");

        // A large body leaves the disk just after its response.
        await SharedCut.BothShowAsync("", async _ => string.Join(' ', await FilesWithAsync("marker-large")));
        await cut.LinkAsync();
        await SharedCut.BothShowAsync(
            "price=5 text=!", site => Task.FromResult(ShopOf(site)["/v1/items/large"].Replace(text, "", StringComparison.Ordinal)));
    }
}
