using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Settings;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Admin;

/// <summary><c>cheops operations retry --all</c>: a site may use its own credential for every operation that waits there now.</summary>
/// <remarks>
/// Nothing is sent a second time by it. An operation in doubt may have been executed, and a failed one would overwrite the later changes
/// that have passed it, so a person decides each of those.
/// </remarks>
internal sealed class RetryAllCommand(ReplicationContext context, GroupRegistry groups, Predicate<string> hasCredential)
{
    /// <summary>Most retries that one command records concurrently.</summary>
    private const int ConcurrentRetriesMax = 128;

    /// <summary>Takes <c>site=…</c>, and <c>limit=N</c> for the list of what is left out.</summary>
    public async Task<ApiAnswer> RunAsync(ApiRequest request)
    {
        var site = request.Query.GetValueOrDefault("site", context.Site);
        if (!context.Mesh.Sites.Any(known => known.Name == site))
            return ApiAnswer.Failure(context.Site, 422, "no-member", "The site is not a member", $"no site '{site}' is known here");

        using var deadline = context.GroupDeadlineIn(Bounds.OperationWaitMaxMs);
        var tally = new Tally();
        foreach (var group in groups.All.ToArray())
        {
            try
            {
                await RetryAsync(group, site, tally, deadline.Token);
            }
            catch (Exception e) when (e is GroupException or IOException or OperationCanceledException)
            {
                var reason = e is OperationCanceledException ? "the time limit was reached. Run the command again" : e.Message;
                tally.Problems.Add($"{string.Join(" & ", group.Sites)}: {reason}");
            }
        }

        return ApiAnswer.OfCommand(200, new RetryAllResponse
        {
            Site = site,
            Retried = tally.Retried,
            LeftOut = tally.LeftOut.Take(request.Limit()).Select(static one => new LeftOutInfo
            {
                Id = one.Operation.Id.ToString(),
                Request = $"{one.Operation.Method} {one.Operation.Target}",
                Reason = one.Reason,
            }),
            More = tally.LeftOut.Count > request.Limit(),
            Problems = [.. tally.Problems],
        });
    }

    private async Task RetryAsync(ISiteGroup group, string site, Tally tally, CancellationToken cancellation)
    {
        if (group.Open(IsLeft).IsEmpty) return;

        // An older agent takes the retry for an order to repeat, if the operation has come into doubt just before.
        if (group.MembersLacking(PeerFeature.Operators) is [_, ..] older)
            throw new CommandException(503, $"upgrade {string.Join(" and ", older)} first, or retry each operation by its id");

        // A site that has just come back may not know all of them yet.
        await group.BarrierAsync(cancellation);
        var recording = new List<Task>();
        foreach (var operation in group.Open(IsLeft))
        {
            if (WhyLeftOut(operation, site) is { } reason) tally.Leave(operation, reason);
            else recording.Add(PermitAsync(operation));
            if (recording.Count < ConcurrentRetriesMax) continue;
            await Task.WhenAll(recording);
            recording.Clear();
        }

        await Task.WhenAll(recording);

        bool IsLeft(OperationView operation) => operation.IsOpenAt(site) || operation.StepAt(site) == SiteStep.Failed;

        async Task PermitAsync(OperationView operation)
        {
            if (await group.TryResolveWaitingAsync(new(operation.Id, site, Resolve.Retry), cancellation)) tally.CountRetry();
            else if (group.Find(operation.Id) is { } now && IsLeft(now))
                tally.Leave(now, WhyLeftOut(now, site) ?? $"the operation cannot be retried from {context.Site} now");
        }
    }

    private string? WhyLeftOut(OperationView operation, string site) => operation.StepAt(site) switch
    {
        SiteStep.InDoubt => "the operation is in doubt, and may have been executed",
        SiteStep.Failed when operation.IsGivenUp => "the operation was given up",
        SiteStep.Failed => "the service has refused the operation, and a retry may undo later changes",
        _ when operation.Decision != Decision.Accepted => "no site has accepted the operation",
        _ when context.ResourceOf(operation.Key, operation.Resource) is { IsOfUser: true } =>
            "the resource belongs to a user, and the site's credential is another user's",
        _ => WhyNoCredential(context, hasCredential, operation, site),
    };

    /// <summary>Why a retry cannot help an operation that waits for a credential here; null when it may.</summary>
    public static string? WhyNoCredential(
        ReplicationContext context, Predicate<string> hasCredential, OperationView operation, string site) =>
        site == context.Site && operation.StepAt(site) == SiteStep.Pending && context.Unauthorized.Has(operation.Id)
            && !hasCredential(operation.Key.Service)
            ? $"{site} has no credential for {operation.Key.Service}: set {Variables.ServiceCredential} there, and restart its agent"
            : null;

    private sealed record Omission(OperationView Operation, string Reason);

    private sealed class Tally
    {
        private int _retried;

        public int Retried => _retried;

        public List<Omission> LeftOut { get; } = [];

        /// <summary>For each group in which not everything is recorded, the reason.</summary>
        public List<string> Problems { get; } = [];

        public void CountRetry() => Interlocked.Increment(ref _retried);

        public void Leave(OperationView operation, string reason)
        {
            lock (LeftOut) LeftOut.Add(new(operation, reason));
        }
    }
}
