using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Probing;

/// <summary>A site's response to a preflight.</summary>
/// <param name="Refusal">Null when the site does not refuse. Its site does not travel.</param>
internal sealed record PreflightResponse(PreflightRefusal? Refusal);

/// <summary>The calls of <see cref="Preflight"/>. Each request is the operation in question.</summary>
internal static class PreflightCalls
{
    // The last byte of a response. Agents of the earlier releases read any value but 0 as "exists".
    private const byte Exists = 1;
    private const byte ExistsWithAnotherId = 2;

    // Stands for the status 401. Agents of the earlier releases take it for no refusal, since they would not look at their own service.
    private const int UnknownUser = 1;
    private const int UnknownOrDenied = 2;

    public static readonly AgentEndpoint Endpoint = new("cheops.trials", Bounds.GroupEntrySizeMax);

    private static readonly Codec<PreflightResponse> Responses = new(Write, Read);

    public static readonly AgentCall<Operation, PreflightResponse>
        Create = Declare("/", isCreate: true), References = Declare("/references"), DryRun = Declare("/dry-run");

    private static AgentCall<Operation, PreflightResponse> Declare(string path, bool isCreate = false) => new(Endpoint, path)
    {
        ServesAnyPath = isCreate,
        Request = OperationCodec.Where(operation => !isCreate || operation.Kind == OperationKind.Create),
        Response = Responses,
        Right = RequireWriters,
        Limits = new(4 * Bounds.ResponseExcerptSizeMax, Timeouts.PreflightMs),
        TimeoutCoversLink = true,
    };

    // Each site that the request has passed must be allowed it. The refusal is one of the operation, since its client is to get it.
    private static AgentResponse? RequireWriters(CallingSite caller, Operation operation) =>
        caller.Mesh.Policy.Narrows && InstanceClient.WhyNotAllowed(caller.Mesh, caller.Here, operation.SentBy(caller.Site)) is { } reason
            ? Responses.ToResponse(new(new PreflightRefusal(caller.Here, 403, reason, AlreadyExists: false)))
            : null;

    private static EntryWriter Write(EntryWriter writer, PreflightResponse response)
    {
        if (response.Refusal is not { } refusal) return writer.Small(0).Text("").Byte(0);
        return writer.Small(refusal.MayBeDenial ? UnknownOrDenied : refusal.Status == 401 ? UnknownUser : refusal.Status)
            .Text(Excerpts.Of(Quotes.Shown(refusal.Message)))
            .Byte(refusal.HasAnotherId ? ExistsWithAnotherId : refusal.AlreadyExists ? Exists : (byte)0);
    }

    private static PreflightResponse Read(ref EntryReader reader)
    {
        var status = reader.Small();
        var mayBeDenial = status == UnknownOrDenied;
        if (status is UnknownUser or UnknownOrDenied) status = 401;
        var message = reader.Text(Bounds.ResponseExcerptSizeMax);
        var exists = reader.Byte();

        // The message travels without marks, and is mostly the service's.
        return new(status is >= 400 and < 500
            ? new PreflightRefusal("", status, Quotes.Of(message), exists != 0)
            {
                HasAnotherId = exists == ExistsWithAnotherId,
                MayBeDenial = mayBeDenial,
            }
            : null);
    }
}
