namespace Cheops.Agent.Profiles.Observed;

/// <summary>Finds the paths at which a client only reads what each site has of its own, such as its settings.</summary>
internal static class ObservedSitePaths
{
    /// <summary>The entries of <c>ofEverySite</c> that end the warnings of such reads, and that cover nothing that was written.</summary>
    public static List<string> In(List<Observation> requests)
    {
        var written = requests.Where(static request => request.Method is not ("GET" or "HEAD"))
            .SelectMany(static write => (string[])[write.Path, write.Item]).Where(static path => path.Length > 0).ToList();
        var items = requests.Select(static write => write.Item).Where(static item => item.Length > 0).ToList();
        return
        [
            .. requests.Where(static read => read is { HasNamesakes: true, Kind: null }).Select(read => EntryFor(read.Path, items))
                .OfType<string>().Distinct().Where(entry => SitePath.Parse(entry) is not null
                    && !written.Exists(path => path.StartsWith(entry.TrimEnd('*'), StringComparison.Ordinal))),
        ];
    }

    // An entry must hold for the next run too, so it ends before the names that this run has written, and has no number.
    private static string? EntryFor(string path, List<string> items)
    {
        var segments = ObservedPaths.SegmentsOf(path);
        if (Array.Exists(segments, static segment => segment.All(char.IsAsciiDigit) || Guid.TryParse(segment, out _))) return null;
        var named = Enumerable.Range(1, segments.Length - 1).FirstOrDefault(
            at => items.Exists(item => $"{item}/".Contains($"/{string.Join('/', segments[at..])}/", StringComparison.Ordinal)));
        return named > 0 ? $"/{string.Join('/', segments[..named])}/*" : $"/{string.Join('/', segments)}";
    }
}
