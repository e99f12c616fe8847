using System.Collections.Immutable;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Records;

/// <summary>An element of a replicant's record. Facts are added and taken out, and never replaced in place.</summary>
internal abstract record Fact
{
    public Dot Dot { get; init; } = Dot.None;

    /// <summary>The site that has recorded it.</summary>
    public string Site { get; init; } = "";

    /// <summary>The request that it holds for others to send; null for none, or none any more.</summary>
    public Operation? Request { get; init => field = value?.AsRecorded(); }
}

/// <summary>Who has made a change, for people.</summary>
internal sealed record Author(string User, string Site, long AtUnixMs);

/// <summary>The numbers are stored.</summary>
internal enum ChangeKind : byte
{
    /// <summary>The resource exists while one of these is left.</summary>
    Create,

    /// <summary>Gives an existing replicant's sites replicas, or names the resources that become their replicas.</summary>
    Copy,

    Values,

    /// <summary>A site's present values, by which it ends a difference. Its request writes those that have no author.</summary>
    Reassertion,

    Action,

    /// <summary>Without a request, each site keeps its replica as its own.</summary>
    Deletion,
}

/// <summary>Something that each site carries out.</summary>
internal sealed record Change : Fact
{
    public required ChangeKind Kind { get; init; }

    /// <summary>Its id as an operation. Several changes may hold one request, whose credentials open only under its own id.</summary>
    public required OperationId Id { get; init; }

    public required Author Author { get; init; }

    /// <summary>Its site's time in microseconds, raised above all stamps in the record.</summary>
    public long Stamp { get; init; }

    /// <summary>The changes that its site's replica held.</summary>
    public VersionVector Basis { get; init; } = VersionVector.Empty;

    /// <summary>Whether that replica held them all in full, so that its request does the same to another such replica.</summary>
    public bool IsRepeatable { get; init; }

    /// <summary>The creates that it belongs to. A deletion ends them.</summary>
    public ImmutableArray<Dot> Creates { get; init; } = [];

    /// <summary>Its values that no later change has taken out.</summary>
    public ImmutableArray<Field> Values { get; init; } = [];

    /// <summary>The fields that it has changed without setting them.</summary>
    public ImmutableArray<string> Touched { get; init; } = [];

    /// <inheritdoc cref="RequestForm.Manager"/>
    public string Manager { get; init; } = "";

    /// <summary>Of a create, a copy and the actions that complete one: the replicant, with the replicas that exist already.</summary>
    public ReplicantRecord? Replicant { get; init; }

    /// <summary>Whether it is a create outside the default tenant. Its record is named by its id, and gets no replicas.</summary>
    public bool IsInOtherTenant =>
        Replicant is { } made && made.Identities.GetValueOrDefault(Site) == ServiceResult.OfOtherTenant && made.LocalIds.ContainsKey(Site);

    public bool IsAfter(Change other) => Stamp > other.Stamp || (Stamp == other.Stamp && other.Dot.IsBefore(Dot));
}

/// <summary>A site has a replica.</summary>
/// <param name="Replicant">The replicant, with that site's id and identity alone.</param>
/// <param name="Creates">The creates that the replica stands for.</param>
internal sealed record Replica(ReplicantRecord Replicant, ImmutableArray<Dot> Creates) : Fact;

/// <summary>The numbers are stored.</summary>
internal enum UnappliedState : byte
{
    /// <summary>The service has refused it. It is tried again after the changes that follow it.</summary>
    Deferred,

    Failed,

    /// <summary>Later changes wait for a person.</summary>
    InDoubt,

    /// <summary>It has failed or was in doubt, and gets another attempt.</summary>
    Retried,

    /// <summary>It is left out for good.</summary>
    Skipped,
}

/// <summary>A change that a site has passed without carrying it out.</summary>
internal sealed record UnappliedChange(Dot Change, UnappliedState Kind, ServiceResult Result);

/// <summary>How a replica may differ from another one that holds the same changes. The numbers are stored.</summary>
[Flags]
internal enum Deviation : byte
{
    None = 0,

    /// <summary>It lacks values that changes which are still to come will replace anyway.</summary>
    Partial = 1,

