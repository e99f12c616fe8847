using System.Collections.Immutable;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Support;

namespace Cheops.Agent.Fleets;

/// <summary>All fleets at one site.</summary>
/// <remarks>
/// An admin signs labels again whose signer is no member any more, since a newcomer could not check them. For the same reason, an admin
/// accepts the head of a removed author from another admin. No site founds a fleet whose name such a head has. A site stores its own labels
/// before it acts on them. It stores those of other sites within 5 s, since a neighbour can tell them again. A site tells a new head only
/// once it has the editions, or after 5 s, so its neighbours seldom ask in vain.
/// </remarks>
internal sealed class FleetSite
{
    public const int FleetsMax = 256;

    /// <summary>Most neighbours that a first write asks whether the name is taken.</summary>
    private const int AskedBeforeFoundingMax = 3;

    /// <summary>For how long at least an agent that has lost data takes each fleet that it hears of for one that it may have had.</summary>
    private const int RelearnMs = 600_000;

    /// <summary>
    /// How long the labels of a stolen site wait for the statements that replace them. Without labels, a site leaves its fleets, and a
    /// wave passes without it.
    /// </summary>
    private const int VoidLabelsMs = 30_000;

    private readonly FleetParts _parts;
    private readonly long _startedAt;
    private readonly Lock _gate = new();
    private readonly Chore _labels;
    private readonly NewsDetour _detour;

    // The unknown fleets of which a site has told a head that no member has signed.
    private volatile ImmutableHashSet<string> _unproven = [];
    private volatile ImmutableSortedDictionary<string, Fleet> _fleets =
        ImmutableSortedDictionary.Create<string, Fleet>(StringComparer.Ordinal);
    private (long Labels, long Trust) _reviewed;
    private HashSet<(string Name, bool IsSick)> _neighbours = [];
    private Distrust _distrust = Distrust.None;
    private long? _distrustSince;
    private long _announced;
    private volatile bool _isRelearning;
    private bool _wasSick;

    public FleetSite(FleetParts parts)
    {
        (_parts, News, _detour) = (parts, new(parts, this), new(parts, this));
        (_startedAt, _isRelearning) = (parts.Time.GetTimestamp(), parts.HasBegunEmpty || parts.IsCopy);
        _labels = new(parts, "storing labels", () =>
        {
            parts.Labels.Tidy();
            return Task.FromResult(WorkResult.Done);
        });
    }

    public FleetParts Parts => _parts;

    public NewsExchange News { get; }

    /// <summary>The fleets, by their names. A deleted one keeps its head for the sites that were down.</summary>
    public IEnumerable<Fleet> All => _fleets.Values;

    public IEnumerable<Fleet> Living => All.Where(static fleet => !fleet.Head.IsDeleted);

    public bool Any => !_fleets.IsEmpty;

    /// <summary>The digest of all heads and labels; 0 for none.</summary>
    public long Digest =>
        _fleets.Values.Aggregate(_parts.Labels.Digest, static (sum, fleet) => unchecked(sum + fleet.Head.Statement!.Digest));

    /// <summary>Completes when no background work runs, once the agent closes.</summary>
    public Task Ended => Task.WhenAll([News.Chore.Ended, _detour.Ended, _labels.Ended, .. All.Select(static fleet => fleet.Ended)]);

    /// <summary>The fleet of a name, also one that is deleted.</summary>
    public Fleet? Find(string name) => _fleets.GetValueOrDefault(name);

    public Fleet? FindLiving(string name) => Find(name) is { Head.IsDeleted: false } fleet ? fleet : null;

    /// <summary>Reads the stored fleets. One whose head is damaged comes back with a neighbour's.</summary>
    /// <exception cref="IOException">The files cannot be read.</exception>
    public void Start()
    {
        var files = _parts.Files("");
        foreach (var file in files.Names.Order(StringComparer.Ordinal))
        {
            if (Head.Read(Statement.Read(StatementKind.Head, files.Read(file))) is { } head)
                Add(NewFleet(head, _parts.IsCopy)).Start();
        }
    }

