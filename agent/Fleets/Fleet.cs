using System.Text;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Support;
using Cheops.Store;

namespace Cheops.Agent.Fleets;

/// <summary>
/// One fleet at this site: its head, and the parts that act on it. Every member has one for each head, if only to pass that on.
/// </summary>
internal sealed class Fleet
{
    /// <summary>How long a site keeps a new head to itself while it fetches the editions.</summary>
    private const int AnnounceWaitMs = 5_000;

    private readonly FleetParts _parts;
    private readonly SmallFiles _files;
    private readonly Turns<Fleet> _turns = new();
    private readonly Lock _gate = new();
    private readonly Chore _fetch;
    private readonly Func<bool> _hasHeardNeighbours;
    private volatile Head _head;
    private volatile Author? _author;
    private volatile Author? _ended;
    private long _offeredAt;
    private int _hasToldForgotten;

    /// <summary>Reads what this site has stored of a fleet.</summary>
    public Fleet(FleetParts parts, Head head, Func<bool> hasHeardNeighbours)
    {
        (_parts, _head, _hasHeardNeighbours, _offeredAt) = (parts, head, hasHeardNeighbours, parts.Time.GetTimestamp());
        _files = parts.Files(FileOf(head.Name) + ".d");
        (Editions, Transfer, Holdings) = (new(_files) { Damaged = NoteDamage }, new(parts, this), new(parts, this, _files));
        (SiteEdition, Ending, History) = (new(parts, this), new(parts, this, _files), new(parts, this, _files));
        (Follower, Reporter, LostWrites) = (new(parts, this, _files), new(parts, this, _files), new(parts, this, _files));
        _fetch = new(parts, $"fetching the fleet {head.Name}", FetchAsync);
    }

    public string Name => _head.Name;

    public Head Head => _head;

    /// <summary>Null unless this site is the author.</summary>
    public Author? Author => _author;

    public EditionStore Editions { get; }

    public EditionTransfer Transfer { get; }

    public Holdings Holdings { get; }

    public SiteEdition SiteEdition { get; }

    public FleetEnding Ending { get; }

    public EditionHistory History { get; }

    public Follower Follower { get; }

    public Reporter Reporter { get; }

    public LostWrites LostWrites { get; }

    /// <summary>Whether this site's disk was lost or has gone back, so that its service may have resources without holdings.</summary>
    public bool MayHaveForgotten { get; set; }

    /// <summary>Whether this site knows what its neighbours know, and has some.</summary>
    public bool HasHeardNeighbours => _hasHeardNeighbours();

    /// <summary>Whether neighbours that hear of the head now would ask for editions in vain.</summary>
    public bool IsFetching => !_fetch.IsIdle && _author is null && !_parts.HasPassed(_offeredAt, AnnounceWaitMs);

    /// <summary>Whether a stolen or suspended site has signed the head. No site begins an edition by such a head.</summary>
    public bool IsStolen => _parts.Trust.Distrust is { IsEmpty: false } distrust && distrust.Has(_head.Statement?.Signer ?? "");

    /// <summary>Whether the time has passed in which an admin takes the fleets of a stolen site.</summary>
    public bool IsTakeOverdue { get; set; }

    public string RepairCommand => $"'cheops replicants repair --site {_parts.Site}'";

    /// <summary>Whether its holdings count: a site that has stopped matching has them as its own.</summary>
    public bool HoldsPaths => _author is not null || Follower.Progress.State != FollowState.NotHeard;

    /// <summary>Whether this site has resources of it and takes no edition of its author, as after a removal or a restriction.</summary>
    public bool IsCutOff => _head.Author != _parts.Site
        && !(_parts.Trust.IsAdmin(_head.Author) && _parts.Trust.MayWrite(_head.Author, _head.Service))
        && Holdings.All.Any(static held => held.Exists);

    /// <summary>Whether somebody has the turn, so that the holdings may lag behind the index.</summary>
    public bool IsBusy => _turns.IsTaken(this);

