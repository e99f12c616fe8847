using System.Collections.Concurrent;
using System.Collections.Immutable;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft.Consensus;
using Cheops.Raft.Founding;
using Cheops.Raft.Groups;
using Cheops.Raft.Protocol;
using Cheops.Store;
using Cheops.Store.Log;

namespace Cheops.Raft;

/// <summary>
/// The Raft groups of a site: their records in one operation log, their messages over one transport. A group
/// that nobody uses is asleep, and costs what its log does.
/// </summary>
public sealed class GroupHost : IGroupHost
{
    /// <summary>Most questions of one site that are being answered at once; further ones are dropped, as lost ones are.</summary>
    private const int GroupQuestionsMax = 4096;

    private readonly GroupSite _site;
    private readonly SiteGroups _groups;
    private readonly Witnesses _witnesses;
    private readonly GroupFounder _founder;
    private readonly SiteMeetings _meetings;
    private readonly LogReclaimer _reclaimer;
    private readonly SiteRemovals _removals;
    private readonly ConcurrentDictionary<string, int> _questions = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<ReplicaGroup, LeaderMessages> _fromLeaders = new();
    private readonly ITimer _tick;

    /// <summary>Makes the host of what the log holds, and begins to take messages and to replay.</summary>
    /// <param name="log">The site's operation log; stays open when the host closes.</param>
    /// <param name="recovery">What was found when that was opened.</param>
    /// <param name="transport">Carries messages to other sites' hosts.</param>
    /// <param name="machines">Gives the machine of a group, once for each group at a start.</param>
    /// <param name="retention">What is needed of the log; shared with whoever else writes to it.</param>
    /// <param name="time">The clock of pauses and bounds. The timers of elections are the system's.</param>
    /// <param name="chance">Numbers the questions of this process differently than those of the one before.</param>
    /// <param name="options">Times; the defaults when null.</param>
    /// <param name="isCopy">Whether the log is a copy of the one that this site wrote, and so perhaps a backup.</param>
    /// <param name="disk">The state of this site's disk; always working when null.</param>
    public GroupHost(
        IOperationLog log, GroupLogRecovery recovery, IGroupTransport transport, Func<GroupFounding, IGroupMachine> machines,
        LogRetention retention, TimeProvider time, Random chance, GroupOptions? options = null,
        bool isCopy = false, IDiskHealth? disk = null)
        : this(log, recovery, transport, machines, retention, time, chance, options ?? new(), isCopy, DotNextElection.Make, disk)
    {
    }

    /// <summary>Makes a host whose groups have another implementation of the election.</summary>
    internal GroupHost(
        IOperationLog log, GroupLogRecovery recovery, IGroupTransport transport, Func<GroupFounding, IGroupMachine> machines,
        LogRetention retention, TimeProvider time, Random chance, GroupOptions options, bool isCopy, ElectionFactory elections,
        IDiskHealth? disk = null)
    {
        _site = new GroupSite
        {
            Name = transport.Site,
            Post = new GroupPost(transport, time, (ulong)chance.NextInt64()) { Asked = OnAsked },
            Transport = transport,
            Log = log,
            Disk = disk ?? IDiskHealth.Unwatched,
            Retention = retention,
            Options = options,
            Time = time,
            Elections = elections,
            Copy = new CopiedData(isCopy),
        };
        _groups = new SiteGroups(_site, machines) { StrangerMet = OnStrangerMet };
        _witnesses = new Witnesses(_site);
        _founder = new GroupFounder(_site, _groups, _witnesses);
        _meetings = new SiteMeetings(_site, _groups, _founder);
        _reclaimer = new LogReclaimer(_site, _groups, _meetings);
        _removals = new SiteRemovals(_site, _groups, _founder);
        if (recovery.MetPosition is { } metAt) retention.Keep(default, metAt);
        foreach (var (site, incarnation) in recovery.Met) _site.Met[site] = incarnation;
        foreach (var (id, recovered) in recovery.Groups) _groups.Recover(id, recovered);
        transport.Handler = _site.Post.Take;
        transport.PeerChanged = OnPeerChanged;
        _site.Disk.Changed += OnDiskChanged;
        transport.Announce(_meetings.DigestFor);
        var pause = _site.Options.IdleTime / 4;
        _tick = time.CreateTimer(_ => Tick(), null, pause, pause);
        foreach (var group in _groups.Open) group.Replay();
        foreach (var group in _groups.Open) _ = group.WakeIfUndecidedAsync();
        foreach (var site in _groups.Open.SelectMany(g => g.Record.Voters).Distinct().Where(s => !_site.IsHere(s)))
            _ = _meetings.MeetAsync(site);
    }

