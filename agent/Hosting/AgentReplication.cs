using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Security.Cryptography;
using Cheops.Agent.Api;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Fleets;
using Cheops.Agent.Health;
using Cheops.Agent.Identity;
using Cheops.Agent.Logging;
using Cheops.Agent.Membership;
using Cheops.Agent.Mesh.Node;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Consensus;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Settings;
using Cheops.Agent.Support;
using Cheops.Agent.Tracing;
using Cheops.Agent.Transport;
using Cheops.Agent.Workflows;
using Cheops.Proto;
using Cheops.Store;
using Cheops.Store.Log;
using Cheops.Store.Shelves;
using Microsoft.Extensions.Logging;

namespace Cheops.Agent.Hosting;

/// <summary>
/// Replication, with what it keeps and its part of the API. With no other site there is nobody to replicate with, and nothing is opened
/// until there is one.
/// </summary>
/// <param name="context">What the agent is composed from.</param>
/// <param name="profiles">What is known of the services.</param>
/// <param name="mesh">The links, which tell other sites of the data here: these have another name when something of them is lost.</param>
/// <param name="services">The services here.</param>
/// <param name="credentials">The credentials of services.</param>
/// <param name="deadlines">Where time is counted.</param>
/// <param name="disk">The state of the disk.</param>
/// <param name="warn">Told what a person should know of.</param>
/// <param name="tell">Told what was recovered.</param>
/// <remarks>Until then, former replicas have their service's own ids again, and meta-ids get 404.</remarks>
internal sealed class AgentReplication(
    AgentContext context, ProfileSet profiles, MeshNode mesh, FrozenDictionary<string, LocalService> services,
    ServiceCredentials credentials, Deadlines deadlines, DiskWatch disk, Action<string> warn, Action<string> tell)
    : IApiSection, IAsyncDisposable
{
    private readonly string _site = context.Settings.Site;
    private readonly ILogger _log = context.Log.CreateLogger("agent");
    private ReplicationStores? _stores;
    private volatile IApiSection? _api;

    /// <summary>What replicates; null while there is nobody to replicate with.</summary>
    public SiteReplication? Opened { get; private set; }

    /// <summary>The site's incidents. They outlive its replication.</summary>
    public IncidentBook Incidents { get; } =
        new(context.Data.Read(IncidentBook.FileName), Keeper(context, disk, IncidentBook.FileName), context.Time);

    /// <summary>The invited sites: who is gone for good is removed from among them, and from the groups here.</summary>
    public required Members Members { get; init; }

    public required IFleetTrust Trust { get; init; }

    public required LabelBook Labels { get; init; }

    public required SiteSecrets Secrets { get; init; }

    public required WorkflowTable Workflows { get; init; }

    public required LongCommands LongCommands { get; init; }

    /// <inheritdoc cref="SiteReplicationParts.Tracer"/>
    public Tracer? Tracer { get; init; }

    /// <inheritdoc cref="SiteReplicationParts.Loans"/>
    public required LoanBook Loans { get; init; }

    /// <inheritdoc cref="SiteReplicationParts.Lent"/>
    public required LoanBook Lent { get; init; }

    /// <inheritdoc/>
    public ImmutableArray<string> Paths => ReplicationPaths.All;

    /// <summary>Opens it.</summary>
    /// <param name="mayHaveReplicants">Whether the agent starts with other sites, which may know more than its data.</param>
    /// <exception cref="IOException">What is kept cannot be read.</exception>
    public async Task OpenAsync(bool mayHaveReplicants = false)
    {
        var unreported = mayHaveReplicants ? new UnreportedMark(context.Data, warn) : null;
        var (seal, keyring) = (Secrets.Seal, Secrets.Keyring);
        _stores ??= await ReplicationStores.OpenAsync(
            context.Data, context.Time, tell, TellDamage, context.Recovering, () => unreported?.Set(), keyring, disk);
        _stores.ReportTo(disk);
        seal.Changed = () => mesh.SetData(context.Data.Incarnation, seal.PublicKey);
        seal.Changed();
        var transport = new MeshGroupTransport(_site, context.Data.Incarnation, mesh, () => Members.Gone)
        {
            LinkOnDemand = (site, other) =>
                Members.LinkOnDemand(site, other) && (context.Settings.Mesh.Relay is not null || mesh.Sites.Any(one => one.Relays)),
        };

        // Data with a new incarnation count for nothing until the others have let them in.
        var isCopy = !context.Data.IsNew && DataOrigin.IsCopy(context.Data);
        if (!isCopy) MarkAsOriginal();

        var merge = context.Data.PathOf("merge");
        var hasMerges = Directory.Exists(merge);
        var opened = await SiteReplication.OpenAsync(new SiteReplicationParts
        {
            Site = _site,
            Profiles = profiles,
            Mesh = mesh,
            Table = _stores.Table,
            Journal = _stores.Journal,
            Files = new(context.Data.Path),
            MergeStorage = new((visit, lost) => Watched(FasterOperationLog.Open(merge, visit, MergeStorage.Options, lost)), hasMerges)
            {
                Incarnation = context.Data.Incarnation,
                IsCopy = isCopy,
                Shelf = new FileShelf(context.Data.PathOf("bodies")),
            },
            Blobs = new BlobStore(_site, _stores.Contents, mesh, deadlines, context.Time) { TellDamage = TellDamage },
            Service = new PooledReplicaService(_site, services),
            Credentials = credentials,
            Tokens = new TokenUsers(new LocalServiceClient(_site, services), context.Time),
            Seal = seal,
            Keyring = keyring,
            Renewal = new(Secrets.EncryptAnew, line => _log.Event(LogLevel.Information, "SealingKey", line)),
            SiteKeys = new SiteKeys(context.Data.Read("sites.keys"), Keeper(context, disk, "sites.keys"), warn),
            SiteVersions = new SiteKeys(context.Data.Read("sites.versions"), Keeper(context, disk, "sites.versions"), warn,
                "what other sites' agents understand"),
            SiteUsers = new SiteKeys(
                context.Data.Read("sites.users"), Keeper(context, disk, "sites.users"), warn, "which sites have CHEOPS_USERS"),
            SiteServices = new SiteKeys(
                context.Data.Read("sites.services"), Keeper(context, disk, "sites.services"), warn, "what other sites offer"),
            Deadlines = deadlines,
            Time = context.Time,
            Random = RandomNumberGenerator.Fill,
            Protocol = parts => new RaftProtocol(
                parts with { AcceptCopy = isCopy ? MarkAsOriginal : null },
                machines => _stores.OpenHost(transport, machines, context.Time, isCopy, disk),
                () => Members.Gone),
            NoteReported = unreported is { IsSet: true } ? unreported.Clear : null,
            Restored = new(OnlyValues.ReadFile(context.Data.Path), KeepRestored),
            TakeOverAfter = context.Settings.TakeOverAfter,
            DriftOf = name => context.Settings.Services.FirstOrDefault(service => service.Name == name)?.Drift ?? DriftMode.Report,
            GoneSites = () => Members.Gone,
            Fleets = new(
                Trust, Labels, Secrets.FleetFiles, context.Settings.Mesh.Heartbeat.TotalMilliseconds > Bounds.HeartbeatMs,
                line => _log.Event(LogLevel.Information, "Fleet", line)),
            RemoveFromMesh = Members.RemoveAsync,
            WhyNotRemover = (name, key) => Members.WhyNotRemover(name, key),
            Workflows = Workflows,
            LongCommands = LongCommands,
            Tracer = Tracer,
            Disk = disk,
            Loans = Loans,
            Lent = Lent,
            Incidents = Incidents,
            Warn = (name, line) => _log.Event(LogLevel.Warning, name, line),
        });
        Opened = opened;
        StoreKeyring(keyring);

        // Other sites ask those that say so after each 404. A fleet's resources are none of their business.
        mesh.HoldsReplicants = () =>
            opened.Index.Any && (!opened.Fleets.Site.Any || opened.Protocol.Groups.Any() || opened.Merging.Groups.Any());
        mesh.Partners = () => opened.Administration.Members;
        _api = opened.Api;
    }

    // The writers of these files try again later, and requests or timers wait for them.
    private static Action<string> Keeper(AgentContext context, DiskWatch disk, string file) =>
        text => context.Data.Keep(file, disk.State == DiskState.Stalled ? throw new IOException("the disk is stalled") : text);

    private FasterOperationLog Watched(FasterOperationLog log)
    {
        disk.Add(log.CheckDisk);
        return log;
    }

    private void KeepRestored(ReadOnlyMemory<byte> content)
    {
        if (content.IsEmpty) context.Data.Delete(OnlyValues.FileName);
        else KeyFile.Replace(context.Data.PathOf(OnlyValues.FileName), content.Span);
    }

    private void TellDamage(string what)
    {
        _log.Event(LogLevel.Warning, nameof(DataDamaged), what);
        Incidents.Raise(what, what);
    }

    // The disk may be full by the first change, which the log's reserve would still take. An agent must start on a full disk too.
    private void StoreKeyring(Keyring keyring)
    {
        try
        {
            keyring.RequireStored();
        }
        catch (IOException e)
        {
            warn($"the file 'keyring' cannot be written, and no replicated change is stored until it can: {e.Message}");
        }
    }

    // An agent must start on a full disk too.
    private void MarkAsOriginal()
    {
        try
        {
            DataOrigin.Mark(context.Data);
        }
        catch (IOException e)
        {
            warn($"the file '{DataOrigin.FileName}' cannot be written, so a copy of the data may pass for the original: {e.Message}");
        }
    }

    /// <inheritdoc/>
    public ValueTask<ApiAnswer> AnswerAsync(ApiRequest request) => _api is { } api
        ? api.AnswerAsync(request)
        : new(ApiAnswer.Failure(_site, 404, "not-replicating", "Nothing is replicated here",
            $"{_site} has no other site to replicate with: run 'cheops invite SITE', or add a site to CHEOPS_PEERS"));

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (Opened is not null) await Opened.Keys.SweepAtEndAsync();
        if (Opened is not null) await Opened.DisposeAsync();
        if (_stores is not null) await _stores.DisposeAsync();
    }
}
