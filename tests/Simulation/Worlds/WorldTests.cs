using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Cheops.Tests.Simulation.Coverage;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>
/// Whole meshes of agents: some seeds, those that failed once, and that a seed is always the same run. scripts/simulate looks for others.
/// </summary>
public sealed partial class WorldTests
{
    private const int First = FixedWorlds.FirstOrdinary;

    public static TheoryData<int> FirstTier => FixedWorlds.Ordinary.FirstTier;

    public static TheoryData<int> FullTier => FixedWorlds.Ordinary.FullTier;

    public static TheoryData<int> LongTier => FixedWorlds.Ordinary.LongTier(300);

    public static TheoryData<string> KeptSeeds
    {
        get
        {
            using var file = new StreamReader(typeof(WorldTests).Assembly.GetManifestResourceStream("seeds.txt")!);
            var lines = file.ReadToEnd().Split('\n').Where(line => line.Length > 0 && line[0] != '#');
            return new(lines.Select(line => string.Join(' ', line.Split(' ')[..3])).Distinct());
        }
    }

    [Theory]
    [MemberData(nameof(FirstTier))]
    public void Some_seeds_break_no_promise(int seed) => FixedWorlds.Ordinary.Passes(seed);

    [Theory]
    [Trait("Tier", "full")]
    [MemberData(nameof(FullTier))]
    public void Many_seeds_break_no_promise(int seed) => FixedWorlds.Ordinary.Passes(seed);

    [Theory]
    [Trait("Tier", "long")]
    [MemberData(nameof(LongTier))]
    public void Further_seeds_break_no_promise(int seed) => FixedWorlds.Ordinary.Passes(seed);

    [Theory]
    [Trait("Tier", "full")]
    [MemberData(nameof(KeptSeeds))]
    public void Seeds_that_failed_once_do_not_fail_again(string line)
    {
        var parts = line.Split(' ');
        Passes(Number(parts[0]), new Wishes
        {
            Sites = Number(parts[1]),
            Asks = Number(string.Concat(parts[2].TakeWhile(char.IsAsciiDigit))),
            HasExtras = parts[2].Contains('+'),
            Changes = parts[2].Contains('*'),
            Neighbours = parts[2].Contains('~'),
            Herds = parts[2].Contains('%'),
            RealIds = parts[2].Contains('#'),
            Offers = parts[2].Contains('$'),
            Strong = parts[2].Contains('&'),
            Rights = parts[2].Contains('!'),
            Cascades = parts[2].Contains('^'),
            Slow = parts[2].Contains('/'),
        });
    }

    [Fact]
    public void A_site_whose_full_disk_has_kept_it_from_a_create_may_send_a_read_on() => Passes(8100439, new Wishes());

    [Fact]
    [Trait("Tier", "full")]
    public void Twenty_sites_break_no_promise() => Passes(First, new Wishes { Sites = 20 });

    [Fact]
    public void The_same_seed_is_the_same_run()
    {
        var scenario = Scenario.Of(First, new Wishes());
        Assert.Equal(World.Run(scenario).Trace, World.Run(scenario).Trace);
    }

    // Hash codes of strings, for one, are others in each process. The sites have several services, whose order must not follow them.
    [Theory]
    [Trait("Tier", "full")]
    [InlineData(0)]
    [InlineData(1)]
    public void The_same_seed_is_the_same_run_in_another_process(int slow)
    {
        string[] arguments =
        [
            typeof(WorldTests).Assembly.Location, "--seeds", "1", "--seed", $"{First}", "--slow", $"{slow}",
            "--changes", "0", "--neighbours", "1", "--herds", "1",
        ];
        var wishes = new Wishes { Slow = slow == 1, Changes = false, Neighbours = true, Herds = true };
        var program = new ProcessStartInfo("dotnet", arguments) { RedirectStandardOutput = true };
        using var process = Process.Start(program)!;
        var there = Trace().Match(process.StandardOutput.ReadToEnd()).Groups[1].Value;
        process.WaitForExit();
        Assert.Equal($"{World.Run(Scenario.Of(First, wishes)).Trace:x16}", there);
    }

    private static void Passes(int seed, Wishes wishes)
    {
        var scenario = Scenario.Of(seed, wishes);
        var outcome = World.Run(scenario);
        Assert.True(outcome.Violations.IsEmpty,
            $"seed {seed}, {scenario.Sites.Length} sites, {wishes.Asks} requests{(wishes.HasExtras ? "" : " --no-extras")}; "
                + $"scripts/simulate makes less of it\n{(outcome.Violations.IsEmpty ? "" : Report.Whole(scenario, outcome))}");
    }

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    [GeneratedRegex("trace ([0-9a-f]{16})")]
    private static partial Regex Trace();
}
