using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Shares;

/// <summary>Changes a replicant's division on behalf of the site's operator, by a merge patch that keeps the totals.</summary>
internal sealed class ShareDivider(ReplicationContext context, GroupRegistry groups, OperationFactory operations)
{
    /// <summary>How long the command that sets weights waits for the sites that are up to take their shares, in milliseconds.</summary>
    private const int ShareTakenWaitMaxMs = 10_000;

    /// <summary>Sets the sites' weights. A site that is not named gets nothing.</summary>
    /// <returns>The new division.</returns>
    /// <exception cref="CommandException">The division is not changed.</exception>
    public async Task<Division> SetWeightsAsync(ReplicantRecord record, ImmutableArray<Named> weights, CancellationToken cancellation)
    {
        var sites = groups.Require(record).RemainingSites;
        if (Division.Parse(record.Shares) is not { } division)
            throw new CommandException(409, $"{record.Key} is not divided: each of its sites has all of it");
        if (weights.FirstOrDefault(weight => !sites.Contains(weight.Name)) is { } stranger)
            throw new CommandException(422, $"{stranger.Name} is not a site of {record.Key}, which is at {string.Join(", ", sites)}");

        var unnamed = sites.Where(site => weights.All(weight => weight.Name != site)).Select(static site => new Named(site, 0));
        var changed = (division.ByWeights() with { Weights = [.. weights, .. unnamed] }).For(sites);
        var operation = await ChangeAsync(record, changed.Since(division), cancellation);

        // A site that is away takes its share when it is back.
        using var deadline = context.GroupDeadlineIn(ShareTakenWaitMaxMs, cancellation);
        operation = await groups.Require(record).WaitAsync(operation, now => Lacking(now, SiteStep.Pending) is null, deadline.Token);
        return (Lacking(operation, SiteStep.Failed) ?? Lacking(operation, SiteStep.Pending)) is not { } lacking ? changed
            : throw new CommandException(
                502, $"the weights are recorded, but {lacking} has not applied its share yet. Run 'cheops operations' there to see why");

        string? Lacking(OperationView now, SiteStep step) =>
            context.Mesh.Sites.FirstOrDefault(site => site.IsUpAndWritable && now.Sites.Contains(site.Name)
                && now.StepAt(site.Name) == step)?.Name;
    }

    /// <summary>
    /// Submits a change as <see cref="Division.After"/> takes it. The change has only the members that differ, so a total or weights that
    /// a person sets at the same time stay.
    /// </summary>
    /// <exception cref="CommandException">The division is not changed.</exception>
    public async Task<OperationView> ChangeAsync(ReplicantRecord record, Division change, CancellationToken cancellation)
    {
        var group = groups.Require(record);
        var patch = operations.Read(Principal.Operator(record.Key.Service, context.ProfileOf(record.Key)), record)
            .WithBody(TotalsPatch(change.After(Division.Parse(record.Shares))))
            .WithHeader("Accept", "application/json")
            .WithHeader("Content-Type", MergePatch.MediaType)
            .With(change);
        patch = patch with { Operator = record.Operator, Method = "PATCH" };
        var (_, operation, response) = await group.SubmitAsync(patch, reissue: null, cancellation);
        if (operation.Decision == Decision.Accepted) return operation;
        var reason = response is null
            ? Excerpts.Quoted(operation.ResultAt(operation.Decider))
            : ResponseText.MessageIn(Encoding.UTF8.GetString(response.Body.Span));
        throw new CommandException(502, $"the shares were not changed at {operation.Decider}: {reason}");
    }

    /// <summary>Has every site execute the share that it has by the record. Work that is done once is left alone.</summary>
    /// <exception cref="IOException">The operation is not recorded, or not known to be.</exception>
    public async Task RestoreAsync(ReplicantRecord record)
    {
        if (Division.Parse(record.Shares) is not { } division || context.ResourceOf(record) is not { Divisible: [_] }) return;
        using var deadline = context.GroupDeadlineIn(Bounds.OperationWaitMaxMs, context.Closing);
        await ChangeAsync(record, division.Since(division), deadline.Token);
    }

    private static ReadOnlyMemory<byte> TotalsPatch(Division division)
    {
        var root = new JsonObject();
        foreach (var total in division.Totals)
        {
            var (holder, names) = (root, FieldPath.Parse(total.Name)!.Segments);
            foreach (var name in names[..^1]) holder = (JsonObject)(holder[name] ??= new JsonObject());
            holder[names[^1]] = total.Number;
        }

        return Encoding.UTF8.GetBytes(root.ToJsonString());
    }
}
