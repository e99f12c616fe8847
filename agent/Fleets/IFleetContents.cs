using System.Text.Json.Nodes;
using Cheops.Agent.Fleets.State;

namespace Cheops.Agent.Fleets;

/// <summary>What the content of an entry shows.</summary>
/// <param name="Document">The resource as a read shows it; null for one that is no JSON object.</param>
internal sealed record ContentFacts(JsonObject? Document)
{
    /// <summary>The release that has installed it; empty for none.</summary>
    public string Release { get; init; } = "";

    /// <summary>Whether it keeps something running, which may fail later.</summary>
    public bool IsWorkload { get; init; }

    /// <inheritdoc cref="Applications.ReleaseRole.RunsFirst"/>
    public bool RunsFirst { get; init; }

    /// <summary>The fields that give it its path, each as the members that lead to it.</summary>
    public string[][] NameFields { get; init; } = [];

    /// <summary>Why a field cannot be overridden, for a person; null when it can.</summary>
    public string? WhyFixed(OverridePath path) => NameFields.Any(name => path.Members.AsSpan().CommonPrefixLength(name) == path.Depth)
        ? $"{path} names the resource, and a resource has one path at all sites"
        : null;
}

/// <summary>Reads and edits contents by this site's profiles. It asks no service.</summary>
internal interface IFleetContents
{
    /// <summary>Whether this site has an instance of a service.</summary>
    bool HasService(string service);

    /// <summary>The address of the resource at a path.</summary>
    string AddressOf(string service, string path);

    /// <summary>Where a resource has its values in Base64, and the member by which users write them as text; null for none.</summary>
    (string Encoded, string Text)? Base64MembersOf(string service, string address);

    /// <summary>Null for a content that this site cannot read.</summary>
    ContentFacts? FactsOf(ReadOnlyMemory<byte> content);

    /// <summary>Whether a follower has nothing to write between two contents. Their bytes also have a status and a version.</summary>
    bool HaveSameValues(ReadOnlyMemory<byte> one, ReadOnlyMemory<byte> other);

    /// <summary>A content with a site's values. Null when that would be too large.</summary>
    byte[]? With(ReadOnlyMemory<byte> content, List<SiteValue> edits);
}
