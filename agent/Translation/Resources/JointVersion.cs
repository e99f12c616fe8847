using System.Globalization;
using System.Text;
using Cheops.Proto;

namespace Cheops.Agent.Translation.Resources;

/// <summary>How much of one site's state a client was shown.</summary>
public enum Shown : byte
{
    /// <summary>Nothing. The whole state is still to come.</summary>
    Nothing,
    /// <summary>A part. The client cannot continue from it, and must be shown the state anew.</summary>
    Part,
    /// <summary>The whole state as of a version. Later changes are still to come.</summary>
    All,
}

/// <summary>
/// A client's position at one site. <paramref name="Number"/> is the site's own version: that of the state shown, or that of a single
/// resource.
/// </summary>
public readonly record struct SiteVersion(Shown Shown, long Number);

/// <summary>A version that stands for the versions of several sites. Immutable.</summary>
/// <remarks>
/// It is one integer without leading zeros, which grows when a site's version does, because clients such as Kubernetes' demand that. It is
/// written as 1, then twelve digits for each site's name, then for each site <see cref="Shown"/> in one digit and its version in nineteen.
/// The names' digits identify the sites, so a changed scope is noticed and the remaining sites continue.
/// A list has the versions of its first page on all pages. A site that a later page asks first is asked for its list as it was then
/// (<c>resourceVersionMatch=Exact</c>). A request of one site that names a joint version goes to <c>SpreadRequests</c>, too: its scope had
/// several sites before, and an API server would respond with 400 for ever.
/// </remarks>
public sealed class JointVersion
{
    private const int IdSize = 12;
    private const int VersionSize = 20;
    private const long IdsEnd = 1_000_000_000_000;

    /// <summary>The length of the shortest joint version.</summary>
    public const int SizeMin = 1 + IdSize + VersionSize;

    /// <summary>The length of the longest joint version.</summary>
    public const int SizeMax = 1 + Bounds.JointVersionSitesMax * (IdSize + VersionSize);

    // In the order of their ids.
    private readonly Position[] _sites;

    private JointVersion(Position[] sites) => _sites = sites;

    private sealed class Position(long id, SiteVersion version)
    {
        public long Id => id;

        public SiteVersion Version => version;
    }

    /// <summary>The version that stands for no site.</summary>
    public static JointVersion None { get; } = new([]);

    /// <summary>The number of sites.</summary>
    public int Count => _sites.Length;

    /// <summary>The position at a site; null when the version does not stand for that site.</summary>
    public SiteVersion? Of(string site) => PlaceOf(IdOf(site)) is >= 0 and var at ? _sites[at].Version : null;

    /// <summary>This version with another position at one site.</summary>
    public JointVersion With(string site, SiteVersion version)
    {
        var id = IdOf(site);
        var at = PlaceOf(id);
        return new([.. _sites.AsSpan(0, at < 0 ? ~at : at), new(id, version), .. _sites.AsSpan(at < 0 ? ~at : at + 1)]);
    }

    /// <summary>Whether the version stands for exactly these sites.</summary>
    public bool IsOf(IReadOnlyCollection<string> sites) => sites.Count == Count && sites.All(site => PlaceOf(IdOf(site)) >= 0);

    /// <summary>The version's digits; empty for no site, or for more than <see cref="Bounds.JointVersionSitesMax"/> sites.</summary>
    public override string ToString()
    {
        if (Count is 0 or > Bounds.JointVersionSitesMax) return "";
        var text = new StringBuilder("1", 1 + Count * (IdSize + VersionSize));
        foreach (var site in _sites) text.Append(site.Id.ToString("D12", CultureInfo.InvariantCulture));
        foreach (var site in _sites)
            text.Append((char)('0' + (int)site.Version.Shown)).Append(site.Version.Number.ToString("D19", CultureInfo.InvariantCulture));
        return text.ToString();
    }

    /// <summary>Parses the result of <see cref="ToString"/>; null for any other text, such as a site's own version.</summary>
    public static JointVersion? Read(ReadOnlySpan<char> text)
    {
        var count = (text.Length - 1) / (IdSize + VersionSize);
        if (text.Length is < SizeMin or > SizeMax || text.Length != 1 + count * (IdSize + VersionSize) || text[0] != '1') return null;
        var sites = new Position[count];
        var ids = text.Slice(1, count * IdSize);
        var versions = text[(1 + count * IdSize)..];
        var before = -1L;
        for (var i = 0; i < count; i++)
        {
            var version = versions.Slice(i * VersionSize, VersionSize);
            if (!TryNumber(ids.Slice(i * IdSize, IdSize), out var id) || id <= before) return null;
            if (version[0] is < '0' or > '2' || !TryNumber(version[1..], out var number)) return null;
            sites[i] = new(before = id, new SiteVersion((Shown)(version[0] - '0'), number));
        }

        return new JointVersion(sites);
    }

    // As Array.BinarySearch: the complement of the place to insert at, when the id is not there.
    private int PlaceOf(long id)
    {
        var (low, high) = (0, _sites.Length);
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = _sites[middle].Id < id ? (middle + 1, high) : (low, middle);
        }

        return low < _sites.Length && _sites[low].Id == id ? low : ~low;
    }

    private static bool TryNumber(ReadOnlySpan<char> digits, out long number) =>
        long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out number);

    // FNV-1a gives the same id at every agent and in every run.
    private static long IdOf(string site)
    {
        var hash = 14695981039346656037UL;
        foreach (var b in Encoding.UTF8.GetBytes(site)) hash = (hash ^ b) * 1099511628211UL;
        return (long)(hash % (ulong)IdsEnd);
    }
}
