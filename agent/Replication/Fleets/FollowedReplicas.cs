using Cheops.Agent.Fleets;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Json;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>Reads a follower's replicas, and writes their <see cref="PinnedFields"/>, which a repair leaves out.</summary>
internal sealed class FollowedReplicas(ReplicationContext context, LocalInstance instance, DirectSender sender, FleetRecords records)
{
    public static bool HasPins(ReadOnlyMemory<byte> pins, ContentRead read) =>
        pins.IsEmpty || PinnedFields.AreIn(JsonTree.TryParse(pins.Span), read.Content!.Item);

    public static string NamesOf(ReadOnlyMemory<byte> pins) =>
        string.Join(", ", JsonTree.TryParse(pins.Span)!.AsObject().Select(static one => one.Key));

    /// <summary>A request of a content, as one user's.</summary>
    public DecodedOperation As(Actor user, Operation request) =>
        context.Decode(user.Make(request, instance.Operations.NewId()) with { AtUnixMs = instance.Operations.NowUnixMs });

    public Task<ContentRead> ReadAsync(DecodedOperation reader, ReplicantRecord record) => instance.Contents.ReadAsync(
        new(reader, record.LocalIds[context.Site], ReadOptions.WithFallback | ReadOptions.ForAgent), context.Closing);

    /// <summary>The step's result for a read that does not show the replica; null for one that does.</summary>
    public StepResult? WhyUnread(DecodedOperation reader, ReplicantRecord record, ContentRead read) =>
        read.IsGone || (read.Content is not null && (read.IsOtherThan(record, context) || records.IsReused(record)))
            ? new(StepState.Missing)
        : read.Content is null ? FollowerRequests.ResultOf(read.Reply)
        : context.IsTerminating(reader, read.Reply.Response!) ? new(StepState.Waiting, "the resource is being deleted")
        : null;

    public string PathOf(ReplicantRecord record, ContentRead read) =>
        instance.Ids.LocalPathOf(read.Key, read.Key.ItemPath(record.LocalIds[context.Site]));

    /// <summary>Writes pinned values as a repair's user, unless the replica has them. It returns the last read.</summary>
    public async Task<(StepResult Result, ContentRead Read)> PinAsync(
        DecodedOperation repair, ReplicantRecord record, ReadOnlyMemory<byte> pins)
    {
        var read = await ReadAsync(repair, record);
        if (WhyUnread(repair, record, read) is { } unread) return (unread, read);
        if (HasPins(pins, read)) return (StepResult.Done, read);

        var reply = await sender.PatchAsync(repair, PathOf(record, read), pins.ToArray(), context.Closing);
        if (reply.Response is { Status: 404 or 405 or 415 or 501 })
        {
            var whole = JsonTree.BytesOf(PinnedFields.Into(JsonTree.TryParse(pins.Span)!.AsObject(), read.Content!.Item));
            reply = await sender.SendUnattendedAsync(
                repair.WithBody(whole) with { Method = "PUT", RetrySafety = RetrySafety.Idempotent }, record);
        }

        if (WhyUnread(repair, record, read = await ReadAsync(repair, record)) is { } lost) return (lost, read);
        if (HasPins(pins, read)) return (StepResult.Done, read);
        var detail = $"the replica differs in {NamesOf(pins)}: {FollowerRequests.Describe(reply)}";
        return (FollowerRequests.ResultOf(reply) with { Detail = detail }, read);
    }
}
