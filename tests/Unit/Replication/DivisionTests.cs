using System.Collections.Immutable;
using Cheops.Agent.Hosting;
using Cheops.Agent.Replication.Shares;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Shares;
using Cheops.Proto.Operations;
using Cheops.Tests.Twins;
using CsCheck;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Shares add up to the total, are as even as it goes, and none shrinks when the total grows.</summary>
public sealed class DivisionTests
{
    private static readonly Gen<ImmutableArray<Named>> Weights = Gen.Int[0, 100].Array[1, 12]
        .Where(all => all.Any(weight => weight > 0))
        .Select(all => all.Select((weight, i) => new Named($"Site{i + 1}", weight)).ToImmutableArray());

    private static long[] SharesOf(ImmutableArray<Named> weights, long total)
    {
        var division = new Division(weights, [new Named("n", total)]);
        return [.. division.Sites.Select(site => division.ShareOf(site, "n"))];
    }

    [Theory]
    [InlineData("Site1=1,Site2=1", 6, "3 3")]
    [InlineData("Site1=1,Site2=1,Site3=1", 8, "3 3 2")]
    [InlineData("Site3=1,Site1=1", 1, "1 0")]
    [InlineData("Site1=4,Site2=2", 6, "4 2")]
    [InlineData("Site1=4,Site2=2", 12, "8 4")]
    [InlineData("Site1=0,Site2=1", 5, "0 5")]
    public void Shares_are_as_the_weights_say(string weights, long total, string shares) =>
        Assert.Equal(shares, string.Join(' ', SharesOf(Division.Read(weights, 100)!.Value, total)));

    [Fact]
    public void Shares_add_up_and_follow_the_weights() => Gen.Select(Weights, Gen.Long[0, int.MaxValue]).Sample((weights, total) =>
    {
        var shares = SharesOf(weights, total);
        Assert.Equal(total, shares.Sum());
        var all = weights.Sum(one => one.Number);
        for (var i = 0; i < shares.Length; i++)
            Assert.InRange(shares[i], (total / all * weights[i].Number) - 0, ((total / all) + 1) * weights[i].Number);
        var more = SharesOf(weights, total + 1);
        Assert.All(shares.Zip(more), pair => Assert.True(pair.First <= pair.Second));
    });

    [Theory]
    [InlineData("A=1, B=1, C=1; n=7; ; ; (A & B) % C", "4 4 3")]
    [InlineData("A=1, B=1, C=1; n=7; ; ; A & B % C", "7 4 3")]
    [InlineData("A=2, B=0, C=1; n=6; ; ; (A & B) % C", "4 4 2")]
    [InlineData("A=1, B=1, C=1; n=7; ; A; (A & B) % C", "0 4 3")]
    [InlineData("A=1, B=1, C=1; n=7; ; C; (A & B) % C", "7 7 0")]
    [InlineData("A=1, B=1, C=1, D=1; n=7; ; ; (A & B) % C", "3 3 2 2")]
    [InlineData("A=1, C=1, D=1; n=7; ; ; A & B % C", "7 7 7")]
    public void Sites_that_replicate_each_other_have_the_same_share(string text, string shares)
    {
        var division = Division.Parse(text)!;
        Assert.Equal(text, division.ToString());
        Assert.Equal(shares, string.Join(' ', division.Sites.Select(site => division.ShareOf(site, "n"))));
    }

    [Fact]
    public void The_whole_is_the_total_from_wherever_it_is_seen() => Gen.Select(
        Weights, Gen.Long[0, 1000], Gen.Int[0, 2].Select(at =>
            ((string[])["(Site1 & Site2) % Site3", "Site1 & Site2 % Site3", "(Site1 & Site2 % Site5) % (Site3 & Site4)"])[at]),
        Gen.Int[1, 6]).Sample((weights, total, layout, silent) =>
    {
        var division = Division.Parse($"{new Division(weights, [new Named("n", total)])}; ; ; {layout}")!;
        foreach (var site in division.Sites)
        {
            var counted = division.Whole(site, one => one != $"Site{silent}").ToArray();
            Assert.Contains(site, counted);
            Assert.Equal(total, counted.Sum(one => division.ShareOf(one, "n")));
        }
    });

    [Fact]
    public void Where_there_is_something_to_do_some_is_done_at_a_time()
    {
        var division = Division.Parse("Site1=1, Site2=1, Site3=1; spec.completions=2, spec.parallelism=1")!;
        Assert.Equal([1, 1, 0], division.Sites.Select(site => division.ShareOf(site, "spec.parallelism")));
        Assert.All(
            division.Sites, site => Assert.Equal(0, division.With([new Named("spec.parallelism", 0)]).ShareOf(site, "spec.parallelism")));
    }

