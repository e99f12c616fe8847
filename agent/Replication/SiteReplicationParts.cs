using Cheops.Agent.Api;
using Cheops.Agent.Fleets;
using Cheops.Agent.Health;
using Cheops.Agent.Identity;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Admin;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Differences;
using Cheops.Agent.Replication.Execution;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Settings;
using Cheops.Agent.Tracing;
using Cheops.Agent.Transport;
using Cheops.Agent.Workflows;
using Cheops.Store;
using Cheops.Store.Table;

namespace Cheops.Agent.Replication;

/// <summary>What replication at a site is made from.</summary>
internal sealed class SiteReplicationParts
{
    public required string Site { get; init; }

    public required ProfileSet Profiles { get; init; }

    public required IMesh Mesh { get; init; }

    public required IReplicantTable Table { get; init; }

    /// <inheritdoc cref="ProtocolParts.GoneSites"/>
    public Func<IEnumerable<string>> GoneSites { get; init; } = static () => [];

    /// <summary>The default is that of a site in no mesh of invited sites.</summary>
    public FleetSurroundings Fleets { get => field ??= FleetSurroundings.None(Site, Time); init; }

    public required Journal Journal { get; init; }

    public required MergeStorage MergeStorage { get; init; }

    /// <summary>Has the file of <see cref="Index.BroadWrites"/>.</summary>
    public SmallFiles Files { get; init; } = new(null);

    public required BlobStore Blobs { get; init; }

    public required IReplicaService Service { get; init; }

    public required CredentialSeal Seal { get; init; }

    public required Keyring Keyring { get; init; }

    public RenewalParts Renewal { get; init; } = new(static () => { }, static _ => { });

    /// <summary>The time between two sweeps of <see cref="Keyring"/>.</summary>
    public TimeSpan KeySweepPeriod { get; init; } = KeySweep.Period;

    /// <summary>The stored sealing keys of other sites, for those that are not heard now.</summary>
    public required SiteKeys SiteKeys { get; init; }

    /// <summary>The stored versions of entries that other sites' agents read.</summary>
    public SiteKeys SiteVersions { get; init; } = SiteKeys.InMemory();

    /// <summary>The stored services for which other sites have <c>CHEOPS_USERS</c>.</summary>
    public SiteKeys SiteUsers { get; init; } = SiteKeys.InMemory();

    /// <summary>The services that other sites were last heard to offer.</summary>
    public SiteKeys SiteServices { get; init; } = SiteKeys.InMemory();

    /// <summary>This site's own credentials for its services.</summary>
    public IServiceCredentials Credentials { get; init; } = NoServiceCredentials.Instance;

    /// <summary>Finds the names of users for conflicts; null to name only asserted users.</summary>
    public TokenUsers? Tokens { get; init; }

    /// <summary>The workflows within which operations are executed; null where services call no others.</summary>
    public WorkflowTable? Workflows { get; init; }

    /// <summary>What was made here with something of another site.</summary>
    public LoanBook Loans { get; init; } = new();

    /// <summary>What other sites have made with something of this one.</summary>
    public LoanBook Lent { get; init; } = new();

    public required Deadlines Deadlines { get; init; }

    public required TimeProvider Time { get; init; }

    public required RandomBytes Random { get; init; }

    /// <summary>The state of this site's disk.</summary>
    public IDiskHealth Disk { get; init; } = IDiskHealth.Unwatched;

    /// <summary>Null while tracing is off.</summary>
    public Tracer? Tracer { get; init; }

    /// <summary>At an agent without data, records that other sites have reported what it lacks; null at any other.</summary>
    public Action? NoteReported { get; init; }

    /// <summary>The own fields that have come from a backup.</summary>
    public RestoredFields Restored { get; init; } = RestoredFields.None();

    /// <summary>Makes the protocol that orders the operations.</summary>
    public required Func<ProtocolParts, IOrderedProtocol> Protocol { get; init; }

    /// <summary>After how long a silence the other sites take over a site's shares; null for never.</summary>
    public TimeSpan? TakeOverAfter { get; init; }

    /// <summary>What this site does about drift in a service.</summary>
    public Func<string, DriftMode> DriftOf { get; init; } = static _ => DriftMode.Report;

    /// <summary>Removes an invited site from the mesh, as <see cref="GroupCommands"/> needs it.</summary>
    public Func<string, string, Task<bool>> RemoveFromMesh { get; init; } = static (_, _) => Task.FromResult(false);

    /// <summary>Why this site may not remove a site, by its name and the beginning of its key; null when it may.</summary>
    public Func<string, string, string?> WhyNotRemover { get; init; } = static (_, _) => null;

    /// <summary>Runs the long commands, and serves their progress; null where no API does.</summary>
    public LongCommands? LongCommands { get; init; }

    /// <summary>Keeps what may have cost a change; null where only the log tells of it.</summary>
    public IncidentBook? Incidents { get; init; }

    /// <summary>Writes a warning to the log: the name of its event, and its line.</summary>
    public required Action<string, string> Warn { get; init; }
}
