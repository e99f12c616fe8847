using System.Security.Cryptography;
using System.Text;
using Cheops.Agent.Fleets;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Membership.State;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Store;

namespace Cheops.Tests.Unit.Fleets;

/// <summary>One site of a <see cref="FleetWorld"/>. Its disk and its service outlive its agent.</summary>
internal sealed class WorldSite(FleetWorld world, string name, bool isAdmin, bool isReachable)
{
    private Dictionary<string, SmallFiles> _disk = [];
    private Dictionary<string, SmallFiles>? _backup;
    private Agent? _agent;
    private (int Topology, WorldSite[] Sites) _linked = (-1, []);
    private Neighbour[]? _neighbours;
    private long _digest;
    private (int Disk, string Text) _ownLabels = (-1, "");

    public List<string> LabelIncidents { get; } = [];

    public string Name => name;

    public bool IsAdmin => isAdmin;

    public bool IsReachable => isReachable;

    public string Key { get; } = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(name)));

    public bool IsCut { get; set => (field, world.Topology) = (value, world.Topology + 1); }

    /// <summary>Whether its disk refuses every write.</summary>
    public bool TakesNoWrite { get; set; }

    /// <summary>Whether its heartbeats say so.</summary>
    public bool IsKnownAsSick { get; set => (field, world.Topology) = (value, world.Topology + 1); }

    public bool IsOn => _agent is not null;

    public bool IsOnLine => IsOn && !IsCut;

    /// <summary>Counts the losses and restores of its disk.</summary>
    public int Disk { get; private set; }

    public Dictionary<string, byte[]> Things { get; } = [];

    /// <summary>What its line has carried, both ways.</summary>
    public long Bytes { get; set; }

    /// <summary>Whether a person's repair is under way, which may delete what no user has.</summary>
    public bool IsRepaired { get; set; }

    /// <summary>A client's request that may have changed any of its resources; empty for none.</summary>
    public string BroadWrite { get; set; } = "";

    /// <summary>The thefts that it has heard of.</summary>
    public Distrust Distrust { get; set => (field, world.Topology) = (value, world.Topology + 1); } = Distrust.None;

    public FleetCommands Commands => _agent!.Commands;

    public Fleet? Fleet => _agent?.Commands.Site.Find(FleetWorld.FleetName);

    public LabelBook Labels => Commands.Site.Parts.Labels;

    public WorldService Service => _agent!.Service;

    public bool HasContents => _disk.Any(folder => folder.Key.EndsWith(".d", StringComparison.Ordinal)
        && folder.Value.Names.Any(file => file.StartsWith('o')));

    public WorldSite[] Linked
    {
        get
        {
            if (_linked.Topology != world.Topology)
                (_linked, _neighbours) =
                    ((world.Topology, [.. world.Sites.Values.Where(other => FleetWorld.AreLinked(this, other))]), null);
            return _linked.Sites;
        }
    }

    public void ForgetNeighbours() => _neighbours = null;

    public void Start()
    {
        if (IsOn) return;
        (_agent, _digest) = (new(world, this, _disk), 0);
        world.Topology++;
        world.Require(_ownLabels.Disk != Disk || _ownLabels.Text == $"{Labels.Of(name)}", $"{name} starts with the labels that it had");
        _agent.Commands.Site.Start();
    }

    /// <summary>Cuts the power. What the agent still does reaches neither the disk nor the service.</summary>
    public void Kill()
    {
        if (IsOn) _ownLabels = (Disk, $"{Labels.Of(name)}");
        _disk = Copy(_disk);
        _agent?.Closing.Cancel();
        _agent = null;
        world.Topology++;
    }

    public void BackUp() => _backup = Copy(_disk);

    public void ReplaceDisk(bool fromBackup)
    {
        Kill();
        (_disk, Disk) = (fromBackup && _backup is not null ? Copy(_backup) : [], Disk + 1);
    }

    public void Tick() => _agent?.Commands.Site.Tick();

    public async Task<ReadOnlyMemory<byte>?> ServeAsync(string caller, FleetCall call, ReadOnlyMemory<byte> request)
    {
        try
        {
            return _agent is { } agent && await agent.Calls.ServeAsync(caller, call, request) is { } response && agent == _agent
                ? response
                : Absent.Bytes;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return null;
        }
    }

    /// <summary>Has the agent hear the heads of an old response.</summary>
    public Task HearAsync(ReadOnlyMemory<byte> news, string teller)
    {
        var reader = new EntryReader(news);
        foreach (var head in Statement.ReadAll(ref reader, StatementKind.Head)) _agent?.Commands.Site.Offer(Head.Read(head), teller);
        return Task.CompletedTask;
    }

    private static Dictionary<string, SmallFiles> Copy(Dictionary<string, SmallFiles> disk) => disk.ToDictionary(one => one.Key, one =>
    {
        var copy = new SmallFiles(null);
        foreach (var file in one.Value.Names) copy.Write(file, one.Value.Read(file));
        return copy;
    });

    // One run of the agent, with its links and its membership.
    private sealed class Agent : IFleetLinks, IFleetTrust
    {
        private readonly FleetWorld _world;
        private readonly WorldSite _site;

        public Agent(FleetWorld world, WorldSite site, Dictionary<string, SmallFiles> disk)
        {
            (_world, _site, Service) = (world, site, new(world, site, Closing.Token));
            var fleets = new FleetSite(new()
            {
                Trust = this,
                Links = this,
                Resources = Service,
                Contents = Service,
                Labels = world.SharedLabels ?? new(this, Files("data"), world.Simulator.Time) { RaiseIncident = site.LabelIncidents.Add },
                Files = Files,
                Time = world.Simulator.Time,
                Random = world.Random.NextInt64,
                Tell = Note,
                Warn = Note,
                RaiseIncident = line => world.Require(
                    Closing.IsCancellationRequested || (site.Disk > 0 && line.Contains("without a record", StringComparison.Ordinal)),
                    $"{site.Name} raises no incident: {line}"),
                Closing = Closing.Token,
            });
            Commands = new(fleets);
            Calls = new(fleets, Commands);

            SmallFiles Files(string folder) => disk.GetValueOrDefault(folder) ?? (disk[folder] = new(null) { ToStored = Admit });

            byte[] Admit(byte[] content) => site.TakesNoWrite ? throw new IOException("No space left on device") : content;

            void Note(string line)
            {
                world.Note($"{site.Name}: {line}");
                world.Require(!line.Contains("Exception", StringComparison.Ordinal), $"{site.Name} has no bug: {line}");
            }
        }

        public CancellationTokenSource Closing { get; } = new();

        public WorldService Service { get; }

        public FleetCommands Commands { get; }

        public FleetCalls Calls { get; }

        public IReadOnlyList<Neighbour> Neighbours =>
            _site.Linked is var linked ? _site._neighbours ??= NeighboursOf(linked) : [];

        public bool IsMetered => false;

        public bool IsSick => _site.IsKnownAsSick;

        public string Site => _site.Name;

        public string Key => _site.Key;

        public long Version => _world.TrustVersion;

        public IEnumerable<string> Members
        {
            get
            {
                _world.BeforeMembers?.Invoke();
                return _world.Sites.Keys;
            }
        }

        public IEnumerable<string> Dissenting => [];

        public Distrust Distrust => _site.Distrust;

        private static Neighbour[] NeighboursOf(WorldSite[] linked) =>
            [.. linked.OrderBy(one => one.IsKnownAsSick)
                .Select(one => new Neighbour(one.Name, one._digest) { IsSick = one.IsKnownAsSick })];

        public IEnumerable<string> Between(string site) =>
            _site.Linked.Where(between => FleetWorld.AreLinked(between, _world.Sites[site])).Select(between => between.Name);

        public void Announce(long digest)
        {
            _site._digest = digest;
            _world.Announce(_site);
        }

        public async Task<ReadOnlyMemory<byte>?> CallAsync(string site, FleetCall call, ReadOnlyMemory<byte> request) =>
            Closing.IsCancellationRequested ? Absent.Bytes : await _world.CallAsync(_site, _world.Sites[site], call, request);

        public byte[] Sign(byte[] content)
        {
            var signature = SHA512.HashData(content);
            if (Head.Read(Statement.Read(StatementKind.Head, [.. content, .. signature])) is { } head) _world.Signed.Add(head);
            return signature;
        }

        public string? NameOf(string key) => Distrust.Has(key) ? null : _world.NamesOfKeys.GetValueOrDefault(key);

        public string? SignerOf(Statement statement)
        {
            var signer = NameOf(statement.Signer);
            if (signer is null) _world.AfterUnknownSigner?.Invoke();
            return signer;
        }

        public bool IsProven(string site) => true;

        public bool IsAdmin(string site) => _world.Sites[site].IsAdmin && !Distrust.Has(_world.Sites[site].Key);

        public bool MayWrite(string site, string service) => IsAdmin(site);
    }
}
