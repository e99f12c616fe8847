using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Mesh;
using Cheops.Proto.Links;
using Cheops.Proto.Operations;
using Cheops.Raft.Protocol;

namespace Cheops.Tests.Unit.Formats;

/// <summary>
/// Frames that the releases have sent. The expected values are what tests/Releases/frames.py read from them by the written layouts,
/// so a reader and a writer that change together are noticed too.
/// </summary>
public sealed class ReleasedFrameTests
{
    public static TheoryData<string> All => [.. Releases.All];

    public static TheoryData<string> WithAllOperators => [.. Releases.All.Where(Releases.HasAllOperators)];

    [Theory]
    [MemberData(nameof(All))]
    public void Each_frame_is_read_as_it_was_meant_and_written_as_it_was(string release) => Assert.All(FramesOf(release), golden =>
    {
        var bytes = Convert.FromBase64String((string)golden["bytes"]!);
        var values = golden["values"]!;
        Assert.Equal(FrameStatus.Understood, Frame.Read(bytes, out var frame, out var payload));
        Same(values["header"], Row(
            frame.Kind, frame.Flags, frame.Epoch, frame.FromSession, frame.ToSession, frame.TimeToLiveMs, frame.SentAtMs, frame.Stream,
            frame.Offset, frame.Sequence));
        var header = new byte[Frame.HeaderSize];
        frame.Write(header);
        Assert.Equal(bytes[..^payload.Length], header);

        if (frame.Flags.HasFlag(FrameFlags.LastPart)) return;
        if (values["brief"] is { } brief) CheckBriefHeartbeat(brief, payload);
        else if (frame.Kind == FrameKind.Heartbeat) CheckHeartbeat(values, payload);
        if (frame.Kind == FrameKind.Open) CheckOpening(values["opening"]!, payload);
        if (frame.Kind == FrameKind.Reset) Same(values["reset"], Row(LinkError.Reset, Encoding.UTF8.GetString(payload[1..])));
        if (frame.Kind == FrameKind.Message) CheckMessage(values, payload.ToArray());
    });

    [Theory]
    [MemberData(nameof(All))]
    public void A_release_has_frames_of_every_kind(string release)
    {
        var values = FramesOf(release).Select(golden => golden["values"]!).ToArray();
        int[] later = Releases.HasAllOperators(release) ? [16, 18] : [];
        Assert.Equal([1, 2, 3, 4, 5, 6, 7, .. later], values.Select(one => (int)one["header"]![0]!).Distinct().Order());
        Assert.Superset(
            new HashSet<int> { 1, 2, 3, 5, 7, 8, 9, 10, 11, 12, 14, 15, 64 },
            values.Where(one => one["group"] is not null).Select(one => (int)one["group"]![0]!).ToHashSet());
    }

    [Theory]
    [MemberData(nameof(WithAllOperators))]
    public void Bundles_are_taken_apart_and_put_together_as_they_were(string release)
    {
        var bundles = Releases.Json(release, "bundles.json").AsArray();
        Assert.NotEmpty(bundles);
        Assert.All(bundles, golden =>
        {
            var bytes = Convert.FromBase64String((string)golden!["bytes"]!);
            var (written, frames) = (new byte[bytes.Length], new List<string>());
            ReadOnlyMemory<byte> rest = bytes.AsMemory(Bundle.HeadSize);
            for (var length = Bundle.HeadSize; Bundle.TryTake(ref rest, out var frame); length = bytes.Length - rest.Length)
            {
                frames.Add(Convert.ToBase64String(frame.Span));
                frame.Span.CopyTo(Bundle.Append(written, length, frame.Length));
            }

            Same(golden["frames"], frames);
            Assert.Equal(bytes, written);
        });
    }

    private static IEnumerable<JsonNode> FramesOf(string release) => Releases.Json(release, "frames.json.gz").AsArray().Select(one => one!);

    private static void CheckBriefHeartbeat(JsonNode said, ReadOnlySpan<byte> payload)
    {
        var status = new HeartbeatStatus().WithBrief(payload);
        Same(said, Row(status.Asks, status.Echo, status.HeldMicroseconds));
        Assert.Equal(payload, status.EncodeBrief().Span);
    }