    public string WhyNoAuthor => _head.IsDeleted ? $"the fleet {Name} is deleted" : _head.Author == _parts.Site
        ? $"{_parts.Site} is no longer the author of the fleet {Name}, since its disk lacks an edition that it has signed: "
            + $"run 'cheops fleets take {Name}'"
        : $"{_head.Author}, the author of the fleet {Name}, is down or does not respond. If that site is lost, "
            + $"run 'cheops fleets take {Name}' at an admin site";

    /// <summary>Completes when no background work runs, once the agent closes.</summary>
    public Task Ended => Task.WhenAll(
        _fetch.Ended, Follower.Chore.Ended, Reporter.Chore.Ended, History.Chore.Ended, _author?.Chore.Ended ?? Task.CompletedTask);

    private bool HasLostAuthor => _author is null && _head.Author == _parts.Site && !_head.IsDeleted;

    /// <summary>The name of a fleet's file among the heads. A file's name has no dot.</summary>
    public static string FileOf(string name) => Convert.ToHexStringLower(Encoding.ASCII.GetBytes(name));

    /// <summary>Goes on as the author, if this site has been that, and as a follower.</summary>
    public void Start()
    {
        if (AuthorState.Read(_files.Read(Author.FileName)) is { } state && Editions.Outline(state.Head.Newest.Root) is { } newest)
        {
            _author = new(_parts, this, _files, state, newest);
            Offer(_head, _parts.Site);
            Offer(state.Head, _parts.Site);
        }

        if (HasLostAuthor) MayHaveForgotten = true;
        Follower.Start();
        Review();
    }

    public bool Matches(string site) => _head.Matches(_parts.Labels.Of(site));

    /// <summary>Whether this site applies the editions. One that merely lacks the service does, and reports that as a failure.</summary>
    public bool IsFollowedHere => Matches(_parts.Site) && !_parts.Links.Lacks(_parts.Site, _head.Service);

    public bool MayHaveContents(string site) => _parts.Trust.IsAdmin(site)
        || (site == _parts.Site ? Matches(site) || _author is not null : Matches(site) && !_parts.Labels.AreVoid(site));

    /// <summary>Waits until nothing else changes the fleet's resources or files.</summary>
    public Task<Turn> TakeTurnAsync() => _turns.TakeAsync(this, _parts.Closing);

    /// <summary>Takes a head whose signer counts, if it is higher than the one here.</summary>
    /// <exception cref="IOException">It cannot be stored.</exception>
    public void Offer(Head head, string teller)
    {
        lock (_gate)
        {
            if (_author is { } author && author.IsEndedBy(head))
            {
                (_ended, _author) = (author, null);
                TellOfSuccessor(author.Head, head);
            }
            else if (_head.Statement is not null && !head.Supersedes(_head))
            {
                return;
            }

            if (_head.Statement is null || head.Supersedes(_head))
            {
                _parts.Files("").Write(FileOf(Name), head.Statement!.Written);
                (_head, _offeredAt, Transfer.Source) = (head, _parts.Time.GetTimestamp(), teller);
            }

            if (HasLostAuthor) MayHaveForgotten = true;
        }

        Review();
    }

    /// <summary>Looks anew at what is to be done, after a change of the head, the labels or the members.</summary>
    public void Review()
    {
        _fetch.Request();
        Follower.Chore.Request();
        _author?.Chore.Request();
    }

    /// <summary>Tries again what has failed for want of a neighbour.</summary>
    public void NoteNewNeighbour()
    {
        if (!_fetch.IsIdle) _fetch.Request();
        if (!Reporter.Chore.IsIdle) Reporter.Chore.Request();
    }

    public void Tick()
    {
        if (MayHaveForgotten && MayHaveContents(_parts.Site) && Interlocked.Exchange(ref _hasToldForgotten, 1) == 0) TellForgotten();
        _fetch.Tick();
        History.Chore.Tick();
        _author?.Chore.Tick();
        Follower.Tick();
        Reporter.Tick();
    }

    /// <summary>
    /// Makes this site the author of a new epoch. The caller has the fleet's turn, and the head's newest edition is here.
    /// </summary>
    public Author Lead(Head unsigned)
    {
        EndAuthor();
        Author.Clear(_files);
        var author = _author = new(_parts, this, _files, new(unsigned, []), Editions.Find(unsigned.Newest.Root)!);
        try
        {
            author.Publish(unsigned);
        }
        catch (IOException)
        {
            _author = null;
            throw;
        }

        // A higher head may have come just before.
        Offer(_head, _parts.Site);
        Follower.NoteAuthored(unsigned.Newest);
        return author;
    }

