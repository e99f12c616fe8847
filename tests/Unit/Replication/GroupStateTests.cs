using System.Collections.Immutable;
using Cheops.Agent.Replication.Consensus.State;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;
using CsCheck;

namespace Cheops.Tests.Unit.Replication;

/// <summary>The state machine of a group: order, decisions, and that every site comes to the same.</summary>
public sealed class GroupStateTests
{
    private static readonly ImmutableArray<string> Sites = ["Site1", "Site2", "Site3"];
    private static readonly ServiceResult Fine = new(201, "", "");

    private static Operation Make(int number, string name, OperationKind kind = OperationKind.Create, string origin = "Site1") => new()
    {
        Id = new OperationId((UInt128)number),
        Kind = kind,
        RetrySafety = RetrySafety.VerifyByLookup,
        Origin = origin,
        Replicant = new ReplicantKey("shop", "/items", name),
        Resource = "items",
        Method = "POST",
        Target = "/items",
    };

    private static List<Effect> Apply(GroupState state, long index, GroupEntry entry)
    {
        var effects = new List<Effect>();
        state.Apply(index, entry, effects);
        return effects;
    }

    [Fact]
    public void The_site_where_it_came_in_decides_and_the_others_follow()
    {
        var here = new GroupState("Site1", Sites);
        var there = new GroupState("Site2", Sites);
        var proposed = new ProposedEntry(Make(1, "a"));
        Assert.True(Assert.IsType<Execute>(Assert.Single(Apply(here, 1, proposed))).Decides);
        Assert.Empty(Apply(there, 1, proposed));
        var outcome = new OutcomeEntry(new OperationId(1), "Site1", Decision.Accepted, "", new ServiceResult(201, "a", ""));
        Assert.DoesNotContain(Apply(here, 2, outcome), effect => effect is Execute);
        Assert.False(Apply(there, 2, outcome).OfType<Execute>().Single().Decides);
        Assert.Equal("Site1=applied; Site2=pending; Site3=pending", there.Open.Single().View.Describe());
    }

    [Fact]
    public void What_is_looked_up_for_a_replicant_is_what_a_search_of_all_operations_finds()
    {
        var (state, random, index) = (new GroupState("Site1", Sites), new Random(1), 0L);
        string[] names = ["", .. Enumerable.Range(0, 40).Select(static number => $"n{number}")];
        for (var step = 1; step <= 14_000; step++)
        {
            var open = state.Open.ToList();
            var entry = open.Count < 30 ? Proposal(step) : NextOf(open[random.Next(open.Count)]);
            if (entry is not null) Apply(state, ++index, entry);
            var key = new ReplicantKey("shop", "/items", names[random.Next(names.Length)]);
            Assert.True(state.Open.Where(one => one.Key == key).SequenceEqual(state.OpenOf(key)));
            Assert.True(state.RecentlyFinished.Where(one => one.Key == key).SequenceEqual(state.FinishedOf(key)));
            Assert.True(state.Open.Where(static one => one.IsDiverged).SequenceEqual(state.Failed));
        }

        Assert.Equal(Bounds.OperationsFinishedKept, state.RecentlyFinished.Count());

        ProposedEntry Proposal(int number) => names[random.Next(names.Length)] is var name && name.Length == 0
            ? new(Make(number, name))
            : new(Make(number, name, (OperationKind)random.Next(1, 4)));

        GroupEntry? NextOf(OperationState operation)
        {
            var site = Sites[random.Next(Sites.Length)];
            if (operation.StepAt(site) == SiteStep.Failed)
                return new ResolvedEntry(operation.Id, site, random.Next(2) == 0 ? Resolve.Retry : Resolve.Skip, "");
            if (state.QueueOf(operation.Key).TakeWhile(one => one != operation).Any(one => one.IsOpenAt(site))) return null;
            if (operation.Decision is not null)
                return new AppliedEntry(operation.Id, site, random.Next(5) == 0 ? SiteResult.Failed : SiteResult.Applied, Fine);
            return site == "Site1" ? new OutcomeEntry(operation.Id, site, Decision.Accepted, $"made{operation.Id}", Fine) : null;
        }
    }

