using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Reconciliation;

/// <summary>
/// Remembers the replicants that only one asserted user has changed since their last create or copy. Only of those is the current state
/// that user's, so that the agent may copy it by itself. It forgets at a start, and then knows of none.
/// </summary>
internal sealed class SoleWriters
{
    private readonly ReplicationContext _context;
    private readonly ExpiringMap<ReplicantKey, Writer?> _writers;

    private sealed record Writer(string Origin, Principal User)
    {
        public bool IsSameAs(Writer? other) => Origin == other?.Origin && User.IsSameAs(other.User);
    }

    public SoleWriters(ReplicationContext context)
    {
        (_context, _writers) = (context, new(Bounds.RecentChangesMax, TimeSpan.MaxValue, context.Time));
        context.Events.Subscribe<OperationDecided>(Note);
    }

    /// <summary>Whether the user of a create is known to be the only one who has changed its replicant.</summary>
    public bool IsOnly(ReplicantKey key, Operation create) => WriterOf(create).IsSameAs(_writers.Find(key));

    private Writer WriterOf(Operation request) => new(request.Origin, Principal.AssertedIn(request, _context.ProfileOf(request.Replicant)));

    private void Note(OperationDecided decided)
    {
        // A new division of the same totals, and the report of a lapse, write nobody's value.
        var operation = decided.Operation;
        if (operation.Decision != Decision.Accepted || operation.IsLapse) return;
        if (Division.ParseChange(operation.Shares) is { Totals.IsEmpty: true }) return;

        if (operation is { Kind: OperationKind.Create, User.Length: > 0 } && decided.Request is { } create)
            _writers.Set(operation.Key, WriterOf(create));
        else if (_writers.Find(operation.Key) is { } known && (decided.Request is not { } request || !WriterOf(request).IsSameAs(known)))
            _writers.Set(operation.Key, null);
    }
}
