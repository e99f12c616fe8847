namespace Cheops.Tests.Simulation.Checkers;

/// <summary>Each promise about rights, broken, and kept just so.</summary>
public sealed class RightsJudgeTests
{
    private static readonly Sender Ann = new("ann", "staff", ActsAs: "tenant", Limit: "GET");
    private static readonly Sender Root = new("root", "staff");

    private RightsJudge _judge = JudgeOf();

    private static RightsJudge JudgeOf(string annAtB = "PATCH", string prefixing = "", string readOnly = "") => new(
        new SiteRights((site, user, method) => site == "A" || user == Root || method == annAtB, [prefixing], readOnly, ["B"]));

    private SafeDeed Ask(string id, SafeAct act, Sender user, bool namesSites = true, string entry = "A")
    {
        var deed = new SafeDeed(id, "safe1", act, user, entry, ["A", "B"], namesSites);
        _judge.OnAsked(deed);
        return deed;
    }

    private void Got(string site, Sender sender, string deed = "", bool changes = true, bool isOfSite = false) =>
        _judge.OnRequest(new SafeRequest(site, "safe1", sender, deed, changes, isOfSite));

    private void AssertBroken(string promise = "") => Assert.Equal(promise, string.Join(", ", _judge.Judge().Select(one => one.Promise)));

    [Theory]
    [InlineData("ann", "staff", "tenant", "GET", false)]
    [InlineData("bob", "staff", "tenant", "GET", true)]
    [InlineData("ann", "masters", "tenant", "GET", true)]
    [InlineData("ann", "staff", "", "GET", true)]
    [InlineData("ann", "staff", "tenant", "", true)]
    [InlineData("cheops:A:ann", "cheops:A:staff", "tenant", "GET", true)]
    public void A_request_has_all_that_is_known_of_its_user(string name, string group, string actsAs, string limit, bool isBroken)
    {
        foreach (var (deed, changes) in ((string, bool)[])[("s1", true), ("", true), ("", false)])
        {
            _judge = JudgeOf();
            Ask("s1", SafeAct.Change, Ann);
            Got("B", new Sender(name, group, actsAs, limit), deed, changes);
            AssertBroken(isBroken ? "as exactly that user" : "");
        }
    }

    [Theory]
    [InlineData("A", "cheops:A:", "s1", false)]
    [InlineData("B", "", "s1", false)]
    [InlineData("A", "cheops:B:cheops:A:", "", false)]
    [InlineData("A", "cheops:B:cheops:A:", "s1", true)]
    [InlineData("A", "", "s1", true)]
    [InlineData("A", "cheops:C:", "", true)]
    [InlineData("B", "cheops:B:", "s1", true)]
    public void The_prefix_names_the_site_where_a_request_has_entered(string entry, string prefix, string deed, bool isBroken)
    {
        _judge = JudgeOf(prefixing: "B");
        Ask("s1", SafeAct.Change, Root, entry: entry);
        Got("B", new Sender($"{prefix}root", $"{prefix}staff"), deed);
        AssertBroken(isBroken ? "as exactly that user" : "");
    }

    [Theory]
    [InlineData(SafeAct.Read, true, "cheops:A:cheops:C:", false)]
    [InlineData(SafeAct.Read, true, "cheops:A:", true)]
    [InlineData(SafeAct.Read, true, "cheops:D:cheops:C:", true)]
    [InlineData(SafeAct.Read, true, "cheops:B:cheops:C:", true)]
    [InlineData(SafeAct.Read, true, "cheops:C:cheops:C:", true)]
    [InlineData(SafeAct.Read, false, "cheops:A:cheops:C:", true)]
    [InlineData(SafeAct.Change, true, "cheops:A:cheops:C:", true)]
    public void Only_a_strong_read_names_the_site_that_has_passed_it_on(SafeAct act, bool isStrong, string prefix, bool isBroken)
    {
        _judge = JudgeOf(prefixing: "B");
        _judge.OnAsked(new SafeDeed("s1", "safe1", act, Root, "C", ["A", "B", "C"], NamesSites: true) { IsStrong = isStrong });
        Got("B", new Sender($"{prefix}root", $"{prefix}staff"), "s1", changes: act != SafeAct.Read);
        AssertBroken(isBroken ? "as exactly that user" : "");
    }

    [Fact]
    public void One_users_request_is_not_sent_as_another_who_has_asked_too()
    {
        Ask("s1", SafeAct.Change, Root);
        Ask("s2", SafeAct.Change, Ann);
        Got("B", Root, "s2");
        AssertBroken("as exactly that user");
    }

    [Theory]
    [InlineData(SafeAct.Make, true, "A", false)]
    [InlineData(SafeAct.Make, true, "AB", true)]
    [InlineData(SafeAct.Change, true, "AB", false)]
    [InlineData(SafeAct.Change, false, "A", false)]
    [InlineData(SafeAct.Change, false, "AB", true)]
    [InlineData(SafeAct.Read, true, "", true)]
    [InlineData(SafeAct.Remove, false, "", true)]
    public void A_copy_is_not_made_as_a_user_whose_request_is_over(SafeAct act, bool namesSites, string doneAt, bool isBroken)
    {
        Ask("s1", act, Root, namesSites);
        foreach (var site in doneAt) Got($"{site}", Root, "s1");
        Got("B", Root);
        AssertBroken(isBroken ? "as exactly that user" : "");
    }

