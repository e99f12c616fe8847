using Cheops.Proto.Scopes;

namespace Cheops.Agent.Mesh;

/// <summary>An ability that the agents of earlier releases lack.</summary>
public enum PeerFeature
{
    /// <summary>Distinguishes its replica from another resource of the same name, and leaves that resource alone.</summary>
    ReplicaIdentity,

    /// <summary>Reads the entry that adopts an existing resource, and the header <c>Cheops-Taken</c>.</summary>
    Adoption,

    /// <summary>Reads the entry that ends a replicant without a request to any service.</summary>
    Forgetting,

    /// <summary>Replicates resources that are divided between sites.</summary>
    Shares,

    /// <summary>Sends other sites the last known state of its resources.</summary>
    KnownResources,

    /// <summary>Executes uploads, and writes of resources that are stored byte for byte.</summary>
    Verbatim,

    /// <summary>Reads the entries by which a removed site comes back, and by which a site tells that a replica is behind.</summary>
    Returns,

    /// <summary>Asserts users with any name, and in any number of groups.</summary>
    WideUsers,

    /// <summary>Reads streams with compressed bodies.</summary>
    Compression,

    /// <summary>Reads scopes with <c>fastest</c>.</summary>
    Fastest,

    /// <summary>Keeps to the alternative that <c>Cheops-Chosen</c> names.</summary>
    ChosenAlternatives,

    /// <summary>Answers a preflight about an operation that is in its log already, and asks again before it decides one.</summary>
    OptimisticWrites,

    /// <summary>Signs the operations of asserted users.</summary>
    Signatures,

    /// <summary>Reads who has made a resource that it is to know, and judges that user.</summary>
    KnownMakers,

    /// <summary>Waits for the runs that <c>Cheops-After</c> names, and leaves a container alone until it is confirmed.</summary>
    Waits,

    /// <summary>Replicates with <c>&amp;&amp;</c> and <c>&amp;~</c>, and changes a replicant's operator.</summary>
    Operators,

    /// <summary>Reads scopes with <c>each</c>, <c>deep</c> and <c>only</c>.</summary>
    ScopeWords,

    /// <summary>Keeps the fields of a replica that are its site's own.</summary>
    OwnFields,

    /// <summary>Executes an operation within its scope's other bindings, and keeps what other sites have borrowed.</summary>
    Loans,

    /// <summary>Keeps baselines, takes part in verdicts, and makes reports.</summary>
    Checks,

    /// <summary>Finds the elements that a JSON Patch's positions mean at its origin.</summary>
    Positions,

    /// <summary>Reads entries whose requests and responses are sealed, and drops the keys of finished requests.</summary>
    Sealing,

    /// <summary>Tells the end of its own fields when it is asked, and has none. An earlier agent would misread that call.</summary>
    NamesAgain,

    /// <summary>Knows labels and fleets, and reads scopes with <c>sites</c> and <c>fleet</c>.</summary>
    Fleets,

    /// <summary>Writes each field of a fleet's resource as the user who has written it.</summary>
    Writers,

    /// <summary>Passes the changes of <c>&amp;~</c> on at once, and tells its key in its entry of the catalog.</summary>
    SyncTrees,

    /// <summary>Records identities as digests, and takes generated values from a sealed response.</summary>
    Digests,

    /// <summary>Ends all that a stolen site has signed, and tells whether it has.</summary>
    Thefts,

    /// <summary>Gives up a change that is in doubt, and decides one in the place of a site that is up but stuck.</summary>
    GivingUp,

    /// <summary>Applies a fleet's overrides, keeps to its settings, and completes its deletion.</summary>
    Overrides,

    /// <summary>Passes gRPC calls to its services by HTTP/2.</summary>
    Grpc,
}

/// <summary>Agents announce one number, the newest version of log entries that they read. This table says what it implies.</summary>
public static class PeerFeatures
{
    /// <summary>The least round-trip time of a link whose bodies are compressed. A nearer site is reached faster without.</summary>
    private const int CompressionRoundTripMinMs = 3;

    /// <summary>Whether an agent that announces <paramref name="entryVersion"/> has a feature. A site that was never heard has 0.</summary>
    public static bool Includes(byte entryVersion, PeerFeature feature) => entryVersion >= feature switch
    {
        PeerFeature.ReplicaIdentity or PeerFeature.Adoption => 2,
        PeerFeature.Forgetting => 4,
        PeerFeature.Shares or PeerFeature.KnownResources or PeerFeature.ChosenAlternatives => 3,
        PeerFeature.Compression or PeerFeature.Fastest => 7,
        PeerFeature.OptimisticWrites => 7,
        PeerFeature.Verbatim or PeerFeature.Returns => 4,
        PeerFeature.WideUsers or PeerFeature.Signatures or PeerFeature.KnownMakers => Proto.Operations.GroupEntry.WideUsers,
        PeerFeature.Waits => 8,
        PeerFeature.Writers => 12,
        PeerFeature.Operators => Proto.Operations.GroupEntry.Operators,
        PeerFeature.ScopeWords => 8,
        PeerFeature.OwnFields => 8,
        PeerFeature.Loans => 8,
        PeerFeature.Checks or PeerFeature.Positions => Proto.Operations.GroupEntry.Effects,
        PeerFeature.Sealing or PeerFeature.NamesAgain => Proto.Operations.GroupEntry.Sealing,
        PeerFeature.Fleets or PeerFeature.SyncTrees => Proto.Operations.GroupEntry.Sealing,
        PeerFeature.Digests or PeerFeature.Thefts => Proto.Operations.GroupEntry.Digests,
        PeerFeature.GivingUp or PeerFeature.Overrides => Proto.Operations.GroupEntry.Doubts,
        PeerFeature.Grpc => 14,
        _ => throw new ArgumentOutOfRangeException(nameof(feature)),
    };

    /// <summary>Whether a site has announced a feature since this agent started.</summary>
    public static bool Has(this SiteStatus site, PeerFeature feature) => Includes(site.EntryVersion, feature);

    /// <summary>Whether a site reads compressed bodies, and is far enough for them to pay.</summary>
    public static bool GainsByCompression(this SiteStatus? site) => site is not null && site.Has(PeerFeature.Compression)
        && site.RoundTrip is not { TotalMilliseconds: < CompressionRoundTripMinMs };

    /// <summary>What each site of a replicant must have for its operator; null for nothing. A witness needs none of it.</summary>
    public static PeerFeature? NeededBy(ReplicationOperator replication) =>
        replication is ReplicationOperator.Strong or ReplicationOperator.Mergeable ? PeerFeature.Operators : null;

    /// <summary>Whether an agent that announces <paramref name="entryVersion"/> may hold a replica under an operator.</summary>
    public static bool Knows(byte entryVersion, ReplicationOperator replication) =>
        NeededBy(replication) is not { } feature || Includes(entryVersion, feature);
}
