using System.Text;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication.Merging;

/// <summary>A change of <c>&amp;~</c> meets a busy replica, a refusal, a full table or a slow response.</summary>
public sealed class MergeObstacleTests : MergingSites
{
    private static readonly byte[] ItemPath = Encoding.ASCII.GetBytes(Item);

    [Fact]
    public async Task A_conflict_of_versions_beside_a_controllers_write_is_no_refusal()
    {
        Service = "shop";
        await CutWithAsync("{'a':1,'seenBy':0}");
        await SendAsync(2, "PATCH", "{'b':2}");
        await SendAsync(1, "PATCH", "{'a':2}");
        var (store, conflicts) = (Stores["Site2"], 0);
        store.Refuses = asked =>
        {
            if (asked.FirstLine.StartsWith("GET", StringComparison.Ordinal) || conflicts == 5) return 0;
            store.Documents[Item]["seenBy"] = ++conflicts;
            return 409;
        };

        await LinkAsync();
        await Sites.PassAsync(10_000);

        Assert.Equal(5, conflicts);
        Assert.All(Stores.Values, static one => Assert.Equal((2, 2), ((int)one.Documents[Item]["a"]!, (int)one.Documents[Item]["b"]!)));
        Assert.Empty(await ConflictsAsync("Site2"));
        Assert.DoesNotContain(Sites["Site2"].Warnings, static warning => warning.Contains("has failed", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_refused_change_that_is_retried_after_an_edit_at_that_site_stays_at_the_others()
    {
        await SendAsync(1, "PUT", "{'a':1}");
        await LinkAsync();
        Stores["Site3"].Refuses = static asked => asked.Content.Contains("unwanted", StringComparison.Ordinal) ? 422 : 0;
        await SendAsync(1, "PATCH", "{'a':'unwanted'}");
        await LinkAsync();
        await SendAsync(3, "PATCH", "{'b':1}");

        var failed = (await ApiAsync("Site3", HttpMethod.Get, "operations"))["operations"]!.AsArray()
            .Single(static one => (string?)one!["sites"]!["Site3"]!["step"] == "failed");
        await ApiAsync("Site3", HttpMethod.Post, $"operations/{failed!["id"]}/retry");
        await LinkAsync();

        Assert.Equal("""{"a":"unwanted","b":1}""", Stores["Site1"].Documents[Item].ToJsonString());
    }

    [Fact]
    public async Task A_replicant_that_a_full_table_lacks_is_not_changed_at_its_site_alone()
    {
        await SendAsync(1, "PUT", "{'a':0}", "/v1/things/first");
        await LinkAsync();
        var site = Sites["Site2"];
        site.Table.Capacity = site.Table.DiskBytes;
        await SendAsync(1, "PUT", "{'a':1}");
        await LinkAsync();
        Assert.Contains(Item, Stores["Site2"].Documents.Keys);
        Assert.NotNull(site.Replication!.Index.Expected.At(Service, ItemPath));

        site.Table.Capacity = long.MaxValue;
        await Sites.WithTimeAsync(site.AskAsync(Service, "PATCH", Item, Json, """{"a":2}"""));
        await ExpectAsync("{'a':2}");
    }

    [Fact]
    public async Task A_create_is_expected_as_a_replicant_while_its_response_is_awaited()
    {
        var (site, isExpected) = (Sites["Site1"], false);
        site.Services[Service] = asked =>
        {
            if (asked.FirstLine.StartsWith("PUT", StringComparison.Ordinal))
                isExpected = site.Replication!.Index.Expected.At(Service, ItemPath) is not null;
            return Stores["Site1"].AnswerAsync(asked);
        };

        await SendAsync(1, "PUT", "{'a':1}");

        Assert.True(isExpected);
    }
}
