using Cheops.Tests.Simulation.Checkers;

namespace Cheops.Tests.Simulation.Merging;

/// <summary>Each lie that <see cref="MergeJudge"/> is to find, and the truth next to it. The item begins at sites A and B.</summary>
public sealed class MergeJudgeTests
{
    private readonly MergeHistory _history = new();
    private readonly Dictionary<string, Dictionary<string, string>> _replicas = new() { ["A"] = [], ["B"] = [] };
    private readonly List<ToldConflict> _conflicts = [];
    private readonly Allowances _allowances = new();
    private Item _item = new("item", Usage.SameFields, ["A", "B"]);

    public MergeJudgeTests() => Write("AB", "m1", "birth=m1 a=m1 count=0", Effect.Create);

    [Fact]
    public void Replicas_differ_only_where_a_site_refuses_and_says_so()
    {
        Write("A", "m2", "a=m2");
        Assert.Contains(MergeJudge.Equal, Broken());
        Assert.Contains(MergeJudge.Equal, Broken(b => b with { IsToldApart = true }));
        _item = _item with { Usage = Usage.Unwanted };
        Assert.Contains(MergeJudge.Equal, Broken(b => b with { IsToldApart = true }));
        Write("A", "m3", "unwanted=m3");
        Assert.Contains(MergeJudge.Equal, Broken());
        AssertExcused(Allowance.ToldApart, b => b with { IsToldApart = true });
    }

    [Fact]
    public void A_replica_is_missing_only_where_the_deletion_of_its_container_was_lost()
    {
        _item = _item with { Container = "room" };
        _history.LostAtMs["B"] = -2;
        var others = _history.Writes.ToList();
        var deletion = others[0] with { Site = "B", Item = "room", Request = "m0", Effect = Effect.Delete, AtMs = -5 };
        var missing = new Dictionary<string, string>();
        Assert.True(IsExcused(missing, deletion));
        Assert.False(IsExcused(_replicas["B"], deletion));
        Assert.False(IsExcused(missing, deletion with { AtMs = -1 }));
        Assert.False(IsExcused(missing, deletion with { Site = "A" }));
        Assert.False(IsExcused(missing, deletion, deletion with { Site = "A" }));
        Assert.False(IsExcused(missing, deletion, deletion with { Request = "m9", Effect = Effect.Create, AtMs = -1 }));

        bool IsExcused(IReadOnlyDictionary<string, string> replica, params ItemWrite[] ofContainer)
        {
            _history.Writes.Clear();
            _history.Writes.AddRange([.. ofContainer, .. others]);
            return !Broken(b => b with { IsToldApart = true, Replica = replica }).Contains(MergeJudge.Equal);
        }
    }

    [Fact]
    public void Sites_list_the_same()
    {
        Assert.Empty(Broken());
        Assert.Equal([MergeJudge.Equal], Broken(b => b with { Conflicts = [new("1", "field", "a", "m1")] }));
        Assert.Equal([MergeJudge.Equal], Broken(b => b with { IsListed = false }));
    }

    [Fact]
    public void A_value_that_lost_is_a_conflict()
    {
        Write("A", "m2", "a=m2");
        Write("BA", "m3", "a=m3");
        _conflicts.Add(new("1", "field", "a", "\"m22\""));
        Assert.Equal([MergeJudge.Kept], Broken());
        _conflicts.Add(new("2", "field", "a", "\"m2\""));
        Assert.Empty(Broken());
    }

    [Theory]
    [InlineData("field", "spec.b", "\"m2\"", false)]
    [InlineData("action", "", "\"PUT /item?request=m2\"", false)]
    [InlineData("document", "", """{"spec":{"birth":"m1","b":"m2"}}""", false)]
    [InlineData("document", "", """{"spec":{"birth":"m1","a":"m2"}}""", true)]
    public void Only_a_conflict_of_its_field_keeps_a_value(string kind, string field, string lost, bool isKept)
    {
        Write("A", "m2", "a=m2");
        Write("BA", "m3", "a=m3");
        _conflicts.Add(new("1", kind, field, lost));
        Assert.Equal(isKept ? [] : [MergeJudge.Kept], Broken());
    }

    [Theory]
    [InlineData("field", "spec.b", "(removed)", false)]
    [InlineData("field", "spec.a", "(removed)", true)]
    [InlineData("document", "", """{"spec":{"birth":"m1","a":"m1"}}""", false)]
    [InlineData("document", "", """{"spec":{"birth":"m9"}}""", false)]
    [InlineData("document", "", """{"spec":{"birth":"m1"}}""", true)]
    public void Only_a_conflict_that_has_a_removal_keeps_it(string kind, string field, string lost, bool isKept)
    {
        Write("A", "m2", "a=");
        Write("BA", "m3", "a=m3");
        _conflicts.Add(new("1", kind, field, lost));
        if (isKept) AssertExcused(Allowance.RemovalTold);
        else Assert.Equal([MergeJudge.Kept], Broken());
    }

