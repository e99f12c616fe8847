using System.Collections.Immutable;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Sync;

/// <summary>Asks another site of a group which of some <see cref="ValueDigests"/> it knows. Agents up to 0.3.0 refuse that.</summary>
/// <param name="context">The site.</param>
/// <param name="knownAsync">Tells a site of a group which values of a replicant are known here; null if that site may not ask.</param>
internal sealed class ValueCalls(ReplicationContext context, Func<string, GroupId, ReplicantKey, Task<Predicate<long>?>> knownAsync)
    : AgentServer(Known.Endpoint, context.Mesh)
{
    private const int DigestsMax = 16 * 1024, SizeMax = 256 * 1024;

    // The response has a byte for each digest, which is 0 for an unknown one.
    private static readonly AgentCall<ValueRequest, Payload> Known = new(new("cheops.values", SizeMax), "/")
    {
        ServesAnyPath = true,
        Request = new(Write, Read),
        Response = Codec.Bytes,
        Right = static (caller, request) => caller.RequireWriter(request.Key.Service),
        Limits = new(SizeMax, Bounds.SlowProbeTimeMaxMs),
        TimeoutCoversLink = true,
        OnlyIfUp = true,
    };

    private sealed record ValueRequest(GroupId Group, ReplicantKey Key, long[] Digests);

    /// <summary>The digests that a site knows. One that is down or refuses the call knows none.</summary>
    /// <exception cref="IOException">A site that is up has not responded.</exception>
    public static async Task<List<long>> AskAsync(
        ReplicationContext context, string site, GroupId group, ReplicantKey key, ImmutableArray<long> digests)
    {
        var known = new List<long>();
        foreach (var part in digests.Chunk(DigestsMax))
        {
            var result = await context.Agents.SendAsync(site, Known.With(new(group, key, part)), context.Closing);
            if (result.ThrowIfLost().Value is not { Bytes: var flags } || flags.Length != part.Length) break;
            known.AddRange(part.Where((_, at) => flags.Span[at] != 0));
        }

        return known;
    }

    /// <inheritdoc/>
    protected override CallRoute[] Routes() => [Known.HandledBy(HandleKnownAsync)];

    private static EntryWriter Write(EntryWriter writer, ValueRequest request)
    {
        writer.Id(new(request.Group.Value)).Put(request.Key).Small(request.Digests.Length);
        foreach (var digest in request.Digests) writer.Number(digest);
        return writer;
    }

    private static ValueRequest Read(ref EntryReader reader)
    {
        var request = new ValueRequest(new(reader.Id().Value), FactFormat.ReadKey(ref reader), new long[reader.Count(DigestsMax)]);
        for (var at = 0; at < request.Digests.Length; at++) request.Digests[at] = reader.Number();
        return request;
    }

    private async Task<CallReply<Payload>> HandleKnownAsync(string site, ValueRequest request) =>
        await knownAsync(site, request.Group, request.Key) is { } isKnown
            ? new Payload(Array.ConvertAll(request.Digests, digest => isKnown(digest) ? (byte)1 : (byte)0))
            : AgentResponse.NotFound;
}
