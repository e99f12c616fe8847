using System.Collections.Immutable;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Shares;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Shares;

/// <summary>Replaces the totals in a divided resource's operation by this site's shares.</summary>
internal sealed class ShareVariant(ReplicationContext context, GroupRegistry groups, SkippedChanges skipped) : IReplicaVariant
{
    /// <inheritdoc/>
    public DecodedOperation ForThisSite(DecodedOperation operation, ReplicantRecord? replicant, bool isDecided)
    {
        if (operation.Body.IsEmpty || DividedFields(operation) is not { IsEmpty: false } fields) return operation;
        var (site, recorded) = (context.Site, Division.Parse(replicant?.Shares ?? ""));
        var change = Division.ParseChange(OperationHeaders.SharesOf(operation));

        // One site's report of its own share must not undo what another site has given itself and has not reported yet.
        if (change is { Weights.IsEmpty: true, Own.IsEmpty: false } && change.Own.All(own => own.Name != site))
            return operation.WithBody("{}"u8.ToArray());

        // The recorded totals may be those of a user whom this site refuses. Only that user's own change may bring them.
        if (change is not null && recorded is not null && AwaitsVerdict(operation, replicant!))
        {
            var isAgents = change is { Totals.IsEmpty: true, Own.IsEmpty: true }
                && change.Weights.All(static weight => weight.Number > Bounds.ShareWeightMax);
            if (isAgents) return operation.WithBody("{}"u8.ToArray());
            if (!change.Totals.IsEmpty) recorded = recorded with { Totals = change.Totals };
        }

        // A following site takes its newest share, not that of the operation's time. A copy has the share of the site where it was read.
        if ((change is null || (isDecided && recorded is not null) ? recorded : change.After(recorded))?.At(site) is not { } division)
            return operation;

        var body = recorded is not null && operation.IsJsonPatch()
            ? DividedNumbers.Tested(operation.Body, fields, isDecided ? null : recorded.TotalOf)
            : operation.Body;

        // Without an amount of work, a site that may run nothing at once would wait for ever. It has nothing to do.
        if (division.Totals is [{ Number: > 0, Name: var first }, ..] && first != fields[0].Text && division.ShareOf(site, first) == 0
            && !DividedNumbers.In(body, fields).IsEmpty)
        {
            body = DividedNumbers.WithMissing(body, [fields[0]], static _ => 0);
        }

        return operation.WithBody(DividedNumbers.Change(
            body, fields, (field, total) => division.Totals.Any(divided => divided.Name == field) ? division.ShareOf(site, field) : total));
    }

    /// <inheritdoc/>
    public IEnumerable<FieldPath> VaryingFields(ReplicantRecord replicant) =>
        replicant.Operator == Operation.Divided ? context.ResourceOf(replicant)?.Divisible ?? [] : [];

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Align(DecodedOperation operation, ReadOnlyMemory<byte> desired, ReadOnlyMemory<byte> observed)
    {
        if (DividedFields(operation) is not { IsEmpty: false } fields) return desired;
        if (DividedNumbers.In(observed, fields) is not { IsEmpty: false } shares) return desired;
        return DividedNumbers.Change(desired, fields, (field, share) => shares.FirstOrDefault(own => own.Name == field)?.Number ?? share);
    }

    // Whether another accepted change of the totals has failed here, was skipped here, or comes after the operation.
    private bool AwaitsVerdict(Operation operation, ReplicantRecord replicant)
    {
        if (skipped.HasTotals(replicant, context.Site)) return true;

        return groups.Find(replicant.Group)?.BacklogOf(replicant.Key) is { } backlog
            && backlog.Queue.SkipWhile(open => open.Id != operation.Id)
                .Concat(backlog.Failed.Where(failed => failed.StepAt(context.Site) == SiteStep.Failed))
                .Any(other => other.Id != operation.Id && other is { Decision: Decision.Accepted, Kind: OperationKind.Update }
                    && Division.ParseChange(other.Shares) is { Totals.IsEmpty: false });
    }

    private ImmutableArray<FieldPath> DividedFields(Operation operation) =>
        operation.Operator == Operation.Divided ? context.ResourceOf(operation)?.Divisible ?? [] : [];
}
