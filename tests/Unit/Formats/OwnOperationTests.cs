using Cheops.Proto.Operations;
using Cheops.Raft.Groups;
using Cheops.Raft.Protocol;

namespace Cheops.Tests.Unit.Formats;

/// <summary>The operations that agents propose by themselves or add headers to, and what the services get of them.</summary>
public sealed class OwnOperationTests : RecordedSites
{
    private readonly Dictionary<string, long> _seen = [];

    // Entries are not sealed for such peers, so all of their bytes can be pinned. Sealing only encrypts parts of the same fields.
    protected override Task BeforeStartAsync()
    {
        Sites.TakeOverAfter = TimeSpan.FromSeconds(2);
        Sites.EntryVersion = GroupEntry.Effects;
        return Task.CompletedTask;
    }

    [Fact]
    public async Task A_move_copies_the_replica_as_the_operator()
    {
        await CreateAsync(Maps, Map("web"));
        Record("a create");
        await ApiAsync("Site1", Command(Web, "sites?add=Site3"));
        Record("a site is added");
        await ApiAsync("Site1", Command(Web, "sites?remove=Site2&replica=delete"));
        Record("a site is removed with its replica");
        Golden.Check("operations-move");
    }

    [Fact]
    public async Task A_copy_leaves_out_the_id_that_the_service_chooses_and_brings_the_data_below_the_item()
    {
        var (order, _) = await CreateAsync("/v1/orders", """{"total":3}""");
        Record("a create whose id the service chooses");
        await ApiAsync("Site1", Command(order, "sites?add=Site3"));
        Record("a site is added");
        At("Site1").Put("/v1/photos", """{"id":"cat"}""");
        At("Site1").Objects["/v1/photos/cat/file"] = new() { ["pixels"] = 4 };
        await ApiAsync("Site1", Command("/v1/photos/cat", "sites?add=Site2&service=shop"));
        Record("a resource with data is adopted");
        Golden.Check("operations-copy");
    }

    [Fact]
    public async Task Adoption_and_repair_act_as_the_operator()
    {
        At("Site1").Put(Maps, Map("web"));
        await ApiAsync("Site1", Command(Web, "sites?add=Site2"));
        Record("adoption");
        At("Site2").Objects[Web]["data"]!["of"] = "drifted";
        await ApiAsync("Site1", Command(Web, "repair"));
        Record("repair of a replica that differs");
        At("Site1").Put(Maps, Map("taken"));
        At("Site2").Put(Maps, Map("taken", "other"));
        await ApiAsync("Site1", Command($"{Maps}/taken", "sites?add=Site2&taken=replace"));
        Record("adoption that replaces what the other site has");
        Golden.Check("operations-adoption");
    }

    [Fact]
    public async Task A_division_travels_in_a_header_that_no_service_gets()
    {
        var (web, _) = await CreateAsync(Deployments, Deployment(5), "Site1 % Site2");
        Record("a create");
        await SendAsync("Site1", $"PATCH {web}", """{"spec":{"replicas":6}}""");
        Record("another total");
        await ApiAsync("Site1", Command(web, "divide?weights=Site1=2,Site2=1"));
        Record("other weights");
        var headers = "Authorization: Bearer autoscaler\r\nContent-Type: application/merge-patch+json\r\n";
        await Sites.WithTimeAsync(Sites["Site2"].AskAsync("kube", "PATCH", web, headers, """{"spec":{"replicas":3}}"""));
        await Sites.PassAsync(2_000);
        Record("the autoscaler of Site2 changes its share");
        CutOff("Site2");
        await Sites.PassAsync(6_000);
        Record("the share of Site2 is taken over");
        Golden.Check("operations-division");
    }

    // What sites report of operations is left out: how reports are gathered depends on timing.
    private void Record(string title)
    {
        var entries = new List<string>();
        var newest = Names.SelectMany(site => Sites[site].Host!.Groups).Cast<ReplicaGroup>()
            .GroupBy(group => string.Join(" & ", group.Founding.Sites), (name, all) => (name, all.MaxBy(one => one.Log.CommitIndex)!));
        foreach (var (name, group) in newest.OrderBy(one => one.name, StringComparer.Ordinal))
        {
            for (var index = _seen.GetValueOrDefault(name) + 1; index <= group.Log.CommitIndex; _seen[name] = index++)
            {
                var logged = group.Log.ReadAsync(index).AsTask().GetAwaiter().GetResult();
                if (logged.Kind == EntryKind.Proposed && logged.Data.ToArray() is [_, 1 or 6 or 7 or 8 or 11, ..] entry)
                    entries.Add($"{name}: {Layouts.Show(entry, one => one.Entry())}");
            }
        }

        Golden.Add(title, entries);
        var changes = Names.SelectMany(site => Sites[site].Log
            .Where(one => !one.Asked.FirstLine.StartsWith("GET ", StringComparison.Ordinal))
            .Where(one => !one.Asked.FirstLine.Contains("dryRun", StringComparison.Ordinal))
            .Select(one => $"{site} > {one.Asked.Head.Replace("\r\n", " | ", StringComparison.Ordinal)}\n  {one.Asked.Content}"));
        Golden.AddSet("the changes that the services get", changes);
        foreach (var site in Names) Sites[site].Log.Clear();
    }
}
