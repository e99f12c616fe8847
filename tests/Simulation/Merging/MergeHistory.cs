using System.Text.Json.Nodes;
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

/// <summary>A resource that users replicate.</summary>
internal sealed record Item(string Name, Usage Usage, IReadOnlyList<string> Sites)
{
    /// <summary>The item that holds it, if any.</summary>
    public string? Container { get; init; }

    /// <summary>Whether each change is made on a replica that has all earlier ones.</summary>
    public bool IsSequential { get; init; }

    /// <summary>The operator with which it is created.</summary>
    public string Operator { get; init; } = "&~";

    /// <summary>Of a container: whether it is one site's own, until <c>deep</c> creates an item in it.</summary>
    public bool IsNeed { get; init; }
}

/// <summary>A client's request.</summary>
internal sealed record ItemRequest(string Id, string Item, string Site, string User, long AtMs)
{
    /// <summary>The status of the response; 0 without one.</summary>
    public int Status { get; set; }

    public long AnsweredAtMs { get; set; }

    /// <summary>The site that its scope <c>only</c> names; null for a common change.</summary>
    public string? OnlyAt { get; init; }

    /// <summary>The field that its client means to change; null when it does not say.</summary>
    public string? Meant { get; init; }

    public bool IsAcknowledged => Status is >= 200 and < 300;
}

/// <summary>A client has read how often an item was incremented.</summary>
internal sealed record ItemRead(string Item, string Site, long AtMs, long AnsweredAtMs, int Count);

/// <summary>A person's <c>cheops replicants mode</c>.</summary>
internal sealed record ModeChange(string Item, string Operator, long AtMs)
{
    /// <summary>The status of the response; 0 without one.</summary>
    public int Status { get; set; }

    /// <summary>Without a response, the time after which no agent begins it any more.</summary>
    public long AnsweredAtMs { get; set; } = AtMs + 70_000;

    /// <summary>The response's body.</summary>
    public string Told { get; set; } = "";
}

/// <summary>A write that a service has executed. A resource that does not exist has no fields.</summary>
internal sealed record ItemWrite(string Site, string Item, string User, string Request, Effect Effect, Fields Before, Fields After)
{
    public long AtMs { get; init; }

    /// <summary>The requests of which the links could have told this site by then.</summary>
    public IReadOnlyCollection<string> MayKnow { get; init; } = [];

    /// <summary>The value of <see cref="Stores.Own"/> afterwards, which the fields leave out.</summary>
    public string? Own { get; init; }

    public IEnumerable<string> Changed =>
        Before.Keys.Union(After.Keys).Where(name => Before.GetValueOrDefault(name) != After.GetValueOrDefault(name));
}

/// <summary>A conflict as the API lists it.</summary>
internal sealed record ToldConflict(string Id, string Kind, string Field, string Lost)
{
    /// <summary>The user and the site of what has lost, as <c>ann@Site1</c>. Without an identity service the user is empty.</summary>
    public string Author { get; init; } = "";

    /// <summary>The id of the request that an action's conflict names; null for another kind.</summary>
    public string? Request => Kind == "action" && Lost.Split("?request=") is [_, var rest, ..] ? rest.Split(' ', '"', '&')[0] : null;

    /// <summary>The fields of a document's conflict; null for another kind.</summary>
    public Fields? Document => Kind == "document" ? Documents.FieldsOf(JsonNode.Parse(Lost)!["spec"]) : null;

    /// <summary>Whether it is of a field, or of the list or element that holds the field.</summary>
    public bool IsOf(string name) => Kind == "field" && (name.Split('[', ']') is [var list, var key, _]
        ? Field == $"spec.{list}" || Field.StartsWith($"spec.{list}[name={key}]", StringComparison.Ordinal)
        : Field == name || Field == $"spec.{name}");

    public override string ToString() => $"{Kind} {Field} {Lost} of {Author}";
}

/// <summary>What a site holds and tells of an item at rest.</summary>
internal sealed record ItemAtRest(string Site, Fields Replica, IReadOnlyList<ToldConflict> Conflicts)
{
    /// <summary>Whether the API lists the replicant.</summary>
    public bool IsListed { get; init; } = Replica.Count > 0;

    /// <summary>How many resources the service has made for the item and still has.</summary>
    public int Resources { get; init; } = Replica.Count > 0 ? 1 : 0;

    /// <summary>Whether the API says that this replica differs, is missing, or has failed.</summary>
    public bool IsToldApart { get; init; }

    /// <summary>The operator that the API lists; null without a replicant.</summary>
    public string? Operator { get; init; }

    /// <summary>The value of <see cref="Stores.Own"/>.</summary>
    public string? Own { get; init; }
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

    public List<ItemRead> Reads { get; } = [];

    public List<ModeChange> Modes { get; } = [];

    /// <summary>The sites that have lost their disks, and when.</summary>
    public Dictionary<string, long> LostAtMs { get; } = [];

    /// <summary>How many writes there were when a person last deleted what a create in doubt had made at a site.</summary>
    public Dictionary<(string Site, string Item), int> TakenBackAt { get; } = [];

    /// <summary>The number of writes before a person had an unverified replica repaired. The agent repairs as itself.</summary>
    public Dictionary<(string Site, string Item), int> RepairedAt { get; } = [];

    /// <summary>The sites with faults of their own. A cut is none.</summary>
    public HashSet<string> Troubled { get; } = [];

    public bool AreClocksWrong { get; set; }
}
