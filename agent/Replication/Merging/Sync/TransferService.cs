using System.Buffers;
using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Sync;

/// <summary>Carries transfers between agents, in parts. The response to the last part says what the site has seen.</summary>
/// <param name="context">The site.</param>
/// <param name="receive">Takes a site's transfer for a set of sites, durably.</param>
internal sealed class TransferService(
    ReplicationContext context, Func<string, ImmutableArray<string>, Transfer, Task<VersionVector>> receive)
    : AgentServer(Endpoint, context.Mesh)
{
    /// <summary>How long a call of a transfer, or a transfer between two calls, may make no progress.</summary>
    private const int MergeCallTimeMaxMs = 120_000;

    public const string LinkService = "cheops.merges";

    private const byte Version = 1;

    // The same, with a compressed transfer that has at most the size of a part.
    private const byte Packed = 2;

    private static readonly AgentEndpoint Endpoint = new(LinkService, 2 * Bounds.MergePartSize)
    {
        Malformed = AgentResponse.Text(400, "the transfer is malformed, too large, or of a newer version"),
    };

    private static readonly AgentCall<Part, Receipt> SendPart = new(Endpoint, "/")
    {
        ServesAnyPath = true,
        Request = new(EncodePart, static body => Codec.ReadWhole(body, ReadPart)),
        Response = new(
            static (writer, receipt) => receipt.Seen is { } seen ? writer.Put(seen) : writer,
            static (ref reader) => new(reader.IsWhole ? null : FactFormat.ReadVector(ref reader))),
        Right = static (caller, part) => GroupSites.Require(caller, part.Sites) ?? caller.RequireWriter(null),
        Limits = new(Bounds.MergePartSize, MergeCallTimeMaxMs),
    };

    // The transfers of which parts are still to come, by sender and group.
    private readonly Dictionary<string, Partial> _partial = new(StringComparer.Ordinal);

    // The site of each call under way: on a slow and busy line, one part takes many minutes.
    private readonly List<string> _calling = [];

    private sealed record Part(byte Format, ImmutableArray<string> Sites, long Hash, int TotalSize, int Offset, ReadOnlyMemory<byte> Bytes);

    // Seen is null while parts are still to come.
    private sealed record Receipt(VersionVector? Seen);

    private sealed class Partial(long hash)
    {
        public long Hash => hash;

        public ArrayBufferWriter<byte> Bytes { get; } = new();

        public long HeardAt { get; set; }
    }

    /// <exception cref="IOException">The site has not taken it.</exception>
    public static async Task<VersionVector> SendAsync(
        AgentClient client, string to, ImmutableArray<string> sites, ReadOnlyMemory<byte> bytes, bool isPacked = false)
    {
        if (isPacked) bytes = Packing.Pack(bytes.Span);
        var hash = bytes.Length > Bounds.MergePartSize ? BinaryPrimitives.ReadInt64LittleEndian(SHA256.HashData(bytes.Span)) : 0;
        for (var at = 0; ; at += Bounds.MergePartSize)
        {
            var end = Math.Min(bytes.Length, at + Bounds.MergePartSize);
            var part = new Part(isPacked ? Packed : Version, sites, hash, bytes.Length, at, bytes[at..end]);
            var receipt = (await client.SendAsync(to, SendPart.With(part))).ValueOrThrow();
            if (end == bytes.Length) return receipt.Seen ?? throw new IOException($"the response of {to} is malformed");
        }
    }

    /// <summary>Drops the transfers that have broken off.</summary>
    public void Tick()
    {
        lock (_partial)
        {
            foreach (var (name, partial) in _partial)
            {
                if (_calling.Contains(name.Split(' ')[0])) partial.HeardAt = context.Time.GetTimestamp();
                if (context.Time.GetElapsedTime(partial.HeardAt).TotalMilliseconds > MergeCallTimeMaxMs) _partial.Remove(name);
            }
        }
    }

    public override async ValueTask ServeAsync(Exchange exchange)
    {
        var site = exchange.Origin.Link!.FromSite;
        lock (_partial) _calling.Add(site);
        try
        {
            await base.ServeAsync(exchange);
        }
        finally
        {
            lock (_partial) _calling.Remove(site);
        }
    }

    /// <inheritdoc/>
    protected override CallRoute[] Routes() => [SendPart.HandledBy(HandlePartAsync)];

    /// <inheritdoc/>
    protected override AgentResponse? ResponseTo(Exception error, CallingSite caller) =>
        error is IOException ? AgentResponse.Text(503, error.Message) : null;

    private static ReadOnlyMemory<byte> EncodePart(Part part) => new EntryWriter(256 + part.Bytes.Length)
        .Byte(part.Format).Texts(part.Sites).Number(part.Hash).Small(part.TotalSize).Small(part.Offset).Bytes(part.Bytes.Span).Written;

    private static Part? ReadPart(ref EntryReader reader) => reader.Byte() is var format and (Version or Packed)
        ? new(
            format, GroupSites.Read(ref reader), reader.Number(), reader.Count(Bounds.MergeMessageSizeMax), reader.Small(),
            reader.Bytes(Bounds.MergePartSize))
        : null;

    private async Task<CallReply<Receipt>> HandlePartAsync(string site, Part part)
    {
        var bytes = part.Bytes;
        if (bytes.Length < part.TotalSize)
        {
            if (Collect($"{site} {string.Join(' ', part.Sites)}", part.Hash, part.Offset, part.TotalSize, bytes.Span) is not { } partial)
                return AgentResponse.Text(409, "an earlier part of the transfer is lost");
            if ((bytes = partial.Bytes.WrittenMemory).Length < part.TotalSize) return new Receipt(Seen: null);
        }

        if (part.Format == Packed) bytes = Packing.Unpack(bytes.Span, Bounds.MergePartSize) ?? default;
        if (Transfer.Decode(bytes) is not { } transfer) return AgentResponse.Text(400, "the transfer is malformed");
        return new Receipt(await receive(site, part.Sites, transfer));
    }

    private Partial? Collect(string name, long hash, int at, int size, ReadOnlySpan<byte> bytes)
    {
        lock (_partial)
        {
            var partial = at == 0 ? _partial[name] = new(hash) : _partial.GetValueOrDefault(name);
            if (partial?.Hash != hash || partial.Bytes.WrittenCount != at) return null;

            partial.Bytes.Write(bytes);
            partial.HeardAt = context.Time.GetTimestamp();
            if (partial.Bytes.WrittenCount >= size) _partial.Remove(name);
            return partial;
        }
    }
}
