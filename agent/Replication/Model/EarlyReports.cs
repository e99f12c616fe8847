using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>A client may hear "applied" a round trip before the log says so. What that client asks next must not contradict it.</summary>
internal static class EarlyReports
{
    /// <summary>Waits a moment until the reports that this site has heard are committed, of one replicant or of all.</summary>
    public static async Task AwaitReportsAsync(this ReplicationContext context, ISiteGroup group, ReplicantKey? key = null)
    {
        var early = key is { } one ? group.BacklogOf(one).Queue.RemoveAll(open => !IsEarly(open)) : group.Open(IsEarly);
        if (early.IsEmpty) return;
        using var deadline = context.DeadlineIn(Math.Min(context.TimeoutMs(100, 2, group.Sites), Bounds.ApiTimeMaxMs / 2));
        foreach (var operation in early) await group.WaitAsync(operation, static now => !IsEarly(now), deadline.Token);
    }

    private static bool IsEarly(OperationView operation) => !operation.Reported.IsEmpty && operation.Reported.Any(operation.IsOpenAt);
}
