namespace Cheops.Agent.Replication.Reconciliation;

/// <summary>The occasions on which Cheops may change replicas to make them equal.</summary>
internal enum RepairTrigger
{
    /// <summary>A client's write whose scope names the sites.</summary>
    ScopedWrite,

    /// <summary>A client's write with <c>deep</c> needs the resource.</summary>
    DeepWrite,

    /// <summary>A site has refused a replicant's create, and is asked again in the background.</summary>
    RefusedCreate,

    /// <summary>A site has refused changes, all of one user, and is asked again in the background.</summary>
    RefusedChange,

    /// <summary><c>cheops replicants add-site</c> of a resource that is no replicant yet.</summary>
    AdoptCommand,

    /// <summary><c>cheops replicants repair</c>, or <c>add-site</c> of a site that has lost its replica.</summary>
    RepairCommand,

    /// <summary><c>cheops replicants add-site</c> of a site that was removed, or has told that its replica is behind.</summary>
    ReturnCommand,

    /// <summary><c>cheops replicants repair --site</c>, at a site that a verdict has shown to be right.</summary>
    SiteCommand,

    /// <summary>The same for a site that asks for it by <c>CHEOPS_DRIFT=repair</c>.</summary>
    Drift,
}

/// <summary>On whose behalf a repair reads and compares.</summary>
internal enum RepairActor
{
    /// <summary>The client of the request.</summary>
    Client,

    /// <summary>The user whose requests were refused. Nobody else's rights may bring them to a site.</summary>
    RefusedUser,

    /// <summary>The site's operator.</summary>
    Operator,
}

/// <summary>Which replicas a repair may overwrite when they differ.</summary>
internal enum Overwriting
{
    None,

    /// <summary>Those at the sites that have refused or missed the changes, and only if no other replica differs.</summary>
    RefusingSites,

    /// <summary>The one at the site that a verdict has found wrong.</summary>
    WrongSite,

    All,
}

/// <summary>What a repair may do. Every repair may adopt an equal resource, and copy the resource to a site that has none.</summary>
/// <param name="Actor">On whose behalf it acts.</param>
/// <param name="Replicas">Which differing replicas it may overwrite.</param>
/// <param name="MayReplaceOthers">Whether it may overwrite another resource of the name, if the operator says <c>--replace</c>.</param>
internal sealed record RepairPolicy(RepairActor Actor, Overwriting Replicas, bool MayReplaceOthers)
{
    /// <summary>The table of who may repair what.</summary>
    /// <remarks>
    /// The read of <c>kubectl apply</c>, the filter of no-op writes, <c>replicants check</c>, the sweep and the verdict have no row. They
    /// only observe, and are not given the <see cref="RepairExecutor"/>. Only a person's command makes a wrong replica a source.
    /// </remarks>
    public static RepairPolicy Of(RepairTrigger trigger) => trigger switch
    {
        RepairTrigger.ScopedWrite or RepairTrigger.DeepWrite => new(RepairActor.Client, Overwriting.None, MayReplaceOthers: false),
        RepairTrigger.RefusedCreate => new(RepairActor.RefusedUser, Overwriting.None, MayReplaceOthers: false),
        RepairTrigger.RefusedChange => new(RepairActor.RefusedUser, Overwriting.RefusingSites, MayReplaceOthers: false),
        RepairTrigger.AdoptCommand => new(RepairActor.Operator, Overwriting.None, MayReplaceOthers: true),
        RepairTrigger.RepairCommand => new(RepairActor.Operator, Overwriting.All, MayReplaceOthers: true),
        RepairTrigger.ReturnCommand => new(RepairActor.Operator, Overwriting.RefusingSites, MayReplaceOthers: true),
        RepairTrigger.SiteCommand or RepairTrigger.Drift => new(RepairActor.Operator, Overwriting.WrongSite, MayReplaceOthers: false),
        _ => throw new ArgumentOutOfRangeException(nameof(trigger)),
    };
}
