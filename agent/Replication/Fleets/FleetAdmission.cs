using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>Refuses a write that no edition can hold, and names its user. The body is still unread.</summary>
internal sealed class FleetAdmission(UserNaming naming) : IWriteStep
{
    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write) =>
        WhyNotHeld(write) is { } reason ? FleetProblems.Refused(422, reason) : await naming.RequireNameAsync(write.Request);

    private static string? WhyNotHeld(WriteContext write)
    {
        var (shape, kind) = (write.Shape, write.Shape.Resource);
        var isAction = write.Request.Match.Kind == PathKind.Action || kind.HasNoItems
            || shape is { Kind: OperationKind.Update, Resource.About: not null }
            || (shape.Kind == OperationKind.Update
            && write.Request.Exchange.Request.Method is not (Proto.Http.HttpMethod.Put or Proto.Http.HttpMethod.Patch)
                && !RequestShape.IsPutByPost(write.Request));
        return isAction ? "a fleet keeps the state of resources, and this request is an action. Write the resource itself"
            : shape is { Kind: OperationKind.Delete, MetaId: "" } ? "a fleet's resources are deleted one by one"
            : shape.Kind == OperationKind.Delete ? null
            : kind.WhyNeverCopied is { Length: > 0 } never ? $"a fleet copies its resources, and {kind.Name} cannot be copied: {never}"
            : kind.Upload is not null || ReplicaContents.DataOf(kind).Any()
                ? $"a fleet does not carry the data of {kind.Name}. Use '&' for them"
            : null;
    }
}
