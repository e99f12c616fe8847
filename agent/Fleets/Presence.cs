using System.Collections.Concurrent;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Fleets;

/// <summary>Tells an author which of its sites are up. It asks its neighbours, and so needs no link to those sites.</summary>
/// <remarks>A site with a sick disk could not even report, so it counts as down.</remarks>
internal sealed class Presence(FleetParts parts)
{
    /// <summary>How long the author believes its neighbours that a site is reachable.</summary>
    public const int AgeMaxMs = 15_000;

    /// <summary>Most neighbours that are asked at a time.</summary>
    private const int AskedAtOnceMax = 16;

    private readonly ConcurrentDictionary<int, Heard> _heard = new();
    private volatile Task _forPeople = Task.CompletedTask;

    /// <summary>What the neighbours have said of one wave, when, and while which wave of which edition was open.</summary>
    private sealed record Heard(HashSet<string> Sites, long At, (EditionName Edition, int Wave, Halt Halt) Stage);

    /// <summary>The neighbours, and the sites that those have last said to hear.</summary>
    public HashSet<string> Awake => [.. NeighboursOf(parts), .. _heard.Values.SelectMany(static one => one.Sites)];

    /// <summary>Responds to <see cref="FleetCall.Awake"/>.</summary>
    public static ReadOnlyMemory<byte> Serve(FleetParts parts, Head head, int wave)
    {
        var selector = head.IsDeleted ? head.End!.Selector : head.Selector;
        var sites = NeighboursOf(parts)
            .Where(site => parts.Labels.Of(site) is var labels && Head.WaveOf(labels) == wave && selector.Matches(labels));
        return Packing.Pack(new EntryWriter().Texts([.. sites]).Written.Span);
    }

    /// <summary>Like <see cref="RefreshAsync"/>, but clients that come while the neighbours are asked share those calls.</summary>
    public Task JoinRefreshAsync(Head head, List<WaveSite> sites, int ageMaxMs) =>
        _forPeople is { IsCompleted: false } running ? running : _forPeople = RefreshAsync(head, sites, ageMaxMs);

    /// <summary>Asks for each wave with some sites, unless a recent response is at hand.</summary>
    /// <returns>The new <see cref="Awake"/>.</returns>
    public async Task<HashSet<string>> RefreshAsync(Head head, IEnumerable<WaveSite> sites, int ageMaxMs)
    {
        var stage = (head.Newest, head.Wave, head.Halt);
        foreach (var wave in sites.GroupBy(static site => site.Wave))
        {
            if (_heard.TryGetValue(wave.Key, out var known) && known.Stage == stage && !parts.HasPassed(known.At, ageMaxMs)) continue;
            var (heard, missed) = (new HashSet<string>(), wave.Select(static site => site.Name).Except(NeighboursOf(parts)).ToList());
            var request = new EntryWriter().Text(head.Name).Byte((byte)wave.Key).Written;
            foreach (var asked in parts.Links.Neighbours.Select(static one => one.Name).Order(StringComparer.Ordinal).Chunk(AskedAtOnceMax))
            {
                if (heard.IsSupersetOf(missed)) break;
                foreach (var response in await Task.WhenAll(asked.Select(site => parts.Links.CallAsync(site, FleetCall.Awake, request))))
                    heard.UnionWith(NamesIn(response));
            }

            _heard[wave.Key] = new(heard, parts.Time.GetTimestamp(), stage);
        }

        return Awake;
    }

    private static IEnumerable<string> NeighboursOf(FleetParts parts) =>
        parts.Links.Neighbours.Where(static one => !one.IsSick).Select(static one => one.Name);

    private static string[] NamesIn(ReadOnlyMemory<byte>? response) =>
        new EntryReader(Packing.Unpack(response.GetValueOrDefault().Span, Bounds.MembersMax * (Bounds.SiteNameLengthMax + 8)) ?? default)
            .Texts(Bounds.MembersMax, Bounds.SiteNameLengthMax);
}