    /// <summary>Starts the work that is due. It is called once a heartbeat.</summary>
    public void Tick()
    {
        var neighbours = _parts.Links.Neighbours;
        RetryAfterSickness();
        News.Tick(neighbours);
        _detour.Tick(neighbours);
        if (_isRelearning && _parts.HasPassed(_startedAt, RelearnMs) && News.IsCurrent) _isRelearning = false;
        EndWhatIsStolen();
        if (_parts.Labels.IsUntidy && _labels.IsIdle) _labels.Request();
        _labels.Tick();
        if (!_fleets.IsEmpty) TickFleets(neighbours);
        if (Digest is var digest && digest != _announced && !All.Any(static fleet => fleet.IsFetching))
            _parts.Links.Announce(_announced = digest);
    }

    /// <summary>Takes a head that another site has told. False when it does not count here now.</summary>
    /// <exception cref="IOException">It cannot be stored.</exception>
    public bool Offer(Head? head, string teller)
    {
        if (head is null) return true;

        if (!Counts(head, teller))
        {
            if (Find(head.Name) is { } known) return !head.Supersedes(known.Head);
            lock (_gate)
            {
                if (_parts.Trust.NameOf(head.Statement!.Signer) is null && _unproven.Count < FleetsMax)
                    _unproven = _unproven.Add(head.Name);
            }

            return false;
        }

        Fleet? fleet;
        lock (_gate)
        {
            if ((fleet = Find(head.Name)) is null)
            {
                if (_fleets.Count >= FleetsMax) return false;
                _parts.Files("").Write(Fleet.FileOf(head.Name), head.Statement!.Written);
                Add(fleet = NewFleet(head, _isRelearning)).Start();
                fleet.Transfer.Source = teller;
            }
        }

        fleet.Offer(head, teller);
        fleet.Tick();
        return true;
    }

    /// <summary>The fleet of a name, if this site or a neighbour knows one. A site that has just come may lack the news.</summary>
    public async Task<Fleet?> FindAnywhereAsync(string name)
    {
        if (FindLiving(name) is null) await News.AskAllAsync(AskedBeforeFoundingMax);
        if (IsUnproven(name) && _parts.Trust.IsAdmin(_parts.Site)) await News.AskAdminsAsync();
        return FindLiving(name);
    }

    /// <summary>Whether other sites have a fleet of a name whose author was removed, and no admin site has confirmed it.</summary>
    public bool IsUnproven(string name) => Find(name) is null && _unproven.Contains(name);

    /// <summary>The fleet of a name, also a deleted one. If there is none, this site becomes the author of a new one.</summary>
    /// <exception cref="FleetException">There are too many fleets.</exception>
    public Fleet Found(string name, string service, Selector selector)
    {
        lock (_gate)
        {
            if (Find(name) is { } known) return known;
            RequireRoom();
            var head = FirstHead(name, service, selector, null);
            return Add(Lead(NewFleet(head, _isRelearning), head));
        }
    }

    /// <summary>The fleet of a name. If there is none, or it is deleted, this site becomes the author of a new one.</summary>
    /// <exception cref="FleetException">There are too many fleets, or the deletion is not complete here.</exception>
    public async Task<Fleet> FoundAsync(string name, string service, Selector selector)
    {
        await RequireRoomAsync(name);
        var fleet = Found(name, service, selector);
        if (!fleet.Head.IsDeleted) return fleet;
        using var turn = await fleet.TakeTurnAsync();
        return !fleet.Head.IsDeleted ? fleet
            : fleet.Ending.IsDue ? throw new FleetException(503, $"the fleet {name} has just been deleted. Retry in a moment")
            : Lead(fleet, FirstHead(name, service, selector, fleet.Head));
    }

    /// <exception cref="FleetException">This site cannot found a fleet of a name now.</exception>
    public async Task RequireRoomAsync(string name)
    {
        if (Find(name) is not { } known) RequireRoom();
        else await known.Ending.RequireCompleteAsync();
    }

    private void RequireRoom()
    {
        if (_fleets.Count >= FleetsMax)
            throw new FleetException(
                422, $"a mesh has at most {FleetsMax} names of fleets: use an existing fleet, or a deleted one's name");
    }

