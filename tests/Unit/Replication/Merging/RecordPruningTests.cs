using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto.Operations;

namespace Cheops.Tests.Unit.Replication.Merging;

/// <summary>A create keeps its request while a site may still be sent values that it has left out.</summary>
public sealed class RecordPruningTests
{
    [Theory]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public void A_skipped_change_keeps_the_requests_of_others_unless_its_resource_was_deleted(bool isOfDeleted, bool keepsRequest)
    {
        var (key, by) = (new ReplicantKey("s", "/c", "1"), new Author("u", "A", 7));
        var (deleted, skipped, create) = (new Dot(1, 1), new Dot(1, 2), new Dot(1, 3));
        var passed = new SiteProgress { Passed = new([create]) };
        Fact[] facts =
        [
            ChangeOf(skipped, ChangeKind.Values) with { Creates = [isOfDeleted ? deleted : create] },
            ChangeOf(create, ChangeKind.Create),
            passed with { Dot = new(1, 4), Site = "A" },
            new Replica(new() { Key = key, Resource = "r", Group = default }, [create]) { Dot = new(2, 1), Site = "B" },
            passed with { Dot = new(2, 2), Site = "B", Unapplied = [new(skipped, UnappliedState.Skipped, new(403, "", ""))] },
        ];
        var record = new MergeRecord(key);
        foreach (var fact in facts) record.Add(fact);

        RecordPruning.Prune(record, ["A", "B"]);

        Assert.Equal(keepsRequest, record.Find(create)!.Request is not null);

        Change ChangeOf(Dot dot, ChangeKind kind) => new()
        {
            Dot = dot,
            Site = "A",
            Kind = kind,
            Id = new((UInt128)dot.Number),
            Author = by,
            Stamp = dot.Number,
            Values = [new($"/field{dot.Number}", "1", FieldKind.Leaf, default)],
            Request = MoveStateTests.Make((UInt128)dot.Number, "A"),
        };
    }
}
