using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Documents;

/// <summary>How the writing of values has ended.</summary>
/// <param name="Refusal">The service's most informative refusal; null for none.</param>
/// <param name="Lacking">The fields that the replica does not show although it has accepted a request, for a person.</param>
internal sealed record WriteResult(BufferedResponse? Refusal = null, string Lacking = "")
{
    public bool IsDone => Refusal is null && Lacking.Length == 0;
}

/// <summary>Writes values into this site's replica as one user, until a read shows them. It is safe to repeat.</summary>
internal sealed class ValueWriter(LocalInstance instance, ReplicaDocuments documents, DirectSender sender)
{
    /// <param name="form">The user's request.</param>
    /// <param name="replicant">The replicant.</param>
    /// <param name="read">The replica, which has a document.</param>
    /// <param name="write">The values.</param>
    /// <param name="submit">Sends a request as a change of its own; null to send it to this site's service alone.</param>
    /// <exception cref="IOException">The service gives no verdict now.</exception>
    public async Task<WriteResult> WriteAsync(
        RequestForm form,
        ReplicantRecord replicant,
        ReplicaRead read,
        ValueWrite write,
        Func<DecodedOperation, Task<ServiceReply>>? submit = null)
    {
        var replica = new WrittenValues(new(instance, sender, form, replicant, submit), documents, read, write);
        var writer = new ReplicaWriter(replica, WritePolicy.Values);
        await writer.WriteAsync();
        if (writer is { IsAccepted: false, Refusal: { } refused }) return new(refused);

        var refusal = await replica.WritePartsAsync() ?? writer.Refusal;
        if (replica.Lacking() is not [_, ..] lacking) return new();
        if (ReplicaWriter.IsVerdict(refusal)) return new(refusal);
        var names = lacking.Take(ResourceDiff.ReportedMax).Select(static value => FieldPointer.Display(value.Path));
        return new(null, string.Join(", ", names));
    }
}
