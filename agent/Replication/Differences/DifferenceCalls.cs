using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Differences;

/// <summary>Tells the other sites the names of this site's own fields, and ends differences. No value travels.</summary>
internal sealed class DifferenceCalls(DifferenceParts parts, OwnFieldKeeper keeper) : AgentServer(Endpoint, parts.Context.Mesh)
{
    /// <summary>How often a site looks for differences that it has still to tell, to settle or to forget.</summary>
    private const int DifferencesSweepMs = 5_000;

    /// <summary>After how long a site is told of differences again, in case it has lost its data.</summary>
    private const int DifferencesRetellMs = 300_000;

    private static readonly AgentEndpoint Endpoint = new("cheops.differences", Bounds.GroupEntrySizeMax);

    // An agent without the feature would take '/again' for '/names'.
    private static readonly AgentCall<DifferenceRequest, NoContent>
        Names = Declare("/names", servesAnyPath: true), Reset = Declare("/reset"), Again = Declare("/again", PeerFeature.NamesAgain);

    private readonly ReplicationContext _context = parts.Context;
    private readonly Turns<ReplicantKey> _announcements = new();

    // By replicant and site: the names that the site has got. Only who has the turn in _announcements reads an entry.
    private readonly ExpiringMap<string, string> _told =
        new(4 * Bounds.DifferingReplicantsMax, TimeSpan.FromMilliseconds(DifferencesRetellMs), parts.Context.Time);

    // By replicant and site: the data of that site, which have confirmed its names. Only the sweep uses it.
    private readonly ExpiringMap<string, string> _confirmed = new(4 * Bounds.DifferingReplicantsMax, TimeSpan.MaxValue, parts.Context.Time);

    private HashSet<DifferenceEntry> _orphans = [];
    private Task _sweep = Task.CompletedTask;
    private int _ticks;

    private sealed record DifferenceRequest(Operation User, OperationId CreatedBy, string[] Names);

    /// <summary>Gives a site's replica the common values, and makes its fields common again.</summary>
    /// <exception cref="IOException">That is not done.</exception>
    public async Task ResetAsync(ReplicantRecord record, string site, CancellationToken cancellation)
    {
        var user = parts.Documents.AsOperator(record);
        if (site == _context.Site)
        {
            await ResetHereAsync(record, user, cancellation);
            return;
        }

        var result = await _context.Agents.SendAsync(site, Reset.With(new(user, record.CreatedBy, [])), cancellation);
        if (result.Value is null)
        {
            throw new CommandException(
                result.Status == 409 ? 409 : 503,
                result is { Status: 409, Refusal: [_, ..] refusal } ? refusal
                    : $"{site} is down, or needs an upgrade. Retry later, or run the command at {site}");
        }

        parts.Table.Edit(record, entry => entry.Names.Remove(site));
    }

    /// <summary>Tells each site that is up and does not know yet. The others are told in the background.</summary>
    public async Task TellAsync(ReplicantRecord record)
    {
        var subject = record.Key.ToString();
        using var turn = await _announcements.TakeAsync(record.Key, _context.Closing);
        if (parts.Table.Find(record) is not { } entry) return;
        var names = entry.Names.GetValueOrDefault(_context.Site, []);
        if (names.Length == 0 && !entry.IsEndUntold) return;
        var said = $"{record.CreatedBy} {string.Join('\n', names)}";
        var isAllTold = true;
        foreach (var site in record.LocalIds.Keys)
        {
            if (site == _context.Site || _told.Find($"{site} {subject}") == said) continue;
            if (await TrySendAsync(site, Names, record, names)) _told.Set($"{site} {subject}", said);
            else isAllTold = false;
        }

        if (isAllTold && entry.IsEndUntold) parts.Table.Edit(record, now => now.IsEndUntold &= now.Fields != entry.Fields);
    }

    /// <summary>Is called once a heartbeat.</summary>
    public void Tick()
    {
        if (parts.Table.Count > 0 && _sweep.IsCompleted && ++_ticks % (DifferencesSweepMs / Bounds.HeartbeatMs) == 0)
            _sweep = SweepAsync();
    }

    /// <inheritdoc/>
    protected override CallRoute[] Routes() =>
        [Names.HandledBy(HandleNames), Reset.HandledBy(HandleResetAsync), Again.HandledBy(HandleAgain)];

    /// <inheritdoc/>
    protected override AgentResponse? ResponseTo(Exception error, CallingSite caller) =>
        error is IOException ? AgentResponse.Text(409, Excerpts.Of(error.Message)) : null;

    private static AgentCall<DifferenceRequest, NoContent> Declare(string path, PeerFeature? feature = null, bool servesAnyPath = false) =>
        new(Endpoint, path)
        {
            ServesAnyPath = servesAnyPath,
            Request = new(
                static (writer, request) => OperationCodec.Write(writer, request.User).Id(request.CreatedBy).Texts(request.Names),
                static (ref reader) => OperationCodec.Read(ref reader) is { } user
                    ? new(user, reader.Id(), reader.Texts(Bounds.DifferenceNamesMax, 1024))
                    : null),
            Response = Codec.None,
            Right = static (caller, request) => caller.RequireWriter(request.User.Replicant.Service, status: 409),
            Discloses = static request => request.User.Replicant.Service,
            Limits = new(4 * Bounds.ResponseExcerptSizeMax, Bounds.SlowProbeTimeMaxMs),
            TimeoutCoversLink = true,
            OnlyIfUp = true,
            Feature = feature,
        };

