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

    /// <summary>Whether there is no such item. Some services say so with a 200.</summary>
    public bool ShowsNothing => Status is 404 or 410 || (Status == 200 && Body.Span.Trim(" \r\n"u8).SequenceEqual("null"u8));

    /// <summary>The number of elements on all pages, if a header has it.</summary>
    public long? Total { get; init; }

    /// <summary>Whether a header names a further page.</summary>
    public bool HasNextPage { get; init; }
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

    /// <summary>The paths of the last joined lists that the run has read from the same service.</summary>
    public ImmutableArray<string> Lists { get; init; } = [];

    /// <summary>What the run knows of the service's collections.</summary>
    public ObservedCollections Collections { get; init; } = new();

    /// <summary>Those of <see cref="Lists"/> that show a resource from another path, each with that resource's create.</summary>
    public ImmutableArray<(string List, Observation Create)> Listed { get; set; } = [];

    /// <summary>The kind that the profile has recognized; null for none, and for conventions.</summary>
    public ResourceProfile? Kind { get; set; }

    /// <summary>The status that the client has got.</summary>
    public int Status { get; set; }

    /// <summary>The agent's own headers of the response, each with its CR LF.</summary>
    public ReadOnlyMemory<byte> Headers { get; set; }

    /// <summary>The sites that have executed it only after the response's headers were settled.</summary>
    public ImmutableArray<string> LateSites { get; set; } = [];

    /// <summary>The warnings that those headers would have had by then.</summary>
    public ImmutableArray<string> LateWarnings { get; set; } = [];

    /// <summary>What each site has done with it, for a person.</summary>
    public string Sites { get; set; } = "";

    /// <summary>Whether the agent has refused the request itself.</summary>
    public bool IsRefused { get; set; }

    /// <summary>Whether the sites' responses were joined as a list.</summary>
    public bool IsJoined { get; set; }

    /// <summary>Whether a read was warned of although several sites have shown something, which was not joined.</summary>
    public bool HasNamesakes { get; set; }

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

    /// <summary>Whether a later write has removed the item at this site.</summary>
    public bool IsGone { get; set; }

    /// <summary>Whether the service has responded with 202, and the profile does not say how to learn of the change's end.</summary>
    public bool IsOnlyAccepted { get; set; }

    /// <summary>The member <c>task</c> that a read of the response's task supports; null for none.</summary>
    public JsonObject? Task { get; set; }

    public ReadOnlyMemory<byte> Sent { get; set; }

    /// <summary>The short texts in <see cref="Sent"/>, if that is a form.</summary>
    public List<string> FormValues { get; } = [];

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
