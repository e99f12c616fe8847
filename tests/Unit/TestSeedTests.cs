using CsCheck;

namespace Cheops.Tests.Unit;

public sealed class TestSeedTests
{
    private static readonly Gen<string> Cases = Gen.Select(Gen.Int, Gen.String, Gen.Byte.Array[0, 9])
        .Select((number, text, bytes) => $"{number} {text} {Convert.ToHexString(bytes)}");

    [Fact]
    public async Task Two_runs_draw_the_same_cases_whatever_their_threads()
    {
        List<string> one = [], other = [], awaited = [];
        Cases.Sample(one.Add, iter: 500);
        var thread = new Thread(() => Cases.Sample(other.Add, iter: 500));
        thread.Start();
        thread.Join();
        await Cases.SampleAsync(
            async drawn =>
            {
                await Task.Yield();
                awaited.Add(drawn);
            },
            iter: 500);

        Assert.Equal(500, one.Count);
        Assert.Equal(Drawn(TestSeed.Value, 500), one);
        Assert.Equal(one, other);
        Assert.Equal(one, awaited);
    }

    [Fact]
    public void Another_seed_draws_other_cases() => Assert.InRange(Drawn(1, 500).Intersect(Drawn(2, 500)).Count(), 0, 5);

    [Fact]
    public void A_seed_stands_for_the_same_cases_in_every_process()
    {
        // When a new CsCheck fails this, the kept seeds no longer stand for the cases for which they were kept.
        var drawn = new List<int>();
        SeededProperties.SampleFrom(1, Gen.Int[0, 999], drawn.Add, iter: 6);
        Assert.Equal("576 332 809 437 427 386", string.Join(' ', drawn));
    }

    [Fact]
    public void A_failure_is_shrunk_and_says_how_to_repeat_and_keep_it()
    {
        static CsCheckException Fail() => Assert.Throws<CsCheckException>(
            () => SeededProperties.SampleFrom(7, Gen.Int[0, 1000], number => Assert.True(number < 100, "too large"), iter: 20_000));

        var failure = Fail();
        const string Name = nameof(A_failure_is_shrunk_and_says_how_to_repeat_and_keep_it);
        Assert.Contains($"CHEOPS_TEST_SEED=7 dotnet test tests/Unit -c Release --filter {Name}", failure.Message, StringComparison.Ordinal);
        Assert.Equal([(7, $"TestSeedTests.{Name}")], TestSeed.ParseKept(failure.Message.Split("seeds.txt: ")[1].Split('\n')[0]));
        Assert.EndsWith("\n100", failure.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("CsCheck_Seed", failure.Message, StringComparison.Ordinal);
        Assert.Equal("too large", failure.InnerException!.Message);
        Assert.Equal(failure.Message, Fail().Message);
    }

    [Fact]
    public async Task Every_form_of_a_property_can_fail()
    {
        Assert.Throws<CsCheckException>(() => Gen.Int.Sample(int.IsEvenInteger));
        Assert.Throws<CsCheckException>(() => Gen.Select(Gen.Int, Gen.Int).Sample((one, other) => one.Equals(other)));
        Assert.Throws<CsCheckException>(() => Gen.Select(Gen.Int, Gen.Int).Sample((one, other) => Assert.Equal(one, other)));
        var failure = await Assert.ThrowsAsync<CsCheckException>(() => Gen.Int.SampleAsync(_ => Task.FromException(new IOException())));
        Assert.StartsWith($"Failed with seed {TestSeed.Value}.", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_kept_seed_is_tried_too()
    {
        var drawn = new List<string>();
        Cases.Sample(drawn.Add, iter: 10);
        Assert.Equal(new[] { TestSeed.Value, 1 }.Distinct().SelectMany(seed => Drawn(seed, 10)), drawn);
    }

    [Fact]
    public void Each_kept_seed_names_a_test_that_is_there()
    {
        var tests = Path.Combine(Releases.Repository, "tests");
        Assert.All(TestSeed.Kept, kept => Assert.Contains(
            Directory.EnumerateFiles(tests, Path.ChangeExtension(kept.Test, "cs"), SearchOption.AllDirectories),
            file => File.ReadAllText(file).Contains($" {Path.GetExtension(kept.Test)[1..]}(", StringComparison.Ordinal)));
    }

    [Fact]
    public void The_variable_gives_another_seed_and_nonsense_is_refused()
    {
        Assert.Equal(TestSeed.Parse(null), TestSeed.Parse(""));
        Assert.Equal(42, TestSeed.Parse("42"));
        Assert.Contains("CHEOPS_TEST_SEED", Assert.Throws<FormatException>(() => TestSeed.Parse("new")).Message, StringComparison.Ordinal);
    }

    private static List<string> Drawn(int seed, int count)
    {
        var drawn = new List<string>();
        SeededProperties.SampleFrom(seed, Cases, drawn.Add, count);
        return drawn;
    }
}