    /// <inheritdoc/>
    public ImmutableArray<IReplicaGroup> Groups => [.. _groups.Open];

    /// <inheritdoc/>
    public IEnumerable<UnreadableGroup> Unreadable => _groups.Unreadable.Values;

    /// <summary>Groups that exchange messages now.</summary>
    public int AwakeCount => _groups.Open.Count(g => g.Node.IsAwake);

    /// <summary>Messages that this host has sent.</summary>
    public long MessagesSent => _site.Post.Sent;

    /// <summary>Cancelled when the host closes.</summary>
    internal CancellationToken Closing => _site.Closing;

    /// <inheritdoc/>
    public bool IsRoomShort => _reclaimer.IsRoomShort;

    /// <inheritdoc/>
    public string DiskProblem => _reclaimer.DiskProblem;

    /// <inheritdoc/>
    public bool MayLackAcknowledged => _site.Copy.IsDoubted;

    /// <inheritdoc/>
    public IReplicaGroup? Find(GroupId id) => _groups.Find(id);

    /// <inheritdoc/>
    public async ValueTask<IReplicaGroup> FoundAsync(
        ImmutableArray<string> sites, string? witness, CancellationToken cancellation = default)
    {
        var founding = FoundingCheck.Of(_site.Name, sites, witness);
        if (_groups.Find(founding.Id) is { BelongsHere: true } known) return known;
        if (!_site.CanWrite(_site.Name)) throw _site.DiskRefusal(_site.Name);
        await Task.WhenAll(founding.Voters.Where(voter => !_site.IsHere(voter) && !HasMet(voter)).Select(MeetAsync));
        return await _founder.FoundAsync(founding, cancellation);

        async Task MeetAsync(string site) => await _meetings.MeetAsync(site);
    }

    /// <inheritdoc cref="SiteMeetings.HasMet"/>
    internal bool HasMet(string site) => _meetings.HasMet(site);

    /// <inheritdoc/>
    public ValueTask<string?> ChooseWitnessAsync(
        ImmutableArray<string> sites, ImmutableArray<string> candidates, CancellationToken cancellation = default) =>
        _witnesses.ChooseAsync(sites, candidates, cancellation);

    /// <inheritdoc/>
    public async ValueTask<string?> AddWitnessAsync(
        GroupId id, ImmutableArray<string> candidates, CancellationToken cancellation = default) =>
        _groups.Find(id) is { } group ? await _witnesses.AddAsync(group, candidates, cancellation) : null;

    /// <inheritdoc/>
    public ValueTask<ImmutableArray<SiteRemoval>> RemoveSiteAsync(string site, CancellationToken cancellation = default) =>
        _removals.RemoveSiteAsync(site, _site.Name, cancellation);

    /// <inheritdoc/>
    public ValueTask<ImmutableArray<SiteRemoval>> RemoveGoneAsync(string site, CancellationToken cancellation = default) =>
        _removals.RemoveSiteAsync(site, "", cancellation);

    /// <inheritdoc/>
    public ValueTask<ImmutableArray<SiteRemoval>> RemoveSiteAtAsync(
        string at, string site, bool evenIfUp, CancellationToken cancellation = default) =>
        _removals.RemoveSiteAtAsync(at, site, evenIfUp, cancellation);

    /// <inheritdoc/>
    public ValueTask ReadmitAsync(GroupId id, string site, CancellationToken cancellation = default) =>
        _removals.ReadmitAsync(id, site, cancellation);

    /// <inheritdoc/>
    public Task ReclaimAsync() => _reclaimer.ReclaimAsync();

    /// <inheritdoc/>
    public void NoteStateSize(long size) => _reclaimer.NoteStateSize(size);

    /// <inheritdoc/>
    public async Task<ImmutableArray<GroupId>> DrainAsync(CancellationToken cancellation)
    {
        _site.IsDraining = true;
        ReplicaGroup[] needed = [.. _groups.Open.Where(group => group.Node.IsAwake && group.Members.IsNeededByOthers)];

        // The leader has heard of the drain when it responds, so what it has begun before is applied here then.
        await Task.WhenAll(needed.Select(group => group.BarrierAsync(cancellation).AsTask())).Ended();
        return [.. needed.Select(group => group.Id)];
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (_site.IsClosing) return;
        _site.Close();
        _site.Disk.Changed -= OnDiskChanged;
        await _tick.DisposeAsync();
        foreach (var group in _groups.Open)
        {
            group.Applier.Abandon();
            await group.Node.StopAsync();
            await RecordCommitAsync(group);
        }

        _site.Post.Dispose();
        _site.Dispose();
    }

