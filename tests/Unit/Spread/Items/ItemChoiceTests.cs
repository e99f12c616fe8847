using System.Globalization;
using Cheops.Agent.Planning;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Items;

namespace Cheops.Tests.Unit.Spread.Items;

/// <summary>The choices for one resource, from observations alone. The sites are Site1, which decides, Site2, and so on.</summary>
public sealed class ItemChoiceTests
{
    private const string Uuid = "0f8fad5b-d9cb-469f-a165-70867728950e";

    [Theory]
    [InlineData("404 200 200", true, "Relay Site2", "of the same name exists at Site3")]
    [InlineData("404 200 200", false, "Refuse", null)]
    [InlineData("404 200 500", false, "Forward Site2", "another site may have its own web")]
    [InlineData("404 replica replica", true, "Relay Site2", null)]
    [InlineData("404 replica replica", false, "ForwardToMember Site2", null)]
    [InlineData("404 404 403", true, "Relay Site3", Wording.MayHaveIt)]
    [InlineData("404 404 500", true, "Relay Site1", "the resource may be at a site that could not be searched")]
    [InlineData("404 404 500", false, "Refuse", null)]
    [InlineData("404 404 404", false, "Create", null)]
    public void A_read_is_warned_where_a_change_is_refused(string statuses, bool isRead, string expected, string? warning)
    {
        var facts = new ItemFacts { Here = "Site1", Id = "web", IsRead = isRead, IsPlainGet = isRead, MayCreate = !isRead };
        AssertDecision(expected, warning, ItemChoice.Decide(facts, Observe(statuses), default, "trail"));
    }

    [Theory]
    [InlineData(false, "Create")]
    [InlineData(true, "Refuse")]
    public void Deep_creates_without_a_missing_site_unless_the_resource_is_mirrored(bool isMirrored, string expected)
    {
        var facts = new ItemFacts { Here = "Site1", Id = "web", MayCreate = true, IsPlacing = true };
        Assert.Equal(expected, $"{ItemChoice.Decide(facts, Observe("404 500"), new LocalKnowledge(null, isMirrored), "").Action}");
    }

    [Fact]
    public void Sites_that_only_the_index_has_named_are_told_only_to_admitted_users()
    {
        var facts = new ItemFacts { Here = "Site1", Id = "web", IsRead = true, HidesSites = true };
        var notes = ItemChoice.Decide(facts, Observe("404 403"), default, "trail").Notes;
        Assert.Equal([true, true], notes.Select(note => note.IsForAdmitted));
    }

    [Theory]
    [InlineData("web", "404 404 200", "Relay Site1", "Site3 has one of its own")]
    [InlineData(Uuid, "404 404 200", "Forward Site3", null)]
    [InlineData("web", "404 403 404", "Relay Site2", Wording.MayHaveIt)]
    [InlineData("web", "404 500 404", "Relay Site1", null)]
    [InlineData(Uuid, "404 500 404", "Relay Site1", "this search omits Site2")]
    public void Among_replicas_a_404_stands_unless_the_id_means_one_resource(string id, string statuses, string expected, string? warning)
    {
        var all = Observe(statuses).All;
        var facts = new ReplicaFacts { Here = "Site1", Id = id, IsRead = true, ReadsItem = true };
        Assert.Equal(ItemAction.AskOthers, ReplicaChoice.AfterFirst(facts, all[0], hasAggregate: false).Action);
        AssertDecision(expected, warning, ReplicaChoice.AfterSearch(facts, new ReplicaSearch(all[0], new SiteObservations(all[1..], []))));
    }

    private static void AssertDecision(string expected, string? warning, ItemDecision decision)
    {
        Assert.Equal(expected, $"{decision.Action} {decision.Site?.Site}".TrimEnd());
        var warnings = decision.Notes.Where(note => !note.IsPlan);
        if (warning is null) Assert.Empty(warnings);
        else Assert.Contains(warning, Assert.Single(warnings).Value, StringComparison.Ordinal);
    }

    private static SiteObservations Observe(string statuses) => new([.. statuses.Split(' ').Select(SiteWith)], []);

    private static SiteObservation SiteWith(string status, int index) => status == "replica"
        ? new($"Site{index + 1}", AttemptOutcome.Answered(200)) { Replicas = ReplicaStates.Parse("Site2=applied; Site3=applied") }
        : new($"Site{index + 1}", AttemptOutcome.Answered(int.Parse(status, CultureInfo.InvariantCulture)));
}