    [Fact]
    public void The_paths_of_a_backlog_yield_the_operations_above_and_below_one_and_none_beside_it()
    {
        string[] collections = ["", "/", "/a", "/a/1", "/a/1/", "/a/10", "/a/1-b", "/a/1/b", "/a/1/b/1", "/a/1/b/2/c", "/a/x%20y/b", "/b"];
        string[] ids = ["", "1", "10", "2", "a", "b", "x y"];
        var (paths, open, random) = (new OpenPaths(), new Dictionary<long, ReplicantKey>(), new Random(1));
        for (var step = 0; step < 2_000; step++)
        {
            var (index, key) = (random.Next(100), AnyKey());
            if (random.Next(3) > 0) paths.Add((index, 0), open[index] = key);
            else if (open.Remove(index)) paths.Remove((index, 0));

            var (asked, before) = (AnyKey(), random.Next(100));
            Assert.Equal(Earlier(other => asked.IsBelow(other)), paths.Above(asked, before).Select(static place => place.Index).Order());
            Assert.Equal(Earlier(other => other.IsBelow(asked)), paths.Below(asked, before).Select(static place => place.Index).Order());

            IEnumerable<long> Earlier(Func<ReplicantKey, bool> isNested) =>
                open.Where(one => one.Key < before && isNested(one.Value)).Select(static one => one.Key).Order();
        }

        ReplicantKey AnyKey() => new(random.Next(5) > 0 ? "shop" : "shop2", random.GetItems(collections, 1)[0], random.GetItems(ids, 1)[0]);
    }

    [Fact]
    public void A_refusal_is_carried_out_nowhere_and_lets_the_next_one_pass()
    {
        var there = new GroupState("Site2", Sites);
        Apply(there, 1, new ProposedEntry(Make(1, "a")));
        Apply(there, 2, new ProposedEntry(Make(2, "a", OperationKind.Update, "Site2")));
        var effects = Apply(
            there, 3, new OutcomeEntry(new OperationId(1), "Site1", Decision.Refused, "", new ServiceResult(409, "", "taken")));
        Assert.Equal(2u, (uint)effects.OfType<Execute>().Single().Operation.Id.Value);
        Assert.Equal(1u, (uint)effects.OfType<Finished>().Single().Operation.Id.Value);
        Assert.Equal("Site1=refused; Site2=refused; Site3=refused", effects.OfType<Finished>().Single().Operation.View.Describe());
    }

    [Fact]
    public void A_proposal_that_is_made_again_is_the_same_operation()
    {
        var state = new GroupState("Site1", Sites);
        Apply(state, 1, new ProposedEntry(Make(1, "a")));
        Assert.Empty(Apply(state, 2, new ProposedEntry(Make(1, "a"))));
        Assert.Equal((1, 1L), (state.OpenCount, state.Open.Single().Index));

        // Also when it is decided by then.
        Apply(state, 3, new OutcomeEntry(new OperationId(1), "Site1", Decision.Accepted, "", Fine));
        Assert.Empty(Apply(state, 4, new ProposedEntry(Make(1, "a"))));
        Assert.Equal((1, Decision.Accepted), (state.OpenCount, state.Open.Single().Decision));
    }

    [Fact]
    public void What_a_site_recorded_before_it_has_claimed_the_decision_anew_does_not_count()
    {
        var state = new GroupState("Site2", Sites);
        Apply(state, 1, new ProposedEntry(Make(1, "a")));

        // It was started anew, and looks once more.
        Apply(state, 2, new DeciderEntry(new OperationId(1), "Site1", "Site1"));
        var claim = state.Open.Single().Claim;
        Assert.Empty(Apply(state, 3, new OutcomeEntry(new OperationId(1), "Site1", Decision.Refused, "", Fine)));
        Assert.Null(state.Open.Single().Decision);
        Apply(state, 4, new OutcomeEntry(new OperationId(1), "Site1", Decision.Accepted, "", Fine, claim));
        Assert.Equal(Decision.Accepted, state.Open.Single().Decision);
    }

