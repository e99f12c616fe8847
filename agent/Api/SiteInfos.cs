using System.Collections.Immutable;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Mesh;
using Cheops.Proto;

namespace Cheops.Agent.Api;

/// <summary>Makes the API's record of a site.</summary>
internal static class SiteInfos
{
    public static SiteInfo Of(SiteStatus site, DateTimeOffset now, TimeSpan silentAfter)
    {
        var info = new SiteInfo
        {
            Name = site.Name,
            Self = site.IsSelf,
            State = AgentApi.StateOf(site, now, silentAfter),
            Proven = site.IsProven,
            InvitedBy = Omitted.IfEmpty(site.InvitedBy),
            HonoursThisSite = site.Dissents ? false : null,
            Labels = Omitted.IfEmpty(site.Labels.ToString()),
            Through = Omitted.IfEmpty(site.Through),
            Reason = Omitted.IfEmpty(site.Reason),
            Services = Sorted(site.Services),
            Disk = site.Disk != DiskState.Working && site.State is SiteState.Up or SiteState.Draining ? site.Disk.Name() : null,
            NotAnswering = Omitted.IfEmpty(Sorted(site.Troubles)),
            WithoutInstance = site.WithoutInstance.IsEmpty ? null : [.. site.WithoutInstance],
            AgentVersion = Omitted.IfEmpty(site.AgentVersion),
        };
        if (!site.IsSelf) AddLink(info, site, now);
        return info;
    }

    private static void AddLink(SiteInfo info, SiteStatus site, DateTimeOffset now)
    {
        info.HeardSecondsAgo = AgeOf(site.HeardAt, now);
        if (site.RoundTrip is { } roundTrip)
            (info.RoundTripMs, info.RoundTripSecondsAgo) = (MillisecondsOf(roundTrip), AgeOf(site.RoundTripAt, now));
        if (site.Counts is { } counts) (info.SentBytes, info.ReceivedBytes, info.Drops) = (counts.Sent, counts.Received, counts.Drops);
        info.ClockOffsetSeconds = site.ClockOffset?.TotalSeconds;

        var roundTrips = new Dictionary<string, double>();
        foreach (var to in site.RoundTripsFromThere.Keys.Order(StringComparer.Ordinal))
            roundTrips[to] = MillisecondsOf(site.RoundTripsFromThere[to]);
        info.RoundTripsMs = Omitted.IfEmpty(roundTrips);
        info.Unreachable = Omitted.IfEmpty([.. site.AwayFromThere]);

        // The version of a site that was never heard is from its entry, which lacks this.
        var isHeard = site.Incarnation.Length > 0 || site is { IsOccasional: false, State: SiteState.Up };
        if (site.EntryVersion > 0 && isHeard) info.Allows = LevelsOf(site.Grant);
        info.AllowedHere = LevelsOf(site.Granted);
    }

    private static Dictionary<string, string> Sorted(ImmutableDictionary<string, string> byService) =>
        byService.Keys.Order(StringComparer.Ordinal).ToDictionary(static service => service, service => byService[service]);

    private static Dictionary<string, string> LevelsOf(Grant grant) => grant.Levels.Keys.Append(Grant.Others).Distinct()
        .Order(StringComparer.Ordinal).ToDictionary(static service => service, service => Grant.WordOf(grant.Of(service)));

    private static double MillisecondsOf(TimeSpan time) => Math.Round(time.TotalMilliseconds, 3);

    private static SecondsAgo AgeOf(DateTimeOffset? at, DateTimeOffset now) =>
        new(at is { } known ? Math.Round(Math.Max(0, (now - known).TotalSeconds), 3) : null);
}