    private Head FirstHead(string name, string service, Selector selector, Head? deleted) => new()
    {
        Name = name,
        Service = service,
        Labels = selector.Required,
        Selector = selector,
        Author = _parts.Site,
        Epoch = new((deleted?.Epoch.Count ?? 0) + 1, -((_parts.NowUnixMs << 16) | (_parts.Random() & 0xFFFF))),
        Settings = FleetSettings.OfNewFleet,
        End = deleted?.End,
    };

    private Fleet Lead(Fleet fleet, Head first)
    {
        fleet.Lead(first);
        _parts.Tell($"this site is the author of the new fleet {first.Name}, for the sites with {first.Selector}");
        return fleet;
    }

    // An admin that was invited after the author's removal cannot check its signature, and must be able to take the fleet.
    // Another admin's word counts for it, since that one could sign the same.
    private bool Counts(Head head, string teller)
    {
        var (trust, statement) = (_parts.Trust, head.Statement!);
        if (trust.Distrust.Has(statement.Signer)) return false;
        var isOfRemoved = trust.NameOf(statement.Signer) is null;
        var guarantor = isOfRemoved && trust.IsAdmin(_parts.Site) ? teller : trust.SignerOf(statement) == head.Author ? head.Author : null;

        // A thief must not use up the epochs.
        return guarantor is not null && trust.IsAdmin(guarantor) && trust.MayWrite(guarantor, head.Service)
            && head.Epoch.Count <= _parts.NowUnixMs / 1000;
    }

    // The pauses of what has failed may have grown to minutes.
    private void RetryAfterSickness()
    {
        var isOver = _wasSick;
        _wasSick = _parts.Links.IsSick;
        if (!isOver || _wasSick) return;
        News.Chore.Request();
        foreach (var fleet in All)
        {
            fleet.Review();
            fleet.NoteNewNeighbour();
        }
    }

    private void EndWhatIsStolen()
    {
        if (_parts.Trust.Distrust is var distrust && distrust != _distrust)
            (_distrust, _distrustSince) = (distrust, _parts.Time.GetTimestamp());
        if (_distrustSince is not { } since || !_parts.HasPassed(since, VoidLabelsMs) || !News.IsCurrent) return;
        _distrustSince = null;
        foreach (var fleet in Living.Where(static one => one.IsStolen))
        {
            var trouble = $"no admin has taken the fleet {fleet.Name} from the stolen {fleet.Head.Author}";
            if (_parts.Trust.IsAdmin(_parts.Site)) _parts.RaiseIncident($"{trouble}. Run 'cheops fleets take {fleet.Name}'");
            else _parts.Warn($"{trouble}, so its resources here are this site's own now");
            fleet.IsTakeOverdue = true;
            fleet.Review();
        }

        if (_parts.Labels.DropVoid() is [_, ..] sites)
            _parts.Warn($"the labels of {string.Join(", ", sites)} are dropped, since only a stolen or suspended site has signed them");
    }

    private Fleet NewFleet(Head head, bool mayHaveForgotten) =>
        new(_parts, head, () => News.IsCurrent) { MayHaveForgotten = mayHaveForgotten };

    private Fleet Add(Fleet fleet)
    {
        _fleets = _fleets.Add(fleet.Name, fleet);
        return fleet;
    }

    private void TickFleets(IReadOnlyList<Neighbour> neighbours)
    {
        var now = (_parts.Labels.Digest, _parts.Trust.Version);

        // A neighbour that falls sick or recovers changes the ways, as a new one does.
        var (isChanged, hasNewNeighbour) = (now != _reviewed, neighbours.Any(one => !_neighbours.Contains((one.Name, one.IsSick))));
        _reviewed = now;
        if (hasNewNeighbour || neighbours.Count != _neighbours.Count)
            _neighbours = [.. neighbours.Select(static one => (one.Name, one.IsSick))];
        foreach (var fleet in All)
        {
            if (isChanged) fleet.Review();
            if (hasNewNeighbour) fleet.NoteNewNeighbour();
            fleet.Tick();
        }
    }
}
