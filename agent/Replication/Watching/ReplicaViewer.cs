using System.Text;
using Cheops.Agent.Identity;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Watching;

/// <summary>Reads this site's replicas as the fields that a baseline watches.</summary>
internal sealed class ReplicaViewer(ReplicationContext context, LocalInstance instance, IReplicaVariant variants, CredentialSeal seal)
{
    /// <summary>How long a read may take that only checks a replica.</summary>
    private const int ReadTimeMaxMs = 10_000;

    private readonly byte[] _secret = seal.DeriveKey("baselines");

    public Baseline BaselineOf(ReplicantKey key, ReplicaNote note) =>
        new(note.Fields, [.. _secret, .. Encoding.UTF8.GetBytes($"{key.Service}\0{key.Collection}\0{key.MetaId}\0")], note.HasBaseline);

    /// <summary>The exact values that users wrote, and that a replica does not show any more.</summary>
    public IEnumerable<WatchedField> ExactMovedIn(ReplicantKey key, ReplicaNote note, ReplicaFields now) =>
        note.Exact.IsEmpty ? [] : now.Exact.MovedFrom(note.Exact, BaselineOf(key, note).Salt);

    /// <summary>The site's own read of a replicant, as operators' commands make it.</summary>
    public DecodedOperation AsOperator(ReplicantRecord record) =>
        instance.Operations.Read(Principal.OperatorOf(record, context.ProfileOf(record.Key)), record);

    /// <summary>Whether the service gets neither a user nor a credential with an operation's reads.</summary>
    public bool IsAnonymous(DecodedOperation reader) => reader is { User: "", Credentials.IsEmpty: true }
        && !(reader.IsSiteOperation && instance.Client.HasSiteCredential(reader.Replicant.Service));

    /// <summary>Reads a replica as an operation's user. A failure is reported in the result, not thrown.</summary>
    /// <param name="record">The replicant, with this site's id.</param>
    /// <param name="reader">Supplies the user.</param>
    /// <param name="isBulky">Whether a HEAD is to show only that it exists, and its digest.</param>
    /// <param name="cancellation">Aborts the read.</param>
    public async Task<WatchedRead> ReadAsync(ReplicantRecord record, DecodedOperation reader, bool isBulky, CancellationToken cancellation)
    {
        var localId = record.LocalIds[context.Site];
        if (context.ResourceOf(record) is not { HasNoItems: false } kind || ReplicaContents.WhyNoPath(localId) is not null)
            return new(ObservedState.Unreadable);

        using var deadline = context.DeadlineIn(ReadTimeMaxMs, cancellation);
        if (reader.Replicant != record.Key || reader.Resource != record.Resource)
            reader = reader with { Replicant = record.Key, Resource = record.Resource };
        if (isBulky || kind.IsVerbatim)
        {
            var options = ReadOptions.WithFallback | ReadOptions.HeadOnly;
            var head = await instance.Reader.GetAsync(reader, record.Key.ItemPath(localId), options, deadline.Token);
            var fields = head.Response is { Status: 200 } response ? FieldSelection.OfData(kind, response) : null;
            return new(StateOf(head)) { Reply = head, IsBulky = true, Fields = fields };
        }

        var query = new ContentQuery(reader, localId, ReadOptions.WithFallback | ReadOptions.Outline)
        {
            OfUser = reader.IsSiteOperation ? instance.Contents.UserQuery(kind, record) : "",
        };
        return Parse(record, await instance.Contents.ReadAsync(query, deadline.Token));
    }

    /// <summary>What a read shows that was made for another purpose too.</summary>
    public WatchedRead Parse(ReplicantRecord record, ContentRead read)
    {
        var seen = new WatchedRead(StateOf(read.Reply)) { Read = read, Reply = read.Reply };
        if (read is not { Content: { } content, Reply.Response: { } item } || context.ResourceOf(record) is not { } kind) return seen;
        if (read.IsOtherThan(record.TiedAt(context.Site), context)) return seen with { State = ObservedState.Gone };
        if (kind.Traits.EchoesWrites && Termination.IsTerminating(kind.Rules.Resources, item.Body))
            return seen with { State = ObservedState.Gone };
        if (kind.Rest is { } rest && ResourceReadiness.Of(rest, item.Body).Kind == ReadinessKind.Busy)
            seen = seen with { State = ObservedState.Busy };

        // Another version of an API has other fields.
        if (read.Key != record.Key) return seen;
        return item.IsOutline || (!content.IsJson && item.Body.Length > Bounds.BodyMemorySizeMax)
            ? seen with { IsBulky = true, Fields = FieldSelection.OfData(kind, item) }
            : seen with { Fields = FieldsOf(record, kind, content, item.Body) };
    }

    /// <summary>
    /// A read with those of this site's own fields that have lost their values. A read shows the common values otherwise.
    /// </summary>
    public WatchedRead WithOwnValues(ReplicantRecord record, WatchedRead read) =>
        read is { Fields: { } fields, IsBulky: false, Read.Content: { } content }
        && instance.Contents.OwnFields?.OverwrittenIn(record, content) is [_, ..] paths
            ? read with { Fields = fields.WithOverwritten(paths, context.Site) }
            : read;

    /// <summary>The fields in the response to a change; null unless that is a JSON object.</summary>
    public ReplicaFields? FieldsIn(ReplicantRecord record, DecodedOperation operation, BufferedResponse? response) =>
        EchoIn(record, operation, response)?.Fields;

    /// <summary>The response to a change, taken for a read; null unless it is a JSON object.</summary>
    public WatchedRead? EchoIn(ReplicantRecord record, DecodedOperation operation, BufferedResponse? response)
    {
        if (response is not { Status: 200 or 201, IsOutline: false } || response.Body.Span.TrimStart(" \t\r\n"u8) is not [(byte)'{', ..])
            return null;
        var body = instance.Ids.ToMeta(record.Key, record.Key.ItemPath(record.LocalIds[context.Site]), response.Body);
        return ResourceContent.Of(body.Span) is { IsJson: true } content
            ? new(ObservedState.Present) { Fields = FieldsOf(record, operation.ResourceProfile!, content, body), Echo = content }
            : null;
    }

    private ReplicaFields? FieldsOf(ReplicantRecord record, ResourceProfile kind, ResourceContent content, ReadOnlyMemory<byte> body) =>
        FieldSelection.Of(kind, record.Key, [.. variants.VaryingFields(record), .. kind.Fixed], content, body);

    private static ObservedState StateOf(ServiceReply reply) => reply.Response?.Status switch
    {
        200 => ObservedState.Present,
        404 or 410 => ObservedState.Gone,
        null => ObservedState.Unknown,
        var status when ServiceStatus.IsBusy(status.Value) && status != 501 => ObservedState.Unknown,
        _ => ObservedState.Unreadable,
    };
}
