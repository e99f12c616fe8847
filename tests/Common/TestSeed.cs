using System.Globalization;
using System.Runtime.CompilerServices;

namespace Cheops.Tests;

/// <summary>Where the chance of tests comes from: one number, so that a run can be repeated.</summary>
internal static class TestSeed
{
    public const string Variable = "CHEOPS_TEST_SEED";

    private const int Fixed = 20261226;

    /// <summary>The seed of this run: always the same, unless <see cref="Variable"/> gives another.</summary>
    public static int Value => Parse(Environment.GetEnvironmentVariable(Variable));

    /// <summary>The lines of seeds.txt: seeds that failed once, each with its test.</summary>
    public static IReadOnlyList<(int Seed, string Test)> Kept { get; } = ReadKept();

    /// <summary>The seeds that the calling test has to pass: that of this run, and those that are kept for it.</summary>
    public static IEnumerable<int> All([CallerFilePath] string file = "", [CallerMemberName] string member = "") =>
        Kept.Where(kept => kept.Test == NameOf(file, member)).Select(kept => kept.Seed).Prepend(Value).Distinct();

    /// <summary>What a test that failed says about its seed.</summary>
    public static string Advice(int seed, [CallerFilePath] string file = "", [CallerMemberName] string member = "") => $"""
        Failed with seed {seed}.
        To repeat it: {Variable}={seed} dotnet test tests/{ProjectOf(file)} -c Release --filter {member}
        To keep it, add to tests/Common/seeds.txt: {seed} {NameOf(file, member)} WHY IT FAILED
        """;

    public static int Parse(string? text)
    {
        if (string.IsNullOrEmpty(text)) return Fixed;
        return int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var seed)
            ? seed
            : throw new FormatException($"{Variable} is '{text}'; a seed is a number from 0 to {int.MaxValue}");
    }

    public static IReadOnlyList<(int Seed, string Test)> ParseKept(string text) =>
    [
        .. text.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            .Where(line => !line.StartsWith('#'))
            .Select(line => line.Split(' ', 3) is [var seed, var test, _]
                ? (int.Parse(seed, CultureInfo.InvariantCulture), test)
                : throw new FormatException($"tests/Common/seeds.txt: '{line}' is not SEED FILE.METHOD WHY")),
    ];

    private static string ProjectOf(string file) => file.Split("/tests/")[^1].Split('/')[0];

    private static string NameOf(string file, string member) => $"{Path.GetFileNameWithoutExtension(file)}.{member}";

    private static IReadOnlyList<(int Seed, string Test)> ReadKept()
    {
        using var reader = new StreamReader(typeof(TestSeed).Assembly.GetManifestResourceStream("Common/seeds.txt")!);
        return ParseKept(reader.ReadToEnd());
    }
}