    private static void CheckHeartbeat(JsonNode values, ReadOnlySpan<byte> payload)
    {
        var status = HeartbeatStatus.Decode(payload);
        Assert.NotNull(status);
        var said = values["status"]!;
        Same(values["echo"], Row(status.Echo, status.HeldMicroseconds));
        Same(
            Row(said["draining"], said["agent"], said["incarnation"], said["sealingKey"], said["services"], said["roundTrips"]),
            Row(status.Draining, status.AgentVersion, status.Incarnation, status.SealingKey, status.Services, status.RoundTrips));
        Same(
            Row(said["replicants"] ?? false, said["relays"] ?? false, said["asks"] ?? false, said["rest"] ?? 0, said["entries"] ?? 1),
            Row(status.HoldsReplicants, status.Relays, status.Asks, status.RestMs, status.EntriesRead));
        Same(
            Row(said["heartbeat"] ?? 0, said["clock"] ?? 0, said["groups"] ?? 0, said["rules"] ?? ""),
            Row(status.HeartbeatMs, status.ClockMs, status.Digests.Groups, status.Rules));

        // The order of services and sites is that of a hash table, and means nothing.
        var written = status.Encode().Span;
        Assert.Equal(payload[..16], written[..16]);
        Same(said, JsonNode.Parse(written[16..]));
    }

    private static void CheckOpening(JsonNode said, ReadOnlySpan<byte> payload)
    {
        var opening = payload.Slice(4, BinaryPrimitives.ReadInt32LittleEndian(payload));
        var head = StreamHead.Decode(opening);
        Assert.NotNull(head);
        Same(
            Row(said["service"], said["workflow"] ?? "", said["scope"] ?? "", said["user"] ?? "", said["client"], said["scheme"]),
            Row(head.Service, head.WorkflowId, head.Scope, head.User, head.ClientAddress, head.Scheme));
        Same(
            Row(said["replicate"] ?? false, said["shared"] ?? false, said["compressed"] ?? false),
            Row(head.Replicate, head.Shared, head.Compressed));
        Assert.Equal(opening, head.Encode().Span);
    }

    private static void CheckMessage(JsonNode values, byte[] message)
    {
        Assert.Equal(GroupFrameStatus.Understood, GroupFrame.Read(message, out var frame));
        Same(values["group"], Row(
            frame.Kind, frame.Generation, frame.Group.ToString(), Of(frame.Incarnation), frame.Request,
            frame.A, frame.B, frame.C, frame.D));
        var header = new byte[GroupFrame.HeaderSize];
        frame.Write(header);
        Assert.Equal(message[..GroupFrame.HeaderSize], header);

        var body = message[GroupFrame.HeaderSize..];
        if (body.Length > 0) Same(values["body"], BodyOf(frame, (GroupFrameKind)(int)values["answers"]!, body));
    }

    // Each of these also checks that what it has read is written to the same bytes.
    private static IEnumerable<object?> BodyOf(GroupFrame frame, GroupFrameKind answers, byte[] body)
    {
        switch (frame.Kind, answers)
        {
            case (GroupFrameKind.Append, _):
                var entries = EntryBatch.Read(body)!;
                var written = new byte[entries.Sum(EntryBatch.SizeOf)];
                EntryBatch.Write(written, [.. entries]);
                Assert.Equal(body, written);
                return entries.Select(one => Row(one.Term, one.Kind, one.CommitIndex, (int)one.Kind switch
                {
                    2 => EntryOf(one.Data),
                    3 => FoundingOf(one.Data.Span),
                    _ => null,
                }));
            case (GroupFrameKind.Propose or GroupFrameKind.Reported, _):
                return [EntryOf(body)];
            case (GroupFrameKind.Found, _) or (_, GroupFrameKind.Found):
                return [FoundingOf(body)];
            case (GroupFrameKind.Compare, _):
                var groups = ComparedGroup.Read(body)!;
                Assert.Equal(body, ComparedGroup.ToBytes(groups));
                return groups.Select(it => Row(
                    it.Group.ToString(), it.Generation, Of(it.Yours), it.LastTerm, it.LastIndex, it.CommitIndex));
            case (GroupFrameKind.HasMet, _) when frame.A == 0:
                var met = MetSites.Read(body)!;
                Assert.Equal(body, MetSites.ToBytes(met));
                return met.Select(one => Row(one.Key, Of(one.Value)));
            case (_, GroupFrameKind.RemoveSite):
                var removals = RemovedGroups.Read(body)!.Value;
                Assert.Equal(body, RemovedGroups.ToBytes(removals));
                return removals.Select(one => Row(one.Sites, one.Reason));
            default:
                // A name, or ids: they have no reader of their own.
                return [Convert.ToHexStringLower(body)];
        }
    }

