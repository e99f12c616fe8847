using Cheops.Agent.Fleets.State;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Writes.Capture;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>Refuses a write that no edition can hold, and names its user. The body is still unread.</summary>
internal sealed class FleetAdmission(UserNaming naming) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => FleetRouting.NamedBy(write) is not null;

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write) =>
        WhyNotHeld(write) is { } reason ? FleetProblems.Refused(422, reason)
        : RefuseDeclaredSize.IsLarge(write) && write.Request.Exchange.Request.ContentLength is > Edition.DocumentSizeMax and var size
            ? FleetProblems.TooLarge($"the body has {size} bytes")
        : await naming.RequireNameAsync(write.Request);

    private static string? WhyNotHeld(WriteContext write)
    {
        var (shape, kind) = (write.Shape, write.Shape.Resource);
        return IsAction(write)
            ? "a fleet keeps the state of resources, and cannot replay this request, which is an action. "
                + (kind.ChangesId
                    ? "Delete the resource and create it again"
                    : "Change the resource with PUT or PATCH, or delete it and create it again")
            : shape is { Kind: OperationKind.Delete, MetaId: "" } ? "a fleet's resources are deleted one by one"
            : shape.Kind == OperationKind.Delete ? null
            : kind.WhyNeverCopied is { Length: > 0 } never ? $"a fleet copies its resources, and {kind.Name} cannot be copied: {never}"
            : kind.Upload is not null || ReplicaContents.DataOf(kind).Any()
                ? $"a fleet does not carry the data of {kind.Name}. Use '&' for them"
            : null;
    }

    // Where a service records who has written each field, a read shows all that a write below an item has done, as of a scale.
    private static bool IsAction(WriteContext write)
    {
        var (shape, method) = (write.Shape, write.Request.Exchange.Request.Method);
        var setsState = method is Proto.Http.HttpMethod.Put or Proto.Http.HttpMethod.Patch;
        if (write.Request.Match.Kind == PathKind.Action)
            return !setsState || !shape.Resource.Traits.RecordsWriters || write.Replicant is not { Operator: Operation.OfFleet };
        return shape.Resource.HasNoItems || (shape.Kind == OperationKind.Update
            && (shape.Resource.About is not null || !(setsState || RequestShape.IsPutByPost(write.Request))));
    }
}