    [Fact]
    public void A_removal_needs_no_conflict_when_its_resource_is_gone()
    {
        Write("A", "m2", "a=");
        Write("BA", "m3", "a=m3");
        Assert.Equal([MergeJudge.Kept], Broken());
        Write("BA", "m4", "", Effect.Delete);
        AssertExcused(Allowance.RemovalDeleted);
    }

    [Fact]
    public void A_container_takes_nothing_unseen_along_without_a_conflict()
    {
        DeleteContainer("m2");
        Assert.Equal([MergeJudge.Kept, MergeJudge.Deleted], Broken());
        _conflicts.Add(new("1", "document", "", """{"spec":{"birth":"m1","a":"m1"}}"""));
        AssertExcused(Allowance.CreateTold);
    }

    [Fact]
    public void A_change_that_has_gone_with_its_container_is_named()
    {
        Write("A", "m2", "b=m2");
        DeleteContainer("m3");
        _conflicts.Add(new("1", "document", "", """{"spec":{"birth":"m1","a":"m1"}}"""));
        _conflicts.Add(new("2", "action", "", "\"PUT /item?request=m22\""));
        Assert.Equal([MergeJudge.Kept], Broken());
        _conflicts.Add(new("3", "action", "", "\"PUT /item?request=m2\""));
        AssertExcused(Allowance.ChangeTold);
    }

    [Fact]
    public void A_container_is_no_cause_for_a_conflict_of_a_field_that_nobody_has_changed()
    {
        _item = _item with { IsSequential = true };
        DeleteContainer("m2");
        _conflicts.Add(new("1", "document", "", """{"spec":{"birth":"m1","a":"m1"}}"""));
        AssertExcused(Allowance.ConflictWithContainer);
        _conflicts.Add(new("2", "field", "spec.a", "\"m1\""));
        Assert.Equal([MergeJudge.NoConflict], Broken());
    }

    [Theory]
    [InlineData(503, 5_000, true)]
    [InlineData(500, 5_000, false)]
    [InlineData(503, 100, false)]
    public void A_request_gets_503_only_once_its_container_is_deleted(int status, int atMs, bool isExcused)
    {
        DeleteContainer("m2");
        _conflicts.Add(new("1", "document", "", """{"spec":{"birth":"m1","a":"m1"}}"""));
        _history.Requests.Add(new("m3", "item", "A", "ann", atMs) { Status = status, AnsweredAtMs = atMs + 10 });
        if (isExcused) AssertExcused(Allowance.MeetsDeletion);
        else Assert.Equal([MergeJudge.Alone], Broken());
    }

    [Theory]
    [InlineData("spec.a", true)]
    [InlineData("spec.b", false)]
    public void A_stale_write_is_a_cause_only_for_the_field_that_its_client_did_not_mean(string field, bool hasCause)
    {
        _item = _item with { Usage = Usage.OwnFields };
        Write("AB", "m2", "b=m2 a=");
        _conflicts.Add(new("1", "field", field, "\"m1\""));
        if (hasCause) AssertExcused(Allowance.ConflictOfStaleWrite);
        else Assert.Equal([MergeJudge.NoConflict], Broken());
    }

    [Fact]
    public void A_controller_is_a_cause_only_beside_an_action()
    {
        _item = _item with { Usage = Usage.OwnFields };
        Write("A", "m2", "", user: MergeHistory.Controller);
        Write("AB", "m3", "a=m3");
        Write("AB", "m4", "count=1", Effect.Action);
        _conflicts.Add(new("1", "field", $"spec.{Stores.Tuned}", "\"m2\""));
        Assert.Equal([MergeJudge.NoConflict], Broken());
        Write("A", "m5", "", user: MergeHistory.Controller);
        AssertExcused(Allowance.ConflictOfController);
    }

    [Fact]
    public void A_doubt_excuses_only_the_conflict_of_its_own_request()
    {
        _item = _item with { IsSequential = true };
        _history.Troubled.Add("A");
        Write("AB", "m2", "a=m2");
        _history.Requests.Add(new("m3", "item", "A", "ann", 9_000) { Status = 504 });
        _conflicts.Add(new("1", "action", "", "\"POST /sell?request=m3\""));
        AssertExcused(Allowance.ConflictOfDoubt);
        _conflicts.Add(new("2", "action", "", "\"PUT /item?request=m2\""));
        Assert.Equal([MergeJudge.NoConflict], Broken());
    }

