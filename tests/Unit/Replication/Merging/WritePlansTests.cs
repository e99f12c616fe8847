using System.Text.Json.Nodes;
using Cheops.Agent.Hosting;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Translation.Documents;

namespace Cheops.Tests.Unit.Replication.Merging;

/// <summary>What site A plans to write into its replica, from the record alone.</summary>
public sealed class WritePlansTests
{
    private static readonly DocumentShape Shape = DocumentShape.Of(
        BuiltInProfiles.Find("kubernetes")!.Services["kube"].Paths.Match("/api/v1/namespaces/n/pods"u8).Resource!);

    private readonly MergeRecord _record = new(new("kube", "/api/v1/namespaces/n/pods", "web"));
    private readonly Change _create;

    public WritePlansTests() => _create = Add(ChangeKind.Create, "B", 1, [.. Read("{'spec':{'min':1}}").Fields.All]);

    [Fact]
    public void An_element_stays_whose_member_a_change_has_set_although_the_change_that_added_it_is_lost()
    {
        var replica = Read("{'spec':{'min':1,'env':[{'name':'set','value':'x'},{'name':'lost','value':'y'}]}}");
        var change = Add(ChangeKind.Values, "B", 2, replica.Fields.All.Single(field => field.Content == "\"x\""));
        _record.Add(new SiteProgress { Dot = new('A', 3), Site = "A", Passed = new([change.Dot]) });

        var write = WritePlans.OfDocument(_record, "A", Shape, replica, keepsActions: true);

        var removed = Assert.Single(write.Values, value => value is { Kind: FieldKind.Element, Content: null });
        Assert.Contains("lost", removed.Path, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData((byte)ChangeKind.Reassertion, "7")]
    [InlineData((byte)ChangeKind.Values, null)]
    public void A_site_whose_value_has_lost_reasserts_it_only_against_a_refused_reassertion(byte kind, string? reasserted)
    {
        var own = Add(ChangeKind.Values, "A", 2, new Field("/spec/min", "7"));
        var refused = Add((ChangeKind)kind, "B", 3, new Field("/spec/min", "9")) with { Basis = new([own.Dot]) };

        var values = WritePlans.ToReassert(_record, "A", refused, [.. refused.Values], Read("{'spec':{'min':7}}"));

        Assert.Equal(reasserted, values.SingleOrDefault()?.Content);
    }

    private static Document Read(string json) => Shape.Read(JsonNode.Parse(json.Replace('\'', '"')))!;

    private Change Add(ChangeKind kind, string site, int number, params Field[] values)
    {
        var change = new Change
        {
            Dot = new(site[0], number),
            Site = site,
            Kind = kind,
            Id = new((UInt128)number),
            Author = new("u", site, number),
            Stamp = number,
            Values = [.. values],
            Creates = kind == ChangeKind.Create ? [] : [_create.Dot],
        };
        _record.Add(change);
        return change;
    }
}
