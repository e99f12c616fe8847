using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Merging.Sync;

/// <summary>Sends one other site what it lacks of a group, whoever has made it. At rest it sends nothing.</summary>
/// <remarks>
/// Changes go at once, unless the site gets them another way. Anything else waits for a heartbeat. Where all send to all, it also waits for
/// the question what the site has by then, since it mostly gets that first-hand. The group's lock guards the fields.
/// </remarks>
internal sealed class PeerSync(
    ReplicationContext context,
    RecordStore store,
    Partners partners,
    SyncRoutes routes,
    AgentClient client,
    SealedCredentials credentials,
    string site,
    Action onFirstHeard)
{
    /// <summary>How long a change waits for others that can travel with it.</summary>
    private const int MergeLingerMs = 20;

    /// <summary>How often a site without a standing link is asked what it lacks, since nothing tells of its new start.</summary>
    private const int MergeIdlePollMs = 600_000;

    /// <summary>How long a site that gets a change through others may tell nothing of it, before it is sent the change directly.</summary>
    private const int MergeDetourWaitMs = 30_000;

    private const int MergePackedSizeMin = 512;

    private readonly DeltaTail.Bookmark _bookmark = new();
    private bool _isSending;
    private bool _isUrgent;
    private bool _isAsked;
    private string _incarnation = "";
    private long _askedAt;
    private int _pauseTicks;
    private int _failures;
    private long? _awaitedSince;

    public string Site => site;

    /// <summary>What the site has said that it has seen.</summary>
    public VersionVector Seen { get; private set; } = VersionVector.Empty;

    /// <summary>Whether this site has had all that the other one had, at some time since this agent started.</summary>
    public bool WasCaughtUpWith { get; private set; }

    /// <summary>Why the last transfer has failed; empty when it has not.</summary>
    public string Problem { get; private set; } = "";

    public bool IsReachable => store.Read(StatusIfReachable) is not null;

    /// <summary>Asks the site what it has seen, apart from the transfers.</summary>
    /// <exception cref="IOException">It does not respond.</exception>
    public async Task<VersionVector> AskAsync()
    {
        var question = store.Read(() => Transfer.Encode(store, store.Seen, null, out _));
        await store.SyncAsync();
        return await TransferService.SendAsync(client, site, store.Sites, question, false);
    }

    /// <summary>Takes the site's word for what it has seen. That may be less than before.</summary>
    public void Heard(VersionVector seen)
    {
        if (!seen.Covers(Seen)) _isAsked = false;
        Seen = Seen.With(seen);
        WasCaughtUpWith |= store.Seen.Covers(seen);
        if (DataLoss.NoteHeard(store, site, seen)) onFirstHeard();
    }

    /// <summary>Forgets what the site has said, since another machine may have its name.</summary>
    public void Forget() => (Seen, Problem, _isAsked, _pauseTicks) = (VersionVector.Empty, "", false, 0);

    /// <summary>Sends what the site lacks in a moment.</summary>
    public void Hasten()
    {
        _isUrgent = true;
        if (!_isSending && _pauseTicks == 0 && StatusIfReachable() is not null) _ = RunAsync();
    }

    /// <summary>Has the site get a change in a moment, from this site or through a neighbour.</summary>
    /// <param name="isOwn">Whether the change is this site's, which then watches that it arrives.</param>
    public void Pass(bool isOwn)
    {
        if (routes.To(site) is null) Hasten();
        else if (isOwn) _awaitedSince ??= context.Time.GetTimestamp();
    }

    /// <summary>Notes that a fact of the site has come, whoever has brought it.</summary>
    public void NoteFact() => _awaitedSince = null;

    /// <param name="isGathering">Whether more progress is coming, with which the present can travel.</param>
    public void Tick(bool isGathering)
    {
        if (!IsWanted() || StatusIfReachable() is not { } status)
        {
            (_isAsked, _pauseTicks, _failures) = (false, 0, 0);
            return;
        }

        var isPollDue = status.IsOccasional && context.Time.GetElapsedTime(_askedAt).TotalMilliseconds > MergeIdlePollMs;
        var isNew = status.Incarnation.Length > 0 && status.Incarnation != _incarnation;
        if (_isSending || (_pauseTicks > 0 && --_pauseTicks > 0)) return;
        var isKnown = _isAsked && !isPollDue && !isNew && !IsUnheardSinceLoss;
        if (isKnown && (isGathering || Seen.Covers(store.Seen))) return;

        (_isAsked, _incarnation) = (isKnown && routes.IsTree, isNew ? status.Incarnation : _incarnation);
        _ = RunAsync();
    }

    private bool IsUnheardSinceLoss => store.HeardSinceLoss?.ContainsKey(site) == false;

    // A neighbour may take a change and fail to pass it on, as with a disk that is full a moment later.
    private bool IsWanted() => routes.To(site) is not { } route || IsUnheardSinceLoss || (route.IsKnown && _awaitedSince is { } since
        && context.Time.GetElapsedTime(since).TotalMilliseconds > context.TimeoutMs(MergeDetourWaitMs, 8));

    // A full or failed disk refuses at once, and a transfer finds out that it works again.
    private SiteStatus? StatusIfReachable() =>
        partners.WhyApart(site) is null && context.Mesh.Sites.Named(site) is { State: SiteState.Up, Disk: not DiskState.Stalled } known
            ? known
            : null;

    private async Task RunAsync()
    {
        _isSending = true;
        try
        {
            while (true)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(MergeLingerMs), context.Time, context.Closing);
                if (!_isAsked) await SendAsync(isQuestion: true);
                await SendAsync(isQuestion: false);
                lock (store.Gate)
                {
                    (Problem, _failures, _awaitedSince) = ("", 0, null);
                    if (!(_isSending = _isUrgent && StatusIfReachable() is not null)) return;
                }
            }
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or TimeoutException)
        {
            lock (store.Gate)
            {
                _pauseTicks = Math.Min(++_failures, Bounds.FollowPauseMaxMs / Bounds.HeartbeatMs);
                (Problem, _isAsked, _isSending) = (e.Message, false, false);
                routes.Tick();
            }
        }
    }

    private async Task SendAsync(bool isQuestion)
    {
        var whole = store.Read(() => isQuestion || store.Tail.Reaches(Seen) ? null : new WholeRecords(store, Seen));
        if (whole is not null) await whole.PrepareAsync();

        var mayLackSeals = false;
        var transfer = await store.ReadWholeAsync(() =>
        {
            _isUrgent = false;
            return isQuestion ? Transfer.Encode(store, store.Seen, null, out mayLackSeals)
                : Seen.Covers(store.Seen) ? default
                : Transfer.Encode(store, Seen, _bookmark, out mayLackSeals, whole);
        });
        if (transfer.IsEmpty) return;

        await store.SyncAsync();
        if (mayLackSeals) transfer = LateSeals.Add(transfer, site, credentials);
        var seen = await TransferService.SendAsync(client, site, store.Sites, transfer, GainsByPacking(transfer));
        lock (store.Gate)
        {
            (Seen, _isAsked, _askedAt) = (seen, true, context.Time.GetTimestamp());
            Heard(seen);
        }
    }

    // The sites' progress is nearly the same. A user's text is never compressed, since its size would tell of it.
    private bool GainsByPacking(ReadOnlyMemory<byte> transfer) => transfer.Length is > MergePackedSizeMin and <= Bounds.MergePartSize
        && store.Read(() => routes.IsTree) && context.Mesh.Sites.Named(site)?.Has(PeerFeature.SyncTrees) == true
        && Transfer.Decode(transfer)?.Items.All(static item => item.IsMereProgress) == true;
}
