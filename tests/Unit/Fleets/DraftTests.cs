using System.Text;
using Cheops.Agent.Applications;
using Cheops.Agent.Fleets.State;

namespace Cheops.Tests.Unit.Fleets;

/// <summary>What a follower does after Helm's writes at the author.</summary>
public sealed class DraftTests
{
    private readonly Draft _draft = new(Edition.Empty);

    [Fact]
    public void A_newcomer_runs_a_hook_that_its_release_has_deleted_and_shows_the_revision_last()
    {
        Release(1, "one");

        Assert.Empty(_draft.Holds);
        Assert.Equal(["Write job", "AwaitRun job", "Remove job", "Write web", "Write v1"], StepsFrom([]));
    }

    [Fact]
    public void An_upgrade_migrates_before_it_changes_the_workload_and_runs_no_earlier_hook()
    {
        Release(1, "one");
        var held = Held();
        Release(2, "two");
        Release(3, "three");

        Assert.Equal(["Write v2", "Write job", "AwaitRun job", "Remove job", "Write web", "Write v3", "Release job"], StepsFrom(held));
    }

    [Fact]
    public void A_failed_revision_holds_editions_back_also_when_its_record_is_pruned()
    {
        Record(1, ReleaseState.Pending);
        Record(1, ReleaseState.Failed);
        Apply(DraftChange.Of(DraftChangeKind.Delete, "v1"));
        Assert.Equal(ReleaseState.Failed, Assert.Single(_draft.Holds).State);

        Release(2, "two");
        Assert.Empty(_draft.Holds);
    }

    [Fact]
    public void A_name_with_a_new_id_is_replaced_unless_it_holds_data()
    {
        Write("web", "one");
        Write("claim", "one", EntryMarks.Lasting);
        Write("old", "one");
        var held = Held();
        foreach (var address in (string[])["old", "web", "claim"]) Apply(DraftChange.Of(DraftChangeKind.Delete, address));
        Write("web", "two");
        Write("claim", "two", EntryMarks.Lasting);

        Assert.Equal(["Delete web", "Write web", "Inherit claim", "Write claim", "Delete old"], StepsFrom(held));
    }

    // A word is a write of that resource, and a word with a minus its deletion. No reference is known.
    [Theory]
    [InlineData("note -tea tea", "Write note,Delete tea,Write tea")]
    [InlineData("-tea tea note", "Delete tea,Write tea,Write note")]
    [InlineData("note -tea tea note", "Inherit tea,Write tea,Write note")]
    [InlineData("new -tea tea new", "Write new,Inherit tea,Write tea")]
    public void A_deletion_that_may_cascade_overtakes_no_earlier_change(string writes, string steps)
    {
        foreach (var address in (string[])["note", "tea", "tea"]) Write(address, $"{_draft.Place}", EntryMarks.Cascades);
        var (held, followed) = (Held(), _draft.ToEdition().Ancestry[^1]);
        foreach (var word in writes.Split(' '))
        {
            if (word is ['-', .. var deleted]) Apply(DraftChange.Of(DraftChangeKind.Delete, deleted));
            else Write(word, $"{_draft.Place}", EntryMarks.Cascades);
        }

        var plan = new FollowPlan(_draft.ToEdition(), held, isAuthor: false, followed);
        Assert.Equal(steps.Split(','), plan.Steps.Select(step => $"{step.Kind} {step.Entry.Address}"));
    }

    [Fact]
    public void What_an_edition_merely_lacks_is_not_deleted()
    {
        Write("web", "one");
        var plan = new FollowPlan(Edition.Empty, Held(), isAuthor: false);

        Assert.Empty(plan.Steps);
        Assert.Equal("web", Assert.Single(plan.Beyond).Entry.Address);
    }

    [Theory]
    [InlineData(4, 2, false)]
    [InlineData(3, 2, false)]
    [InlineData(6, 3, false)]
    [InlineData(5, 3, true)]
    public void An_edition_deletes_most_with_more_than_half_and_at_least_three(int count, int deleted, bool halts)
    {
        for (var at = 0; at < count; at++) Write($"item-{at}", "one");
        var stable = _draft.ToEdition();
        for (var at = 0; at < deleted; at++) Apply(DraftChange.Of(DraftChangeKind.Delete, $"item-{at}"));

        Assert.Equal(halts, _draft.ToEdition().DeletesMostOf(stable));
    }

