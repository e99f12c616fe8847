using System.Collections.Immutable;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Needs;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Replication.Writes.Admit;
using Cheops.Agent.Replication.Writes.Capture;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.Route;
using Cheops.Agent.Translation.Shares;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Shares;

/// <summary>
/// The policy of a resource that is divided between sites (<c>%</c>). Its operation carries the client's totals in JSON, and their
/// division in a header. Each site executes it with its own share (<see cref="ShareVariant"/>), and the client sees the totals.
/// </summary>
internal sealed class DividedPolicy(
    ReplicationContext context, IReplicationProtocol protocol, ResourceIndex index, DryRuns dryRuns, LocalShareReporter reporter)
    : OperatorPolicy(ReplicationOperator.Divided, protocol)
{
    private readonly DivideTotals _division = new(context, dryRuns);

    public override IWriteStep Rules => _division;

    public override WritePhases PhasesFrom(WritePhases common) => common
        .Before<ForwardToMember>(new ControllerShareRouting(context.Site, reporter))
        .Before<OperationCapture>(new RefuseLargeDivided())
        .Replacing(new WarnOfAmounts(hasShares: true), "each site has a share, also where the scope places no application")
        .Without<ChooseOptimism>("the preflight recognizes only optimistic operations of '&', so the other sites are asked first")
        .Narrowing<NoOpWriteFilter>(
            static write => OperationHeaders.SharesOf(write.Operation).Length == 0,
            "a total that equals this site's share changes nothing in a dry run, and yet divides anew")
        .Narrowing<AdoptEqual>(
            _division.IsContainer, "only a container is whole at each site. Any other resource would be mistaken for a share");

    /// <summary>What a divided resource needs is whole at each site.</summary>
    public override NeedPlan NewNeedPlan(WriteContext write, Principal user, ImmutableArray<string> sites) =>
        new(user, sites) { Operator = (byte)ReplicationOperator.Eventual, IsPlacing = true, IsForShares = true };

    public override string WhyNoOwnFields(ReplicantKey key) =>
        $"{key.MetaId} is divided between its sites. Run {key.Advice("divide")} to set each site's share";

    /// <inheritdoc/>
    public override BufferedResponse Present(BufferedResponse response, Submission submission)
    {
        var operation = submission.Operation;
        var recorded = Division.Parse(index.Find(submission.Group.Id, operation.Key)?.Shares ?? "");
        if (response.Status >= 300) return response;
        if ((Division.ParseChange(operation.Shares)?.After(recorded) ?? recorded) is not { } division) return response;
        var fields = context.ResourceOf(operation.Key, operation.Resource)?.Divisible ?? [];
        var body = DividedNumbers.Change(
            response.Body, fields, (field, share) => division.Totals.Any(total => total.Name == field) ? division.TotalOf(field) : share);

        // All of a large response has this site's share in the place of the totals, so the client must not get it.
        return response with { Body = body, Whole = null };
    }
}
