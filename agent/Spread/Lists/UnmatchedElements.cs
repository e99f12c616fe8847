using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Pages;
using Cheops.Proto;

namespace Cheops.Agent.Spread.Lists;

/// <summary>
/// Finds what a joined list shows once for each site, although it may be one thing. A replica is known by its path, so an element
/// without one cannot be told from a site's own. One that has a path and is no replica is its site's own, whatever it looks like.
/// </summary>
/// <param name="mayShare">Whether any of the sites may have replicas. Only then is a common name a sign.</param>
internal sealed class UnmatchedElements(PlannedRequest request, SharedElements shared, ListQuestions asking, bool mayShare)
{
    /// <summary>Most elements whose paths are tried for one page.</summary>
    private const int TriedMax = 3;

    private readonly byte[] _path = request.Exchange.Path.ToArray();
    private readonly Dictionary<ulong, string> _firstSites = [];
    private readonly Dictionary<string, Suspect> _suspects = [];

    // Path is where the element would be at its site; empty if it has neither id nor name.
    private sealed record Suspect(string First, string Site, string Path, bool IsIdentical);

    /// <summary>Whether a list can have such elements. It cannot if the profile gives all of them their paths.</summary>
    public static bool MayBeIn(in PlannedRequest request, ResourceProfile? kind) =>
        request.Profile.KindOf(request.Exchange.ResourcePath) == ReadKind.List
            ? kind is { HasNoItems: true }
            : request.Profile is not { Lists.Next: not null, SiteField: not null };

    /// <summary>Notes the element that comes next in a list. An element may be noted twice.</summary>
    public async ValueTask NoteAsync(SiteList list)
    {
        // Equal strings are shown once.
        if (_suspects.Count == TriedMax || list.Element.Span[0] == '"') return;
        var (id, name) = (list.Id(), ElementKeys.NameOf(list));

        // Where elements name their sites, two are never identical.
        var identical = request.Profile.SiteField is null ? OtherSiteWith(ElementKeys.ContentOf(list.Element.Span), list.Site) : null;
        var (sameId, sameName) = (OtherSiteWith("id", id, list.Site), OtherSiteWith("name", name, list.Site));
        if ((identical ?? sameId ?? sameName) is not { } first || await shared.ReplicasOfAsync(list) is not null) return;
        var path = (id ?? name) is { } last ? Encoding.ASCII.GetString(shared.PathOf(list, last) ?? []) : "";
        _suspects.TryAdd(path, new Suspect(first, list.Site, path, identical is not null));
    }

    /// <summary>The warning; null for none.</summary>
    public async Task<string?> WarningAsync()
    {
        foreach (var suspect in _suspects.Values)
        {
            var isUnmatched = suspect.Path.Length == 0 || (suspect.IsIdentical && await IsBelowReplicantAsync())
                || await asking.LacksAsync(suspect.Site, suspect.Path);
            if (!isUnmatched) continue;
            return $"{suspect.First} and {suspect.Site} list elements that look the same. Nothing shows whether they are replicas, so "
                + $"they appear once for each site. {DocumentSigns.AdviceFor(Encoding.ASCII.GetString(_path))}. If they have paths "
                + "elsewhere, name their kind in this collection's \"listsOf\"";
        }

        return null;
    }

    // What is written into a replicant reaches all its sites, and need not become a replicant itself.
    private async Task<bool> IsBelowReplicantAsync()
    {
        for (var end = Array.LastIndexOf(_path, (byte)'/'); end > 0; end = Array.LastIndexOf(_path, (byte)'/', end - 1))
        {
            if (await shared.FindAsync(_path[..end]) is { Sites.Length: > 1 }) return true;
        }

        return false;
    }

    private string? OtherSiteWith(string member, string? value, string site) =>
        mayShare && ElementKeys.IsWord(value) ? OtherSiteWith(ElementKeys.DigestOf($"{member} {value}"), site) : null;

    private string? OtherSiteWith(ulong key, string site)
    {
        if (_firstSites.TryGetValue(key, out var first)) return first == site ? null : first;
        if (_firstSites.Count < Bounds.ListIdsKeptMax) _firstSites[key] = site;
        return null;
    }
}