    private ReplicantRecord SharedWith(string site, DifferenceRequest request) =>
        parts.Index.Find(request.User.Replicant) is { } record && record.CreatedBy == request.CreatedBy
        && parts.Groups.SitesOf(record.Group).Contains(site)
            ? record
            : throw new CommandException(409, $"{_context.Site} does not share {request.User.Replicant} with {site}");

    private CallReply<NoContent> HandleNames(string site, DifferenceRequest request)
    {
        var record = SharedWith(site, request);
        var names = request.Names;
        if (names.Length == 0) parts.Table.Edit(record, entry => entry.Names.Remove(site));
        else if (parts.Table.Count >= 2 * Bounds.DifferingReplicantsMax && parts.Table.Find(record) is null) return new AgentResponse(507);
        else if (!parts.Table.NamesAt(record, site).SequenceEqual(names)) parts.Table.Edit(record, entry => entry.Names[site] = names);
        return NoContent.Value;
    }

    private async Task<CallReply<NoContent>> HandleResetAsync(string site, DifferenceRequest request)
    {
        await ResetHereAsync(SharedWith(site, request), _context.Decode(request.User).SentBy(site), _context.Closing);
        return NoContent.Value;
    }

    private CallReply<NoContent> HandleAgain(string site, DifferenceRequest request)
    {
        NoteAsked(SharedWith(site, request), request.Names);
        return NoContent.Value;
    }

    private void NoteAsked(ReplicantRecord record, string[] names)
    {
        if (parts.Table.Find(record) is { HasOwn: true } or { IsEndUntold: true }) return;
        parts.Table.Edit(record, static entry => entry.IsEndUntold = true);
        _context.Events.Publish(new DataDamaged(
            $"{_context.Site} has lost its data, and with them its own fields of {record.Key}: {string.Join(", ", names)}. "
            + $"Common changes now overwrite them. Run {record.Key.Advice("repair")} at another site, then set them again with 'only'"));
    }

    // A site that has lost its data does not know which own fields it had, so it would never tell their end.
    private async Task ConfirmAsync(ReplicantRecord record, string site)
    {
        var subject = $"{site} {record.Key}";
        if (_context.Mesh.Sites.Named(site) is not { IsSelf: false } other || !other.Has(PeerFeature.NamesAgain)) return;
        if (_confirmed.Find(subject) == other.Incarnation) return;
        if (parts.Table.NamesAt(record, site) is not [_, ..] names) return;
        if (await TrySendAsync(site, Again, record, names)) _confirmed.Set(subject, other.Incarnation);
    }

    private async Task ResetHereAsync(ReplicantRecord record, DecodedOperation user, CancellationToken cancellation)
    {
        using (await parts.Turns.TakeAsync(record.Key, cancellation))
        {
            if (parts.Table.Find(record) is { HasOwn: true } && record.LocalIds.ContainsKey(_context.Site))
            {
                var read = await parts.Documents.ReadAsync(record, user);
                var fields = parts.FieldsOf(record, read.Document);
                if (!read.IsGone && await parts.WriteAsync(record, user, read, fields, own: false) is { } reason)
                    throw new CommandException(409, $"{record.Key} at {_context.Site} keeps its own fields: {reason}");
            }

            // A site that has lost its data knows of no difference, and the others may.
            parts.Table.Edit(record, static entry => entry.IsEndUntold = true);
            await parts.SaveAsync(record, []);
        }

        await TellAsync(record).OrCancelled(cancellation).IgnoringErrors();
    }

    private async Task SweepAsync()
    {
        await Scheduling.Yield();
        var orphans = new HashSet<DifferenceEntry>();
        foreach (var entry in parts.Table.All)
        {
            try
            {
                // A record may be away for a moment while it changes its group.
                if (parts.Index.Find(entry.Key) is not { } record || record.CreatedBy != entry.CreatedBy)
                {
                    var isAwaited = parts.Index.Handovers.Find(entry.Key) is not null || parts.Restored.Awaits(entry)
                        || parts.IsReleasedByFleet(entry.Key);
                    if (!isAwaited && orphans.Add(entry) && _orphans.Contains(entry)) parts.Table.Remove(entry);
                    continue;
                }

                foreach (var site in entry.Names.Keys)
                {
                    if (site != _context.Site && !parts.Groups.SitesOf(record.Group).Contains(site))
                        parts.Table.Edit(record, now => now.Names.Remove(site));
                    else await ConfirmAsync(record, site);
                }

                if ((entry.IsOverwritten || entry.Before.Length > 0) && record.LocalIds.ContainsKey(_context.Site))
                {
                    using var turn = await parts.Turns.TakeAsync(record.Key, _context.Closing);
                    var (now, user) = (parts.Table.Find(record), parts.Documents.AsOperator(record));
                    if (now is { IsOverwritten: true }) await keeper.SettleAsync(record, user, now.Fields);
                    else if (now is { Before.Length: > 0 } && (await parts.Documents.ReadAsync(record, user)).Document is { } replica)
                        await parts.SaveAsync(record, parts.FieldsOf(record, replica));
                }

                // What the other sites still know shows whether a backup's fields were reset since.
                if (!parts.Restored.Awaits(entry)) await TellAsync(record);
            }
            catch (Exception e) when (e is IOException or OperationCanceledException)
            {
                // The next sweep tries again.
            }
        }

        _orphans = orphans;
    }

    private async Task<bool> TrySendAsync(string site, AgentCall<DifferenceRequest, NoContent> call, ReplicantRecord record, string[] names)
    {
        var request = new DifferenceRequest(parts.Documents.AsOperator(record), record.CreatedBy, names);
        return (await _context.Agents.SendAsync(site, call.With(request), _context.Closing)).Outcome == CallOutcome.Succeeded;
    }
}
