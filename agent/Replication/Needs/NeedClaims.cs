using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Needs;

/// <summary>
/// Knows which needs were brought only for requests that may still be refused. Concurrent requests often share a need, so it is taken back
/// when the last of them ends, and only if all were refused. Safe from any thread.
/// </summary>
internal sealed class NeedClaims
{
    private readonly Lock _gate = new();
    private readonly Dictionary<ReplicantKey, Claim> _claims = [];

    private sealed class Claim
    {
        public HashSet<NeedPlan> Plans { get; } = [];

        /// <summary>The need as it was before it was brought; null when it was not, or is to stay.</summary>
        public NeedFinding? Brought { get; set; }

        /// <summary>Completes when it has been taken back; null before that has begun.</summary>
        public TaskCompletionSource? Withdrawal { get; set; }
    }

    /// <summary>Notes that a plan counts on a need. A need that is being taken back is gone when this returns.</summary>
    public async Task JoinAsync(NeedPlan plan, ReplicantKey need)
    {
        while (TryJoin() is { } withdrawal) await withdrawal;

        Task? TryJoin()
        {
            lock (_gate)
            {
                if (!_claims.TryGetValue(need, out var claim)) _claims[need] = claim = new();
                if (claim.Withdrawal is null) claim.Plans.Add(plan);
                return claim.Withdrawal?.Task;
            }
        }
    }

    /// <summary>Notes that a need, which a plan has joined, is about to be brought.</summary>
    public void NoteBrought(NeedFinding found)
    {
        lock (_gate)
        {
            if (_claims.TryGetValue(found.Need.Key, out var claim)) claim.Brought ??= found;
        }
    }

    /// <summary>Lets a need stay, since something counts on it that is not followed to its end.</summary>
    public void Keep(ReplicantKey need)
    {
        lock (_gate)
        {
            if (_claims.TryGetValue(need, out var claim)) claim.Brought = null;
        }
    }

    /// <summary>Ends a plan's claims.</summary>
    /// <param name="plan">The plan.</param>
    /// <param name="withdraw">Takes a need back; null when the plan's request was not refused.</param>
    public async Task EndAsync(NeedPlan plan, Func<NeedFinding, Task>? withdraw)
    {
        var due = new List<(NeedFinding Found, TaskCompletionSource Done)>();
        lock (_gate)
        {
            foreach (var need in plan.Claimed)
            {
                if (!_claims.TryGetValue(need, out var claim) || !claim.Plans.Remove(plan)) continue;

                if (withdraw is null) claim.Brought = null;
                if (claim.Plans.Count > 0) continue;

                if (claim.Brought is null) _claims.Remove(need);
                else due.Add((claim.Brought, claim.Withdrawal = new()));
            }
        }

        try
        {
            foreach (var (found, _) in due) await withdraw!(found);
        }
        finally
        {
            lock (_gate) due.ForEach(one => _claims.Remove(one.Found.Need.Key));
            due.ForEach(static one => one.Done.SetResult());
        }
    }
}
