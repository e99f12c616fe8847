using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Jobs;

/// <summary>
/// What one write has changed in this site's replica: the request, and the replica before and after it. Baselines, the changes of
/// <c>&amp;~</c>, own fields and a fleet's written fields derive from it.
/// </summary>
/// <param name="Request">The write.</param>
/// <param name="Replicant">Its replicant, with the replica that the write has left.</param>
internal sealed record ObservedWrite(DecodedOperation Request, ReplicantRecord Replicant)
{
    private static readonly WrittenFields NoFields = new(null, default, ReplicaFields.None);

    /// <summary>The request's body; empty for data, and for a document that cannot be had.</summary>
    public ReadOnlyMemory<byte> Body { get; init; }

    /// <summary>The values in the body; null for a body of another format.</summary>
    public List<Field>? Sent { get; init; }

    /// <summary>The fields in the service's response; null unless that is a JSON object.</summary>
    public ReplicaFields? Response { get; init; }

    /// <summary>Null for a create, at a following site, and after an attempt that may have executed the write.</summary>
    public WatchedRead? Before { get; init; }

    public WatchedRead After { get; init; } = new(ObservedState.Unknown);

    /// <summary>The fields that the request names, at their places in <see cref="After"/>.</summary>
    public WrittenFields Written { get; init; } = NoFields;

    /// <summary>Whether the service takes another form than it shows.</summary>
    public bool HasOtherForm => Written.HasOtherForm || Request.ResourceProfile!.IsReadOnlyForm;

    /// <summary>
    /// Whether the replica is the very bytes of a JSON PUT, with an entity tag, as an object store shows it. A service that parses JSON
    /// may show the same bytes by chance.
    /// </summary>
    public bool IsStoredAsSent => Request.Method == "PUT" && Sent is not null
        && After.Reply.Response is { Body.IsEmpty: false } read && read.Header("ETag") is [not 'W', ..]
        && read.Body.Span.SequenceEqual(Body.Span);

    /// <summary>Whether a field that may be a user's is known to have had its value before the write.</summary>
    public bool HasLeftAlone(string path) =>
        Before?.Fields?[path] is { LooksOwn: false } was && After.Fields?[path]?.Content == was.Content;
}
