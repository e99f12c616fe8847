using Cheops.Agent.Fleets.State;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Fleets;

/// <summary>
/// Asks a neighbour whose digest is unknown here for the heads and labels that this site lacks, and responds to the same.
/// </summary>
internal sealed class NewsExchange
{
    /// <summary>How many of its own former digests a site remembers. A neighbour with one of them is behind.</summary>
    private const int PastMax = 64;

    /// <summary>How long a site leaves a neighbour alone that has not responded.</summary>
    private const int SilentPauseMs = 5_000;

    /// <summary>How often a site looks again at what it has refused. Its clock may have been wrong.</summary>
    private const int RefusedPauseMs = 600_000;

    /// <summary>Most admin sites that are asked at a time, of those with a standing link and of those without one.</summary>
    private const int AdminsAskedMax = 8;

    private const int LabelsSizeMax = 256 * 1024;

    private readonly FleetParts _parts;
    private readonly FleetSite _site;
    private readonly Lock _gate = new();
    private readonly Queue<long> _past = new();
    private readonly Dictionary<string, Asked> _asked = new(StringComparer.Ordinal);
    private Distrust _distrust = Distrust.None;

    public NewsExchange(FleetParts parts, FleetSite site)
    {
        (_parts, _site) = (parts, site);
        Chore = new(parts, "asking for news of fleets", async () =>
        {
            await AskAllAsync(int.MaxValue);
            return WorkResult.Done;
        });
    }

    public enum Outcome
    {
        NoResponse,

        /// <summary>Some of what the site has told does not count here now.</summary>
        Refused,
        Accepted,
    }

    /// <summary>A neighbour's digest and this site's trust before a question, and when and how that has ended.</summary>
    private sealed record Asked(long Digest, long Trust, Outcome Outcome, long At);

    public Chore Chore { get; }

    /// <summary>Whether a neighbour can know the news, and none has any.</summary>
    public bool IsCurrent => _parts.Links.Neighbours is [{ IsSick: false }, ..] neighbours && !neighbours.Any(HasNews);

    public void Tick(IReadOnlyList<Neighbour> neighbours)
    {
        lock (_gate)
        {
            // What this site had passed over as outdated may now be the newest that counts.
            if (_parts.Trust.Distrust is var distrust && distrust != _distrust)
            {
                _distrust = distrust;
                _past.Clear();
                _asked.Clear();
            }

            if (_site.Digest is var digest && !_past.Contains(digest)) _past.Enqueue(digest);
            if (_past.Count > PastMax) _past.Dequeue();
        }

        if (Chore.IsIdle && neighbours.Any(HasNews)) Chore.Request();
        Chore.Tick();
    }

    /// <summary>Asks the neighbours that may have news, one after the other, since the first may have told it all.</summary>
    public async Task AskAllAsync(int countMax)
    {
        foreach (var neighbour in _parts.Links.Neighbours.Where(HasNews).Take(countMax))
        {
            _parts.Closing.ThrowIfCancellationRequested();

            // The signer of what is refused may become known before the question has ended.
            var trust = _parts.Trust.Version;
            var outcome = await AskAsync(neighbour.Name);
            lock (_gate) _asked[neighbour.Name] = new(neighbour.Digest, trust, outcome, _parts.Time.GetTimestamp());
        }
    }

    /// <summary>Asks other admin sites, with or without a standing link.</summary>
    public Task AskAdminsAsync()
    {
        var linked = _parts.Links.Neighbours.Select(static one => one.Name).ToHashSet();
        var admins = _parts.Trust.Members.Where(site => site != _parts.Site && _parts.Trust.IsAdmin(site));
        return Task.WhenAll(admins.GroupBy(linked.Contains).SelectMany(static some => some.Take(AdminsAskedMax)).Select(AskAsync));
    }

