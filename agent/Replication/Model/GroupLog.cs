using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>The part of a group's <see cref="IChangeLog"/> that is the same for every protocol.</summary>
internal abstract class GroupLog(ISiteGroup group) : IChangeLog
{
    /// <inheritdoc/>
    public GroupId Id => group.Id;

    /// <inheritdoc/>
    public string Name => $"the group of {string.Join(" and ", group.Sites)}";

    /// <inheritdoc/>
    public bool Reaches(string site) => group.RemainingSites.Contains(site);

    /// <inheritdoc/>
    public IEnumerable<OperationView>? LeftAt(string service, IReadOnlyList<string>? sites) => group.OpenCount switch
    {
        0 => [],
        > Bounds.NestedEarlierMax => null,
        _ => group.Open(open => open.Decision == Decision.Accepted && open.Key.Service == service
            && (sites ?? open.Sites).Any(open.IsLeftAt)),
    };

    /// <inheritdoc/>
    public async Task<Operation?> TryReadAsync(OperationView change)
    {
        try
        {
            return await group.ReadRequestAsync(change.Id);
        }
        catch (IOException)
        {
            // Without its request, a change may concern any deletion.
            return null;
        }
    }

    /// <inheritdoc/>
    public abstract LeftChange? FindLeft(string service, Func<IEnumerable<LeftChange>, LeftChange?> choose);

    /// <inheritdoc/>
    public abstract IReadOnlyList<LogPlace> PlacesOf(IReadOnlyList<OperationView>? changes);

    /// <inheritdoc/>
    public abstract bool HasReceived(IReadOnlyList<LogPlace> places);

    /// <inheritdoc/>
    public abstract Task<IReadOnlyList<LogPlace>> AskForEndAsync(string? site, CancellationToken cancellation);
}