    [Fact]
    public void A_second_outcome_and_one_of_another_site_change_nothing()
    {
        var state = new GroupState("Site3", Sites);
        Apply(state, 1, new ProposedEntry(Make(1, "a")));
        Assert.Empty(Apply(state, 2, new OutcomeEntry(new OperationId(1), "Site2", Decision.Accepted, "", Fine)));
        Apply(state, 3, new OutcomeEntry(new OperationId(1), "Site1", Decision.Accepted, "", Fine));
        Assert.Empty(Apply(state, 4, new OutcomeEntry(new OperationId(1), "Site1", Decision.Refused, "", Fine)));
        Assert.Equal(Decision.Accepted, state.Open.Single().Decision);
    }

    [Fact]
    public void A_silent_site_is_replaced_and_its_late_word_does_not_count()
    {
        var state = new GroupState("Site2", Sites);
        Apply(state, 1, new ProposedEntry(Make(1, "a")));
        Assert.True(Apply(state, 2, new DeciderEntry(new OperationId(1), "Site1", "Site2")).OfType<Execute>().Single().Decides);
        Assert.Empty(Apply(state, 3, new OutcomeEntry(new OperationId(1), "Site1", Decision.Accepted, "", Fine)));
        Assert.Empty(Apply(state, 4, new DeciderEntry(new OperationId(1), "Site1", "Site3")));
        Apply(state, 5, new OutcomeEntry(new OperationId(1), "Site2", Decision.Accepted, "", Fine, Claim: 2));
        Assert.Equal("Site1=pending; Site2=applied; Site3=pending", state.Open.Single().View.Describe());
    }

    [Fact]
    public void Who_was_replaced_tells_what_it_did_of_what_is_refused_in_its_place_and_nobody_else_waits()
    {
        var (state, replaced) = (new GroupState("Site3", Sites), new GroupState("Site1", Sites));
        GroupEntry[] entries =
        [
            new ProposedEntry(Make(1, "a")), new ProposedEntry(Make(2, "a", origin: "Site3")),
            new DeciderEntry(new OperationId(1), "Site1", "Site2"),
            new DeciderEntry(new OperationId(1), "Site2", "Site3"), new DeciderEntry(new OperationId(1), "Site3", "Site2"),
            new OutcomeEntry(new OperationId(1), "Site2", Decision.Refused, "", new ServiceResult(409, "", "taken"), Claim: 5),
        ];
        List<Effect> effects = [], there = [];
        foreach (var (index, entry) in entries.Index())
        {
            (effects, there) = (Apply(state, index + 1, entry), Apply(replaced, index + 1, entry));
            if (entry is DeciderEntry { Before: "Site3" }) Assert.DoesNotContain(effects, effect => effect is Execute);
        }

        // Site3 had decided for a while too, and nothing passes what it may have done.
        Assert.Equal(1u, (uint)effects.OfType<Execute>().Single().Operation.Id.Value);
        Assert.Equal(1u, (uint)there.OfType<Execute>().Single(one => !one.Decides).Operation.Id.Value);
        Assert.Equal("Site1=pending; Site2=refused; Site3=pending", state.Open.First().View.Describe());
        var next = Apply(state, 7, new AppliedEntry(new OperationId(1), "Site3", SiteResult.Skipped, Fine));
        Assert.Equal(2u, (uint)next.OfType<Execute>().Single(one => one.Decides).Operation.Id.Value);
        Apply(state, 8, new AppliedEntry(new OperationId(1), "Site1", SiteResult.InDoubt, Fine));
        Assert.Equal("Site1=in-doubt; Site2=refused; Site3=refused", state.Open.First().View.Describe());
        Apply(state, 9, new ResolvedEntry(new OperationId(1), "Site1", Resolve.Skip));
        Assert.Equal(2u, (uint)state.Open.Single().Id.Value);
    }