    /// <summary>Learns all that a site knows.</summary>
    public async Task<Outcome> AskAsync(string site)
    {
        var known =
            Numbers.Write(new EntryWriter().Number(_parts.Labels.Digest), [.. _site.All.Select(static one => one.Head.Statement!.Digest)]);
        if (await _parts.Links.CallAsync(site, FleetCall.News, known.Written) is not { } response) return Outcome.NoResponse;

        var reader = new EntryReader(response);
        var (heads, theirs) = (Statement.ReadAll(ref reader, StatementKind.Head), Numbers.Read(ref reader, LabelBook.Parts));
        var stolen = reader.IsWhole ? [] : reader.Texts(Bounds.DeedsMax, 32);
        var (own, parts) = (theirs.IsEmpty ? [] : _parts.Labels.DigestsOfParts(), 0L);
        for (var part = 0; part < theirs.Length; part++) parts |= theirs[part] != own[part] && theirs[part] != 0 ? 1L << part : 0;

        // A head must not meet outdated labels: they say which wave a site is in.
        var outcome = await AskForLabelsAsync(site, parts);
        if (outcome == Outcome.NoResponse) return outcome;

        // Nor may it come before the news of a theft: this site would pass the edition on to the stolen site.
        if (!stolen.All(_parts.Trust.HasHeardOfTheft)) return Outcome.NoResponse;
        foreach (var head in heads)
        {
            if (!_site.Offer(Head.Read(head), site)) outcome = Outcome.Refused;
        }

        return outcome;
    }

    /// <summary>Responds to <see cref="FleetCall.News"/>. A lower head is told too, since it may stop a restored author.</summary>
    public ReadOnlyMemory<byte> Serve(ref EntryReader request)
    {
        var (labels, known) = (request.Number(), Numbers.Read(ref request, FleetSite.FleetsMax));
        var heads = _site.All.Select(static fleet => fleet.Head.Statement!).Where(head => !known.Contains(head.Digest));
        var parts = labels == _parts.Labels.Digest ? [] : _parts.Labels.DigestsOfParts();
        var response = Numbers.Write(Statement.WriteAll(new EntryWriter(), [.. heads]), parts);
        return (_parts.Trust.LatestStolen is [_, ..] stolen ? response.Texts(stolen) : response).Written;
    }

    /// <summary>Responds to <see cref="FleetCall.Labels"/> with the parts that are told whole, and their statements.</summary>
    public ReadOnlyMemory<byte> ServeLabels(ref EntryReader request)
    {
        var (parts, known) = (request.Number(), Numbers.Read(ref request, LabelBook.NamesMax).ToHashSet());
        var (told, size, statements) = (0L, 0, new List<Statement>());
        foreach (var part in _parts.Labels.In(parts).GroupBy(LabelBook.PartOf).OrderBy(static part => part.Key))
        {
            if (size >= LabelsSizeMax) return Statement.WriteAll(new EntryWriter().Number(told), statements).Written;
            var lacking = part.Where(one => !known.Contains(one.Digest)).ToList();
            statements.AddRange(lacking);
            (told, size) = (told | (1L << part.Key), size + lacking.Sum(static one => one.Written.Length));
        }

        return Statement.WriteAll(new EntryWriter().Number(parts), statements).Written;
    }

    private async Task<Outcome> AskForLabelsAsync(string site, long parts)
    {
        var outcome = Outcome.Accepted;
        while (parts != 0)
        {
            var request = Numbers.Write(new EntryWriter().Number(parts), [.. _parts.Labels.In(parts).Select(static one => one.Digest)]);
            if (await _parts.Links.CallAsync(site, FleetCall.Labels, request.Written) is not { } response) return Outcome.NoResponse;
            var reader = new EntryReader(response);
            var told = reader.Number() & parts;
            if (!_parts.Labels.Learn(Statement.ReadAll(ref reader, StatementKind.Labels))) outcome = Outcome.Refused;
            if (told == 0) return Outcome.NoResponse;
            parts &= ~told;
        }

        return outcome;
    }

    private bool HasNews(Neighbour neighbour)
    {
        if (neighbour.Digest == 0 || neighbour.Digest == _site.Digest) return false;
        lock (_gate)
        {
            return !_past.Contains(neighbour.Digest) && _asked.GetValueOrDefault(neighbour.Name) switch
            {
                null => true,
                { Outcome: Outcome.NoResponse, At: var at } => _parts.HasPassed(at, SilentPauseMs),
                { Outcome: Outcome.Refused } asked when asked.Trust != _parts.Trust.Version || _parts.HasPassed(asked.At, RefusedPauseMs) =>
                    true,
                var asked => asked.Digest != neighbour.Digest,
            };
        }
    }
}