    /// <summary>Actions have met it in another state than at their own site, so the sites compare.</summary>
    Reordered = 2,

    /// <summary>It may lack actions, so it loses that comparison.</summary>
    Yields = 4,

    /// <summary>Its site has lost data, and has not compared it with the record since.</summary>
    Unverified = 8,

    /// <summary>It is to be brought to the merged document.</summary>
    Stale = 16,
}

/// <summary>How far a site is with a replicant. Each of its deltas has a new one, which replaces the last.</summary>
internal sealed record SiteProgress : Fact
{
    public static SiteProgress None { get; } = new();

    /// <summary>The changes that the site has passed. It has carried out all but the unapplied ones.</summary>
    public VersionVector Passed { get; init; } = VersionVector.Empty;

    public ImmutableArray<UnappliedChange> Unapplied { get; init; } = [];

    public Deviation Deviation { get; init; }

    /// <summary>The highest stamp among them.</summary>
    public long Stamp { get; init; }

    /// <summary>The stamp of the user's change that has last changed a touched field here.</summary>
    public long LastStep { get; init; }

    /// <summary>How often the site has reasserted values since a user's change.</summary>
    public byte Reassertions { get; init; }

    /// <summary>All fields that the actions which this site has passed have changed.</summary>
    public ImmutableArray<string> Touched { get; init; } = [];

    /// <summary>What the replica has in all sites' touched fields; empty unless it was read since the last step.</summary>
    public ImmutableArray<Field> Observed { get; init; } = [];

    public bool Deviates(Deviation any) => (Deviation & any) != 0;

    public UnappliedChange? UnappliedOf(Dot change)
    {
        foreach (var one in Unapplied)
        {
            if (one.Change == change) return one;
        }

        return null;
    }

    public bool Holds(Change change) => Passed.Covers(change.Dot) && UnappliedOf(change.Dot) is null;

    /// <summary>Whether the site has nothing left to do for a change.</summary>
    public bool IsPast(Change change) => Passed.Covers(change.Dot) && UnappliedOf(change.Dot) is null or { Kind: UnappliedState.Skipped };
}

/// <summary>The numbers are stored.</summary>
internal enum ConflictKind : byte
{
    Field,
    Document,
    Action,
}

/// <summary>A conflict that no value stands for.</summary>
/// <param name="Kind">What was lost.</param>
/// <param name="Lost">That field; without a path, the document or the action as text.</param>
/// <param name="Author">Whose it was.</param>
/// <param name="Reason">Why, in the agent's own words.</param>
internal sealed record ConflictNote(ConflictKind Kind, Field Lost, Author Author, string Reason) : Fact
{
    /// <summary>What has taken its place; null for nothing.</summary>
    public string? Kept { get; init; }

    public Author? KeptBy { get; init; }

    /// <summary>Of a document: the replicant that it was.</summary>
    public ReplicantRecord? Replicant { get; init; }
}

/// <summary>A person's decision about a change at a site, which that site takes out.</summary>
/// <remarks>A retry of a change that waits allows the site's own credential. It never repeats a change that is in doubt by then.</remarks>
/// <remarks>A skip has <see cref="ResolvedEntry.Superseded"/> as its local id if a repair has brought the change.</remarks>
internal sealed record Ruling(Dot Change, string At, Resolve How, string LocalId, bool IsForWaiting) : Fact;

/// <summary>Takes a fact out of a record, or with a path one value of a change.</summary>
internal sealed record Removal(Dot Dot, string Path = "");

/// <summary>One step of a record: what travels between sites, and what the log holds.</summary>
/// <param name="Key">The replicant.</param>
/// <param name="Added">The facts, of one writer. The last is its site's progress.</param>
/// <param name="Removed">What its site knew and has taken out.</param>
internal sealed record Delta(ReplicantKey Key, ImmutableArray<Fact> Added, ImmutableArray<Removal> Removed)
{
    public Dot Dot => Added[^1].Dot;

    /// <summary>Whether it only says that its site has carried changes out.</summary>
    public bool IsMereProgress =>
        Removed.IsEmpty && Added is [SiteProgress { Unapplied.IsEmpty: true, Touched.IsEmpty: true, Observed.IsEmpty: true }];
}
