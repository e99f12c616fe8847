namespace Cheops.Agent.Applications;

/// <summary>
/// Finds out whether a 404 means that a resource is gone, or only that the service does not serve its API version or kind.
/// </summary>
public interface IApiDiscovery
{
    /// <summary>The path variable with the API version. It counts for kinds whose profile calls it <c>interchangeable</c>.</summary>
    string VersionVariable { get; }

    /// <summary>The path under which the service serves a collection now: the same, or that of another version; null for none.</summary>
    /// <param name="collection">The collection's path.</param>
    /// <param name="version">The position of the version in that path.</param>
    /// <param name="read">Sends a GET to the service; null when it does not respond.</param>
    Task<string?> FindServedAsync(string collection, Range version, Func<string, Task<ServiceResponse?>> read);

    /// <summary>The target whose GET shows whether a collection's kind is served yet.</summary>
    string KindProbe(string collection);
}
