using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Cheops.Proto.Links;
using Cheops.Proto.Operations;
using Cheops.Raft.Founding;
using Cheops.Raft.Groups;
using Cheops.Raft.Log;
using Cheops.Raft.Protocol;
using Cheops.Store.Log;

namespace Cheops.Raft;

/// <summary>
/// Two sites that meet tell each other how the groups stand that they share. Whoever lacks entries is given them, although
/// the groups are asleep; whoever does not know a group, or has other data than belong to it, learns that before it votes.
/// </summary>
/// <remarks>
/// What is known of third sites travels in the groups' founding records alone, and is compared at every meeting. Hearsay would only found
/// groups that cannot agree, since a site that has not met a member itself does not vote. The comparison costs 60 bytes a group. An agent
/// without a digest is compared with at each heartbeat. Comparing only when a site comes back would leave members behind: a site that stood
/// still has missed nobody, a meeting can fail, and members can fall asleep without a leader.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore without a wait handle holds nothing to dispose of.")]
internal sealed class SiteMeetings(GroupSite site, SiteGroups groups, GroupFounder founder)
{
    /// <summary>Most heartbeats between two comparisons of groups that differ and stay as they are.</summary>
    internal const int MeetingPauseMax = 256;

    private readonly GroupSite _site = site;
    private readonly SiteGroups _groups = groups;
    private readonly GroupFounder _founder = founder;

    private readonly ConcurrentDictionary<string, Task> _meetings = new(StringComparer.Ordinal);

    // How far another site has come in telling of its groups.
    private readonly ConcurrentDictionary<string, long> _told = new(StringComparer.Ordinal);
    private readonly SemaphoreSlim _metGate = new(1, 1);

    // The sites that were told of all groups since they came up, and what has differed since.
    private readonly ConcurrentDictionary<string, Difference> _differences = new(StringComparer.Ordinal);

    private sealed record Difference(long Here, long There, int Heartbeats);

    /// <summary>The digest of all that a meeting with a site would tell. Both have the same when it would change nothing.</summary>
    public long DigestFor(string site)
    {
        var digest = 0L;
        foreach (var group in SharedWith(site))
        {
            // A site that was removed is given no more entries, and only has to know of its removal.
            var stands = Compare(group, site);
            if (!group.Record.Voters.Contains(site) || !group.Record.Voters.Contains(_site.Name))
                stands = stands with { LastTerm = 0, LastIndex = 0, CommitIndex = 0 };
            var mirrored = stands with { Yours = group.Record.IncarnationOf(_site.Name) ?? default };
            var isFirst = string.CompareOrdinal(_site.Name, site) < 0;
            digest ^= Digests.Of(ComparedGroup.ToBytes(isFirst ? [stands, mirrored] : [mirrored, stands]));
        }

        return digest | 1;
    }

    /// <summary>A site came, went or was heard. It is met unless its digest shows that there is nothing to tell.</summary>
    public void OnPeerChanged(string site)
    {
        if (!_site.Post.IsUp(site)) _differences.TryRemove(site, out _);
        else if (IsMeetingDue(site)) _ = MeetAsync(site);
    }

    /// <summary>This site may now take what it could not before, so each site is met at its next heartbeat.</summary>
    public void ForgetDifferences() => _differences.Clear();

    /// <summary>Whether a site has told of all groups that the two share, with the data that it has now.</summary>
    public bool HasMet(string site) => IsMet(site) && _site.Met[site] == _site.IncarnationOf(site);

    private bool IsMeetingDue(string site)
    {
        var there = _site.Transport.DigestAt(site);
        if (there == 0 || !_differences.TryGetValue(site, out var before)) return true;
        if (!HasMet(site)) return true;
        var here = DigestFor(site);
        var count = before.Here == here && before.There == there ? before.Heartbeats + 1 : 1;
        _differences.TryUpdate(site, new Difference(here, there, count), before);

        // A difference that meetings do not end, as in a group without a majority, is looked at more and more rarely.
        return here != there && (int.IsPow2(count) || count % MeetingPauseMax == 0);
    }

    private IEnumerable<ReplicaGroup> SharedWith(string site) => _groups.Open.Where(group => group.Founding.Voters.Contains(site));

    /// <summary>Meets a site. One meeting with it at a time; it ends early when the site is not there.</summary>
    public Task MeetAsync(string site)
    {
        if (_site.IsClosing || !_site.Post.IsUp(site)) return Task.CompletedTask;
        var begun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var running = _meetings.GetOrAdd(site, begun.Task);
        if (running != begun.Task) return running;
        _ = RunMeetingAsync(site, begun);
        return begun.Task;
    }

    private async Task RunMeetingAsync(string site, TaskCompletionSource ended)
    {
        // The caller may be the transport, whose thread must not go through all groups.
        await Task.Yield();
        for (var attempt = 0; attempt < 5 && !await TryTellGroupsAsync(site); attempt++)
        {
            // A message was lost.
        }

        _meetings.TryRemove(site, out _);
        ended.SetResult();
    }

    /// <summary>Sites whose meeting failed are met again.</summary>
    public void MeetStrangers()
    {
        foreach (var site in _groups.Open.SelectMany(g => g.Record.Voters).Where(v => !_site.IsHere(v) && !IsMet(v)).Distinct())
            _ = MeetAsync(site);
    }