    [Fact]
    public void Who_has_left_has_no_share_any_more_and_who_has_come_has_one()
    {
        var division = Division.Parse("Site1=4, Site2=2; n=6")!;
        Assert.Equal("Site2=2, Site3=1; n=9", division.For(["Site2", "Site3"]).With([new Named("n", 9)]).ToString());
        Assert.Equal("Site3=1; n=6", division.For(["Site3"]).ToString());
        Assert.Equal("Site2=1; n=6", Division.Parse("Site1=1, Site2=0; n=6")!.For(["Site2"]).ToString());
    }

    // ---- who is away, and what sites have given themselves -------------------------------------------------------------------

    private static readonly Gen<Division> Divisions = Gen.Select(
        Weights, Gen.Long[0, 1000], Gen.Int[0, 4095], Gen.Int[0, 4095], (weights, total, away, own) =>
        new Division(weights, [new Named("n", total)])
        {
            Away = [.. weights.Skip(1).Where((_, i) => (away >> i & 1) == 1).Select(one => one.Name)],
            Own = [.. weights.Where((_, i) => (own >> i & 1) == 1).Select((one, i) => new Named(one.Name, i * 3))],
        });

    [Fact]
    public void What_a_site_had_that_is_away_the_others_have() => Divisions.Sample(division =>
    {
        var all = division.ByWeights() with { Away = [] };
        var left = all with { Away = division.Away };
        Assert.Equal(all.TotalOf("n"), left.Sites.Sum(site => left.ShareOf(site, "n")));
        Assert.All(left.Away, site => Assert.Equal(0, left.ShareOf(site, "n")));
        if (left.Sites.Except(left.Away).Any(site => all.Weights.Any(one => one.Name == site && one.Number > 0)))
            Assert.All(left.Sites.Except(left.Away), site => Assert.True(left.ShareOf(site, "n") >= all.ShareOf(site, "n")));

        // Whoever hears that it is away is back, and never begins with nothing.
        if (left.Away is [var only]) Assert.Equal(all.ShareOf(only, "n"), left.At(only).ShareOf(only, "n"));
    });

    [Fact]
    public void What_a_site_gives_itself_changes_nobody_elses_share() => Gen.Select(Divisions, Gen.Long[0, 50]).Sample((division, number) =>
    {
        var site = division.Sites[0];
        var after = new Division([], []) { Own = [new Named(site, number)] }.After(division);
        Assert.Equal(number, after.ShareOf(site, "n"));
        Assert.All(division.Sites.Skip(1), other => Assert.Equal(division.ShareOf(other, "n"), after.ShareOf(other, "n")));
        Assert.Equal(after.Sites.Sum(one => after.ShareOf(one, "n")), after.TotalOf("n"));

        // A change that says the same total again divides nothing; another one is divided by the weights.
        Assert.Same(after, after.With([new Named("n", after.TotalOf("n"))]));
        var more = after.With([new Named("n", after.TotalOf("n") + 1)]);
        Assert.Empty(more.Own);
        Assert.Equal(after.TotalOf("n") + 1, more.Sites.Sum(one => more.ShareOf(one, "n")));
    });

    [Fact]
    public void A_division_and_its_changes_are_read_as_they_were_written() => Gen.Select(Divisions, Divisions).Sample((one, other) =>
    {
        Assert.Equal($"{one}", $"{Division.Parse($"{one}")}");
        var change = (one with { Weights = other.Weights }).Since(other);
        Assert.Equal($"{change}", $"{Division.ParseChange($"{change}")}");
        Assert.Equal($"{one with { Weights = other.Weights }}", $"{change.After(other)}");
    });

    [Fact]
    public void The_last_changes_may_be_applied_again() =>
        Gen.Select(Divisions, Gen.Select(Divisions, Gen.Int[0, 3]).Array[1, 6], Gen.Int[0, 5]).Sample((begin, changes, from) =>
        {
            string[] all = [.. changes.Select(one => Change(one.Item1, one.Item2).ToString())];
            var end = all.Aggregate($"{begin}", Division.Changed);
            Assert.Equal(end, all.Skip(from).Aggregate(end, Division.Changed));

            static Division Change(Division of, int kind) => kind switch
            {
                0 => of,
                1 => of with { Totals = [] },
                2 => new Division([], []) { Away = of.Away },
                _ => new Division([], []) { Own = of.Own.IsEmpty ? [new Named("Site1", 7)] : of.Own },
            };
        });

