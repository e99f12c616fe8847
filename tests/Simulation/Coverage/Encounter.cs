using Cheops.Proto.Operations;

namespace Cheops.Tests.Simulation.Coverage;

/// <summary>How a replicant is replicated. The values are those of its record.</summary>
internal enum Operator
{
    /// <summary><c>&amp;</c></summary>
    Ordered = 0,

    /// <summary><c>&amp;&amp;</c></summary>
    Strong = Operation.Strong,

    /// <summary><c>&amp;~</c></summary>
    Mergeable = Operation.Mergeable,

    /// <summary><c>%</c></summary>
    Divided = Operation.Divided,

    Fleet = Operation.OfFleet,
}

/// <summary>What a site with a replica goes through.</summary>
internal enum Fault
{
    /// <summary>Its agent ends without a word.</summary>
    Crash,

    /// <summary>A link from or to it is cut.</summary>
    Cut,

    /// <summary>Its service misbehaves at a request.</summary>
    FailingService,

    HangingService,
    SlowService,
    FullService,
    FullDisk,
    HangingDisk,
    SlowDisk,
    FailingDisk,

    /// <summary>Its agent's data are lost, wholly or in part.</summary>
    LostDisk,

    /// <summary>Its machine is put back to an earlier state, with its service or without.</summary>
    DiskImage,

    /// <summary>It catches up from a snapshot, since the others no longer have the changes that it has missed.</summary>
    LogSnapshot,

    /// <summary>It gets a new disk with what <c>cheops backup</c> has saved.</summary>
    Backup,

    /// <summary>The replicant's sites change.</summary>
    Move,

    /// <summary>It joins the sites of a replicant, as after its removal from the mesh.</summary>
    Join,

    /// <summary>Its service refuses a user the replica, or has a resource of its own under that path.</summary>
    Tenants,

    /// <summary>It repairs drift by itself, while clients write.</summary>
    Repair,
}

/// <summary>A fault has met a replicant of an operator.</summary>
internal readonly record struct Encounter(Operator Operator, Fault Fault);

/// <summary>A replica at a site.</summary>
internal readonly record struct Holding(string Service, string Path, Operator Operator);
