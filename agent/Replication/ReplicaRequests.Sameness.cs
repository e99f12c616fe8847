using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication;

/// <summary>What tells a replica from another thing that has its name.</summary>
internal sealed partial class ReplicaRequests
{
    /// <summary>What the answer to a create tells of the replica; empty for nothing, or no create.</summary>
    public string SamenessIn(Operation operation, KeptAnswer? answer) =>
        operation.Kind == OperationKind.Create && answer is { Status: < 400 } ? Sameness.Of(ResourceOf(operation), answer.Body.Span) : "";

    /// <summary>Whether the request itself can say of which replica it is, so that the service refuses it for another one.</summary>
    public bool CanGuard(ExecutionTask task, string sameness) =>
        task.Operation.BodyHash.IsEmpty && (task.Operation.BodySize == 0 || !task.Operation.Body.IsEmpty) && Guarded(task with { Guard = sameness }, task.Operation.Body) is not null;

    private ReadOnlyMemory<byte>? Guarded(ExecutionTask task, ReadOnlyMemory<byte> body)
    {
        var operation = task.Operation;
        return task.Guard.Length > 0 && ResourceOf(operation) is { } resource
            ? Guards.Put(resource, operation.Method, MediaTypeOf(operation), operation.Target, body, task.Guard, isOwn: task.Decides)
            : null;
    }

    // A DELETE without content gets JSON, whatever type its client named.
    private static ReadOnlyMemory<byte> WithMediaType(Operation operation, ReadOnlyMemory<byte> fields) =>
        !operation.Body.IsEmpty && MediaTypeOf(operation).Length > 0 ? fields : FieldText.With(fields.Span, "Content-Type", "application/json");

    /// <summary>
    /// Whether something that is there is what a create has made: it is not older than that, and nowhere says something else. Null when
    /// that does not tell.
    /// </summary>
    /// <param name="task">The create.</param>
    /// <param name="seen">What is there.</param>
    public bool? MayHaveMade(ExecutionTask task, KeptAnswer seen)
    {
        var (operation, resource) = (task.Operation, ResourceOf(task.Operation));
        if (IsUnique(resource, task.State.Key.MetaId)) return true;
        var made = Sameness.CreatedAt(resource, seen.Body.Span);
        if (made + TimeSpan.FromMilliseconds(Bounds.CreationSlackMs) < DateTimeOffset.FromUnixTimeMilliseconds(operation.AtUnixMs)) return false;
        var sent = ForFollower(operation);
        return Representation.Agrees(seen.Body, operation.Operator == Operation.Divided ? DividedOperations.WithSharesOf(seen.Body, sent, resource) : sent) switch
        {
            true => true,
            false => made is null ? false : null,
            null => made is null ? null : true,
        };
    }

    /// <summary>Whether nothing else at this site can ever have an id.</summary>
    public bool IsUnique(Operation operation, string localId) => IsUnique(ResourceOf(operation), localId);

    // An id that nobody else can have chosen; a name may look like one.
    internal static bool IsUnique(ResourceProfile? resource, string id) =>
        (resource is not { IdChosenBy: IdChooser.Client } || resource.Id?.Segments[^1] is "id" or "uuid") && (IdShape.Of(id) is IdKind.Uuid or IdKind.CompactUuid || IdShape.IsMadeNumber(id));

    /// <summary>Whether the service lets several resources have the name that a create gives.</summary>
    public bool SharesNames(Operation operation) => operation is { Kind: OperationKind.Create, Repetition: Repetition.Lookup } && ResourceOf(operation) is { SharesNames: true, IdChosenBy: IdChooser.Service };

    /// <summary>A delete that came by another path of its replicant, by the one by which that was made; null for everything else.</summary>
    public ExecutionTask? ByOwnPath(ExecutionTask task)
    {
        var operation = task.Operation;
        if (operation.Kind != OperationKind.Delete || ResourceOf(operation) is not { HasSeveralPaths: true }) return null;
        var own = ItemPath(task.State.Key, task.State.Key.MetaId);
        var (path, query) = operation.Target.IndexOf('?', StringComparison.Ordinal) is >= 0 and var at ? (operation.Target[..at], operation.Target[at..]) : (operation.Target, "");
        return path.TrimEnd('/') == own ? null : task with { Operation = operation with { Target = own + query } };
    }

    /// <summary>The target that tells whether the kind of resource is known at all, as it may not be while a service begins; null where no service begins so.</summary>
    public string? KindTarget(Operation operation) => ResourceOf(operation) is { Guard: not null } ? $"{Encoding.ASCII.GetString(IndexKeys.ItemPath(operation.Replicant, "x"))[..^2]}?limit=1" : null;
}