    private static object?[] FoundingOf(ReadOnlySpan<byte> bytes)
    {
        var record = FoundingRecord.Read(bytes);
        Assert.NotNull(record);
        Assert.Equal(bytes.ToArray(), record.ToBytes());
        return Row(
            (record.HasWitness ? 1 : 0) + (record.IsOpen ? 2 : 0), record.Since, record.Generation, record.Index, record.Founder,
            record.Members.Select(member => Row(member.Site, Of(member.Incarnation))));
    }

    private static object EntryOf(ReadOnlyMemory<byte> bytes)
    {
        var entry = GroupEntry.Decode(bytes);
        Assert.NotNull(entry);
        Assert.Equal(bytes.ToArray(), entry.Encode().ToArray());
        var (tag, fields) = entry switch
        {
            ProposedEntry it => (1, Of(it.Operation)),
            OutcomeEntry it => (2, Row(it.Id.ToString(), it.Site, it.Decision, Of(it.Answer), it.MetaId, it.Claim)),
            AppliedEntry it => (3, Row(it.Id.ToString(), it.Site, it.Result, Of(it.Answer))),
            DeciderEntry it => (4, Row(it.Id.ToString(), it.Before, it.Now)),
            ResolvedEntry it => (5, Row(it.Id.ToString(), it.Site, it.How, it.LocalId, it.MetaId)),
            ClosingEntry it => (6, Row(Of(it.Move), it.Sites, it.DeletesReplica ? 1 : 0)),
            OpeningEntry it => (7, Row(
                it.Move.ToString(), Of(it.Key), it.From.ToString(), it.FromSites, it.ClosedAt, Of(it.Record), it.Reason,
                it.Copies.Select(Of))),
            MovedEntry it => (8, Row(it.Move.ToString(), Of(it.Key), it.OpenedAt)),
            RemovedEntry it => (9, Row(it.Site)),
            FreedEntry it => (10, Row(it.Move.ToString(), Of(it.Key))),
            AdoptedEntry it => (11, Row(Of(it.Record), it.Copies.Select(Of))),
            AppliedManyEntry it => (16, Row(
                it.Site, it.Applied.Select(one => Row(one.Id.ToString(), one.Answer.Status, one.Answer.LocalId, one.Answer.Identity)))),
            LeftEntry it => (34, Row(it.Move.ToString(), Of(it.Key), it.Sites)),
            _ => throw new NotSupportedException($"{entry.GetType().Name} is new: list its fields here and in tests/Releases/frames.py"),
        };
        var parts = entry.Parts.Select(it => Row(it.Id.ToString(), it.IsResponse ? 1 : 0, Digest(it.Keys), Digest(it.Content)));
        return new { version = entry.Parts.IsEmpty ? entry.Needs : GroupEntry.Sealing, tag, fields = fields.Concat(parts) };
    }

    private static object?[] Of(Operation it) => Row(
        it.Id.ToString(), it.Kind, it.Operator, it.RetrySafety, it.HasBody ? 1 : 0, it.AtUnixMs, it.Origin, Of(it.Replicant), it.Resource,
        it.Method, it.Target, Digest(it.Headers), Digest(it.Body), Convert.ToHexStringLower(it.BodyHash.Span), it.BodySize, it.User,
        it.UserGroups, it.Credentials.Select(one => Row(one.Site, Digest(one.Sealed))));

    private static object?[]? Of(ReplicantRecord? it)
    {
        if (it is null) return null;
        var fields = Row(
            it.Operator, Of(it.Key), it.Resource, it.Group.ToString(), it.CreatedBy.ToString(), it.CreatedUnixMs, it.Moves, it.Method,
            it.User, it.UserGroups, it.LocalIds.Select(one => Row(one.Key, one.Value)));
        return it.Version > 0 ? [.. fields, it.Version] : fields;
    }

    private static object?[] Of(ServiceResult it) => Row(it.Status, it.LocalId, it.Excerpt, it.Identity);

    private static object?[] Of(ReplicantKey it) => Row(it.Service, it.Collection, it.MetaId);

    private static string Of(Incarnation it) => it.Value.ToString("x32", CultureInfo.InvariantCulture);

    private static string Digest(ReadOnlyMemory<byte> bytes) => Convert.ToHexStringLower(SHA256.HashData(bytes.Span))[..16];

    private static object?[] Row(params object?[] values) => values;

    private static void Same(object? expected, object? actual)
    {
        var (wanted, found) = (JsonSerializer.SerializeToElement(expected), JsonSerializer.SerializeToElement(actual));
        Assert.True(JsonElement.DeepEquals(wanted, found), $"the release meant {wanted}\nand today's code reads {found}");
    }
}
