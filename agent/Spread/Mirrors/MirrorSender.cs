using System.Collections.Concurrent;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Mesh;
using Cheops.Agent.Support;
using Cheops.Agent.Transport;
using Cheops.Proto;

namespace Cheops.Agent.Spread.Mirrors;

/// <summary>
/// Keeps other sites' copies of this site's <see cref="MirrorStore"/> up to date. It sends a site the states of all, and then the
/// resources that the site's <see cref="MirrorReceiver"/> asks for. Only this site changes them, so no agreement is needed.
/// </summary>
/// <remarks>On a metered link, the periodic sending is hourly. A peer's restart also causes one.</remarks>
internal sealed class MirrorSender : IDisposable
{
    /// <summary>How long until a site is told again that did not take it.</summary>
    private const int MirrorRetryMs = 30_000;

    /// <summary>How often a site is told again what it should know.</summary>
    internal const int MirrorSendAgainMs = 300_000;

    private static readonly TimeSpan ResendPeriod = TimeSpan.FromMilliseconds(MirrorSendAgainMs);

    private readonly IMesh _mesh;
    private readonly MirrorStore _mirrors;
    private readonly AgentClient _client;
    private readonly TimeProvider _time;
    private readonly ConcurrentDictionary<string, Peer> _peers = new(StringComparer.Ordinal);
    private readonly WorkQueue<string> _queue;
    private readonly ITimer _timer;
    private long _expiredAt;
    private SitePolicy? _policy;

    /// <summary>Starts the periodic sending.</summary>
    public MirrorSender(IMesh mesh, MirrorStore mirrors, Deadlines deadlines, TimeProvider time)
    {
        _mesh = mesh;
        _mirrors = mirrors;
        _time = time;
        _expiredAt = time.GetTimestamp();
        _client = new AgentClient(mesh, deadlines);
        _queue = new WorkQueue<string>(SyncAsync, Backoff.Constant(MirrorRetryMs), time) { IsConcurrent = true };
        var period = TimeSpan.FromMilliseconds(Bounds.HeartbeatMs);
        _timer = time.CreateTimer(static state => ((MirrorSender)state!).Tick(), this, period, period);
    }

    private sealed class Peer
    {
        /// <summary>The <see cref="MirrorStore.Version"/> that the site has; 0 when that is unknown.</summary>
        public long Version { get; set; }

        /// <summary>The site as it was at the last tick.</summary>
        public SiteStatus? Status { get; set; }

        /// <summary>When the last attempt ended; null before the first.</summary>
        public long? AttemptedAt { get; set; }

        /// <summary>Whether the site may have a copy, also of a resource that is gone.</summary>
        public bool MayHaveCopies { get; set; } = true;

        /// <summary>The states that the site has refused, by name. They are offered again once a period, since rights may change.</summary>
        public ConcurrentDictionary<string, string> Refused { get; } = new(StringComparer.Ordinal);
    }

    /// <summary>Brings a site up to date without waiting for the next tick.</summary>
    /// <returns>Whether the site has every change that was made before the call.</returns>
    public async Task<bool> SendNowAsync(string site)
    {
        // An attempt that is running may have read an older version, and is then followed by another.
        for (var version = _mirrors.Version; PeerOf(site).Version < version;)
        {
            _queue.Add(site);
            if (!await _queue.RunNowAsync(site)) return false;
        }

        return true;
    }

    /// <summary>Whether the two sites' settings let another site know one of this site's resources.</summary>
    public bool MayTell(Mirror mirror, string site) =>
        _mirrors.IsAllowed(mirror, _mesh.GrantTo(site), _mesh.Sites.FirstOrDefault(other => other.Name == site)?.Grant ?? Grant.All);

    /// <summary>Whether a site has refused to know one of this site's resources, for the rights of its creator there.</summary>
    public bool IsRefused(Mirror mirror, string site) => PeerOf(site).Refused.ContainsKey(mirror.Name);

    private Peer PeerOf(string site) => _peers.GetOrAdd(site, static _ => new Peer());

