using System.Buffers;
using System.Collections.Immutable;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Applications;

/// <summary>
/// The protocol by which an application versions its lists and streams their changes. Lists and resources have numeric versions, and a
/// watch continues after one.
/// </summary>
public interface IWatchFormat
{
    // ---- versions ---------------------------------------------------------------------------------------------------------

    /// <summary>The path of the version in a list and in each resource.</summary>
    ImmutableArray<string> VersionField { get; }

    /// <summary>The version that a list request asks for, from its decoded query parameters.</summary>
    RequestedVersion VersionIn(IEnumerable<(string Name, string Value)> parameters);

    /// <summary>Whether decoded query parameters select one name, as those of a client that waits for one resource do.</summary>
    bool SelectsOneName(IEnumerable<(string Name, string Value)> parameters);

    /// <summary>The query parameters that ask a site for a list as of exactly one of its versions.</summary>
    string ExactQuery(string version);

    /// <summary>
    /// Whether a target names a version that stands for several sites. It runs for requests without a scope, and must not allocate.
    /// </summary>
    bool NamesJointVersion(ReadOnlySpan<byte> target);

    /// <summary>Creates the filter that replaces joint versions in one request body by a site's own, and keeps the body's length.</summary>
    IBodyFilter CreateVersionFilter(string site);

    // ---- watches ----------------------------------------------------------------------------------------------------------

    /// <summary>Null where the application has no watches of metadata alone.</summary>
    IMetadataWatch? Metadata => null;

    /// <summary>Reads the options of a watch from its query parameters, each as it was written.</summary>
    WatchOptions ReadOptions(IEnumerable<string> parameters);

    /// <summary>The query parameters that ask a site for the changes after one of its versions, with bookmarks.</summary>
    string ChangesQuery(long version);

    /// <summary>The <c>Accept</c> value for a list whose elements have the types that a watch request accepts.</summary>
    string ListMediaTypes(string accepted);

    /// <summary>Parses one JSON object of a site's stream; null when it is not an event.</summary>
    WatchEvent? Read(ReadOnlyMemory<byte> text);

    /// <summary>
    /// The event that adds an element of a list. <paramref name="frame"/> is the list without its elements. <paramref name="table"/> is
    /// null unless the list is a table.
    /// </summary>
    WatchEvent OfElement(ReadOnlySpan<byte> element, byte[] frame, ListTable? table);

    /// <summary>The event that changes a resource to this representation.</summary>
    WatchEvent OfResource(ReadOnlyMemory<byte> resource);

    /// <summary>The event that tells of the deletion of a resource with this last state.</summary>
    WatchEvent OfDeleted(ReadOnlyMemory<byte> resource);

    /// <summary>
    /// Creates the writer of one client's stream. Events name their sites in <paramref name="siteField"/>, unless that is null.
    /// </summary>
    IEventWriter CreateWriter(FieldPath? siteField, ListTable? table);
}

/// <summary>Writes the events of several sites as one stream. For one client.</summary>
public interface IEventWriter
{
    /// <summary>Whether an event has its resource as a table with one row.</summary>
    bool IsTable(WatchEvent change);

    /// <summary>
    /// Writes an event that came from <paramref name="site"/>, with the resource's <paramref name="sites"/> and the given version.
    /// </summary>
    void Write(string site, WatchEvent change, string sites, string version, IBufferWriter<byte> output);

    /// <summary>
    /// Writes an event with only a new version. <paramref name="sample"/> is a list's frame or a site's bookmark, and shows the watched
    /// kind. <paramref name="endsState"/> says that the initial state is complete.
    /// </summary>
    void WriteBookmark(ReadOnlySpan<byte> sample, string version, bool endsState, IBufferWriter<byte> output);

    /// <summary>Writes the last event of a watch that cannot continue after its client's version.</summary>
    void WriteExpired(string message, IBufferWriter<byte> output);
}

/// <summary>The version that a request names.</summary>
/// <param name="Text">The version as written; empty for none.</param>
/// <param name="IsSpecific">Whether the client has seen that version, and does not accept just any.</param>
/// <param name="IsExact">Whether a list must be as it was at that version.</param>
public readonly record struct RequestedVersion(string Text, bool IsSpecific, bool IsExact = false)
{
    /// <summary>The request names no version.</summary>
    public static RequestedVersion None => new("", IsSpecific: false);
}

/// <summary>The options of a watch request.</summary>
public sealed record WatchOptions
{
    /// <summary>The version after which the client wants changes.</summary>
    public required RequestedVersion Version { get; init; }

    /// <summary>Whether the watch begins with an event for each existing resource.</summary>
    public bool BeginsWithState { get; init; }

    /// <summary>
    /// Whether the client wants a mark after the initial state. It then takes every resource that it was not sent for deleted.
    /// </summary>
    public bool MarksStateEnd { get; init; }

    /// <summary>Whether the client wants events that have only a new version.</summary>
    public bool WantsBookmarks { get; init; }

    /// <summary>The duration of the watch in milliseconds; null for as long as the client stays.</summary>
    public int? TimeMaxMs { get; init; }

    /// <summary>Of <see cref="OtherParameters"/>, those that say which resources are listed.</summary>
    public string Selection { get; init; } = "";

    /// <summary>The query parameters that are none of these options.</summary>
    public ImmutableArray<string> OtherParameters { get; init; } = [];
}

/// <summary>The meaning of a watch event.</summary>
public enum WatchEventKind
{
    /// <summary>A resource is new or has changed.</summary>
    Changed,
    /// <summary>A resource is gone.</summary>
    Deleted,
    /// <summary>The list has a new version, and no change.</summary>
    Bookmark,
    /// <summary>The site no longer has the changes after the requested version.</summary>
    Expired,
    /// <summary>The watch has failed for another reason.</summary>
    Error,
}

/// <summary>One event of a site's watch.</summary>
/// <param name="Type">The application's own word for the event.</param>
/// <param name="Resource">The resource, a table with one row, or an error.</param>
public abstract record WatchEvent(string Type, ReadOnlyMemory<byte> Resource)
{
    /// <summary>The event's meaning.</summary>
    public abstract WatchEventKind Kind { get; }

    /// <summary>The site's version with this event; null when it is not a number.</summary>
    public abstract long? Version { get; }
}
