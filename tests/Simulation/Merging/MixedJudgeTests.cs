namespace Cheops.Tests.Simulation.Merging;

/// <summary>Each lie that <see cref="MixedJudge"/> is to find, and the truth next to it. The item begins with <c>&amp;</c>.</summary>
public sealed class MixedJudgeTests
{
    private static readonly Dictionary<string, string> Fields = new() { [MergeHistory.Birth] = "m1" };
    private static readonly Item Item = new("item", Usage.SameFields, ["A", "B"]) { Operator = "&" };

    private readonly MergeHistory _history = new();
    private ItemAtRest _a = new("A", Fields, []) { Operator = "&" };
    private ItemAtRest _b = new("B", Fields, []) { Operator = "&" };

    [Theory]
    [InlineData(200, "&~", "&~", false)]
    [InlineData(200, "&~", "&", true)]
    [InlineData(200, "&", "&", true)]
    [InlineData(409, "&", "&", false)]
    [InlineData(409, "&~", "&~", true)]
    [InlineData(202, "&", "&", false)]
    [InlineData(202, "&~", "&~", false)]
    [InlineData(202, "&~", "&", true)]
    public void All_sites_have_the_operator_that_was_told(int status, string atA, string atB, bool isBroken)
    {
        Mode("&~", 1_000, status);
        (_a, _b) = (_a with { Operator = atA }, _b with { Operator = atB });
        Assert.Equal(isBroken ? [MixedJudge.OneOperator] : [], Broken());
    }

    [Theory]
    [InlineData(1_500, false)]
    [InlineData(2_500, true)]
    [InlineData(3_050, false)]
    public void A_read_lacks_no_increment_while_the_item_is_one_copy(int readAtMs, bool isBroken)
    {
        Write("A", new("m2", "item", "A", "ann", 1_000) { Status = 200, AnsweredAtMs = 1_010 }, Effect.Action);
        Mode("&&", 2_000);
        Mode("&", 3_000);
        _history.Reads.Add(new("item", "B", readAtMs, readAtMs + 10, Count: 0));
        Assert.Equal(isBroken ? [MixedJudge.OneCopy] : [], Broken());
    }

    [Fact]
    public void No_difference_is_made_up()
    {
        Mode("&&", 1_000, 409).Told = $"the replica at B {MixedJudge.Differs} A";
        Assert.Equal([MixedJudge.NoDrift], Broken());
    }

    [Fact]
    public void An_own_value_neither_goes_nor_spreads()
    {
        var only = new ItemRequest("m2", "item", "A", "ann", 1_000) { Status = 200, OnlyAt = "B" };
        Write("B", only, own: "m2");
        Assert.Equal([MixedJudge.StaysOwn], Broken());
        _b = _b with { Own = "m2" };
        Assert.Empty(Broken());
        Write("A", new("m3", "item", "B", "ann", 2_000), own: "m2");
        Assert.Equal([MixedJudge.StaysOwn], Broken());
        only.Status = 504;
        Assert.Equal([MixedJudge.StaysOwn], Broken());
    }

    [Fact]
    public void One_copy_has_no_own_values()
    {
        Write("B", new("m2", "item", "A", "ann", 1_000) { Status = 200, OnlyAt = "B" }, own: "m2");
        Mode("&&", 2_000);
        (_a, _b) = (_a with { Operator = "&&" }, _b with { Operator = "&&", Own = "m2" });
        Assert.Equal([MixedJudge.StaysOwn], Broken());
    }

    [Fact]
    public void A_need_is_wherever_its_user_was_created()
    {
        _b = new("B", new Dictionary<string, string>(), []);
        Assert.Empty(Broken());
        Write("A", new("m2", "content", "A", "ann", 1_000) { Status = 201 }, Effect.Create);
        Assert.Equal([MixedJudge.Needs], Broken());
    }

    private ModeChange Mode(string symbol, int atMs, int status = 200)
    {
        _history.Modes.Add(new("item", symbol, atMs) { Status = status, AnsweredAtMs = atMs + 100 });
        return _history.Modes[^1];
    }

    private void Write(string site, ItemRequest request, Effect effect = Effect.Change, string? own = null)
    {
        _history.Requests.Add(request);
        _history.Writes.Add(new(site, request.Item, request.User, request.Id, effect, Fields, Fields) { Own = own });
    }

    private string[] Broken() =>
    [
        .. new MixedJudge(_history, Item, [_a, _b]).Judge([Item with { Name = "content", Container = "item" }])
            .Select(violation => violation.Promise).Distinct(),
    ];
}
