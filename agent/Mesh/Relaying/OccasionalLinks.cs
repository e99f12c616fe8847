using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using Cheops.Agent.Mesh.Protocol;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Mesh.Relaying;

/// <summary>
/// Sites that are known and have no lasting link. Whoever wants one waits until there is a link, through a site that both are linked with;
/// it ends when nothing uses it (<see cref="RelayedLinks"/>). Meanwhile a site counts as it was heard last, and one that was never heard as
/// up, until a try shows that it is not there.
/// </summary>
/// <remarks>
/// The caller asks the other site for its certificate, through the site between. A site that was not heard since the start, or was found to
/// be down, is tried again and again while it shares a group, unless a neighbour serves it.
/// </remarks>
/// <param name="relayed">Makes the links.</param>
/// <param name="mesh">What is known of all sites.</param>
/// <param name="ask">Asks all neighbours for their news.</param>
/// <param name="changed">Told the name of a site when what is known of it has changed.</param>
/// <param name="time">The clock.</param>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore without a wait handle holds nothing to dispose of.")]
internal sealed class OccasionalLinks(RelayedLinks relayed, IMesh mesh, Action ask, Action<string> changed, TimeProvider time)
{
    /// <summary>Links that a site makes at the same time to sites that have none until they are needed.</summary>
    private const int OccasionalLinksMadeMax = 32;

    private readonly Lock _gate = new();
    private readonly SemaphoreSlim _turns = new(OccasionalLinksMadeMax);
    private volatile Dictionary<string, Known> _sites = [];
    private ImmutableArray<SiteStatus> _statuses = [];

    private sealed class Known(OccasionalSite site)
    {
        public OccasionalSite Site { get; set; } = site;

        public SiteStatus Status { get; set; } = site.Told;

        // Its place in the list; -1 while it has a lasting link.
        public int At { get; set; } = -1;

        // Tells why there is no link; null when there is one.
        public Task<string?>? Making { get; set; }

        // The link that was heard last; and who waits until another one is.
        public LinkSession? Link { get; set; }

        public TaskCompletionSource<bool>? Coming { get; set; }

        // Since it was found to be away: how long that counts, and the pause after the next try.
        public int AwayMs { get; set; }

        public int PauseMs { get; set; } = Bounds.RelayPauseMinMs;
    }

    /// <summary>What is known of the sites without a lasting link.</summary>
    public ImmutableArray<SiteStatus> Statuses
    {
        get
        {
            lock (_gate) return _statuses;
        }
    }

    /// <summary>Who a site is; null for one that is not known.</summary>
    public string? KeyOf(string name) => _sites.GetValueOrDefault(name)?.Site.Key;

    /// <summary>The status of a lasting link. Until its site is heard, that has what groups need from the site's entry.</summary>
    public SiteStatus Complete(SiteStatus link) => link.EntryVersion == 0 && _sites.GetValueOrDefault(link.Name)?.Site.Told is { } told
        ? link with { SealingKey = told.SealingKey, UserServices = told.UserServices, EntryVersion = told.EntryVersion }
        : link;

    /// <summary>Takes over which sites there are.</summary>
    /// <param name="sites">All that may be linked when they are needed.</param>
    /// <param name="hasLink">Whether a site has a lasting link, and needs no other.</param>
    /// <returns>The names of those that are gone, or are other sites now.</returns>
    public string[] Set(IEnumerable<OccasionalSite> sites, Func<string, bool> hasLink)
    {
        lock (_gate)
        {
            var next = new Dictionary<string, Known>(StringComparer.Ordinal);
            foreach (var site in sites)
            {
                var known =
                    _sites.GetValueOrDefault(site.Told.Name) is { } before && before.Site.Key == site.Key ? before : new Known(site);
                next[site.Told.Name] = known;
                known.Site = site;
                if (known.Status.Through.Length == 0) known.Status = Idle(known, known.AwayMs > 0 ? known.Status.Reason : "");
            }

            string[] gone = [.. _sites.Where(one => next.GetValueOrDefault(one.Key) != one.Value).Select(one => one.Key)];
            _sites = next;
            List(hasLink);
            return gone;
        }
    }