    [Theory]
    [InlineData("A", "count", true)]
    [InlineData("AB", "count", false)]
    [InlineData("A", "a", false)]
    public void A_refused_action_has_a_cause_only_in_a_replaced_value_of_its_field(string setAt, string field, bool hasCause)
    {
        _item = _item with { IsSequential = true };
        _history.Troubled.Add("B");
        Write(setAt, "m2", $"{field}=7");
        Write("A", "m3", "count=8", Effect.Action);
        Write("AB", "m4", "count=20 a=m4");
        _conflicts.Add(new("1", "action", "", "\"POST /increment?request=m3\""));
        if (hasCause) AssertExcused(Allowance.ConflictOfReplacedValue);
        else Assert.Equal([MergeJudge.NoConflict], Broken());
    }

    [Fact]
    public void What_a_create_in_doubt_has_left_needs_no_actions()
    {
        _history.Troubled.Add("B");
        Write("A", "m2", "count=1", Effect.Action);
        Assert.Contains(MergeJudge.Once, Broken(b => b with { IsListed = false }));
        _conflicts.Add(new("1", "action", "", "\"POST /items?request=m1\""));
        Assert.Contains(MergeJudge.Once, Broken());
        AssertExcused(Allowance.OwnAfterDoubt, b => b with { IsListed = false });
    }

    [Fact]
    public void A_disk_takes_only_what_it_had()
    {
        Write("A", "m2", "a=m2");
        Write("BA", "m3", "a=m3");
        _history.LostAtMs["A"] = 0;
        Assert.Equal([MergeJudge.Kept], Broken());
        _history.LostAtMs["A"] = 9_000;
        AssertExcused(Allowance.LostWithDisk);
    }

    [Fact]
    public void A_resource_stays_its_sites_own_only_if_no_other_site_knows_it()
    {
        _history.LostAtMs["B"] = 9_000;
        Assert.Equal([MergeJudge.Equal], Broken(b => b with { IsListed = false }));
        Write("AB", "m2", "", Effect.Delete);
        Write("B", "m3", "birth=m3 count=0", Effect.Create);
        AssertExcused(Allowance.OwnAfterLoss, b => b with { IsListed = false });
        _history.LostAtMs["B"] = 1_500;
        Assert.Equal([MergeJudge.Equal], Broken(b => b with { IsListed = false }));
    }