    private bool IsUpToDate(Peer peer) =>
        peer.Version == _mirrors.Version && peer.AttemptedAt is { } at
        && _time.GetElapsedTime(at) < (peer.Status is { IsMetered: true } ? TimeSpan.FromMilliseconds(Bounds.RestTalkMs) : ResendPeriod);

    private void Tick()
    {
        var sites = _mesh.Sites;
        if (_time.GetElapsedTime(_expiredAt) > ResendPeriod)
        {
            _expiredAt = _time.GetTimestamp();
            foreach (var peer in _peers.Values) peer.Refused.Clear();
            _mirrors.RemoveExpired(name => sites.Any(site => site.Name == name));
        }

        // Not only hidden: after a restart nobody would know what a site that is away has allowed.
        foreach (var other in sites) _mirrors.RemoveForbidden(other, _mesh.GrantTo(other.Name));
        if (_mirrors.Version == 0) return;
        var isReloaded = !ReferenceEquals(_policy, _policy = _mesh.Policy);
        var stale = new List<string>();
        foreach (var other in sites)
        {
            if (other.IsSelf) continue;
            var peer = PeerOf(other.Name);
            var isRestarted = !other.IsOccasional && peer.Status is { } before && before.Session != other.Session;
            peer.Status = other;
            if (isReloaded || isRestarted) peer.Version = 0;
            if (other.State == SiteState.Up && !IsUpToDate(peer)) stale.Add(other.Name);

            // A site that was unreachable may have lost its copies.
            if (other.State != SiteState.Up) peer.Version = 0;
        }

        _queue.Sync(stale);
        _queue.Tick();
    }

    private async Task<WorkResult> SyncAsync(string site)
    {
        await Scheduling.Yield();
        var (peer, version) = (PeerOf(site), _mirrors.Version);
        if (IsUpToDate(peer)) return WorkResult.Done;
        peer.Version = 0;
        try
        {
            var own = _mirrors.Own.Where(mirror => mirror.Others.Contains(site) && MayTell(mirror, site))
                .Select(mirror => _mirrors.ToTell(mirror, _mesh.Policy)).ToArray();
            if (own.Length > 0 || (peer.AttemptedAt is not null && peer.MayHaveCopies)) await SendAsync(site, peer, own);
        }
        finally
        {
            peer.AttemptedAt = _time.GetTimestamp();
        }

        peer.Version = version;
        return WorkResult.Done;
    }

    private async Task SendAsync(string site, Peer peer, Mirror[] own)
    {
        peer.MayHaveCopies = true;
        var states = string.Join('\n', own.Select(static mirror => mirror.State));
        var wanted = (await _client.SendAsync(site, MirrorReceiver.States.With(states))).ValueOrThrow().Split('\n');
        var judgesCreators = _mesh.Sites.Any(other => other.Name == site && other.Has(PeerFeature.KnownMakers));
        var unanswering = new List<string>();
        var due = own.Where(mirror => wanted.Contains(mirror.State) && peer.Refused.GetValueOrDefault(mirror.Name) != mirror.State);
        foreach (var mirror in due)
        {
            if (unanswering.Contains(mirror.Service)) continue;
            if (await _mirrors.StoredAsync(mirror) is not { } stored)
            {
                if (_mirrors.HasSickDisk) throw new IOException($"the cached copy of {mirror.Path} cannot be read now");
                continue;
            }

            var sent = mirror with { Others = [], Text = stored.Text, Creator = judgesCreators ? stored.Creator : default };
            var result = (await _client.SendAsync(site, MirrorReceiver.Resource.With(sent))).ValueOrThrow();
            if (result == MirrorReceiver.Later) unanswering.Add(mirror.Service);
            if (result == MirrorReceiver.Refused) peer.Refused[mirror.Name] = mirror.State;
            else peer.Refused.TryRemove(mirror.Name, out _);
        }

        peer.MayHaveCopies = own.Length > 0;
        if (unanswering is [var service, ..]) throw new IOException($"{site} cannot take resources of {service} now");
    }

    /// <summary>Stops the periodic sending.</summary>
    public void Dispose() => _timer.Dispose();
}