    private void TellOfSuccessor(Head own, Head head)
    {
        if (!own.IsDeleted)
            _parts.Warn(head.Author == _parts.Site ? WhyNoAuthor : $"{head.Author} has taken over as the author of the fleet {Name}");
        if (head.Epoch == own.Epoch) return;
        if (head.Generation < own.Generation)
        {
            _parts.RaiseIncident(
                $"{head.Author} has taken the fleet {Name} without having heard of its deletion. So that fleet is back, and any new fleet "
                + $"of the name is lost. See 'cheops fleets {Name}'");
        }
        else if (head.Generation == own.Generation && !own.IsDeleted
            && (own.Selector != head.Selector || !own.Settings.Says(head.Settings)))
        {
            _parts.RaiseIncident(
                $"{head.Author} has taken the fleet {Name} without its latest labels, settings or pins. "
                + $"Compare 'cheops fleets {Name}' with what you had set");
        }
    }

    // The draft may have acknowledged writes that no edition has.
    private void EndAuthor()
    {
        if (_ended is not { } ended) return;
        if (!ended.Head.IsDeleted && ended.Head.Generation == _head.Generation) LostWrites.Remember(Editions.Put(ended.Snapshot()));
        Follower.MarkAllStale();
        Author.Clear(_files);
        _ended = null;
    }

    // A deletion names only an id, so nothing tells such a resource from one of the site's own.
    private void TellForgotten() => _parts.RaiseIncident(
        $"{_parts.Site} may have resources of the fleet {Name} without a record, since its data were lost or put back. Those that the "
        + "fleet has deleted or lost meanwhile stay here. Delete any that the service has and the fleet lacks");

    private void NoteDamage()
    {
        _parts.Warn($"a file of the fleet {Name} is damaged on the disk, and will be fetched again");
        SiteEdition.Invalidate();
        _fetch.Request();
    }

    private async Task<WorkResult> FetchAsync()
    {
        if (_ended is not null)
        {
            using (await TakeTurnAsync()) EndAuthor();
        }

        var head = _head;
        var isWhole = true;
        foreach (var edition in MayHaveContents(_parts.Site) ? WantedOf(head) : [])
        {
            var isThere = Editions.Find(edition.Root) is not null;
            isWhole &= await Transfer.FetchAsync(edition.Root);
            if (isThere) continue;
            Follower.Chore.Request();
            Follower.Chore.Tick();
        }

        using (await TakeTurnAsync())
        {
            if (head != _head || _ended is not null) return WorkResult.Poll;
            if (_parts.Trust.IsAdmin(_parts.Site) && !Ending.IsDue && !head.IsDeleted && Editions.Find(head.Newest.Root) is { } newest)
                LostWrites.Compare(head.Newest.Root, newest);
            if (isWhole) DropUnneeded(head);
        }

        if (isWhole && _parts.Trust.IsAdmin(_parts.Site) && !_parts.Links.IsEarlier(head.Author)) History.Chore.Request();
        return isWhole ? WorkResult.Done : WorkResult.Retry;
    }

    // The one that this site may begin comes first.
    private List<EditionName> WantedOf(Head head) =>
        [.. new[] { head.EditionFor(_parts.Site, _parts.Labels.Of(_parts.Site)), head.Newest, head.Stable }.Distinct()];

    // A site that has stopped matching keeps the contents of its holdings. Its service has them anyway, and they identify its resources.
    private void DropUnneeded(Head head)
    {
        ObjectHash[] editions = MayHaveContents(_parts.Site) ? [head.Newest.Root, head.Stable.Root, Follower.Progress.Edition.Root] : [];
        var entries = LostWrites.All.Select(static lost => lost.Entry).Concat(_author?.Snapshot().Entries ?? [])
            .Concat(Holdings.All.Select(static held => held.Entry));
        Editions.KeepOnly([.. editions, .. LostWrites.Seen], entries.Select(static entry => entry.Content).Concat(SiteEdition.Contents));
    }
}
