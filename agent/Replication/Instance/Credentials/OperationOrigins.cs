using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance.Credentials;

/// <summary>
/// Proves at which site an operation was made. Any member of a group may lead it and write any origin into its log, and the origin decides
/// as whom an asserted user arrives (<see cref="ForeignUsers"/>). So a site signs the operations of such users, and of those that
/// it names to <see cref="StandIns"/>.
/// </summary>
/// <remarks>
/// A member that may write is still trusted to follow the protocol. With a modified agent it can replay a signed change, also one that its
/// origin then refused, and act as a user whose change has passed through it. Under <c>&amp;~</c> it can attach other values to a signed
/// request, or pass a change off as another member's. It can also forge records, and so receive a resource of this site in a comparison.
/// </remarks>
internal sealed class OperationOrigins(ReplicationContext context, ISiteSigner signer)
{
    private const string Signature = "Cheops-Signature";

    /// <summary>All sites that an operation's request has passed, its origin last.</summary>
    public static string ViaOf(Operation operation) =>
        Via.To(OperationHeaders.ViaOf(operation), operation.IsOriginProven || operation.User.Length == 0 ? operation.Origin : Via.Unproven);

    /// <summary>An entry with this site's signature on the operations that it has made.</summary>
    public GroupEntry Sign(GroupEntry entry) => entry switch
    {
        ProposedEntry proposed => proposed with { Operation = Sign(proposed.Operation) },
        AdoptedEntry adopted => adopted with { Copies = [.. adopted.Copies.Select(Sign)] },
        OpeningEntry opening => opening with { Copies = [.. opening.Copies.Select(Sign)] },
        ClosingEntry closing => closing with { Move = Sign(closing.Move) },
        _ => entry,
    };

    /// <summary>An operation, ready to be executed here. The signature is checked only where the origin matters.</summary>
    /// <remarks>An operation that this agent has made, and that no log has held, is proven without one.</remarks>
    public T Admit<T>(T operation) where T : Operation =>
        !operation.IsOriginProven && operation.User.Length == 0 && operation.IsNamed() ? ProveNamed(operation) : AdmitAsserted(operation);

    /// <summary>An operation that this site has followed, for later reads that nobody is shown. Its stand-in may make those too.</summary>
    public Operation AdmitFollowed(Operation operation) =>
        operation.IsNamed() ? Admit(operation) with { IsAcceptedAtOrigin = true } : operation;

    private T AdmitAsserted<T>(T operation) where T : Operation =>
        !operation.IsOriginProven && context.Mesh.Policy.Prefixed.Contains(operation.Replicant.Service)
            ? NoteUnheard(Prove(operation))
            : operation with { IsOriginProven = true };

    /// <summary>An operation from a log, as the template of operations that this site makes and signs for the same user.</summary>
    public T TakeOver<T>(T operation) where T : Operation
    {
        // This site's signature would vouch for a name that anybody may have written.
        if (operation.IsNamed() && !(operation.Origin == context.Site && ProveNamed(operation).IsOriginProven))
            operation = operation with { Headers = HeaderLines.Where(operation.Headers.Span, IsNoName) };
        var via = ViaOf(Prove(operation));
        operation = operation with { Origin = context.Site, IsOriginProven = true, Headers = Unsigned(operation) };
        return via == context.Site ? operation : operation.Through(via);
    }

    /// <summary>An operation with this site's signature, if this site has made it for an asserted or a named user.</summary>
    public T Sign<T>(T operation) where T : Operation
    {
        if (!operation.IsOriginProven || operation.Origin != context.Site) return operation;
        if (operation.User.Length == 0 && !operation.IsNamed()) return operation;
        var signed = operation.WithHeader(Signature, signer.Sign(Statement(operation)));
        return (signed.Operator == Operation.Mergeable ? signed with { Body = default } : signed).ExceededLimit() is null
            ? signed
            : operation;
    }

    // The origin may have renewed its keys while this site was away. The service would refuse the user for good.
    private T NoteUnheard<T>(T operation) where T : Operation
    {
        var isUnheard = !operation.IsOriginProven && operation.Header(Signature).Length > 0 && context.Mesh.Sites.Named(operation.Origin)
            is { IsSelf: false } and ({ State: SiteState.Unknown or SiteState.Down } or { IsOccasional: true, Through: "" });
        if (isUnheard) _ = context.Mesh.WakeAllAsync([operation.Origin]).AsTask();
        return operation with { IsOriginUnheard = isUnheard };
    }

    // An agent of an earlier release cannot sign.
    private T Prove<T>(T operation) where T : Operation => operation with
    {
        IsOriginProven = operation.User.Length == 0
            || signer.IsSignedBy(operation.Origin, Statement(operation), operation.Header(Signature))
            || context.Mesh.Sites.Any(site =>
                site is { IsSelf: false, EntryVersion: > 0 } && site.Name == operation.Origin && !site.Has(PeerFeature.Signatures)),
    };

    // Under '&~' a site signs a request only after its service has accepted it.
    private T ProveNamed<T>(T operation) where T : Operation
    {
        var isSigned = signer.IsSignedBy(operation.Origin, Statement(operation), operation.Header(Signature));
        var isAccepted = isSigned && (operation.IsAcceptedAtOrigin || operation.Operator == Operation.Mergeable);
        return operation with { IsOriginProven = isSigned, IsAcceptedAtOrigin = isAccepted };
    }

    // The deletion of a replica that has moved away is its move, with another kind. Any site may add a seal.
    private static ReadOnlySpan<byte> Statement(Operation operation) => new ProposedEntry(operation with
    {
        Kind = OperationKind.Update,
        RetrySafety = RetrySafety.Idempotent,
        Headers = Unsigned(operation),
        Credentials = [],
    }).Encode().Span;

    private static bool IsNoName(string header) => !header.Equals(OperationHeaders.Named, StringComparison.OrdinalIgnoreCase)
        && !header.Equals(OperationHeaders.Role, StringComparison.OrdinalIgnoreCase);

    private static byte[] Unsigned(Operation operation) => HeaderLines.Where(operation.Headers.Span, static name => name != Signature);
}