    [Fact]
    public void A_site_has_one_more_resource_only_for_each_that_it_has_forgotten()
    {
        Assert.Equal([MergeJudge.OneToOne], Broken(b => b with { Resources = 2 }));
        _history.LostAtMs["B"] = 9_000;
        AssertExcused(Allowance.DuplicateAfterLoss, b => b with { Resources = 2 });
        Assert.Equal([MergeJudge.OneToOne], Broken(b => b with { Resources = 3 }));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_lost_disk_is_a_cause_only_if_its_site_had_the_resource_or_may_have_run_an_action(bool hadIt)
    {
        _item = _item with { IsSequential = true };
        _conflicts.Add(new("1", "field", "a", "m1"));
        _history.LostAtMs["B"] = 0;
        Assert.Equal([MergeJudge.NoConflict], Broken());
        if (hadIt) _history.LostAtMs["B"] = 9_000;
        else Write("AB", "m2", "count=1", Effect.Action);
        AssertExcused(Allowance.ConflictAfterLoss);
    }

    [Fact]
    public void Another_sites_loss_takes_back_no_change_in_turn_without_a_conflict()
    {
        _item = _item with { IsSequential = true };
        _history.LostAtMs["B"] = 9_000;
        Write("AB", "m2", "order=b,a");
        Write("AB", "m1", "order=a,b");
        Assert.Equal([MergeJudge.NoConflict], Broken());
        _conflicts.Add(new("1", "field", "spec.env", "[]"));
        AssertExcused(Allowance.ConflictAfterLoss);
    }

    [Theory]
    [InlineData("m2", 500, true)]
    [InlineData("m2", 9_000, false)]
    [InlineData("other", 500, false)]
    public void After_a_loss_the_agent_writes_only_what_a_replica_has_had(string value, int lostAtMs, bool isExcused)
    {
        _history.LostAtMs["B"] = lostAtMs;
        Write("A", "m2", "a=m2");
        WriteAsAgent("B", $"a={value}");
        if (isExcused) AssertExcused(Allowance.AgentAfterLoss);
        else Assert.Contains(MergeJudge.AsUser, Broken());
    }

    [Theory]
    [InlineData("B", "", true)]
    [InlineData("A", "", false)]
    [InlineData("B", "order=a", false)]
    public void The_agent_writes_back_nothing_but_its_sites_own_value(string site, string values, bool isExcused)
    {
        _history.Requests.Add(new("m2", "item", "A", "ann", 1_000) { Status = 200, OnlyAt = "B" });
        WriteAsAgent(site, values, own: "m2");
        if (isExcused) AssertExcused(Allowance.AgentRestoresOwn);
        else Assert.Contains(MergeJudge.AsUser, Broken());
    }

    [Fact]
    public void Changes_in_turn_make_no_conflict()
    {
        _item = _item with { IsSequential = true };
        Write("AB", "m2", "a=m2");
        Write("BA", "m3", "a=m3");
        Assert.Empty(Broken());
        _conflicts.Add(new("1", "field", "a", "m2"));
        Assert.Equal([MergeJudge.NoConflict], Broken());
    }

    [Fact]
    public void An_action_runs_once_or_is_told()
    {
        Write("A", "m2", "", Effect.Action);
        Assert.Equal([MergeJudge.Once], Broken());
        _conflicts.Add(new("1", "action", "", "\"POST /increment?request=m22\""));
        Assert.Equal([MergeJudge.Once], Broken());
        _conflicts.Add(new("2", "action", "", "\"POST /increment?request=m2\""));
        Assert.Empty(Broken());
        Assert.Equal(new(Allowance.ActionTold, 1), Assert.Single(_allowances.Counts));
        Write("BB", "m2", "", Effect.Action);
        Assert.Equal([MergeJudge.Once], Broken());
    }

    [Fact]
    public void Increments_add_up()
    {
        Write("AB", "m2", "count=1", Effect.Action);
        Write("AB", "m3", "count=2", Effect.Action);
        Assert.Empty(Broken());
        Write("AB", "m3", "count=1");
        Assert.Equal([MergeJudge.Once], Broken());
    }

    [Fact]
    public void An_action_follows_its_causes()
    {
        Write("A", "m2", "", Effect.Action);
        Write("AB", "m3", "", Effect.Action);
        Write("B", "m2", "", Effect.Action);
        Assert.Equal([MergeJudge.AsUser], Broken());
    }

    [Fact]
    public void Nothing_deleted_returns()
    {
        _item = _item with { Usage = Usage.Lives };
        Write("AB", "m2", "", Effect.Delete);
        Assert.Empty(Broken());
        Write("AB", "m1", "birth=m1 count=0", Effect.Create);
        Assert.Equal([MergeJudge.Deleted], Broken());
    }

    [Fact]
    public void A_deletion_ends_no_unknown_create()
    {
        Write("AB", "m2", "", Effect.Delete);
        Write("B", "m3", "birth=m3 count=0", Effect.Create);
        Write("B", "m2", "", Effect.Delete);
        Assert.Contains(MergeJudge.Deleted, Broken());
    }

    [Fact]
    public void No_field_goes_back_for_a_moment()
    {
        Write("AB", "m2", "a=m2");
        Write("B", "m1", "a=m1");
        Write("B", "m2", "a=m2");
        Assert.Equal([MergeJudge.Forward], Broken());
    }

    [Theory]
    [InlineData(2, false)]
    [InlineData(4, true)]
    [InlineData(5, false)]
    public void A_field_begins_anew_only_with_what_a_person_has_deleted(int writesBefore, bool isExcused)
    {
        Write("AB", "m2", "a=m2");
        Write("B", "m1", "a=m1");
        Write("AB", "m3", "a=m3");
        _history.TakenBackAt[("B", "item")] = writesBefore;
        if (isExcused) AssertExcused(Allowance.TakenBack);
        else Assert.Equal([MergeJudge.Forward], Broken());
    }

    [Theory]
    [InlineData("b=m3 power=", "ann", null)]
    [InlineData("b=m3 power=", "bob", null)]
    [InlineData("power= b=m3", "ann", MergeJudge.Forward)]
    [InlineData("power= b=m3", "bob", MergeJudge.AsUser)]
    public void A_setters_value_comes_again_only_after_a_stale_write(string change, string user, string? promise)
    {
        _history.AreClocksWrong = true;
        Write("AB", "m2", "power=m2");
        Write("AB", "m3", change);
        Write("AB", "m4", "a=m4", user: user);
        Write("AB", "m4", "power=m2", user: user);
        _conflicts.Add(new("1", "field", "spec.power", "(removed)"));
        if (promise is null) AssertExcused(Allowance.StaleSetter);
        else Assert.Contains(promise, Broken());
    }

    [Theory]
    [InlineData("AB", true)]
    [InlineData("A", false)]
    public void An_element_is_added_with_another_users_value_only_if_the_site_has_accepted_that(string setAt, bool isExcused)
    {
        Write(setAt, "m2", "env[b]=m2", user: "eve");
        Write(setAt, "m3", "env[b]=");
        Write("A", "m4", "env[b]=m4");
        Write("B", "m4", "env[b]=m2");
        Write("B", "m4", "env[b]=m4");
        _conflicts.Add(new("1", "field", "spec.env[name=b]", "(removed)"));
        if (isExcused) AssertExcused(Allowance.ElementAddedAnew);
        else Assert.Equal([MergeJudge.AsUser], Broken());
    }

    [Fact]
    public void The_later_change_wins_unless_clocks_are_wrong()
    {
        Write("A", "m2", "a=m2");
        Write("B", "m3", "a=m3");
        Write("B", "m2", "a=m2");
        _conflicts.Add(new("1", "field", "a", "m3"));
        Assert.Equal([MergeJudge.Forward], Broken());
        _history.AreClocksWrong = true;
        Assert.Empty(Broken());
    }

    [Theory]
    [InlineData("m2", "bob")]
    [InlineData("m2", MergeHistory.Agent)]
    [InlineData("m1", "ann")]
    public void A_value_is_written_as_its_user(string request, string user)
    {
        Write("A", "m2", "a=m2", user: "eve");
        Write("B", request, "a=m2", user: user);
        Assert.Equal([MergeJudge.AsUser], Broken());
    }

    [Theory]
    [InlineData(503, 10)]
    [InlineData(200, 5_000)]
    public void A_sound_site_answers_at_once(int status, int afterMs)
    {
        _history.Requests.Add(new("m2", "item", "A", "ann", 0) { Status = status, AnsweredAtMs = afterMs });
        Assert.Equal([MergeJudge.Alone], Broken());
        _history.Troubled.Add("A");
        Assert.Empty(Broken());
    }

    // Executes a request at one site after the other. Its client means the first field.
    private void Write(string sites, string request, string values, Effect effect = Effect.Change, string user = "ann")
    {
        var at = _history.Requests.Count * 1_000;
        if (!_history.Requests.Exists(known => known.Id == request))
        {
            var meant = values.Split('=')[0];
            _history.Requests.Add(new(request, "item", sites[..1], user, at) { Status = 200, AnsweredAtMs = at + 10, Meant = meant });
        }

        foreach (var site in sites) Execute($"{site}", request, values, effect, user);
    }

    private void WriteAsAgent(string site, string values, string? own = null) =>
        Execute(site, "", values, Effect.Change, MergeHistory.Agent, own);

    private void Execute(string site, string request, string values, Effect effect, string user, string? own = null)
    {
        Dictionary<string, string> after = effect == Effect.Delete ? [] : new(_replicas[site]);
        foreach (var pair in values.Split(' ', StringSplitOptions.RemoveEmptyEntries)) after[pair.Split('=')[0]] = pair.Split('=')[1];
        foreach (var removed in after.Keys.Where(name => after[name].Length == 0).ToList()) after.Remove(removed);
        var at = _history.Requests[^1].AtMs + 5;
        _history.Writes.Add(new(site, "item", user, request, effect, _replicas[site], after) { AtMs = at, MayKnow = ["m1"], Own = own });
        _replicas[site] = after;
    }

    // Site C deletes it, and has never heard of the item.
    private void DeleteContainer(string request)
    {
        _item = _item with { Container = "room" };
        _history.Requests.Add(new(request, "room", "C", "ann", 2_500) { Status = 200 });
        Dictionary<string, string> none = [];
        _history.Writes.Add(new("C", "room", "ann", request, Effect.Delete, _replicas["A"], none) { AtMs = 2_500 });
        Write("AB", request, "", Effect.Delete);
    }

    private void AssertExcused(Allowance allowance, Func<ItemAtRest, ItemAtRest>? atB = null)
    {
        Assert.Empty(Broken(atB));
        Assert.Contains(allowance, _allowances.Counts);
    }

    private string[] Broken(Func<ItemAtRest, ItemAtRest>? atB = null)
    {
        var (a, b) = (new ItemAtRest("A", _replicas["A"], _conflicts), new ItemAtRest("B", _replicas["B"], _conflicts));
        var judge = new MergeJudge(_history, _item, [a, atB?.Invoke(b) ?? b], _allowances);
        return [.. judge.Judge().Concat(judge.JudgeWaits()).Select(violation => violation.Promise).Distinct()];
    }
}
