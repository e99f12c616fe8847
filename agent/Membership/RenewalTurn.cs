using Cheops.Proto;

namespace Cheops.Agent.Membership;

/// <summary>Lets one site at a time renew its keys, of this site and its neighbours. Safe from any thread.</summary>
/// <remarks>
/// Two that renewed at once would each get certificates of the other's former keys. And each renewal restarts the neighbours' servers,
/// which would interrupt another one half-way.
/// </remarks>
internal sealed class RenewalTurn(TimeProvider time)
{
    /// <summary>After this time the turn of a site ends that has crashed, or was cut off.</summary>
    private const int LeaseMs = 30_000;

    private readonly Lock _gate = new();
    private (string Site, long Since, TimeSpan Lasts)? _holder;

    /// <summary>Gives a site the turn, or prolongs it.</summary>
    /// <returns>The other site that has it; null when there is none.</returns>
    public string? Take(string site)
    {
        lock (_gate)
        {
            if (_holder is var (other, since, lasts) && other != site && time.GetElapsedTime(since) < lasts) return other;
            _holder = (site, time.GetTimestamp(), TimeSpan.FromMilliseconds(LeaseMs));
            return null;
        }
    }

    /// <summary>Ends a site's turn at once, since it has changed nothing.</summary>
    public void Release(string site) => End(site, TimeSpan.Zero);

    /// <summary>Ends a site's turn once the links have had the time to change.</summary>
    public void Finish(string site) => End(site, TimeSpan.FromMilliseconds(2 * Bounds.MemberTickMs));

    private void End(string site, TimeSpan after)
    {
        lock (_gate)
        {
            if (_holder?.Site == site) _holder = (site, time.GetTimestamp(), after);
        }
    }
}
