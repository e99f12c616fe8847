using System.Collections.Immutable;
using Cheops.Agent.Calls;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.State;
using Cheops.Agent.Requests;
using Cheops.Proto;
using Cheops.Raft;
using Cheops.Store.Table;

namespace Cheops.Agent.Replication;

/// <summary>What replication is made from.</summary>
internal sealed record SiteReplicationParts
{
    public required string Site { get; init; }

    public required ProfileSet Profiles { get; init; }

    public required IMesh Mesh { get; init; }

    public required IReplicantTable Table { get; init; }

    public required Journal Journal { get; init; }

    public required Contents Contents { get; init; }

    public required IReplicaService Service { get; init; }

    public required Identity.CredentialSeal Seal { get; init; }

    /// <summary>The keys by which credentials are sealed for sites that are not heard now.</summary>
    public required Identity.SiteKeys SiteKeys { get; init; }

    /// <summary>The newest versions of groups' entries that other sites' agents read, as numbers.</summary>
    public Identity.SiteKeys SiteVersions { get; init; } = Identity.SiteKeys.InMemory();

    /// <summary>This site's own credentials for its services.</summary>
    public Identity.IServiceCredentials Credentials { get; init; } = Identity.NoServiceCredentials.Instance;

    /// <summary>Where the time is counted that other sites' agents have to answer.</summary>
    public required Transport.Deadlines Deadlines { get; init; }

    public required TimeProvider Time { get; init; }

    /// <summary>Where the ids of operations and replicants come from.</summary>
    public required Chance Chance { get; init; }

    /// <summary>Opens the groups that this site is a member of, given what makes their machines.</summary>
    public required Func<Func<GroupFounding, IGroupMachine>, ValueTask<IGroupHost>> OpenHost { get; init; }

    /// <summary>After how long a silence the other sites take over a site's share of what is divided; null for never.</summary>
    public TimeSpan? TakeOverAfter { get; init; }

    /// <summary>Sites that were removed from the mesh for good, whoever did it, and whose names nobody has: they are to count in no group.</summary>
    public Func<IEnumerable<string>> Gone { get; init; } = static () => [];

    /// <summary>Told what a person should know of.</summary>
    public required Action<string> Warn { get; init; }
}

/// <summary>Replication at this site, composed: it makes the parts, opens them, and closes them in order.</summary>
internal sealed partial class SiteReplication : IAsyncDisposable
{
    private readonly SiteReplicationParts _parts;
    private readonly GroupRunnerParts _shared;
    private readonly UserCalls _calls;
    private readonly ReplicaRequests _requests;
    private readonly CancellationTokenSource _closing = new();
    private readonly MoveQuestions _moveQuestions;
    private readonly Trials _trials;
    private readonly Looks _looks;
    private readonly Cures _cures;
    private readonly Repeats _repeats;
    private readonly OwnShares _ownShares;
    private readonly Housekeeping _housekeeping;

    private SiteReplication(SiteReplicationParts parts)
    {
        _parts = parts;
        Groups = new ReplicaGroups(parts.Site, parts.Mesh, parts.Table, parts.Warn);
        Index = new ResourceIndex(parts.Site, parts.Profiles, parts.Table, Groups.SitesOf);
        Search = new ReplicantSearch(parts.Site, parts.Profiles, parts.Table, Index);
        Ids = new IdTranslation(Index.Names);
        var lines = new ServiceLines(parts.Time, _closing.Token);
        _calls = new UserCalls(parts.Site, parts.Service, parts.Seal, parts.Credentials, lines, parts.Profiles, parts.Time);
        _requests = new ReplicaRequests(parts.Site, parts.Profiles, parts.Contents, Ids, parts.Chance) { Owners = new Owners(parts.Site, parts.Profiles, Index) };
        var endings = new Endings(parts.Site, parts.Profiles, Index, _calls, parts.Time, _closing.Token);
        Index.IsAwaitedHere = record => Groups.Find(record.Group)?.IsAwaitedHere(record.Key) ?? true;
        Index.IsChanging = record => Groups.Find(record.Group)?.Look(state => state.QueueOf(record.Key).Any(change => parts.Mesh.Sites.Any(one => (one.IsSelf || one.State == SiteState.Up) && change.StepAt(one.Name) is SiteStep.Pending or SiteStep.InDoubt))) == true;
        var recent = new RecentChanges(_requests);
        Rivals = new Rivals(recent, parts.Time, parts.Warn);
        _ownShares = new OwnShares(parts, Groups, Index, ReadShareAsync, DivideAsync, _closing.Token);
        _shared = new GroupRunnerParts
        {
            Endings = endings,
            Recent = recent,
            ShareMayChange = _ownShares.Note,
            EntriesReadAt = EntriesReadAt,
            Site = parts.Site,
            Groups = Groups,
            Index = Index,
            Notes = new GroupNotes(parts.Table),
            Execution = new Execution(parts.Site, _calls, _requests, new Doubt(_calls, _requests), parts.Journal, parts.Time, parts.Warn),
            Journal = parts.Journal,
            Contents = parts.Contents,
            Time = parts.Time,
            Lines = lines,
            EarlierRunOver = Task.Delay(TimeSpan.FromMilliseconds(Bounds.AbandonedTimeMaxMs), parts.Time, _closing.Token),
            Closing = _closing.Token,
            Warn = parts.Warn,
        };
        _moveQuestions = new MoveQuestions(parts.Site, parts.Mesh, Groups, Index, parts.Deadlines, _closing.Token);
        _trials = new Trials(parts.Site, parts.Profiles, parts.Mesh, Groups, _calls, _requests, new TakenNames(parts.Site, Index, _calls, _requests), parts.Deadlines, parts.Time, _closing.Token);
        var copying = new Copying(parts.Site, parts.Profiles, _calls, Ids);
        _looks = new Looks(parts.Site, parts.Profiles, parts.Mesh, Index, _calls, _requests, Ids, parts.Deadlines, parts.Time, _closing.Token);
        _repeats = new Repeats(parts.Site, parts.Profiles, parts.Mesh, recent, _trials, _looks, _calls, _requests, Ids, _closing.Token);
        Adoption = new Adoption(parts.Site, parts.Profiles, Index, parts.Contents, copying, _requests, _looks, _trials, parts.Time);
        Mover = new Mover(new MoverParts
        {
            Site = parts.Site,
            Mesh = parts.Mesh,
            Groups = Groups,
            Questions = _moveQuestions,
            Index = Index,
            Contents = parts.Contents,
            Copying = copying,
            Time = parts.Time,
            Chance = parts.Chance,
            Warn = parts.Warn,
            Closing = _closing.Token,
        });
        Remover = new SiteRemover(parts.Site, parts.Mesh, Groups, parts.Gone, parts.Time, parts.Warn, _closing.Token);
        Recovery = new TableRecovery(Index, Groups, parts.Time, _closing.Token);
        Replicants = new KnownReplicants(parts.Site, parts.Mesh, Groups, Index, Recovery, endings);
        Elsewhere = new Elsewhere(parts.Site, parts.Mesh, Groups, Index, Recovery, parts.Deadlines, parts.Time);
        _cures = new Cures(parts.Site, parts.Profiles, parts.Mesh, Groups, Index, recent, GiveAnewAsync, BringAsync, parts.Time, _closing.Token);
        Checks = new ReplicaChecks(parts.Site, this, parts.Time);
        var silent = new SilentSites(parts.Mesh, parts.Time);
        _housekeeping = new Housekeeping(parts, Groups, Index, Mover, Remover, endings, new WitnessSearch(parts.Mesh, _shared), _cures, new Samples(parts, Groups, Index, recent, Checks),
            silent, new ShareTakers(parts, Groups, Index, silent, DivideAsync, _closing.Token), _ownShares, _closing.Token);
    }

