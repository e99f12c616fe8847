using Fields = System.Collections.Generic.IReadOnlyDictionary<string, string>;

namespace Cheops.Tests.Simulation.Merging;

/// <summary>What users do to an item. It decides which promises hold beyond those for all items.</summary>
internal enum Usage
{
    /// <summary>Each site changes fields and list elements of its own, and all increment.</summary>
    OwnFields,

    /// <summary>All sites change the same fields and list elements, and increment.</summary>
    SameFields,

    /// <summary>Users change fields that the service validates together, and one that only grows.</summary>
    Limits,

    /// <summary>Users run actions whose order matters.</summary>
    Stock,

    /// <summary>Users create and delete it at several sites.</summary>
    Lives,

    /// <summary>It holds other items, and may be deleted with them.</summary>
    Container,

    /// <summary>Its last site refuses some values.</summary>
    Unwanted,

    /// <summary>Its last site has a resource of its own with that name.</summary>
    Taken,
}

/// <summary>What a request does to a resource.</summary>
internal enum Effect
{
    Create,
    Change,
    Action,
    Delete,
}

/// <summary>A resource that users replicate with <c>&amp;~</c>.</summary>
internal sealed record Item(string Name, Usage Usage, IReadOnlyList<string> Sites)
{
    /// <summary>The item that holds it, if any.</summary>
    public string? Container { get; init; }

    /// <summary>Whether each change is made on a replica that has all earlier ones.</summary>
    public bool IsSequential { get; init; }
}

/// <summary>A client's request.</summary>
internal sealed record ItemRequest(string Id, string Item, string Site, string User, long AtMs)
{
    /// <summary>The status of the response; 0 without one.</summary>
    public int Status { get; set; }

    public long AnsweredAtMs { get; set; }

    public bool IsAcknowledged => Status is >= 200 and < 300;
}

/// <summary>A write that a service has executed. A resource that does not exist has no fields.</summary>
internal sealed record ItemWrite(string Site, string Item, string User, string Request, Effect Effect, Fields Before, Fields After)
{
    /// <summary>The requests of which the links could have told this site by then.</summary>
    public IReadOnlyCollection<string> MayKnow { get; init; } = [];

    public IEnumerable<string> Changed =>
        Before.Keys.Union(After.Keys).Where(name => Before.GetValueOrDefault(name) != After.GetValueOrDefault(name));
}

/// <summary>A conflict as the API lists it.</summary>
internal sealed record ToldConflict(string Id, string Kind, string Field, string Lost);

/// <summary>What a site holds and tells of an item at rest.</summary>
internal sealed record ItemAtRest(string Site, Fields Replica, IReadOnlyList<ToldConflict> Conflicts)
{
    /// <summary>Whether the API lists the replicant.</summary>
    public bool IsListed { get; init; } = Replica.Count > 0;

    /// <summary>Whether the API says that this replica differs, is missing, or has failed.</summary>
    public bool IsToldApart { get; init; }
}

/// <summary>All that clients and services saw, in its order.</summary>
internal sealed class MergeHistory
{
    /// <summary>The field that names the create of a resource.</summary>
    public const string Birth = "birth";

    /// <summary>The field that only increments change.</summary>
    public const string Count = "count";

    /// <summary>The field with the order of the list.</summary>
    public const string Order = "order";

    /// <summary>The user who belongs to a site.</summary>
    public const string Controller = "controller";

    /// <summary>The agents' own user.</summary>
    public const string Agent = "cheops";

    public List<ItemRequest> Requests { get; } = [];

    public List<ItemWrite> Writes { get; } = [];

    /// <summary>The sites that have lost their disks, and when.</summary>
    public Dictionary<string, long> LostAtMs { get; } = [];

    /// <summary>The sites with faults of their own. A cut is none.</summary>
    public HashSet<string> Troubled { get; } = [];

    public bool AreClocksWrong { get; set; }
}
