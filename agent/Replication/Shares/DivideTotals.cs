using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Requests;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Shares;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Shares;

/// <summary>Puts the division of a write's totals into its operation, or refuses what cannot be divided.</summary>
/// <remarks>
/// Without <c>deep</c>, a manifest that no longer sets a number leaves each site the application's default, and the total is their sum.
/// </remarks>
internal sealed class DivideTotals(ReplicationContext context, DryRuns dryRuns) : IWriteStep
{
    /// <summary>How long a dry run may take that converts a divided resource to JSON. The write cannot go on without it.</summary>
    private const int DividedDryRunTimeMaxMs = 20_000;

    private const string Json = "application/json";

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var key = write.Operation.Replicant;
        if (write.Group.MembersLacking(PeerFeature.Shares) is { Length: > 0 } old)
        {
            return ReplicationProblems.UpgradeFirst(
                $"{key.Service}'s {key.MetaId} cannot be divided between sites: the agent of {string.Join(" and ", old)} is too old. "
                + $"Upgrade {string.Join(" and ", old)} first");
        }

        var sent = write.Operation;
        if (sent is { HasBody: true, Kind: not OperationKind.Delete } && context.ResourceOf(sent) is { Divisible.IsEmpty: false } resource
            && await DivideAsync(write, resource) is { } refusal)
        {
            return refusal;
        }

        // A number that the agent put into a server-side apply would be taken away by the next apply. So there is nothing to divide.
        if (sent is not { Kind: OperationKind.Create, Method: "PATCH" } || IsContainer(write)) return null;
        if (OperationHeaders.SharesOf(write.Operation).Length > 0 || write.Replicant is not null) return null;
        write.Operation = sent;
        write.Warn(context.Site, $"applied at {context.Site} alone: the manifest lacks the number to divide between sites");
        return new WriteOutcome.RunLocally();
    }

    public static WriteOutcome.Reject TooLarge() => new(NotDivisible($"the body has more than {Bounds.BodyMemorySizeMax} bytes"));

    public bool IsContainer(WriteContext write) => context.ResourceOf(write.Operation) is { HoldsOthers: true };

    // Puts the division of the body's totals into the write's operation.
    private async Task<WriteOutcome?> DivideAsync(WriteContext write, ResourceProfile resource)
    {
        if (!write.Operation.BodyHash.IsEmpty) return TooLarge();
        if (await NormalizeAsync(write, resource) is { } refusal) return refusal;

        // Only a number that a person has written is divided anew. Otherwise each site keeps its share, also an autoscaler's.
        var keepsShares = write.Replicant is not null && DividedNumbers.In(write.Operation.Body, resource.Divisible).IsEmpty;
        if (await FillInAsync(write, resource) is { } unknown) return unknown;

        var operation = write.Operation;
        if (operation.Kind == OperationKind.Create
            && resource.Indivisible.FirstOrDefault(mark => RequestMarks.AnyIn(resource, [mark], operation.Body)) is { } found)
        {
            return ReplicationProblems.NotReplicable(
                $"a resource with {found.Field}={found.Value} cannot be divided between sites: "
                + "each site would do the same part of the work. Name one site in the scope, or several with '&'");
        }

        // The totals are put into the response, so it must be in JSON if the client accepts that.
        if (operation.Header("Accept").Contains(Json, StringComparison.Ordinal)) operation = operation.WithHeader("Accept", Json);
        var totals = DividedNumbers.In(operation.Body, resource.Divisible);
        var change = totals.IsEmpty || keepsShares ? null : ChangeFor(write, totals);
        write.Operation = change is null ? operation : operation.With(change);

        // Work that is done once, such as a Job's, is not expected at each site.
        if (write is { Replicant: null, Request.IsPlacing: true } && resource.Divisible is [var only] && totals is [{ Number: > 0 } total]
            && change!.Sites.RemoveAll(site => change.ShareOf(site, only.Text) > 0) is { IsEmpty: false } idle)
        {
            write.Warn($"{resource.Name}/{operation.Replicant.MetaId} has {only}={total.Number} in all, "
                + $"so none runs at {string.Join(" or ", idle)}: scale it to {change.Sites.Length} or more");
        }

        return null;
    }

    // Where an application is placed, a manifest without a number means the application's default, and later the shares as they are.
    private async Task<WriteOutcome?> FillInAsync(WriteContext write, ResourceProfile resource)
    {
        var (operation, exchange) = (write.Operation, write.Request.Exchange);
        if (write.Request.Mode != ScopeMode.Deep || !RequestPlanner.MayCreate(exchange, write.Request.Match)
            || DividedNumbers.In(operation.Body, resource.Divisible).Length == resource.Divisible.Length)
        {
            return null;
        }

        var known = Division.Parse(write.Replicant?.Shares ?? "");
        var totals = known?.Totals ?? [];
        if (known is null)
        {
            var tried = await dryRuns.RunAsync(operation, asSent: true, DividedDryRunTimeMaxMs);
            if (tried is null) return NotDivisible("no dry run has shown their defaults. Write the numbers into the request");
            if (tried.Status >= 400) return new WriteOutcome.Relay(tried);
            totals = DividedNumbers.In(tried.Body, resource.Divisible);
        }

        write.Operation = operation.WithBody(DividedNumbers.WithMissing(
            operation.Body, resource.Divisible, field => totals.FirstOrDefault(total => total.Name == field)?.Number));
        return null;
    }

    // The numbers must stand in JSON. A dry run converts another encoding, and fills in the default of a number that is left out.
    private async Task<WriteOutcome?> NormalizeAsync(WriteContext write, ResourceProfile resource)
    {
        var operation = write.Operation;
        var isWhole = operation.Method is "POST" or "PUT";
        var lacksNumber = isWhole && DividedNumbers.In(operation.Body, [resource.Divisible[0]]).IsEmpty;
        if (operation.IsJson() && operation.BinaryFormat is null && !lacksNumber) return null;

        var result = isWhole ? await dryRuns.RunAsync(operation, asSent: true, DividedDryRunTimeMaxMs) : null;
        if (result is { Status: >= 400 }) return new WriteOutcome.Relay(result);
        if (result is null && !operation.IsJson())
            return NotDivisible($"neither the request nor a dry run at {operation.Replicant.Service} gave them in JSON in time. Retry");
        if (result is not null) operation = operation.WithBody(RequestBodies.WithoutSiteSpecific(resource, Json, result.Body));
        write.Operation = operation.WithHeader("Content-Type", Json);
        return null;
    }

    // The header has only what changes, so weights that an operator sets before the decision stay.
    private static Division ChangeFor(WriteContext write, ImmutableArray<Named> totals)
    {
        if (Division.Parse(write.Replicant?.Shares ?? "") is { } known && known.With(totals) is var changed)
            return changed.Since(known) with { Totals = changed.Totals };
        var weights = Composition.SitesOf(write.Plan).Select(static site => new Named(site, 1));
        var equal = new Division([.. weights], []) { Layout = write.Plan.Layout };
        return equal.For(write.Group.RemainingSites).With(totals);
    }

    private static Problem NotDivisible(string reason) =>
        ReplicationProblems.NotReplicable($"the resource's numbers are divided between sites, and {reason}");
}
