using System.Diagnostics;
using System.Globalization;
using Cheops.Tests.Mutation;

return MutationCommand.Run(args);

/// <summary>The command line.</summary>
internal static class MutationCommand
{
    private const string Usage =
        """
        mutate [PART…] [--share K/N] [--list] [--layer PROJECT] [--table FILE [--again]]

        Puts one fault after the other into a copy of the source, those whose names contain a PART (all unless told),
        and tells which tests find it.

        --share    takes every Nth of them, from the Kth on
        --list     tells which there are, after a look whether each can still be made
        --layer    tries only this project's tests (Unit, Integration, Simulation, System), where a fault names
                   them; System needs root, and a network of its own if others test on this machine
        --table    writes what came of each to FILE; those that FILE has as found are not tried, unless --again

        Exit code: 0 every one was found, 1 not every one, 2 the list cannot be used.
        """;

    public static int Run(string[] args)
    {
        if (Options.Read(args) is not { } options)
        {
            Console.WriteLine(Usage);
            return args.Any(one => one is "-h" or "--help") ? 0 : 2;
        }

        try
        {
            var source = Directory.GetCurrentDirectory();
            var all = Load(source);
            var outdated = all.Select(one => WhyOutdated(source, one)).OfType<string>().ToList();
            if (outdated.Count > 0) throw new UnusableException(string.Join('\n', outdated));
            var chosen = all.Where(options.Chooses).Where((_, index) => index % options.Shares == options.Share - 1).ToList();
            if (!options.IsList) return Try(source, all, chosen, options);
            foreach (var mutation in chosen)
            {
                var canSwitch = Switchboard.CanSwitch(File.ReadAllText(Path.Combine(source, mutation.File)), mutation);
                Console.WriteLine($"{mutation.Name,-78} {mutation.File}{(canSwitch ? "" : " (needs a build of its own)")}");
            }

            return 0;
        }
        catch (Exception e) when (e is FormatException or IOException or UnusableException)
        {
            Console.Error.WriteLine(e.Message);
            return 2;
        }
    }

    private static string? WhyOutdated(string source, Mutation mutation)
    {
        try
        {
            mutation.Apply(File.ReadAllText(Path.Combine(source, mutation.File)));
            return null;
        }
        catch (Exception e) when (e is FormatException or IOException)
        {
            return e.Message;
        }
    }

    private static List<Mutation> Load(string source) =>
        [
            .. Directory.EnumerateFiles(Path.Combine(source, "tests", "Mutation", "Mutations"), "*.txt").Order(StringComparer.Ordinal)
                .SelectMany(file => Mutation.Read(File.ReadLines(file))),
        ];

    private static int Try(string source, List<Mutation> all, List<Mutation> chosen, Options options)
    {
        var table = options.Table is null ? null : FoundTable.Open(options.Table, all);

        var left = chosen.Where(one => options.IsAgain || table?.Of(one.Name) is not { IsFound: true }).ToList();
        using var workshop = new Workshop(source, left);
        foreach (var project in left.SelectMany(options.LayersOf).Select(layer => layer.Project).Distinct()) workshop.Prepare(project);
        var search = new Search(workshop, FoundTable.Open(Path.Combine(source, "tests", "Mutation", "FOUND.md"), all), left);
        var results = new List<Found>();
        foreach (var (index, mutation) in left.Index())
        {
            var watch = Stopwatch.StartNew();
            var found = search.Find(mutation, [.. options.LayersOf(mutation)]);
            table?.Put(found);
            Console.WriteLine(string.Create(CultureInfo.InvariantCulture,
                $"{index + 1,3}/{left.Count}  {(found.IsFound ? "found " : found.IsBroken ? "BROKEN" : "MISSED")}  {mutation.Name,-72}  "
                    + $"{found.Layer,-11}  {found.Test}  ({watch.Elapsed.TotalSeconds:F0} s)"));
            results.Add(found);
        }

        return Tell(table is null ? results : [.. chosen.Select(one => table.Of(one.Name)!)]);
    }

    private static int Tell(List<Found> found)
    {
        Console.WriteLine($"{found.Count(one => one.IsFound)} of {found.Count} found");
        return found.All(one => one.IsFound) ? 0 : found.Any(one => one.IsBroken) ? 2 : 1;
    }
}

/// <summary>What is tried, and how.</summary>
/// <param name="Parts">Parts of names; all mutations when there are none.</param>
/// <param name="IsList">Whether they are only told.</param>
/// <param name="Layer">The only project whose tests are tried; null for all.</param>
/// <param name="Table">The file that tells what came of each; null for none.</param>
/// <param name="IsAgain">Whether those are tried too that the file tells of.</param>
internal sealed record Options(string[] Parts, bool IsList, string? Layer, string? Table, bool IsAgain)
{
    /// <summary>Which share of the mutations is tried, from 1 on.</summary>
    public int Share { get; init; } = 1;

    /// <summary>Of how many.</summary>
    public int Shares { get; init; } = 1;

    /// <summary>Reads arguments; null when they are not understood.</summary>
    public static Options? Read(string[] args)
    {
        var options = new Options([], false, null, null, false);
        for (var i = 0; i < args.Length; i++)
        {
            switch (args[i])
            {
                case "--list": options = options with { IsList = true }; break;
                case "--again": options = options with { IsAgain = true }; break;
                case "--layer" when i + 1 < args.Length: options = options with { Layer = args[++i] }; break;
                case "--table" when i + 1 < args.Length: options = options with { Table = args[++i] }; break;
                case "--share" when i + 1 < args.Length && ShareIn(args[i + 1]) is var (share, shares):
                    (options, i) = (options with { Share = share, Shares = shares }, i + 1);
                    break;
                case ['-', ..]: return null;
                default: options = options with { Parts = [.. options.Parts, args[i]] }; break;
            }
        }

        return options;
    }

    private static (int Share, int Shares)? ShareIn(string text) =>
        text.Split('/') is [var first, var second] && int.TryParse(first, CultureInfo.InvariantCulture, out var share)
        && int.TryParse(second, CultureInfo.InvariantCulture, out var shares) && share >= 1 && share <= shares ? (share, shares) : null;

    /// <summary>Whether a mutation is to be tried, or told of.</summary>
    public bool Chooses(Mutation mutation) =>
        (Parts.Length == 0 || Parts.Any(part => mutation.Name.Contains(part, StringComparison.OrdinalIgnoreCase)))
        && LayersOf(mutation).Any();

    /// <summary>The layers that are tried for it.</summary>
    public IEnumerable<TestLayer> LayersOf(Mutation mutation) =>
        mutation.Layers.Where(layer => Layer is null || string.Equals(layer.Project, Layer, StringComparison.OrdinalIgnoreCase));
}

/// <summary>Tells why the list of mutations, or the source as it is, cannot be used.</summary>
internal sealed class UnusableException(string message) : Exception(message);