    /// <summary>Takes over which of them have lasting links now.</summary>
    public void SetLasting(Func<string, bool> hasLink)
    {
        lock (_gate) List(hasLink);
    }

    private void List(Func<string, bool> hasLink)
    {
        var statuses = ImmutableArray.CreateBuilder<SiteStatus>();
        foreach (var (name, known) in _sites)
        {
            known.At = hasLink(name) ? -1 : statuses.Count;
            if (known.At >= 0) statuses.Add(known.Status);
        }

        _statuses = statuses.ToImmutable();
    }

    private void Put(Known known, SiteStatus status)
    {
        known.Status = status;
        if (known.At >= 0) _statuses = _statuses.SetItem(known.At, status);
    }

    private static SiteStatus Announced(SiteStatus told, SiteStatus heard) => heard.Incarnation.Length == 0 ? told
        : told.SealingKey.Length == 0 ? heard
        : heard with { SealingKey = told.SealingKey, UserServices = told.UserServices, EntryVersion = told.EntryVersion };

    // What it said last, and what is told of it since.
    private static SiteStatus Idle(Known known, string away) => Announced(known.Site.Told, known.Status) with
    {
        State = away.Length > 0 ? SiteState.Down : known.Site.Told.State,
        Reason = away.Length > 0 ? away : known.Site.Told.Reason,
        Through = "",

        // Nothing would tell that its disk works again, and nobody would make a link to find out.
        Disk = DiskState.Working,
        HasSlowDisk = false,
        Services = known.Site.Told.Services.IsEmpty ? known.Status.Services : known.Site.Told.Services,
        HeardAt = known.Status.HeardAt > known.Site.Told.HeardAt ? known.Status.HeardAt : known.Site.Told.HeardAt ?? known.Status.HeardAt,
        IsOccasional = true,
    };

    /// <summary>Waits until there is a link to a site; at once where there is one, or where none is made.</summary>
    /// <param name="name">The site.</param>
    /// <param name="atMost">How long, on fast lines.</param>
    /// <exception cref="LinkException">There is none.</exception>
    public async ValueTask ReachAsync(string name, TimeSpan atMost)
    {
        if (!_sites.TryGetValue(name, out var known) || relayed.Use(name)) return;
        atMost += mesh.Sites.ReachTime(name);
        Task<string?> making;
        lock (_gate)
        {
            // Those who ask just after it was found to be away need not wait for the same again.
            if (known.Site.Told.State != SiteState.Up || known.AwayMs > Bounds.RelayPauseMaxMs - Bounds.HeartbeatMs)
                throw Away(name, known.Status.Reason);
            making = known.Making ??= MakeAsync(name, known);
        }

        try
        {
            if (await making.WaitAsync(atMost, time) is { } why) throw Away(name, why);
        }
        catch (TimeoutException)
        {
            throw Away(name, $"no response within {atMost.TotalSeconds:0.#} s");
        }
    }

    private static LinkException Away(string name, string why) => new(name, LinkError.SiteDown, $"{name} is down: {why}");

    private async Task<string?> MakeAsync(string name, Known known)
    {
        await Scheduling.Yield();
        await _turns.WaitAsync();
        var why = await TryAllAsync(name, known);
        _turns.Release();
        lock (_gate)
        {
            known.Making = null;
            known.AwayMs = why is null ? 0 : Bounds.RelayPauseMaxMs;
            known.PauseMs = why is null ? Bounds.RelayPauseMinMs : RelayChoice.Pauses.After(known.PauseMs);
            if (why is not null) Put(known, Idle(known, why));
        }

        if (why is not null) changed(name);
        return why;
    }

