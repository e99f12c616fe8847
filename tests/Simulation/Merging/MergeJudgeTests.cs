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
        Assert.Contains(MergeJudge.Equal, Broken());
        Assert.Empty(Broken(b => b with { IsToldApart = true }));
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
        Assert.Equal(isKept ? [] : [MergeJudge.Kept], Broken());
    }

    [Fact]
    public void A_container_takes_nothing_unseen_along_without_a_conflict()
    {
        _item = _item with { Container = "room" };
        _history.Requests.Add(new("m2", "room", "C", "ann", 500) { Status = 200 });
        _history.Writes.Add(new("C", "room", "ann", "m2", Effect.Delete, _replicas["A"], new Dictionary<string, string>()));
        Write("AB", "m2", "", Effect.Delete);
        Assert.Equal([MergeJudge.Kept, MergeJudge.Deleted], Broken());
        _conflicts.Add(new("1", "document", "", """{"spec":{"birth":"m1","a":"m1"}}"""));
        Assert.Empty(Broken());
    }

    [Fact]
    public void A_doubt_excuses_only_the_conflict_of_its_own_request()
    {
        _item = _item with { IsSequential = true };
        _history.Troubled.Add("A");
        Write("AB", "m2", "a=m2");
        _history.Requests.Add(new("m3", "item", "A", "ann", 9_000) { Status = 504 });
        _conflicts.Add(new("1", "action", "", "\"POST /sell?request=m3\""));
        Assert.Empty(Broken());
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
        Assert.Equal(hasCause ? [] : [MergeJudge.NoConflict], Broken());
    }

    [Fact]
    public void What_a_create_in_doubt_has_left_needs_no_actions()
    {
        _history.Troubled.Add("B");
        Write("A", "m2", "count=1", Effect.Action);
        Assert.Contains(MergeJudge.Once, Broken(b => b with { IsListed = false }));
        _conflicts.Add(new("1", "action", "", "\"POST /items?request=m1\""));
        Assert.Contains(MergeJudge.Once, Broken());
        Assert.Empty(Broken(b => b with { IsListed = false }));
    }

    [Fact]
    public void A_disk_takes_only_what_it_had()
    {
        Write("A", "m2", "a=m2");
        Write("BA", "m3", "a=m3");
        _history.LostAtMs["A"] = 0;
        Assert.Equal([MergeJudge.Kept], Broken());
        _history.LostAtMs["A"] = 9_000;
        Assert.Empty(Broken());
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

    // Executes a request at one site after the other.
    private void Write(string sites, string request, string values, Effect effect = Effect.Change, string user = "ann")
    {
        var at = _history.Requests.Count * 1_000;
        if (!_history.Requests.Exists(known => known.Id == request))
            _history.Requests.Add(new(request, "item", sites[..1], user, at) { Status = 200, AnsweredAtMs = at + 10 });
        foreach (var site in sites.Select(letter => $"{letter}"))
        {
            Dictionary<string, string> after = effect == Effect.Delete ? [] : new(_replicas[site]);
            foreach (var pair in values.Split(' ', StringSplitOptions.RemoveEmptyEntries)) after[pair.Split('=')[0]] = pair.Split('=')[1];
            foreach (var removed in after.Keys.Where(name => after[name].Length == 0).ToList()) after.Remove(removed);
            _history.Writes.Add(new(site, "item", user, request, effect, _replicas[site], after) { MayKnow = ["m1"] });
            _replicas[site] = after;
        }
    }

    private string[] Broken(Func<ItemAtRest, ItemAtRest>? atB = null)
    {
        var (a, b) = (new ItemAtRest("A", _replicas["A"], _conflicts), new ItemAtRest("B", _replicas["B"], _conflicts));
        var judge = new MergeJudge(_history, _item, [a, atB?.Invoke(b) ?? b], _allowances);
        return [.. judge.Judge().Concat(judge.JudgeWaits()).Select(violation => violation.Promise).Distinct()];
    }
}
