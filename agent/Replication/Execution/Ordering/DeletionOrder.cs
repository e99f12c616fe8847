using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Changes;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Ordering;

/// <summary>
/// Says for every protocol which changes of other replicants keep their order with a deletion. A service may delete other resources too,
/// and no refusal would show that it has found them in another state than at the other sites.
/// </summary>
/// <remarks>
/// A deletion follows the earlier changes that it may concern, and a change follows the earlier deletions of what it names. A protocol asks
/// only about changes that come first in its own order, so no two wait for each other.
/// A create follows the earlier creates of its collection, if the profile says that their order matters. For one thread.
/// <see cref="OriginOrder"/> and <see cref="CrossGroupWaits"/> ask about the changes of other groups and fleets.
/// </remarks>
internal sealed class DeletionOrder(DecodedOperation operation)
{
    private readonly ReplicantKey _key = operation.Replicant;
    private readonly ServiceProfile _profile = operation.Profile;

    private OperationDependencies Dependencies => field ??= new(operation);

    /// <summary>Why an operation waits, for an operator.</summary>
    public static string Describe(OperationView earlier) => $"{NameOf(earlier)} comes first";

    /// <summary>An operation, for an operator.</summary>
    public static string NameOf(OperationView earlier) => $"operation {earlier.Id} ({earlier.Method} {earlier.Target.Split('?')[0]})";

    /// <summary>A change of another group or of a fleet, for an operator.</summary>
    public static string NameOf(LeftChange earlier) =>
        earlier.Fleet is { } fleet ? $"the change of {earlier.View.Key.DisplayPath()} in the fleet {fleet}" : NameOf(earlier.View);

    /// <summary>The outcome for a client that has waited in vain. It names no resource, since no service has let the user in.</summary>
    public static ExecutionOutcome Refusal(OperationView earlier, string site, bool isCreate = false) => Refusal(
        site,
        $"the earlier operation {earlier.Id}",
        earlier.Kind == OperationKind.Create && isCreate ? "this create" : "a deletion",
        "operations");

    /// <summary>The same for a change of another group or of a fleet.</summary>
    public static ExecutionOutcome Refusal(LeftChange earlier, string site, bool isDeletion) => earlier.Fleet is { } fleet
        ? Refusal(site, $"an earlier change of the fleet {fleet}", "a deletion", $"fleets {fleet}")
        : Refusal(site, $"the earlier operation {earlier.View.Id}", isDeletion ? "a deletion" : "this change", "operations");

    /// <summary>One of another log's earlier changes that comes first; null for none. Of creates, only a log keeps the order.</summary>
    public LeftChange? FirstAmong(IEnumerable<LeftChange> earlier) => PredecessorsAmong(
        earlier.Where(one => one.View.Key != _key && (operation.Kind == OperationKind.Delete || one.View.Kind == OperationKind.Delete)),
        static one => (one.View, one.Request)).FirstOrDefault();

    /// <summary>Those of a protocol's unfinished earlier operations that come first, in their order.</summary>
    /// <remarks>Only so many are looked at. In a long backlog, any of the others may be one that comes first.</remarks>
    /// <param name="describe">Gives the arguments of <see cref="Follows"/>.</param>
    public IEnumerable<T> PredecessorsAmong<T>(IEnumerable<T> earlier, Func<T, (OperationView View, Operation? Request)> describe) =>
        earlier.Where((one, at) => at >= Bounds.EarlierReadMax || (describe(one) is var (view, request) && Follows(view, request)));

    /// <summary>Whether the operation must not be executed at a site before an earlier one is.</summary>
    /// <param name="earlier">The earlier operation.</param>
    /// <param name="request">Its request; null when that is not at hand.</param>
    public bool Follows(OperationView earlier, Operation? request)
    {
        if (earlier.Key.Service != _key.Service) return false;
        if (IsCreateInOrder(earlier)) return true;
        if (earlier.Key == _key) return false;
        if (operation.Kind != OperationKind.Delete) return earlier.Kind == OperationKind.Delete && Names(earlier);

        // Deleting a run, or its container, is how a user ends the wait for it.
        if (AwaitedRun.Of(earlier, null).Exists(run => run.Key == _key || Dependencies.Holds(run.Key))) return false;

        // A deletion in another collection may end a link, and so save what it has linked.
        if (_profile.Cascades == CascadeRule.Anywhere)
            return earlier.Kind != OperationKind.Delete || earlier.Key.Collection != _key.Collection;

        return Dependencies.Holds(earlier.Key) || (earlier.Kind != OperationKind.Delete && MayChangeReference(earlier, request));
    }

    /// <summary>Whether a change writes a field by which the service may delete its resource with the operation's.</summary>
    /// <remarks>A service that records owners deletes only what is owned.</remarks>
    public bool IsReferenceWrittenBy(DecodedOperation change) => KindOf(change.Replicant) is { } kind && (kind.Owners is { } owners
        ? change.References.Mentions(owners.Segments[^1]) && !change.References.Mentions(_key.MetaId) && change.Method == "PATCH"
        : kind.References.Any(reference => MayNameDeleted(reference) && change.References.Mentions(reference.Field.Segments[^1])));

    private static ExecutionOutcome Refusal(string site, string earlier, string later, string command) => ExecutionOutcome.Without(
        OutcomeKind.NotExecuted,
        503,
        $"{site} has not finished {earlier}, and {later} must come after it. "
        + $"Retry later or at another site. 'cheops {command}' at {site} shows the cause");

    private bool IsCreateInOrder(OperationView earlier) => operation is { Kind: OperationKind.Create, ResourceProfile.KeepsOrder: true }
        && earlier.Kind == OperationKind.Create && earlier.Key.Collection == _key.Collection;

    private bool Names(OperationView deletion) =>
        (Dependencies.Needs(deletion.Key, deletion.Resource) && Dependencies.MayShareContainers(deletion.Key))
        || (_profile.Cascades == CascadeRule.Anywhere && operation.References.Mentions(deletion.Key.MetaId));

    // A request that ends a reference does not name what it has referred to, so the kinds must tell.
    private bool MayChangeReference(OperationView earlier, Operation? request)
    {
        if (!Dependencies.MayShareContainers(earlier.Key)) return false;
        if (request is null) return true;

        var references = RequestReferences.Of(_profile, request);
        if (earlier.Kind == OperationKind.Update && KindOf(earlier.Key) is { } kind
            && (kind.References.Any(MayNameDeleted) || (kind.Owners is { } owners && references.Mentions(owners.Segments[^1]))))
        {
            return true;
        }

        return references.Mentions(_key.MetaId)
            && (references.UniqueIds.Contains(_key.MetaId) || references.Declared.Any(declared => declared.Id == _key.MetaId)
                || references.Owners().Any(owner => owner.Name == _key.MetaId));
    }

    private bool MayNameDeleted(ResourceReference reference) => reference.Dependency != Dependency.Requirement
        && (reference.Service == _key.Service || reference.Service == Profile.AnyService) && reference.Resource == KindOf(_key)?.Name;

    // Operations name some kinds by a more general one, and paths do not.
    private ResourceProfile? KindOf(ReplicantKey key) => _profile.Paths.Match(Encoding.UTF8.GetBytes(key.Collection)).Resource;
}
