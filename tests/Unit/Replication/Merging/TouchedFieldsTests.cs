using Cheops.Agent.Replication.Merging.Records;

namespace Cheops.Tests.Unit.Replication.Merging;

/// <summary>The record knows which fields an action has changed, also without the action's site.</summary>
public sealed class TouchedFieldsTests
{
    [Fact]
    public void A_site_that_carries_out_anothers_action_keeps_its_fields()
    {
        var action = new Change
        {
            Dot = new(1, 1),
            Site = "A",
            Kind = ChangeKind.Action,
            Id = new(1),
            Author = new("u", "A", 7),
            Touched = ["/stock"],
        };
        var record = new MergeRecord(new("s", "/c", "1"));
        record.Add(action);
        var edit = new RecordEdit(record, "B", new Dot(2, 1));

        edit.Pass(action);

        Assert.Equal("/stock", Assert.Single(edit.Progress.Touched));
    }
}