    [Fact]
    public void What_failed_stays_open_and_is_resolved_by_a_person()
    {
        var state = new GroupState("Site1", Sites);
        Apply(state, 1, new ProposedEntry(Make(1, "a")));
        Apply(state, 2, new OutcomeEntry(new OperationId(1), "Site1", Decision.Accepted, "", Fine));
        Apply(state, 3, new AppliedEntry(new OperationId(1), "Site2", SiteResult.Failed, new ServiceResult(403, "", "quota")));
        Apply(state, 4, new AppliedEntry(new OperationId(1), "Site3", SiteResult.Applied, Fine));
        Assert.True(state.Open.Single().IsDiverged);
        Apply(state, 5, new ResolvedEntry(new OperationId(1), "Site2", Resolve.Retry));
        Assert.Equal(SiteStep.Pending, state.Open.Single().StepAt("Site2"));
        Apply(state, 6, new AppliedEntry(new OperationId(1), "Site2", SiteResult.Applied, Fine));
        Assert.Empty(state.Open);
        Assert.Equal("Site1=applied; Site2=applied; Site3=applied", state.RecentlyFinished.Single().View.Describe());
    }

    [Fact]
    public void What_is_in_doubt_holds_the_replicant_until_a_person_decides()
    {
        var state = new GroupState("Site1", Sites);
        Apply(state, 1, new ProposedEntry(Make(1, "a")));
        Apply(state, 2, new ProposedEntry(Make(2, "a", OperationKind.Update)));
        Assert.DoesNotContain(
            Apply(state, 3, new AppliedEntry(new OperationId(1), "Site1", SiteResult.InDoubt, Fine)), effect => effect is Execute);
        var effects = Apply(state, 4, new ResolvedEntry(new OperationId(1), "Site1", Resolve.Skip));
        Assert.Equal(2u, (uint)effects.OfType<Execute>().Single().Operation.Id.Value);
    }

    [Fact]
    public void What_a_person_knows_as_executed_where_it_was_to_be_decided_is_accepted_and_followed()
    {
        var state = new GroupState("Site2", Sites);
        Apply(state, 1, new ProposedEntry(Make(1, "a")));
        Apply(state, 2, new AppliedEntry(new OperationId(1), "Site1", SiteResult.InDoubt, Fine));
        var effects = Apply(state, 3, new ResolvedEntry(new OperationId(1), "Site1", Resolve.Done, "17"));
        Assert.Equal("17", effects.OfType<ReplicantCreated>().Single().LocalId);
        Assert.False(effects.OfType<Execute>().Single().Decides);
        Assert.Equal(SiteStep.Applied, state.Open.Single().StepAt("Site1"));
    }

    [Fact]
    public void A_create_that_nobody_can_name_is_accepted_only_with_its_ids()
    {
        var state = new GroupState("Site2", Sites);
        Apply(state, 1, new ProposedEntry(Make(1, "")));
        Apply(state, 2, new AppliedEntry(new OperationId(1), "Site1", SiteResult.InDoubt, Fine));
        Assert.Empty(Apply(state, 3, new ResolvedEntry(new OperationId(1), "Site1", Resolve.Done)));
        Assert.Null(state.Open.Single().Decision);
        var made =
            Apply(state, 4, new ResolvedEntry(new OperationId(1), "Site1", Resolve.Done, "17", "m")).OfType<ReplicantCreated>().Single();
        Assert.Equal(("m", "17"), (made.Operation.Key.MetaId, made.LocalId));
    }

    [Fact]
    public void What_a_person_knows_as_executed_where_it_followed_is_applied_there()
    {
        var state = new GroupState("Site2", Sites);
        Apply(state, 1, new ProposedEntry(Make(1, "a")));
        Apply(state, 2, new OutcomeEntry(new OperationId(1), "Site1", Decision.Accepted, "", Fine));
        Apply(state, 3, new AppliedEntry(new OperationId(1), "Site3", SiteResult.InDoubt, Fine));
        var effects = Apply(state, 4, new ResolvedEntry(new OperationId(1), "Site3", Resolve.Done, "9"));
        Assert.Equal(("Site3", "9"), effects.OfType<ReplicaCreated>().Select(made => (made.Site, made.LocalId)).Single());
        Assert.Equal("Site1=applied; Site2=pending; Site3=applied", state.Open.Single().View.Describe());
    }

