using System.Collections.Immutable;
using System.Text.Json.Nodes;

namespace Cheops.Agent.Profiles.Observed;

/// <summary>How the replicas of a write have ended.</summary>
internal enum Ending
{
    /// <summary>The request has changed no replica, or nothing was compared.</summary>
    None,
    Equal,
    Different,

    /// <summary>A site's replica could not be read.</summary>
    Unknown,
}

/// <summary>The response to a read of an item.</summary>
/// <param name="Status">Its status; 0 without a response.</param>
/// <param name="Body">Its body, as the service has sent it.</param>
internal sealed record ObservedRead(int Status, ReadOnlyMemory<byte> Body)
{
    public static ObservedRead None { get; } = new(0, default);

    /// <summary>The item; null unless the read has shown a JSON object.</summary>
    public JsonObject? Document => Status == 200 ? field ??= ResourceView.DocumentIn(Body.Span) as JsonObject : null;
}

/// <summary>What <c>cheops profile try</c> has seen of one request. Each stage of the request fills in its part.</summary>
/// <remarks>Its bodies stay in the agent's memory. Only paths and the names of fields leave it.</remarks>
internal sealed class Observation
{
    public required ServiceProfile Profile { get; init; }

    public required string Method { get; init; }

    public required string Path { get; init; }

    /// <summary>The query's parameters, decoded.</summary>
    public required ImmutableArray<(string Name, string Value)> Query { get; init; }

    /// <summary>The run's earlier writes to the same service, oldest first.</summary>
    public ImmutableArray<Observation> Earlier { get; init; } = [];

    /// <summary>The kind that the profile has recognized; null for none, and for conventions.</summary>
    public ResourceProfile? Kind { get; set; }

    /// <summary>The status that the client has got.</summary>
    public int Status { get; set; }

    /// <summary>The agent's own headers of the response, each with its CR LF.</summary>
    public ReadOnlyMemory<byte> Headers { get; set; }

    /// <summary>What each site has done with it, for a person.</summary>
    public string Sites { get; set; } = "";

    /// <summary>Whether the agent has refused the request itself.</summary>
    public bool IsRefused { get; set; }

    /// <summary>Whether the sites' responses were joined as a list.</summary>
    public bool IsJoined { get; set; }

    /// <summary>The member that seems to have the elements of a list that could not be joined; else empty.</summary>
    public string ListElements { get; set; } = "";

    /// <summary>The path of the item that an accepted write has concerned; empty for any other request.</summary>
    public string Item { get; set; } = "";

    /// <summary>Whether <see cref="Item"/> is known to be the path of what the write has made or changed.</summary>
    public bool HasPath { get; set; }

    /// <summary>Whether the item's path may end in another field than its id: a site shows that, or two fields have the value.</summary>
    public bool HasUnclearId { get; set; }

    /// <summary>The id by which clients know the item; empty for none.</summary>
    public string MetaId { get; set; } = "";

    /// <summary>The item's id at this site; empty for none.</summary>
    public string LocalId { get; set; } = "";

    /// <summary>Whether an action has made a resource below its item, with an id that the service has chosen.</summary>
    public bool HasMadePart { get; set; }

    public bool IsCreate { get; set; }

    public ReadOnlyMemory<byte> Sent { get; set; }

    public ReadOnlyMemory<byte> Response { get; set; }

    /// <summary>The item at this site after the write.</summary>
    public ObservedRead Here { get; set; } = ObservedRead.None;

    /// <summary>The item in a second read here, and at each other site.</summary>
    public ImmutableArray<ObservedRead> Others { get; set; } = [];

    /// <summary>The items at other paths that the write has changed, each with whether it is gone.</summary>
    public ImmutableArray<(string Item, bool IsGone)> Affected { get; set; } = [];

    public Ending Ending { get; set; }

    /// <summary>Why the replicas have not ended equal, for a person.</summary>
    public string Difference { get; set; } = "";

    /// <summary>The item as the run has last read it before this write.</summary>
    public ObservedRead Before => Earlier.LastOrDefault(earlier => earlier.Item == Item)?.Here ?? ObservedRead.None;
}
