using System.Text;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Differences;

/// <summary>Tells the other sites the names of this site's own fields, and ends differences. No value travels.</summary>
internal sealed class DifferenceCalls(DifferenceParts parts, OwnFieldKeeper keeper) : AgentService(LinkService, Bounds.GroupEntrySizeMax)
{
    /// <summary>How often a site looks for differences that it has still to tell, to settle or to forget.</summary>
    private const int DifferencesSweepMs = 5_000;

    /// <summary>After how long a site is told of differences again, in case it has lost its data.</summary>
    private const int DifferencesRetellMs = 300_000;

    public const string LinkService = "cheops.differences";

    private const string NamesPath = "/names";
    private const string ResetPath = "/reset";
    private const string AgainPath = "/again";

    private readonly ReplicationContext _context = parts.Context;
    private readonly AgentClient _client =
        parts.Context.ClientOf(LinkService, new(4 * Bounds.ResponseExcerptSizeMax, Bounds.SlowProbeTimeMaxMs));
    private readonly Turns<ReplicantKey> _announcements = new();

    // By replicant and site: the names that the site has got. Only who has the turn in _announcements reads an entry.
    private readonly ExpiringMap<string, string> _told =
        new(4 * Bounds.DifferingReplicantsMax, TimeSpan.FromMilliseconds(DifferencesRetellMs), parts.Context.Time);

    // By replicant and site: the data of that site, which have confirmed its names. Only the sweep uses it.
    private readonly ExpiringMap<string, string> _confirmed = new(4 * Bounds.DifferingReplicantsMax, TimeSpan.MaxValue, parts.Context.Time);

    private HashSet<DifferenceEntry> _orphans = [];
    private Task _sweep = Task.CompletedTask;
    private int _ticks;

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

        var response = await AskAsync(site, ResetPath, record, user, [], cancellation);
        if (response is not { Status: 200 })
        {
            throw new CommandException(
                response?.Status == 409 ? 409 : 503,
                response is { Body.IsEmpty: false, Status: 409 } ? Encoding.UTF8.GetString(response.Body.Span)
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
        var (names, isAllTold) = (entry.Names.GetValueOrDefault(_context.Site, []), true);
        if (names.Length == 0 && !entry.IsEndUntold) return;
        var said = $"{record.CreatedBy} {string.Join('\n', names)}";
        foreach (var site in record.LocalIds.Keys)
        {
            if (site == _context.Site || _told.Find($"{site} {subject}") == said) continue;
            if (await AskAsync(site, NamesPath, record, parts.Documents.AsOperator(record), names, _context.Closing) is { Status: 200 })
                _told.Set($"{site} {subject}", said);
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
    protected override async Task<AgentResponse> HandleAsync(AgentRequest request)
    {
        if (request.Body is not { } body || Read(body, out var createdBy, out var names) is not { } user) return new(400);
        if (_context.Mesh.WhyNotWriter(user.Replicant.Service, request.Site, [_context.Site]) is { } refusal)
            return AgentResponse.Text(409, refusal);
        if (parts.Index.Find(user.Replicant) is not { } record || record.CreatedBy != createdBy
            || !parts.Groups.SitesOf(record.Group).Contains(request.Site))
        {
            return AgentResponse.Text(409, $"{_context.Site} does not share {user.Replicant} with {request.Site}");
        }

        try
        {
            if (request.Target == ResetPath) await ResetHereAsync(record, user.SentBy(request.Site), _context.Closing);
            else if (request.Target == AgainPath) NoteAsked(record, names);
            else if (names.Length == 0) parts.Table.Edit(record, entry => entry.Names.Remove(request.Site));
            else if (parts.Table.Count >= 2 * Bounds.DifferingReplicantsMax && parts.Table.Find(record) is null) return new(507);
            else if (!parts.Table.NamesAt(record, request.Site).SequenceEqual(names))
                parts.Table.Edit(record, entry => entry.Names[request.Site] = names);
            return new(200);
        }
        catch (IOException e)
        {
            return AgentResponse.Text(409, Excerpts.Of(e.Message));
        }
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
        if (await AskAsync(site, AgainPath, record, parts.Documents.AsOperator(record), names, _context.Closing) is { Status: 200 })
            _confirmed.Set(subject, other.Incarnation);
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
                    var isAwaited = parts.Index.Handovers.Find(entry.Key) is not null || parts.Restored.Awaits(entry);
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

    // Null when the site does not answer.
    private async Task<Interception.BufferedResponse?> AskAsync(
        string site, string path, ReplicantRecord record, DecodedOperation user, string[] names, CancellationToken cancellation)
    {
        if (_context.Mesh.Sites.Named(site) is not { State: SiteState.Up }
            || _context.Mesh.WhyNotAmong(record.Key.Service, site, [_context.Site]) is not null)
        {
            return null;
        }

        try
        {
            var body = new EntryWriter().Bytes(new ProposedEntry(user).Encode().Span).Id(record.CreatedBy).Texts(names).Written;
            return await _client.PostInTimeAsync(site, path, body, _context.Time, cancellation);
        }
        catch (Exception e) when (e is IOException or TimeoutException)
        {
            return null;
        }
    }

    private DecodedOperation? Read(ReadOnlyMemory<byte> body, out OperationId createdBy, out string[] names)
    {
        var reader = new EntryReader(body);
        var entry = reader.Bytes(Bounds.GroupEntrySizeMax);
        (createdBy, names) = (reader.Id(), reader.Texts(Bounds.DifferenceNamesMax, 1024));
        return reader.IsWhole && GroupEntry.Decode(entry) is ProposedEntry proposed ? _context.Decode(proposed.Operation) : null;
    }
}