    [Fact]
    public void A_deleted_name_that_was_made_anew_keeps_its_record()
    {
        var behind = new GroupState("Site2", Sites);
        Apply(behind, 1, new ProposedEntry(Make(1, "a", OperationKind.Delete)));
        Apply(behind, 2, new OutcomeEntry(new OperationId(1), "Site1", Decision.Accepted, "", Fine));
        Apply(behind, 3, new ProposedEntry(Make(2, "a")));
        Apply(behind, 4, new OutcomeEntry(new OperationId(2), "Site1", Decision.Accepted, "", Fine));
        Assert.DoesNotContain(Apply(behind, 5, new AppliedEntry(new OperationId(1), "Site2", SiteResult.Applied, Fine)), effect =>
            effect is ReplicantDeleted);
    }

    [Fact]
    public void A_snapshot_gives_back_what_is_open()
    {
        var state = new GroupState("Site1", Sites);
        Apply(state, 1, new ProposedEntry(Make(1, "a")));
        Apply(state, 2, new OutcomeEntry(new OperationId(1), "Site1", Decision.Accepted, "", new ServiceResult(201, "77", "")));
        var reader = new EntryReader(state.Open.Single().Export());
        var imported = OperationState.Import(ref reader, Make(1, "a"), Sites);
        Assert.Equal(("Site1=applied; Site2=pending; Site3=pending", 1L, "77"),
            (imported?.View.Describe(), imported?.Index, imported?.ResultAt("Site1")?.LocalId));
        var other = new GroupState("Site2", Sites);
        other.Import(imported!);
        Assert.Equal(SiteStep.Pending, other.AllHere().Single().Operation.StepAt("Site2"));
    }

    // Sites take the log at their own pace and do what it asks of them; what they record is appended in any order.
    [Fact]
    public void Every_site_carries_out_each_accepted_operation_once_in_log_order() =>
        Gen.Int[0, int.MaxValue].Sample(seed => Mesh.Run(seed), iter: 200);

    [Fact]
    [Trait("Tier", "full")]
    public void So_it_does_for_many_more_seeds() => Gen.Int[0, int.MaxValue].Sample(seed => Mesh.Run(seed), iter: 2_000);

    private sealed class Mesh(int seed)
    {
        private readonly Random _random = new(seed);
        private readonly List<GroupEntry> _log = [];
        private readonly GroupState[] _states = [.. Sites.Select(site => new GroupState(site, Sites))];
        private readonly int[] _applied = new int[3];
        private readonly Queue<Execute>[] _todo = [new(), new(), new()];
        // What was begun is not begun again: the state asks for it as long as it is not recorded.
        private readonly HashSet<(UInt128, bool)>[] _begun = [[], [], []];
        private readonly List<UInt128>[] _done = [[], [], []];
        private readonly HashSet<UInt128> _refused = [];

        public static void Run(int seed)
        {
            var mesh = new Mesh(seed);
            for (var step = 0; step < 300; step++) mesh.Step(mayPropose: step < 150);
            for (var step = 0; step < 3_000 && !mesh.IsQuiet; step++) mesh.Step(mayPropose: false);
            mesh.Check(seed);
        }

        private bool IsQuiet => _applied.All(applied => applied == _log.Count) && _todo.All(todo => todo.Count == 0);

        private void Step(bool mayPropose)
        {
            var site = _random.Next(3);
            switch (_random.Next(mayPropose ? 4 : 3))
            {
                case 0 when _applied[site] < _log.Count:
                    var effects = Apply(_states[site], _applied[site] + 1, _log[_applied[site]]);
                    _applied[site]++;
                    foreach (var next in effects.OfType<Execute>().Where(next => _begun[site].Add((next.Operation.Id.Value, next.Decides))))
                        _todo[site].Enqueue(next);
                    break;
                case 1 when _todo[site].TryDequeue(out var next):
                    CarryOut(site, next);
                    break;
                case 2 when _todo[site].Count > 1:
                    _todo[site].Enqueue(_todo[site].Dequeue());
                    break;
                case 3:
                    var kind = (OperationKind)_random.Next(1, 4);
                    _log.Add(new ProposedEntry(Make(_log.Count + 1, "abc"[_random.Next(3)].ToString(), kind, Sites[_random.Next(3)])));
                    break;
            }
        }

