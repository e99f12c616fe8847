namespace Cheops.Agent.Applications;

/// <summary>Lists and watches that have only the metadata of resources. They tell an agent which replicas to read.</summary>
public interface IMetadataWatch
{
    /// <summary>The <c>Accept</c> value of such a list.</summary>
    string ListMediaType { get; }

    /// <summary>The <c>Accept</c> value of such a watch.</summary>
    string WatchMediaType { get; }

    /// <summary>The target of the first page of a collection's list.</summary>
    string FirstPageOf(string collection);

    /// <summary>The target of the changes after a version. The service ends that watch after some seconds.</summary>
    string ChangesOf(string collection, long version, int seconds);

    /// <summary>The collection that has the same kind in all containers; the same one if it is in no container.</summary>
    string AcrossContainers(string collection);

    /// <summary>Reads an element of a collection's list, or the resource of an event; null when it names no resource.</summary>
    ResourceStamp? StampOf(string collection, ReadOnlyMemory<byte> resource);

    /// <summary>The version in a list, or in the response to a write in any encoding; null when it has none.</summary>
    long? VersionIn(ReadOnlySpan<byte> body);
}

/// <summary>What the metadata say of a resource.</summary>
/// <param name="Collection">Its own collection, in its container.</param>
/// <param name="Id">Its id there.</param>
/// <param name="Version">Its version, which each write changes.</param>
/// <param name="Digest">Changes with what users write. A write of the status leaves it alone, as far as the metadata show that.</param>
public sealed record ResourceStamp(string Collection, string Id, long Version, long Digest);
