using System.Globalization;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation;

/// <summary>The worlds that <c>scripts/simulate</c> is asked for. That script's help describes the options.</summary>
internal sealed record Arguments(int Seed, int Seeds, Wishes Wishes, bool Shrinks)
{
    private static readonly string[] Kinds = ["--merges", "--mixed", "--recovery", "--fleets", "--chains", "--sick"];
    private static readonly string[] WithoutChanges = ["--neighbours", "--offers", "--strong", "--rights", "--cascades"];

    /// <param name="words">The command line.</param>
    /// <param name="seed">The first seed, unless the command line gives one.</param>
    /// <exception cref="FormatException">An option is unknown, has no valid value, or would have no effect beside another.</exception>
    public static Arguments Read(string[] words, int seed)
    {
        var (read, switchedOn) = (new Arguments(seed, 100, new(), true), new List<string>());
        for (var at = 0; at < words.Length; at++)
        {
            var option = words[at];
            read = option switch
            {
                "--no-shrink" => read with { Shrinks = false },
                "--no-extras" => read with { Wishes = read.Wishes with { HasExtras = false } },
                "--seeds" => read with { Seeds = Number(1, int.MaxValue) },
                "--seed" => read with { Seed = Number(0, int.MaxValue) },
                "--sites" => read with { Wishes = read.Wishes with { Sites = Number(2, 50) } },
                "--steps" => read with { Wishes = read.Wishes with { Asks = Number(1, int.MaxValue) } },
                _ => read with { Wishes = Switch(read.Wishes, option, IsOn) },
            };

            bool IsOn()
            {
                var isOn = Number(0, 1) == 1;
                if (isOn) switchedOn.Add(option);
                return isOn;
            }

            int Number(int least, int most) =>
                ++at < words.Length && int.TryParse(words[at], NumberStyles.None, CultureInfo.InvariantCulture, out var number)
                && number >= least && number <= most
                    ? number
                    : throw new FormatException($"{option} takes a number from {least} to {most}");
        }

        return WhyIgnored(switchedOn) is { } reason ? throw new FormatException(reason) : read;
    }

    private static Wishes Switch(Wishes wishes, string option, Func<bool> isOn) => option switch
    {
        "--merges" => wishes with { Merges = isOn() },
        "--mixed" => wishes with { Mixed = isOn() },
        "--recovery" => wishes with { Recovery = isOn() },
        "--restores" => wishes with { Restores = isOn() },
        "--fleets" => wishes with { Fleets = isOn() },
        "--chains" => wishes with { Chains = isOn() },
        "--sick" => wishes with { Sick = isOn() },
        "--changes" => wishes with { Changes = isOn() },
        "--neighbours" => wishes with { Neighbours = isOn() },
        "--herds" => wishes with { Herds = isOn() },
        "--real-ids" => wishes with { RealIds = isOn() },
        "--strong" => wishes with { Strong = isOn() },
        "--cascades" => wishes with { Cascades = isOn() },
        "--slow" => wishes with { Slow = isOn() },
        "--offers" => wishes with { Offers = isOn() },
        "--rights" => wishes with { Rights = isOn() },
        _ => throw new FormatException($"{option} is no option of worlds"),
    };

    // A run that left out what was asked for would report that no seed has failed.
    private static string? WhyIgnored(List<string> switchedOn)
    {
        if (switchedOn.Remove("--restores") && !switchedOn.Contains("--mixed")) return "--restores 1 needs --mixed 1";
        if (switchedOn.Contains("--fleets")) switchedOn.Remove("--sick");
        var (first, others) = switchedOn.Find(Kinds.Contains) is { } kind
            ? (kind, switchedOn.Where(other => other != kind))
            : ("--changes", switchedOn.Contains("--changes") ? switchedOn.Intersect(WithoutChanges) : []);
        return others.FirstOrDefault() is { } second ? $"no world has both {first} 1 and {second} 1. Run them one after the other" : null;
    }
}