    [Fact]
    public void A_sleeper_runs_the_newest_sync_hook_that_has_succeeded_before_what_was_written_after_it()
    {
        Write("web", "one");
        var held = Held();
        Sync("migrate-1", ReleaseState.Deployed);
        Sync("migrate-2", ReleaseState.Deployed);
        Write("web", "two");
        Sync("migrate-3", ReleaseState.Failed);

        Assert.Equal(["Write migrate-2", "AwaitRun migrate-2", "Remove migrate-2", "Write web"], StepsFrom(held));
        Apply(new(DraftChangeKind.Drop, _draft.ToEdition().Entries.Single(entry => entry.IsSyncHook)));
        Assert.Equal(["Write web"], StepsFrom(held));
    }

    [Theory]
    [InlineData(true, "Write migrate-2,AwaitRun migrate-2,AwaitRun migrate-2,Write web,Remove migrate-2")]
    [InlineData(false, "Write web,Write migrate-2,AwaitRun migrate-2,Remove migrate-2")]
    public void A_sleeper_runs_the_newest_migration_in_the_place_of_one_that_it_has_skipped(bool runsFirst, string steps)
    {
        Write("web", "one", EntryMarks.RollsOut);
        var held = Held();
        Sync("migrate-1", ReleaseState.Deployed);
        Write("web", "two", EntryMarks.RollsOut);
        Sync("migrate-2", ReleaseState.Deployed);

        var plan = new FollowPlan(_draft.ToEdition(), held, isAuthor: false, precedes: (_, _) => runsFirst);
        Assert.Equal(steps, string.Join(',', plan.Steps.Select(step => $"{step.Kind} {step.Entry.Address}")));
    }

    [Fact]
    public void A_hook_of_a_pending_release_is_no_sync_hook()
    {
        Record(1, ReleaseState.Pending);
        Apply(new(DraftChangeKind.Create, new("job", Hash(""), EntryMarks.Run | EntryMarks.Hook) { Release = $"{Entry.SyncPrefix}job" }));

        Assert.Equal(("till", 1), (_draft.Find("job")!.Release, _draft.Find("job")!.Revision));
    }

    private void Sync(string job, ReleaseState outcome)
    {
        Apply(new(DraftChangeKind.Create, new(job, Hash(job), EntryMarks.Run) { Release = $"{Entry.SyncPrefix}migrate-*" }));
        Apply(DraftChange.Of(DraftChangeKind.End, job) with { Release = outcome });
        Apply(DraftChange.Of(DraftChangeKind.Delete, job));
    }

    private void Release(int revision, string version)
    {
        Record(revision, ReleaseState.Pending);
        Write("job", version, EntryMarks.Hook | EntryMarks.Run);
        Apply(DraftChange.Of(DraftChangeKind.Delete, "job"));
        Write("web", version);
        Record(revision, ReleaseState.Deployed);
    }

    private void Record(int revision, ReleaseState state) =>
        Apply(
            new(DraftChangeKind.Update, new($"v{revision}", Hash($"{state}"), EntryMarks.Record) { Release = "till", Revision = revision })
            {
                Release = state,
            });

    private void Write(string address, string content, EntryMarks marks = EntryMarks.None) =>
        Apply(new(_draft.Find(address) is null ? DraftChangeKind.Create : DraftChangeKind.Update, new(address, Hash(content), marks)));

    private void Apply(DraftChange change) => _draft.Apply(change with { At = new(1_000, _draft.Place + 1) });

    private static ObjectHash Hash(string content) => ObjectHash.Of(Encoding.UTF8.GetBytes(content));

    private List<Holding> Held() =>
        [.. _draft.ToEdition().Entries.Select(
            entry => new Holding(entry, entry.Removed == 0 ? HoldingState.Settled : HoldingState.Passed))];

    private IEnumerable<string> StepsFrom(List<Holding> held) =>
        new FollowPlan(_draft.ToEdition(), held, isAuthor: false).Steps.Select(step => $"{step.Kind} {step.Entry.Address}");
}
