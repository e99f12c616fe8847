using Cheops.Raft.Consensus;
using Cheops.Raft.Log;
using Cheops.Raft.Protocol;
using Cheops.Store.Log;

namespace Cheops.Tests.Twins;

/// <summary>
/// The twin of <see cref="DotNextElection"/>: the same rules, with the time and the chance that it is given. It is for one thread.
/// </summary>
internal sealed class SeededElection : IElection
{
    private static readonly TimeSpan AtOnce = TimeSpan.FromMilliseconds(1);

    private readonly ElectionSettings _settings;
    private readonly GroupLog _log;
    private readonly IElectorate _electorate;
    private readonly TimeProvider _time;
    private readonly Random _chance;
    private readonly ITimer _timer;
    private readonly double _drawnShare;

    // Held while the term, the vote or the role changes.
    private readonly SemaphoreSlim _transition = new(1, 1);
    private CancellationTokenSource _roleEnded = new();
    private Role _role = Role.Standby;
    private bool _isStopped;
    private long? _leaderHeardAt;

    // A follower's timer keeps the time with which it was started, until it has expired.
    private TimeSpan _followTime;
    private bool _isExpired;
    private bool _isRefreshedSinceExpiry;

    private SeededElection(ElectionSettings settings, GroupLog log, IElectorate electorate, TimeProvider time, Random chance)
    {
        (_settings, _log, _electorate, _time, _chance) = (settings, log, electorate, time, chance);
        _timer = time.CreateTimer(_ => OnTimer(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        DrawElectionTime();
        _drawnShare = ElectionTime / settings.ElectionTimeMin;
    }

    private enum Role
    {
        Standby,
        Follower,
        Candidate,
        Leader,
    }

    public string? Leader
    {
        get;
        private set
        {
            if (field == value) return;
            field = value;
            _electorate.OnLeaderChanged(value);
        }
    }

    public CancellationToken LeadEnded => _roleEnded.Token;

    public bool IsStandby => _role == Role.Standby;

    public TimeSpan ElectionTime { get; private set; }

    private bool HasHeardLeader => _leaderHeardAt is { } at && _time.GetElapsedTime(at) < ElectionTime;

    private Task Starting { get; init; } = Task.CompletedTask;

    /// <param name="heldStarts">What the start at a site waits for, as DotNext's waits for its threads.</param>
    public static ElectionFactory With(TimeProvider time, Random chance, IReadOnlyDictionary<string, Task>? heldStarts = null) =>
        (settings, log, electorate) => new SeededElection(settings, log, electorate, time, chance)
        {
            Starting = heldStarts?.GetValueOrDefault(settings.Site) ?? Task.CompletedTask,
        };

    public async Task StartAsync(bool campaigns, CancellationToken cancellation)
    {
        await Starting;
        if (_settings.IsStandby) return;
        if (_settings.Voters.Length == 1) Lead();
        else Follow(campaigns ? AtOnce : ElectionTime);
    }

    public async ValueTask CampaignAsync(CancellationToken cancellation)
    {
        using var transition = await BeginTransitionAsync();
        if (!IsStandby) Follow(AtOnce);
    }

    public async ValueTask LeaveStandbyAsync(CancellationToken cancellation)
    {
        using var transition = await BeginTransitionAsync();
        if (IsStandby && !_isStopped) Follow(ElectionTime);
    }

    public async ValueTask<bool> ResignAsync(CancellationToken cancellation)
    {
        using var transition = await BeginTransitionAsync();
        if (_role != Role.Leader) return false;
        Follow(ElectionTime);
        Leader = null;
        return true;
    }

    public void ForgetLeader() => _leaderHeardAt = null;

    public void SetElectionTime(TimeSpan least)
    {
        if (ElectionTime < least || ElectionTime > 2 * least) ElectionTime = least * _drawnShare;
    }

    public async Task StopAsync()
    {
        _isStopped = true;
        using var transition = await BeginTransitionAsync();
        Become(Role.Standby);
        Leader = null;
        await _timer.DisposeAsync();
    }

    // ---- as a voter and a follower --------------------------------------------------------------------------------------

    public ValueTask<VoteResponse> TakePreVoteAsync(string from, Candidacy candidacy, CancellationToken cancellation) =>
        new(new VoteResponse(_log.Term, MayHear(from, candidacy) && IsUpToDate(candidacy) ? VoteResult.Granted : VoteResult.Refused));

    public async ValueTask<VoteResponse> TakeVoteAsync(string from, Candidacy candidacy, CancellationToken cancellation)
    {
        if (!MayHear(from, candidacy)) return new VoteResponse(_log.Term, VoteResult.Refused);
        using var transition = await BeginTransitionAsync();
        ObjectDisposedException.ThrowIf(_isStopped, this);
        var refusal = new VoteResponse(_log.Term, VoteResult.Refused);
        if (candidacy.Term < _log.Term) return refusal;
        if (candidacy.Term > _log.Term)
        {
            Leader = null;
            await StepDownAsync(candidacy.Term);
        }

        if ((_log.VotedFor ?? from) != from || !IsUpToDate(candidacy) || _role is Role.Candidate or Role.Leader) return refusal;
        await WriteAsync(_log.VoteAsync(_log.Term, from).AsTask());
        if (candidacy.Term == refusal.Term) Refresh();
        return refusal with { Result = VoteResult.Granted };
    }

    public async ValueTask<AppendResponse> TakeEntriesAsync(string from, Append append, CancellationToken cancellation)
    {
        using var transition = await BeginTransitionAsync();
        ObjectDisposedException.ThrowIf(_isStopped, this);
        var rejection = new AppendResponse(_log.Term, AppendResult.Rejected, _log.LastIndex);
        if (append.Term < _log.Term) return rejection;
        _leaderHeardAt = _time.GetTimestamp();
        await StepDownAsync(append.Term);
        Leader = _settings.Voters.Contains(from) ? from : null;
        if ((append.IndexBefore == 0 ? 0 : _log.TermOf(append.IndexBefore)) != append.TermBefore) return rejection;
        await _log.TakeAsync(append.IndexBefore + 1, append.Entries, cancellation);
        var lastTerm = append.Entries.Count > 0 ? append.Entries[^1].Term : append.TermBefore;
        var result = lastTerm == append.Term ? AppendResult.TakenWithLeaderTerm : AppendResult.Taken;
        return rejection with { Result = result, LastIndex = append.IndexBefore + append.Entries.Count };
    }

    private bool MayHear(string from, Candidacy candidacy) =>
        !_isStopped && _settings.Voters.Contains(from) && !HasHeardLeader && candidacy.Term >= _log.Term;

    private bool IsUpToDate(Candidacy candidacy) =>
        _log.Last is var (index, term) && (candidacy.LastTerm > term || (candidacy.LastTerm == term && candidacy.LastIndex >= index));

    private async Task StepDownAsync(long term)
    {
        if (term > _log.Term) await WriteAsync(_log.VoteAsync(term, null).AsTask());
        if (_role is Role.Candidate or Role.Leader) Follow(ElectionTime);
        else Refresh();
    }

    private void Follow(TimeSpan time)
    {
        Become(Role.Follower);
        (_followTime, _isExpired, _isRefreshedSinceExpiry) = (time, false, false);
        Refresh();
    }

    private void Refresh()
    {
        if (IsStandby) _timer.Change(_settings.ElectionTimeMin, Timeout.InfiniteTimeSpan);
        else if (_isExpired) _isRefreshedSinceExpiry = true;
        else _timer.Change(_followTime, Timeout.InfiniteTimeSpan);
    }

    // ---- as a candidate -------------------------------------------------------------------------------------------------

    private async Task StandAsync(CancellationToken roleEnded)
    {
        _isExpired = true;
        var candidacy = CandidacyFor(_log.Term + 1);
        var responses = await Task.WhenAll(_settings.Voters.Select(voter => _electorate.AskForPreVoteAsync(voter, candidacy, default)));
        using var transition = await BeginTransitionAsync();
        if (roleEnded.IsCancellationRequested || _isStopped) return;
        var isDisturbed = _isRefreshedSinceExpiry || candidacy.Term != _log.Term + 1;
        if (!isDisturbed) Leader = null;
        if (isDisturbed || !IsWon(responses))
        {
            Follow(ElectionTime);
            return;
        }

        await WriteAsync(_log.CampaignAsync(_settings.Site).AsTask());
        Become(Role.Candidate);
        _ = RunForAsync(CandidacyFor(_log.Term), _roleEnded.Token);
    }

    private async Task RunForAsync(Candidacy candidacy, CancellationToken roleEnded)
    {
        var responses = await CollectVotesAsync(candidacy, roleEnded);
        var laterTerm = responses.Max(response => response?.Term > candidacy.Term ? response?.Term : null);
        if (laterTerm is not null || responses.Count < _settings.Voters.Length || !IsWon(responses))
        {
            await GiveUpAsync(laterTerm, roleEnded);
            return;
        }

        if (roleEnded.IsCancellationRequested) return;
        await WriteAsync(_log.TryAppendAsync(candidacy.Term, EntryKind.Begin, default, cancellation: roleEnded).AsTask());
        using var transition = await BeginTransitionAsync();
        if (!roleEnded.IsCancellationRequested && !_isStopped) Lead();
    }

    // Every voter's response, unless one names a later term or the election time passes.
    private async Task<List<VoteResponse?>> CollectVotesAsync(Candidacy candidacy, CancellationToken roleEnded)
    {
        using var late = new CancellationTokenSource(ElectionTime, _time);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(late.Token, roleEnded);
        var asking = _settings.Voters.Select(voter => _electorate.AskForVoteAsync(voter, candidacy, ending.Token)).ToList();
        var responses = new List<VoteResponse?>();
        while (asking.Count > 0 && !responses.Exists(response => response?.Term > candidacy.Term))
        {
            var asked = await Task.WhenAny(asking);
            if (asked.IsCanceled) break;
            asking.Remove(asked);
            responses.Add(await asked);
        }

        return responses;
    }

    private Candidacy CandidacyFor(long term) => new(term, _log.Last.Index, _log.Last.Term);

    private bool IsWon(IReadOnlyCollection<VoteResponse?> responses) =>
        responses.Count(response => response?.Result == VoteResult.Granted) > _settings.Voters.Length / 2
        && responses.All(response => response?.Result != VoteResult.RefusedByLeader);

    // Without a later term to follow, the next attempt comes at another time than the other voters'.
    private async Task GiveUpAsync(long? laterTerm, CancellationToken roleEnded)
    {
        using var transition = await BeginTransitionAsync();
        if (roleEnded.IsCancellationRequested || _isStopped) return;
        if (laterTerm is null) DrawElectionTime();
        await StepDownAsync(laterTerm ?? 0);
    }

    private void DrawElectionTime()
    {
        var least = (int)_settings.ElectionTimeMin.TotalMilliseconds;
        ElectionTime = TimeSpan.FromMilliseconds(_chance.Next(least, (2 * least) + 1));
    }

    // ---- as the leader --------------------------------------------------------------------------------------------------

    private void Lead()
    {
        Become(Role.Leader);
        Leader = _settings.Site;
        if (_settings.Voters.Length > 1) SendHeartbeats();
    }

    private void SendHeartbeats()
    {
        var term = _log.Term;
        var terms = _settings.Voters.Remove(_settings.Site).Select(follower => _electorate.SendHeartbeat(follower, term)).ToArray();
        var laterTerm = terms.Max(there => there > term ? there : null);
        if (laterTerm is not null || terms.Count(there => there is not null) < _settings.Voters.Length / 2)
        {
            _ = GiveUpAsync(laterTerm, _roleEnded.Token);
            return;
        }

        _leaderHeardAt = _time.GetTimestamp();
        _timer.Change(_settings.HeartbeatTime, Timeout.InfiniteTimeSpan);
    }

    // ---- in every role --------------------------------------------------------------------------------------------------

    private void OnTimer()
    {
        if (_role == Role.Follower) _ = StandAsync(_roleEnded.Token);
        else if (_role == Role.Leader) SendHeartbeats();
        else Leader = null;
    }

    private void Become(Role role)
    {
        _timer.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        var ended = _roleEnded;
        (_role, _roleEnded) = (role, new CancellationTokenSource());
        ended.Cancel();
    }

    private async Task WriteAsync(Task write)
    {
        try
        {
            await write;
        }
        catch (OperationLogException e)
        {
            _electorate.OnFailed(e);
            throw;
        }
    }

    private async Task<Transition> BeginTransitionAsync()
    {
        await _transition.WaitAsync();
        return new Transition(_transition);
    }

    private readonly struct Transition(SemaphoreSlim held) : IDisposable
    {
        public void Dispose() => held.Release();
    }
}