        private void CarryOut(int site, Execute next)
        {
            var id = next.Operation.Id;
            if (next.Decides)
            {
                var accepted = _random.Next(4) > 0;
                if (accepted) _done[site].Add(id.Value);
                else _refused.Add(id.Value);
                _log.Add(new OutcomeEntry(id, Sites[site], accepted ? Decision.Accepted : Decision.Refused, "", Fine));
            }
            else
            {
                _done[site].Add(id.Value);
                _log.Add(new AppliedEntry(id, Sites[site], SiteResult.Applied, Fine));
            }
        }

        private void Check(int seed)
        {
            Assert.True(IsQuiet, $"seed {seed}: not everything was carried out");
            var accepted =
                _log.OfType<ProposedEntry>().Select(entry => entry.Operation).Where(one => !_refused.Contains(one.Id.Value)).ToArray();
            for (var site = 0; site < 3; site++)
            {
                Assert.Empty(_states[site].Open);
                Assert.Equal(accepted.Length, _done[site].Count);
                foreach (var name in accepted.GroupBy(one => one.Replicant.MetaId))
                {
                    var order = _done[site].Where(id => name.Any(one => one.Id.Value == id));
                    Assert.Equal(name.Select(one => one.Id.Value), order);
                }
            }
        }
    }

    // Site2 has a thing of its own of that name: it refuses the create, and leaves out what follows.
    [Fact]
    public void A_site_without_a_replica_is_left_out_until_all_is_deleted()
    {
        var states = Sites.Select(site => new GroupState(site, Sites)).ToArray();
        List<Effect>[] ApplyAll(long index, GroupEntry entry) => [.. states.Select(state => Apply(state, index, entry))];
        var (none, gone) = (new ServiceResult(ServiceResult.NoReplica, "", "none here"), new ServiceResult(409, "", "taken"));
        ApplyAll(1, new ProposedEntry(Make(1, "a")));
        ApplyAll(2, new OutcomeEntry(new OperationId(1), "Site1", Decision.Accepted, "", Fine));
        ApplyAll(3, new AppliedEntry(new OperationId(1), "Site3", SiteResult.Applied, Fine));
        Assert.True(states[1].IsAwaited(Make(1, "a").Replicant, "Site2"));
        ApplyAll(4, new AppliedEntry(new OperationId(1), "Site2", SiteResult.Failed, gone));
        Assert.False(states[0].IsAwaited(Make(1, "a").Replicant, "Site2"));
        Assert.All(states, state => Assert.True(state.Open.Single().IsDiverged));

        ApplyAll(5, new ProposedEntry(Make(2, "a", OperationKind.Delete)));
        ApplyAll(6, new OutcomeEntry(new OperationId(2), "Site1", Decision.Accepted, "", Fine));
        var effects = ApplyAll(7, new AppliedEntry(new OperationId(2), "Site2", SiteResult.Skipped, none));
        Assert.All(effects, one => Assert.Equal("Site2", Assert.Single(one.OfType<ReplicaLost>()).Site));
        Assert.Single(effects[1].OfType<ReplicantDeleted>());
        Assert.Empty(effects[0].OfType<ReplicantDeleted>());
        ApplyAll(8, new AppliedEntry(new OperationId(2), "Site3", SiteResult.Applied, Fine));
        Assert.All(states, state => Assert.Equal(0, state.OpenCount));
        Assert.All(states, state => Assert.Null(state.OldestNeeded));
    }

    [Fact]
    public void What_a_site_has_made_although_it_was_left_out_is_its_replica()
    {
        var state = new GroupState("Site1", Sites);
        Apply(state, 1, new ProposedEntry(Make(1, "a")));
        Apply(state, 2, new OutcomeEntry(new OperationId(1), "Site1", Decision.Accepted, "", Fine));
        Apply(state, 3,
            new AppliedEntry(new OperationId(1), "Site2", SiteResult.Skipped, new ServiceResult(ServiceResult.NoReplica, "", "a person")));
        var made = Assert.Single(
            Apply(state, 4, new AppliedEntry(new OperationId(1), "Site2", SiteResult.Applied, Fine with { Identity = "u1" }))
                .OfType<ReplicaCreated>());
        Assert.Equal(("Site2", "a", "u1"), (made.Site, made.LocalId, made.Identity));
    }
}
