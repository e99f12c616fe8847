using System.Globalization;
using Cheops.Agent.Fleets.State;
using Cheops.Proto;
using Cheops.Store;

namespace Cheops.Agent.Fleets;

/// <summary>An author's draft, with a file for each change since its newest edition. It is used only in the fleet's turn.</summary>
internal sealed class DraftLog
{
    /// <summary>Most changes that wait for an edition.</summary>
    public const int ChangesMax = 4 * Edition.EntriesMax;

    private const string Prefix = "c";

    private readonly SmallFiles _files;
    private readonly List<long> _places = [];
    private readonly SortedSet<string> _users = new(StringComparer.Ordinal), _charts = new(StringComparer.Ordinal);

    /// <summary>Reads the changes that a start finds.</summary>
    public DraftLog(SmallFiles files, Edition newest)
    {
        (_files, Draft) = (files, new(newest));
        var stored = FilesIn(files).Select(name => DraftChange.Read(files.Read(name))).ToList();
        HasGap = stored.Contains(null);
        foreach (var change in stored.OfType<DraftChange>().OrderBy(static one => one.At.Place))
        {
            // An edition may have been signed just before a crash.
            if (change.At.Place <= Draft.Place)
            {
                files.Remove(FileOf(change.At.Place));
                continue;
            }

            HasGap |= change.At.Place != Draft.Place + 1;
            Apply(change);
        }
    }

    public Draft Draft { get; }

    /// <summary>The changes that no edition has.</summary>
    public int Count => _places.Count;

    /// <summary>Whether a stored change was lost.</summary>
    public bool HasGap { get; }

    /// <summary>Whether one of them takes back what the rolling edition has brought.</summary>
    public bool HasReturn { get; private set; }

    /// <summary>The note of the edition that they make.</summary>
    public EditionNote NoteOf(EditionName name) => new(name, Listed(_users), Listed(_charts), Count);

    public static void Clear(SmallFiles files) => FilesIn(files).ForEach(files.Remove);

    /// <exception cref="IOException">It is not durable, and is not in the draft.</exception>
    public void Add(DraftChange change, long start)
    {
        change = change with { At = new(start, Draft.Place + 1) };
        _files.Write(FileOf(change.At.Place), change.Write().Span);
        Apply(change);
    }

    /// <summary>Forgets the changes, which an edition has now.</summary>
    public void Fold()
    {
        List<long> folded = [.. _places];
        _places.Clear();
        _users.Clear();
        _charts.Clear();
        HasReturn = false;
        foreach (var place in folded) _files.Remove(FileOf(place));
    }

    private static List<string> FilesIn(SmallFiles files) =>
        [.. files.Names.Where(static name => name.StartsWith(Prefix, StringComparison.Ordinal))];

    private static string Listed(SortedSet<string> names) => Quotes.Cut(string.Join(", ", names), EditionNote.TextLengthMax);

    private static string FileOf(long place) => Prefix + place.ToString(CultureInfo.InvariantCulture);

    private void Apply(DraftChange change)
    {
        Draft.Apply(change);
        _places.Add(change.At.Place);
        HasReturn |= change.IsReturn;
        if (change.User.Length > 0) _users.Add(change.User);

        // Of a chart that is written in several versions, as by a rollback after a failure, the last one counts.
        if (change.Chart.Length == 0) return;
        _charts.RemoveWhere(known => known.Split(' ')[0] == change.Chart.Split(' ')[0]);
        _charts.Add(change.Chart);
    }
}
