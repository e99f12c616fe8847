using System.Collections.Immutable;
using Cheops.Agent.Support;

namespace Cheops.Agent.Planning;

/// <summary>
/// Remembers where reads with <c>;</c> keep getting 5xx, so that the next ones ask that site last. One broken path moves only its reads.
/// After a pause one read asks the site first again. Safe from any thread; a lost update costs one more read.
/// </summary>
internal sealed class ServerErrors(TimeProvider time)
{
    /// <summary>After so many errors in a row for one target, its reads ask the site last.</summary>
    private const int OfTargetMin = 3;

    /// <summary>After errors for so many targets without another response between, all reads do.</summary>
    private const int TargetsMin = 5;

    private const int StreakCountMax = 1024;

    // No target has this hash.
    private const ulong AnyTarget = 0;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);

    private readonly ExpiringMap<(string Service, string Site, ulong Target), Streak> _streaks =
        new(StreakCountMax, TimeSpan.FromMinutes(1), time);

    // The targets of the errors, up to the number that counts, and the time of the last one.
    private sealed record Streak(ImmutableList<ulong> Targets, long At);

    /// <summary>Counts an application's response to a read.</summary>
    public void Note(string service, string site, ReadOnlySpan<byte> target, int status)
    {
        if (status < 500 && !_streaks.MayHaveAny) return;
        var hash = HashOf(target);
        foreach (var of in (ReadOnlySpan<ulong>)[hash, AnyTarget])
        {
            if (status < 500)
            {
                _streaks.Remove((service, site, of));
                continue;
            }

            var targets = _streaks.Find((service, site, of))?.Targets ?? [];
            var counts = targets.Count < MinOf(of) && (of != AnyTarget || !targets.Contains(hash));
            _streaks.Set((service, site, of), new(counts ? targets.Add(hash) : targets, time.GetTimestamp()));
        }
    }

    /// <summary>Whether a read asks a site last now.</summary>
    public bool Defers(string service, string site, ReadOnlySpan<byte> target) =>
        _streaks.MayHaveAny && (DefersAll(service, site) || Holds(service, site, HashOf(target)));

    /// <summary>Whether all reads do.</summary>
    public bool DefersAll(string service, string site) => Holds(service, site, AnyTarget);

    /// <summary>Whether the reads of any target do.</summary>
    public bool DefersSome(string service, string site) =>
        _streaks.ToArray().Any(one => one.Key.Service == service && one.Key.Site == site && Holds(service, site, one.Key.Target));

    private bool Holds(string service, string site, ulong of) =>
        _streaks.Find((service, site, of)) is { } streak && streak.Targets.Count >= MinOf(of) && time.GetElapsedTime(streak.At) < Pause;

    private static int MinOf(ulong of) => of == AnyTarget ? TargetsMin : OfTargetMin;

    // FNV-1a, since a target may be long, or hold a credential.
    private static ulong HashOf(ReadOnlySpan<byte> target)
    {
        var hash = 14695981039346656037;
        foreach (var one in target) hash = unchecked((hash ^ one) * 1099511628211);
        return hash | 1;
    }
}