    /// <summary>The groups that this site is a member of.</summary>
    public ReplicaGroups Groups { get; }

    /// <summary>The replicants that this site knows.</summary>
    public ResourceIndex Index { get; }

    /// <summary>Whether replicas are what they should be.</summary>
    public ReplicaChecks Checks { get; }

    /// <summary>Cancelled when it is closed.</summary>
    public CancellationToken Closing => _closing.Token;

    /// <summary>Writers who overwrite each other.</summary>
    public Rivals Rivals { get; }

    /// <summary>Finds replicants by what a person calls them.</summary>
    public ReplicantSearch Search { get; }

    /// <summary>Translates ids that differ between sites.</summary>
    public IdTranslation Ids { get; }

    /// <summary>Moves replicants to other sets of sites.</summary>
    public Mover Mover { get; }

    /// <summary>Makes replicants of what was there before, and replicas anew.</summary>
    public Adoption Adoption { get; }

    /// <summary>Removes sites that will not come back.</summary>
    public SiteRemover Remover { get; }

    /// <summary>What is not known yet after the start.</summary>
    public TableRecovery Recovery { get; }

    /// <summary>What requests must know of replicants.</summary>
    public KnownReplicants Replicants { get; }

    /// <summary>Finds replicants of other sites.</summary>
    public Elsewhere Elsewhere { get; }

    /// <summary>What this site's agent offers others for replication.</summary>
    public ImmutableArray<IAgentService> Offered => [_parts.Contents, Elsewhere, _moveQuestions, _trials, _looks];

    /// <summary>The services that profiles name.</summary>
    public ImmutableArray<string> Services => _parts.Profiles.ServiceNames;

    /// <summary>What is known of the sites.</summary>
    public ImmutableArray<SiteStatus> Sites => _parts.Mesh.Sites;

    /// <summary>The members of this site's groups.</summary>
    public IEnumerable<string> Partners => Groups.All.SelectMany(runner => runner.Founding.Voters);

    /// <summary>Opens replication: what was committed is applied again, and what was under way goes on.</summary>
    public static async Task<SiteReplication> OpenAsync(SiteReplicationParts parts)
    {
        var replication = new SiteReplication(parts);
        replication.Index.Names.NoteCommonPaths();
        await replication.Groups.OpenAsync(parts.OpenHost, replication._shared);
        replication.Recovery.Begin();
        replication._housekeeping.Begin();
        return replication;
    }

    /// <summary>What carries out requests that are replicated.</summary>
    /// <param name="oneSite">Carries out requests at one site.</param>
    public ReplicatedRequests RequestsWith(ICollaboration oneSite) =>
        new(_parts, Groups, Index, Ids, _moveQuestions, _trials, _looks, Adoption, _cures, _repeats, Rivals, _calls, _requests, oneSite, _closing.Token) { OwnShares = _ownShares };

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        try
        {
            await Groups.CheckpointAsync();
        }
        catch (IOException e)
        {
            _parts.Warn($"replication: {e.Message}; the next start applies the log's entries again");
        }

        _closing.Cancel();
        await _housekeeping.Ended;
        await Groups.DisposeAsync();
        await _parts.Table.DisposeAsync();
        _closing.Dispose();
    }
}
