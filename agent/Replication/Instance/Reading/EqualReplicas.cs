using System.Collections.Immutable;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance.Reading;

/// <summary>
/// The replicas that a client's read has just found equal at all sites. The patch that the client makes of one needs no second comparison.
/// </summary>
/// <remarks>A later read or operation ends a finding. It holds for its own user alone, since the comparison also shows rights.</remarks>
internal sealed class EqualReplicas
{
    private const int CountMax = 16, SizeMax = 64 * 1024;

    private readonly ExpiringMap<ReplicantKey, Finding> _findings;
    private readonly InstanceClient _client;

    public EqualReplicas(ReplicationContext context, InstanceClient client)
    {
        (_findings, _client) = (new(CountMax, TimeSpan.FromMilliseconds(Bounds.FollowFreshMs), context.Time), client);
        context.Events.Subscribe<AttemptStarted>(attempt => _findings.Remove(attempt.Replicant.Key));
    }

    /// <param name="reader">The client's read.</param>
    /// <param name="sites">The sites that it compares.</param>
    public sealed class Finding(DecodedOperation reader, ImmutableArray<string> sites)
    {
        public DecodedOperation Reader => reader;

        public ImmutableArray<string> Sites => sites;

        /// <summary>The response of this site's service; null unless all sites are equal.</summary>
        public BufferedResponse? Read { get; private set; }

        public void NoteEqual(BufferedResponse read) => Read = read.Body.Length <= SizeMax && reader.Target == reader.Path ? read : null;
    }

    /// <summary>Must precede the read.</summary>
    public Finding Begin(DecodedOperation reader, ImmutableArray<string> sites)
    {
        var finding = new Finding(reader, sites);
        _findings.Set(reader.Replicant, finding);
        return finding;
    }

    /// <summary>The read of a write's replica that was equal at some sites; null for none. It holds for one write.</summary>
    public ServiceReply? Take(DecodedOperation write, ImmutableArray<string> sites) =>
        _findings.Find(write.Replicant) is { Read: { } read } found && _findings.Remove(write.Replicant)
        && sites.All(found.Sites.Contains) && _client.IsSameUser(found.Reader, write)
            ? new(ReplyKind.Responded, read, "")
            : null;
}
