using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>The changes of a group or a fleet, as far as the deletions of other groups and fleets must know them.</summary>
internal interface IChangeLog
{
    GroupId Id { get; }

    /// <summary>Whose changes they are, for a person.</summary>
    string Name { get; }

    /// <summary>Whether a site executes the changes.</summary>
    bool Reaches(string site);

    /// <summary>Chooses among the accepted changes of a service that this site has yet to execute.</summary>
    /// <param name="service">The service.</param>
    /// <param name="choose">It may run under the log's lock, and must take no other.</param>
    LeftChange? FindLeft(string service, Func<IEnumerable<LeftChange>, LeftChange?> choose);

    /// <summary>The accepted changes of a service that one of some sites, or with null any, may have left.</summary>
    /// <returns>Null when they are too many to list.</returns>
    IEnumerable<OperationView>? LeftAt(string service, IReadOnlyList<string>? sites);

    /// <summary>The request of such a change; null when it is not at hand.</summary>
    Task<Operation?> TryReadAsync(OperationView change);

    /// <summary>Places that cover some changes of <see cref="LeftAt"/> with their decisions, or with null all.</summary>
    IReadOnlyList<LogPlace> PlacesOf(IReadOnlyList<OperationView>? changes);

    /// <summary>Whether this site has the log up to some places, or will never execute that part.</summary>
    bool HasReceived(IReadOnlyList<LogPlace> places);

    /// <summary>Asks where the log ends now: at one site, or with null at this site's neighbours.</summary>
    /// <exception cref="IOException">No site has responded.</exception>
    Task<IReadOnlyList<LogPlace>> AskForEndAsync(string? site, CancellationToken cancellation);
}