    [Fact]
    public void Weights_that_are_set_while_sites_come_and_go_stay()
    {
        var before = Division.Parse("Site1=1, Site2=1; n=6")!;
        var change = before.For(["Site1", "Site3"]).Since(before).KeepingWeights().ToString();
        Assert.Equal("Site1=4, Site3=1; n=6", Division.Changed("Site1=4, Site2=2; n=6", change));
        Assert.Equal("Site1=1, Site3=1; n=9", Division.Changed(before.With([new Named("n", 9)]).ToString(), change));
        Assert.Null(Division.Parse(change + "; n=6"));
    }

    // Its answer was lost, and the weights are others by now.
    [Theory]
    [InlineData("{'op':'replace','path':'/spec','value':{'replicas':6}}", "{'op':'replace','path':'/spec','value':{'replicas':3}}")]
    [InlineData("{'op':'add','path':'','value':{'spec':{'replicas':6}}}", "{'op':'add','path':'','value':{'spec':{'replicas':3}}}")]
    [InlineData("{'op':'add','path':'/sp','value':{'replicas':6}}", "{'op':'add','path':'/sp','value':{'replicas':6}}")]
    [InlineData("{'op':'test','path':'/spec/replicas','value':7},{'op':'add','path':'/spec/replicas','value':6}",
        "{'op':'add','path':'/spec/replicas','value':3}")]
    [InlineData("{'op':'add','path':'/spec/replicas','value':6},{'op':'test','path':'/spec/replicas','value':6}",
        "{'op':'add','path':'/spec/replicas','value':3}")]
    [InlineData("{'op':'test','path':'/spec/replicas','value':4}", "{'op':'test','path':'/spec/replicas','value':-1}")]
    public void A_JSON_patch_sets_and_tests_the_total_of_seven(string sent, string halved)
    {
        ImmutableArray<FieldPath> fields = [FieldPath.Parse("spec.replicas")!];
        var tested = DividedNumbers.Tested(System.Text.Encoding.UTF8.GetBytes($"[{sent}]".Replace('\'', '"')), fields, static _ => 7);
        Assert.Equal($"[{halved}]".Replace('\'', '"'),
            System.Text.Encoding.UTF8.GetString(DividedNumbers.Change(tested, fields, static (_, total) => total / 2).Span));
    }

    [Fact]
    public void What_was_made_with_another_share_is_known_again()
    {
        var context = ExecutionBench.ContextOf("Site1", ProfileLoader.Combine([BuiltInProfiles.Find("kubernetes")!], out _), null!);
        var create = new Operation
        {
            Id = new OperationId(1),
            Kind = OperationKind.Create,
            Operator = Operation.Divided,
            RetrySafety = RetrySafety.VerifyByLookup,
            Origin = "Site1",
            Replicant = new ReplicantKey("kube", "/apis/apps/v1/namespaces/a/deployments", "web"),
            Resource = "deployments",
            Method = "POST",
            Target = "/apis/apps/v1/namespaces/a/deployments",
        };
        var sent = new ShareVariant(context, new(context), new(new MemoryReplicantTable())).Align(
            context.Decode(create),
            "{\"spec\":{\"replicas\":3,\"image\":\"a\"}}"u8.ToArray(),
            "{\"spec\":{\"replicas\":4,\"image\":\"b\"}}"u8.ToArray());
        Assert.Equal("{\"spec\":{\"replicas\":4,\"image\":\"a\"}}", System.Text.Encoding.UTF8.GetString(sent.Span));
    }

    [Theory]
    [InlineData("")]
    [InlineData("Site1=1")]
    [InlineData("; n=1")]
    [InlineData("Site1=1; n=1; Site1; Site2")]
    [InlineData("Site1=1; n=1; ; ; ")]
    [InlineData("Site1=0; n=1")]
    [InlineData("Site1=1, Site1=2; n=1")]
    [InlineData("Site1=101; n=1")]
    [InlineData("Site1=-1; n=1")]
    [InlineData("Site1=1; n=99999999999")]
    [InlineData("=1; n=1")]
    public void Nothing_else_is_taken_for_a_division(string text) => Assert.Null(Division.Parse(text));

    [Theory]
    [InlineData("Site1=2, Site2=3; n=9", "Site1=2, Site2=1; n=9; ; Site2")]
    [InlineData("Site1=2, Site2=1; n=9", "Site1=2, Site2=1; n=9")]
    [InlineData("Site1=2; n=9", "Site1=2; n=9")]
    [InlineData("Site1=2, Site2=3; work=9, atOnce=2", "Site1=2, Site2=3; work=9, atOnce=2")]
    public void A_site_that_is_added_again_loses_its_weight_and_that_is_still_to_be_divided(string before, string after) =>
        Assert.Equal(after, Division.Parse(before)!.AddedAgain("Site2").ToString());
}
