using System.Buffers;
using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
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
    : AgentService(LinkService, 2 * Bounds.MergePartSize)
{
    /// <summary>How long a call of a transfer, or a transfer between two calls, may make no progress.</summary>
    private const int MergeCallTimeMaxMs = 120_000;

    public const string LinkService = "cheops.merges";

    private const byte Version = 1;

    // The same, with a compressed transfer that has at most the size of a part.
    private const byte Packed = 2;

    // The transfers of which parts are still to come, by sender and group.
    private readonly Dictionary<string, Partial> _partial = new(StringComparer.Ordinal);

    // The site of each call under way: on a slow and busy line, one part takes many minutes.
    private readonly List<string> _calling = [];

    private sealed class Partial(long hash)
    {
        public long Hash => hash;

        public ArrayBufferWriter<byte> Bytes { get; } = new();

        public long HeardAt { get; set; }
    }

    public static AgentClient ClientOf(ReplicationContext context) =>
        context.ClientOf(LinkService, new CallLimits(Bounds.MergePartSize, MergeCallTimeMaxMs));

    /// <exception cref="IOException">The site has not taken it.</exception>
    public static async Task<VersionVector> SendAsync(
        AgentClient client, string to, ImmutableArray<string> sites, ReadOnlyMemory<byte> bytes, bool isPacked = false)
    {
        if (isPacked) bytes = Packing.Pack(bytes.Span);
        var hash = bytes.Length > Bounds.MergePartSize ? BinaryPrimitives.ReadInt64LittleEndian(SHA256.HashData(bytes.Span)) : 0;
        for (var at = 0; ; at += Bounds.MergePartSize)
        {
            var end = Math.Min(bytes.Length, at + Bounds.MergePartSize);
            var part = new EntryWriter(256 + end - at).Byte(isPacked ? Packed : Version).Texts(sites).Number(hash)
                .Small(bytes.Length).Small(at).Bytes(bytes.Span[at..end]);
            var response = await client.PostAsync(to, "/", part.Written);
            if (response.Status != 200) throw new IOException($"{to} responded with {response.Status}: {Excerpts.Of(response)}");
            if (end < bytes.Length) continue;

            var reader = new EntryReader(response.Body);
            var seen = FactFormat.ReadVector(ref reader);
            return reader.IsWhole ? seen : throw new IOException($"the response of {to} is malformed");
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

    protected override async Task<AgentResponse> HandleAsync(AgentRequest request)
    {
        var reader = new EntryReader(request.Body ?? default);
        var (version, sites, hash) = (reader.Byte(), StoreFrames.ReadSites(ref reader), reader.Number());
        var (size, at, bytes) = (reader.Count(Bounds.MergeMessageSizeMax), reader.Small(), reader.Bytes(Bounds.MergePartSize));
        if (!reader.IsWhole || version is not (Version or Packed) || !sites.SequenceEqual(sites.Distinct().Order(StringComparer.Ordinal)))
            return AgentResponse.Text(400, "the transfer is malformed, too large, or of a newer version");
        if (!sites.Contains(request.Site) || !sites.Contains(context.Site))
            return AgentResponse.Text(403, "the group belongs to other sites");
        if (context.Mesh.WhyNotWriter(null, request.Site, [context.Site]) is { } barred) return AgentResponse.Text(403, barred);

        if (bytes.Length < size)
        {
            if (Collect($"{request.Site} {string.Join(' ', sites)}", hash, at, size, bytes.Span) is not { } partial)
                return AgentResponse.Text(409, "an earlier part of the transfer is lost");
            if ((bytes = partial.Bytes.WrittenMemory).Length < size) return AgentResponse.Binary(default);
        }

        if (version == Packed) bytes = Packing.Unpack(bytes.Span, Bounds.MergePartSize) ?? default;
        if (Transfer.Decode(bytes) is not { } transfer) return AgentResponse.Text(400, "the transfer is malformed");

        try
        {
            return AgentResponse.Binary(new EntryWriter().Put(await receive(request.Site, sites, transfer)).Written);
        }
        catch (IOException e)
        {
            return AgentResponse.Text(503, e.Message);
        }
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
