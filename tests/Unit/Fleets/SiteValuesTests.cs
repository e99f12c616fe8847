using System.Text.Json.Nodes;
using Cheops.Agent.Fleets.State;
using Cheops.Proto.Scopes;

namespace Cheops.Tests.Unit.Fleets;

/// <summary>What overrides come to at the site shop-1. Single quotes stand for double ones.</summary>
public sealed class SiteValuesTests
{
    private const string Common = "{'a':1,'m':{'x.y':2},'l':[{'name':'p','v':1},{'name':'q','v':2}]}";

    private static readonly Labels Own = Labels.Parse("region=north,size=big,store=0042")!;

    [Theory]
    [InlineData("a", "'${site}/${labels.store}'", "a", "'shop-1/0042'")]
    [InlineData("a", "'$${site} $$ $ $${'", "a", "'${site} $$ $ ${'")]
    [InlineData("a", "{'${site}':['${site}',1]}", "a", "{'${site}':['shop-1',1]}")]
    [InlineData("a", "null", "a", null)]
    [InlineData("m[\"x.y\"]", "3", "m", "{'x.y':3}")]
    [InlineData("n.o", "3", "n", "{'o':3}")]
    [InlineData("l[name=q].v", "3", "l", "[{'name':'p','v':1},{'name':'q','v':3}]")]
    [InlineData("l[v=1]", "null", "l", "[{'name':'q','v':2}]")]
    [InlineData("l[name=r]", "{'name':'r'}", "l", "[{'name':'p','v':1},{'name':'q','v':2},{'name':'r'}]")]
    public void An_override_sets_one_field(string field, string value, string member, string? result) =>
        Assert.Equal(result, Result(member, For("", field, value)));

    [Theory]
    [InlineData("l[name=r].v", "")]
    [InlineData("l[1].v", "1")]
    [InlineData("l[2].v", "2")]
    [InlineData("a.b", "")]
    [InlineData("m[name=p]", "")]
    public void One_without_a_place_is_lost(string field, string replaces) =>
        Assert.Equal([field], Values(For("", field, "9") with { Replaces = replaces }).Lost);

    [Fact]
    public void A_site_beats_labels_and_more_labels_beat_fewer_in_any_order()
    {
        Override[] ranked = [For("", "a", "2"), For("size=big", "a", "3"), For("region=north,size=big", "a", "4"), For("shop-1", "a", "5")];
        var random = new Random(TestSeed.Value);
        for (var count = 1; count <= ranked.Length; count++)
            Assert.Equal($"{count + 1}", Result("a", [.. ranked[..count].OrderBy(_ => random.Next())]));
    }

    [Theory]
    [InlineData("a", "2", "a", "3", true)]
    [InlineData("a", "'0042'", "a", "'${labels.store}'", false)]
    [InlineData("m", "{}", "m.z", "3", true)]
    [InlineData("l[name=q].v", "3", "l[v=2].v", "4", true)]
    [InlineData("a", "2", "m.z", "3", false)]
    public void A_tie_fails_only_if_it_conflicts(string field, string value, string otherField, string otherValue, bool fails) =>
        Assert.Equal(fails, Values(For("size=big", field, value), For("region=north", otherField, otherValue)).Refusal is not null);

    [Fact]
    public void What_a_higher_override_covers_neither_ties_nor_needs_its_label() => Assert.Equal(
        "{'z':1}", Result("m", For("size=big", "m.z", "'${labels.none}'"), For("region=north", "m.z", "3"), For("shop-1", "m", "{'z':1}")));

    [Fact]
    public void A_position_holds_beside_the_removal_of_an_earlier_element() =>
        Assert.Equal("[{'name':'q','v':3}]", Result("l", For("", "l[name=p]", "null"), For("", "l[1].v", "3") with { Replaces = "2" }));

    [Theory]
    [InlineData("/jobs/migrate-*", true, true)]
    [InlineData("/jobs/migrate-*", false, false)]
    [InlineData("/jobs/migrate-", true, false)]
    [InlineData("/jobs/seed-*", true, false)]
    public void An_asterisk_names_runs_by_the_beginning_of_their_names(string address, bool isRun, bool names) =>
        Assert.Equal(names, OverrideKey.Names(address, new("/jobs/migrate-x7k2p", default, isRun ? EntryMarks.Run : EntryMarks.None)));

    [Fact]
    public void Placeholders_are_replaced_before_the_encoding() =>
        Assert.Equal("'cHctMDA0Mg=='", Result("a", For("", "a", "'pw-${labels.store}'") with { IsEncoded = true }));

    [Fact]
    public void Any_text_is_refused_or_is_a_field_that_prints_as_itself()
    {
        var random = new Random(TestSeed.Value);
        for (var left = 20_000; left > 0; left--)
        {
            var text = string.Concat(random.GetItems(["a", "b", ".", "[", "]", "=", "'", "0", " ", "['", "']", "\""], random.Next(9)));
            if (OverridePath.Parse(text)?.ToString() is { } printed)
                Assert.Equal((text, printed), (text, OverridePath.Parse(printed)?.ToString()));
        }
    }

    private static Override For(string sites, string field, string value) => new(
        new("/a", sites.Contains('=') ? "" : sites, sites.Contains('=') ? Labels.Parse(sites)! : Labels.None, field),
            value.Replace('\'', '"'));

    private static JsonObject Document() => JsonNode.Parse(Common.Replace('\'', '"'))!.AsObject();

    private static SiteValues Values(params Override[] overrides) => SiteValues.Of(overrides, Document(), "shop-1", Own);

    private static string? Result(string member, params Override[] overrides)
    {
        var (values, document) = (Values(overrides), Document());
        Assert.Null(values.Refusal);
        Assert.Empty(SiteValues.Apply(values.Edits, document));
        return document[member]?.ToJsonString().Replace('"', '\'');
    }
}
