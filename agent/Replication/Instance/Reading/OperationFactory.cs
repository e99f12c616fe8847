using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance.Reading;

/// <summary>Makes the ids of operations, and the operations that stand for the agent's own reads.</summary>
internal sealed class OperationFactory(ReplicationContext context, RandomBytes random, ReplicaTenants? tenants)
{
    public long NowUnixMs => context.Time.GetUtcNow().ToUnixTimeMilliseconds();

    public OperationId NewId() => OperationId.Read(Random());

    /// <summary>Sixteen random bytes.</summary>
    public byte[] Random()
    {
        var bytes = new byte[OperationId.Size];
        random(bytes);
        return bytes;
    }

    /// <summary>
    /// A GET of a replicant on behalf of a principal. It is never proposed. It is an operation because probes send it to other agents in
    /// that form, and because copies and moves are derived from it.
    /// </summary>
    public DecodedOperation Read(Principal principal, ReplicantKey key, string resource)
    {
        var id = NewId();
        return context.Decode(new Operation
        {
            Id = id,
            Kind = OperationKind.Update,
            RetrySafety = RetrySafety.Idempotent,
            Origin = context.Site,
            IsOriginProven = true,
            Replicant = key,
            Resource = resource,
            Method = "GET",
            Target = key.ItemPath(),
            Headers = principal.IsSite && tenants?.Of(key) is [_, ..] lines
                ? (byte[])[.. principal.Headers.Span, .. lines]
                : principal.Headers,
            User = principal.User,
            UserGroups = principal.Groups,
            Credentials = principal.CredentialsFor(id),
            AtUnixMs = NowUnixMs,
        });
    }

    /// <inheritdoc cref="Read(Principal, ReplicantKey, string)"/>
    public DecodedOperation Read(Principal principal, ReplicantRecord record) => Read(principal, record.Key, record.Resource);
}