    private static async Task RecordCommitAsync(ReplicaGroup group)
    {
        try
        {
            await group.Log.RecordCommitAsync();
        }
        catch (OperationLogException)
        {
            // What is committed is known again when the group is awake.
        }
    }

    private void Tick()
    {
        _meetings.MeetStrangers();
        _removals.ExcludeShutOut();
        if (_site.Copy is { IsDoubted: true, HasHeardAny: true } && _groups.Open.All(group => group.IsWhole)) _site.Copy.EndDoubt();
        _reclaimer.ReclaimAtTick();
        foreach (var group in _groups.Open) _ = group.Node.IsAwake ? TickAsync(group) : group.WakeIfUndecidedAsync();
    }

    private static async Task TickAsync(ReplicaGroup group)
    {
        try
        {
            group.Node.FollowLinks();
            await group.StandAsideAsync();
            await group.SleepIfIdleAsync();
            await group.GiveLeadAsync();
        }
        catch (Exception e) when (e is OperationLogException or ObjectDisposedException or OperationCanceledException)
        {
            // At the next tick.
        }
    }

    private void OnDiskChanged()
    {
        foreach (var group in _groups.Open) _ = group.StandAsideAsync();
        _meetings.ForgetDifferences();
    }

    private void OnPeerChanged(string site)
    {
        _site.Departures.Note(site);
        foreach (var group in _groups.Open)
        {
            if (group.Record.Voters.Contains(site)) group.OnPeerChanged(site);
        }

        _meetings.OnPeerChanged(site);
        _site.Post.OnPeerChanged(site);
    }

    // It does not know the group, or not as it is by now; or it has other data, and is let in by the leader.
    private void OnStrangerMet(ReplicaGroup group, string site)
    {
        if (group.Record.IncarnationOf(site) == _site.IncarnationOf(site)) _ = _founder.TellFoundingAsync(site, group.Id, _site.Closing);
        else group.OnPeerChanged(site);
    }

    // Called by the transport: nothing is done here that takes time.
    private void OnAsked(string from, GroupMessage question)
    {
        if (_site.IsClosing) return;
        if (_questions.AddOrUpdate(from, 1, static (_, n) => n + 1) > GroupQuestionsMax)
        {
            _questions.AddOrUpdate(from, 0, static (_, n) => n - 1);
            return;
        }

        if (LeaderMessages.IsOrdered(question.Frame) && _groups.Find(question.Frame.Group) is { } group)
        {
            _fromLeaders.GetOrAdd(group, static (_, host) => new LeaderMessages(host.AnswerAsync), this).Add(from, question);
            return;
        }

        _ = AnswerSoonAsync(from, question);
    }

    private async Task AnswerSoonAsync(string from, GroupMessage question)
    {
        await Task.Yield();
        await AnswerAsync(from, question);
    }

    private async Task AnswerAsync(string from, GroupMessage question)
    {
        try
        {
            if (question.Frame.Kind == GroupFrameKind.Found) await _founder.AnswerFoundAsync(from, question);
            else if (question.Frame.Kind == GroupFrameKind.Compare) await _meetings.AnswerCompareAsync(from, question);
            else if (question.Frame is { Kind: GroupFrameKind.HasMet, A: > 0 })
                await _site.Consents.AnswerAsync(from, question, _groups.Find(question.Frame.Group)?.Members);
            else if (question.Frame.Kind == GroupFrameKind.HasMet) await _witnesses.AnswerHasMetAsync(from, question);
            else if (question.Frame.Kind == GroupFrameKind.RemoveSite) await _removals.AnswerRemoveSiteAsync(from, question);
            else if (_groups.Find(question.Frame.Group) is { } group) await group.AnswerAsync(from, question);
            else await _site.Post.RefuseAsync(from, question.Frame, GroupRefusal.UnknownGroup);
        }
#pragma warning disable CA1031 // The peer must get a response, and the leader's later messages wait behind this one.
        catch (Exception)
#pragma warning restore CA1031
        {
            await _site.Post.RefuseAsync(from, question.Frame, GroupRefusal.Unable);
        }
        finally
        {
            _questions.AddOrUpdate(from, 0, static (_, n) => n - 1);
        }
    }
}
