using Cheops.Agent.Support;
using Cheops.Proto.Links;

namespace Cheops.Agent.Mesh.Node;

/// <summary>Converts between a stream's opening and the head that its link carries.</summary>
internal static class StreamHeads
{
    public static StreamHead Of(StreamOpening opening) => new()
    {
        Service = opening.Service,
        WorkflowId = opening.Workflow?.Id ?? "",
        Scope = opening.Workflow?.Scope ?? "",
        User = opening.User?.Name ?? "",
        Groups = opening.User?.Groups ?? [],
        Uid = opening.User?.Uid ?? "",
        Extra = opening.User?.Extra ?? [],
        ClientAddress = opening.ClientAddress,
        Scheme = opening.Scheme,
        SignedIn = opening.SignedIn,
        Replicate = opening.Replicate,
        Shared = opening.Shared,
        Compressed = opening.Compressed,
        Via = opening.Via,
        Named = opening.Named,
        Role = opening.Role,
    };

    public static StreamOpening OpeningOf(StreamHead head) => new()
    {
        Service = head.Service,
        Workflow = head.Scope.Length > 0 ? new WorkflowOrigin(head.WorkflowId, head.Scope) : null,
        User = head.User.Length > 0 ? new UserIdentity(head.User, head.Groups) { Uid = head.Uid, Extra = head.Extra } : null,
        ClientAddress = head.ClientAddress,
        Scheme = head.Scheme,
        SignedIn = head.SignedIn,
        Replicate = head.Replicate,
        Shared = head.Shared,
        Compressed = head.Compressed,
        Via = head.Via,
        Named = head.Named,
        Role = head.Role,
    };
}