    /// <summary>Another site tells of its groups.</summary>
    public async Task AnswerCompareAsync(string from, GroupMessage question)
    {
        var frame = question.Frame;
        if (ComparedGroup.Read(question.Body.Span) is not { } groups || frame.Incarnation != _site.IncarnationOf(from))
        {
            await _site.Post.RefuseAsync(from, frame, GroupRefusal.Incarnation);
            return;
        }

        var asked = new List<GroupId>();
        foreach (var group in groups)
        {
            // What the entries there ask of this site, it may have done after its data were copied.
            var own = _groups.Find(group.Group);
            if (_site.Copy.Note(from, group)) own?.Applier.Forgot(group.LastIndex);

            if (WantsToKnow(group, from)) asked.Add(group.Group);
            else if (own is not null) _ = own.CompareAsync(from, group);
        }

        await NoteTellingAsync(from, frame);
        var body = new byte[asked.Count * GroupId.Size];
        for (var i = 0; i < asked.Count; i++) asked[i].Write(body.AsSpan(i * GroupId.Size));
        await _site.Post.AnswerAsync(from, frame, new GroupFrame { Kind = GroupFrameKind.Reply }, body);
        // Whoever was not met here yet, or has not met this site, is met from this side too.
        if (frame.B == 1 && (frame.C == 0 || !IsMet(from))) _ = MeetAsync(from);
    }

    /// <summary>Writes again which sites were met, so that the old record can go.</summary>
    public async Task ForwardMetAsync()
    {
        await _metGate.EnterAsync(_site.Closing);
        try
        {
            await RecordMetAsync([.. _site.Met], RoomFor.Reclaiming);
        }
        finally
        {
            _metGate.Release();
        }
    }

    private bool IsMet(string site) => _site.Met.ContainsKey(site) && !_site.Copy.Awaits(site);

    // False when it is worth another attempt.
    private async Task<bool> TryTellGroupsAsync(string site)
    {
        try
        {
            await TellGroupsAsync(site);
            return true;
        }
        catch (TimeoutException)
        {
            return _site.IsClosing;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or OperationLogException or ObjectDisposedException)
        {
            // Again when the site comes back, or asks.
            return true;
        }
    }

    private async Task TellGroupsAsync(string site)
    {
        var shared = SharedWith(site).ToArray();
        var frames = shared.Chunk(ComparedGroup.CountMax).Append([]).ToArray();
        for (var i = 0; i < frames.Length; i++)
        {
            // The last one, which is empty, comes when all that was asked for has been told.
            var question =
                new GroupFrame { Kind = GroupFrameKind.Compare, A = i, B = i == frames.Length - 1 ? 1 : 0, C = IsMet(site) ? 1 : 0 };
            var body = ComparedGroup.ToBytes(frames[i].Select(g => Compare(g, site)).ToArray());
            var answer = await _site.Post.AskAsync(site, question, body, _site.Options.ElectionTimeMin * 2, _site.Closing);
            if (answer.Frame.Kind != GroupFrameKind.Reply || answer.Body.Length % GroupId.Size != 0) return;
            for (var rest = answer.Body; rest.Length > 0; rest = rest[GroupId.Size..])
            {
                if (_groups.Own(GroupId.Read(rest.Span)) is { } record && record.Founding.Voters.Contains(site))
                    await _founder.TellFoundingAsync(site, record.Founding.Id, _site.Closing);
            }
        }

        _differences.TryAdd(site, new Difference(0, 0, 0));
    }

    private static ComparedGroup Compare(ReplicaGroup group, string site)
    {
        var (index, term) = group.Log.Last;
        return new ComparedGroup(
            group.Id, group.Record.Generation, group.Record.IncarnationOf(site) ?? default, term, index, group.Log.CommitIndex);
    }

    // By asking it also tells: another site may be the witness in place of the one that is there.
    private bool WantsToKnow(ComparedGroup told, string from)
    {
        if (_groups.Unreadable.ContainsKey(told.Group)) return false;
        if (_groups.Own(told.Group) is not { IsOpen: true } own || (told.Generation < own.Generation && own.IncarnationOf(from) is null))
            return true;
        return told.Generation > own.Generation || (told.Generation == own.Generation && told.Yours != own.IncarnationOf(_site.Name));
    }

    // A site is met when it has told of all its groups, one frame after the other.
    private async Task NoteTellingAsync(string from, GroupFrame frame)
    {
        if (frame.A > 0 && _told.GetValueOrDefault(from) != frame.A) return;
        _told[from] = frame.A + 1;
        if (frame.B == 1) _site.Copy.NoteHeard(from);
        if (frame.B != 1 || (_site.Met.TryGetValue(from, out var known) && known == frame.Incarnation)) return;

        // A founding at the other site waits for the response.
        if (!_site.CanWrite(_site.Name)) throw _site.DiskRefusal(_site.Name);
        await _metGate.EnterAsync(_site.Closing);
        try
        {
            await RecordMetAsync([.. _site.Met.Where(m => m.Key != from), new(from, frame.Incarnation)]);
            _site.Met[from] = frame.Incarnation;
        }
        finally
        {
            _metGate.Release();
        }

        foreach (var group in _groups.Open.Where(g => g.Record.Voters.Contains(from))) _ = group.OnMetAsync();
    }

    private async Task RecordMetAsync(List<KeyValuePair<string, Incarnation>> met, RoomFor room = RoomFor.Record)
    {
        var record = new LogRecord { Group = default, Kind = (byte)GroupRecordKind.Met, Payload = MetSites.ToBytes(met) };
        var position = await _site.Log.AppendAsync(record, room);
        await _site.Log.WaitDurableAsync(position);
        _site.Retention.Keep(default, position);
    }
}
