using System.Security.Cryptography;
using System.Text;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Changes;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Reconciliation;

/// <summary>An accepted operation on a replicant.</summary>
/// <param name="Id">The operation.</param>
/// <param name="Fingerprint">Equal for equal requests, wherever they entered.</param>
/// <param name="Site">The site at which it entered.</param>
/// <param name="User">The user that the agent has verified; empty for none.</param>
/// <param name="AtUnixMs">When it entered.</param>
internal sealed record RecentChange(OperationId Id, UInt128 Fingerprint, string Site, string User, long AtUnixMs)
{
    /// <summary>The writer, for a person.</summary>
    public string Writer => User.Length > 0 ? $"{User} at {Site}" : $"a client at {Site}";

    /// <summary>Whether the same writer has sent the same request.</summary>
    public bool Repeats(RecentChange other) => Fingerprint == other.Fingerprint && Site == other.Site && User == other.User;
}

/// <summary>The last accepted operations of the replicants that changed last. Each site fills it from its groups' decisions.</summary>
internal sealed class RecentChanges
{
    /// <summary>How many changes of one replicant are remembered.</summary>
    private const int RecentChangesOfOneMax = 8;

    private readonly Lock _gate = new();
    private readonly ReplicationContext _context;
    private readonly ExpiringMap<ReplicantKey, RecentChange[]> _changes;

    public RecentChanges(ReplicationContext context)
    {
        (_context, _changes) = (context, new(Bounds.RecentChangesMax, TimeSpan.MaxValue, context.Time));
        context.Events.Subscribe<OperationDecided>(Note);
    }

    /// <summary>A hash of a request without its site-specific values.</summary>
    public UInt128 FingerprintOf(DecodedOperation operation)
    {
        var body = _context.ResourceOf(operation) is { } resource
            ? RequestBodies.WithoutSiteSpecific(resource, operation.MediaType(), operation.Body)
            : operation.Body;
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        var head = $"{operation.Method} {operation.Target}\n{operation.Header("Content-Type")}\n";
        Sha256.Hash(Encoding.UTF8.GetBytes(head), body.Span, hash);
        return BitConverter.ToUInt128(hash);
    }

    /// <summary>The replicants of a service that changed last, newest first.</summary>
    public ReplicantKey[] Newest(string service, int count) =>
    [
        .. _changes.ToArray().Where(entry => entry.Key.Service == service).OrderByDescending(entry => entry.Value[^1].AtUnixMs)
            .Take(count).Select(entry => entry.Key),
    ];

    /// <summary>The last changes of a replicant, oldest first.</summary>
    public RecentChange[] Of(ReplicantKey key) => _changes.Find(key) ?? [];

    private void Note(OperationDecided decided)
    {
        // A new division gives each site another request, so it is never a no-op, and is no state to sample.
        var operation = decided.Operation;
        if (operation.Decision != Decision.Accepted || operation is { Kind: not OperationKind.Create, Shares.Length: > 0 }) return;

        var fingerprint = decided.Request is { BodyHash.IsEmpty: true } request ? FingerprintOf(_context.Decode(request)) : default;
        var change = new RecentChange(operation.Id, fingerprint, operation.Origin, operation.User, operation.AtUnixMs);
        lock (_gate)
        {
            var before = Of(operation.Key);
            if (before.Any(known => known.Id == change.Id)) return;
            _changes.Set(operation.Key, [.. before.TakeLast(RecentChangesOfOneMax - 1), change]);
        }
    }
}