    // A site that has joined just now is not known to its neighbours for a moment.
    private async Task<string?> TryAllAsync(string name, Known known)
    {
        var asked = new List<string>();
        var newsMs = 0;
        foreach (var site in mesh.Sites.Where(Nearness.IsThere)) newsMs = Math.Max(newsMs, 2 * (int)site.Delay.TotalMilliseconds);
        for (var leftMs = Bounds.RelayPauseMinMs + newsMs; leftMs > 0 && asked.Count == 0; leftMs -= Bounds.LinkTickMs)
        {
            for (var round = 0; round < 2; round++)
            {
                foreach (var through in RelayChoice.Next(name, mesh.Sites, round).Except(asked).ToArray())
                {
                    asked.Add(through);
                    if (await TryAsync(name, known, through)) return null;
                }
            }

            // Who is linked with it is told with heartbeats, and these may be rare.
            if (asked.Count == 0) ask();
            if (asked.Count == 0) await Task.Delay(TimeSpan.FromMilliseconds(Bounds.LinkTickMs), time);
        }

        return asked.Count == 0 ? "no site that is up has a link to it" : $"no response through {string.Join(" or ", asked)}";
    }

    private async Task<bool> TryAsync(string name, Known known, string through)
    {
        if (!await relayed.TryAsync(name, through)) return false;
        var coming = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            if (known.Link is not null && relayed.Use(name)) return true;
            known.Coming = coming;
        }

        // It may have ended before anybody waited for it.
        return relayed.Has(name) && await coming.Task;
    }

    /// <summary>Something was heard over a link to one of them.</summary>
    /// <returns>Whether it is another link, or has news: what is in common with the site is to be compared.</returns>
    public bool Heard(LinkSession link)
    {
        var status = link.Status with { IsOccasional = true };
        if (status.State is not (SiteState.Up or SiteState.Draining) || relayed.Of(link.Peer) != link) return false;
        lock (_gate)
        {
            if (!_sites.TryGetValue(link.Peer, out var known) || known.At < 0) return false;
            var isNews = known.Link != link || (known.Status.State, known.Status.Incarnation) != (status.State, status.Incarnation);
            Put(known, status);
            (known.Link, known.AwayMs) = (link, 0);
            known.Coming?.TrySetResult(true);
            return isNews;
        }
    }

    /// <summary>A link to one of them has ended.</summary>
    /// <param name="link">The link.</param>
    /// <param name="wasIdle">Whether nothing had used it; else it was lost, and the site may be gone: that is found out at once.</param>
    public void Ended(LinkSession link, bool wasIdle)
    {
        if (relayed.Has(link.Peer)) return;
        lock (_gate)
        {
            if (!_sites.TryGetValue(link.Peer, out var known)) return;
            known.Link = null;
            known.Coming?.TrySetResult(false);
            if (known.At < 0 || known.Status.Through.Length == 0) return;
            Put(known, Idle(known, wasIdle ? "" : $"the link through {link.Through} was lost"));
            if (!wasIdle) known.Making ??= MakeAsync(link.Peer, known);
        }

        if (!wasIdle) changed(link.Peer);
    }

    /// <summary>Looks who is to be tried again. Called every <see cref="Bounds.HeartbeatMs"/>.</summary>
    /// <param name="partners">
    /// The sites with which this one has something in common: these have to hear that it is back, and it that they are.
    /// </param>
    public void Tick(IReadOnlySet<string> partners)
    {
        lock (_gate)
        {
            foreach (var name in partners)
            {
                if (!_sites.TryGetValue(name, out var known) || known.At < 0 || known.Making is not null
                    || known.Site.Told.State != SiteState.Up)
                    continue;
                var isStranger = known.Status.Incarnation.Length == 0 && known.AwayMs == 0;
                if (isStranger || (known.AwayMs > 0 && known.AwayMs <= Math.Max(1, Bounds.RelayPauseMaxMs - known.PauseMs)))
                    known.Making = MakeAsync(name, known);
            }

            foreach (var known in _sites.Values)
            {
                if (known.AwayMs == 0 || known.Making is not null) continue;
                known.AwayMs = Math.Max(partners.Contains(known.Site.Told.Name) ? 1 : 0, known.AwayMs - Bounds.HeartbeatMs);
                if (known.AwayMs == 0) Put(known, Idle(known, ""));
            }
        }
    }
}
