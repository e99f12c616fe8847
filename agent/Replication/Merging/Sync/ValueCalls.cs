using System.Collections.Immutable;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Sync;

/// <summary>Asks another site of a group which of some <see cref="ValueDigests"/> it knows. Agents up to 0.3.0 refuse that.</summary>
/// <param name="context">The site.</param>
/// <param name="knownAsync">Tells a site of a group which values of a replicant are known here; null if that site may not ask.</param>
internal sealed class ValueCalls(ReplicationContext context, Func<string, GroupId, ReplicantKey, Task<Predicate<long>?>> knownAsync)
    : AgentService(LinkService, SizeMax)
{
    public const string LinkService = "cheops.values";

    private const int DigestsMax = 16 * 1024, SizeMax = 256 * 1024;

    /// <summary>The digests that a site knows. One that is down or refuses the call knows none.</summary>
    /// <exception cref="IOException">A site that is up has not responded.</exception>
    public static async Task<List<long>> AskAsync(
        ReplicationContext context, string site, GroupId group, ReplicantKey key, ImmutableArray<long> digests)
    {
        var (client, known) = (context.ClientOf(LinkService, new(SizeMax, Bounds.SlowProbeTimeMaxMs)), new List<long>());
        foreach (var part in digests.Chunk(DigestsMax))
        {
            if (context.Mesh.Sites.Named(site) is not { State: SiteState.Up }) break;

            var request = new EntryWriter().Id(new(group.Value)).Put(key).Small(part.Length);
            foreach (var digest in part) request.Number(digest);
            try
            {
                var response = await client.PostInTimeAsync(site, "/", request.Written, context.Time, context.Closing);
                if (response.Status != 200 || response.Body.Length != part.Length) break;
                known.AddRange(part.Where((_, at) => response.Body.Span[at] != 0));
            }
            catch (TimeoutException e)
            {
                throw new IOException($"{site} has not said in time which values it knows", e);
            }
        }

        return known;
    }

    /// <inheritdoc/>
    protected override async Task<AgentResponse> HandleAsync(AgentRequest request)
    {
        if (request.Body is not { } body || Read(body) is not var (group, key, digests)) return new(400);
        if (context.Mesh.WhyNotWriter(key.Service, request.Site, [context.Site]) is { } barred) return AgentResponse.Text(403, barred);

        return await knownAsync(request.Site, group, key) is { } isKnown
            ? AgentResponse.Binary(Array.ConvertAll(digests, digest => isKnown(digest) ? (byte)1 : (byte)0))
            : new(404);
    }

    private static (GroupId Group, ReplicantKey Key, long[] Digests)? Read(ReadOnlyMemory<byte> body)
    {
        var reader = new EntryReader(body);
        var (group, key) = (new GroupId(reader.Id().Value), FactFormat.ReadKey(ref reader));
        var digests = new long[reader.Count(DigestsMax)];
        for (var at = 0; at < digests.Length; at++) digests[at] = reader.Number();
        return reader.IsWhole ? (group, key, digests) : null;
    }
}