    [Theory]
    [InlineData("PATCH", "s2", "", false)]
    [InlineData("GET", "s2", "", true)]
    [InlineData("GET", "", "", false)]
    [InlineData("GET", "", "is answered", true)]
    public void A_value_comes_only_from_an_allowed_author_or_in_a_copy_that_was_asked_for(
        string annAtB, string deed, string then, bool isBroken)
    {
        _judge = JudgeOf(annAtB);
        var carrier = Ask("s2", SafeAct.Change, Root);
        if (then.Length > 0) _judge.OnAnswered(carrier);
        Ask("s1", SafeAct.Change, Ann);
        _judge.OnRequest(new SafeRequest("B", "safe1", Root, deed, Changes: true, IsOfSite: false) { Brings = ["s1"] });
        AssertBroken(isBroken ? "no value of a refused author" : "");
    }

    [Theory]
    [InlineData("GET", "no value of a refused author")]
    [InlineData("PATCH", "")]
    public void The_agent_divides_only_totals_that_a_site_allows(string annAtB, string promise)
    {
        _judge = JudgeOf(annAtB);
        Ask("s1", SafeAct.Change, Ann);
        _judge.OnRequest(new SafeRequest("B", "safe1", new("cheops", "masters"), "", true, false) { Brings = ["s1"], OnlyDivides = true });
        AssertBroken(promise);
    }

    [Theory]
    [InlineData(true, true, false, false, false)]
    [InlineData(true, true, true, false, true)]
    [InlineData(true, true, true, true, false)]
    [InlineData(true, false, false, false, true)]
    [InlineData(false, true, false, false, true)]
    public void Only_a_new_replica_at_a_site_that_could_not_know_has_a_refused_users_value(
        bool makesUnasked, bool creates, bool hasRefused, bool hasForgotten, bool isBroken)
    {
        _judge = new(new SiteRights((_, user, _) => user == Root, [], "", []) { AreOfFleet = true, MakesUnasked = makesUnasked });
        Ask("s1", SafeAct.Change, Ann);
        Ask("s2", SafeAct.Change, Root);
        if (hasRefused) _judge.OnRequest(new SafeRequest("B", "safe1", Ann, "", false, false) { Brings = ["s1"], IsForbidden = true });
        if (hasForgotten) _judge.OnForgotten("B");
        _judge.OnRequest(new SafeRequest("B", "safe1", Root, "", true, false) { Brings = ["s1", "s2"], Creates = creates });
        AssertBroken(isBroken ? "no value of a refused author" : "");
    }

    [Fact]
    public void A_site_that_is_shut_out_does_not_even_read()
    {
        _judge = new(new SiteRights((_, _, _) => true, [], "A", ["B"]) { IsShutOut = true });
        Ask("s1", SafeAct.Read, Root);
        Got("A", Root, "s1", changes: false);
        AssertBroken();
        Got("B", Root, "s1", changes: false);
        AssertBroken("from a site that may");
    }

    [Theory]
    [InlineData("cheops")]
    [InlineData("cheops:A:cheops")]
    public void The_agent_only_reads(string name)
    {
        Got("B", new Sender(name, "masters"), changes: false);
        AssertBroken();
        Got("B", new Sender(name, "masters"));
        AssertBroken("the agent only reads");
    }

    [Theory]
    [InlineData("s1")]
    [InlineData("")]
    public void A_read_only_site_changes_only_itself(string deed)
    {
        _judge = JudgeOf(readOnly: "A");
        Ask("s1", SafeAct.Change, Root);
        Got("A", Root, deed);
        Got("B", Root, deed, changes: false);
        AssertBroken();
        Got("B", Root, deed);
        AssertBroken("from a site that may");
    }

    [Theory]
    [InlineData("GET", "B", false)]
    [InlineData("PATCH", "A", false)]
    [InlineData("PATCH", null, false)]
    [InlineData("PATCH", "B", true)]
    public void A_safe_is_shown_to_who_may_read_it_where_it_is(string annAtB, string? site, bool isBroken)
    {
        _judge = JudgeOf(annAtB);
        _judge.OnShown(Ask("s1", SafeAct.Change, Ann), site);
        AssertBroken(isBroken ? "shown only to who may read" : "");
    }

    [Theory]
    [InlineData("s1")]
    [InlineData("")]
    public void A_refused_request_leaves_no_change_and_no_copy(string deed)
    {
        var asked = Ask("s1", SafeAct.Change, Ann);
        Got("B", Ann, deed);
        AssertBroken();
        asked.IsRefused = true;
        AssertBroken("a refusal leaves nothing");
    }

    [Theory]
    [InlineData(SafeAct.Change, "PATCH", false, "")]
    [InlineData(SafeAct.Change, "PUT", false, "")]
    [InlineData(SafeAct.Make, "PATCH", false, "")]
    [InlineData(SafeAct.Change, "POST", false, "a tie needs the right")]
    [InlineData(SafeAct.Change, "PATCH", true, "a refusal leaves nothing")]
    [InlineData(SafeAct.Change, "GET", false, "a tie needs the right")]
    [InlineData(SafeAct.Make, "POST", false, "a tie needs the right")]
    [InlineData(SafeAct.Read, "PATCH", false, "a tie needs the right")]
    public void A_deletion_reaches_a_sites_own_safe_only_after_a_rightful_tie(
        SafeAct act, string annAtB, bool isRefused, string promise)
    {
        _judge = JudgeOf(annAtB);
        Ask("s1", act, Ann).IsRefused = isRefused;
        Ask("s2", SafeAct.Remove, Root, namesSites: false);
        Got("A", Root, "s2", isOfSite: true);
        AssertBroken();
        Got("B", Root, "s2", isOfSite: true);
        AssertBroken(promise);
    }
}
