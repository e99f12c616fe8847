using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication;

internal sealed partial class SiteReplication
{
    /// <summary>Divides a replicant's numbers anew, for an operator.</summary>
    /// <param name="record">The replicant.</param>
    /// <param name="weights">The weights from now on; who is not among them gets nothing. Empty to keep them, for the sites that are left.</param>
    /// <param name="cancellation">Ends the waiting; what was begun goes on.</param>
    /// <returns>Who has which share.</returns>
    public async Task<Division> DivideAsync(ReplicantRecord record, ImmutableArray<Named> weights, CancellationToken cancellation)
    {
        var runner = Groups.Find(record.Group) ?? throw new MoveException(503, $"the group of {record.Key} is not known here yet; try again");
        if (Division.Parse(record.Shares) is not { } division) throw new MoveException(409, $"{record.Key} is not divided: each of its sites has all of it");
        var sites = runner.SitesNow;
        if (weights.FirstOrDefault(one => !sites.Contains(one.Name)) is { } other) throw new MoveException(422, $"{other.Name} is none of its sites, which are {string.Join(", ", sites)}");
        var changed = weights.IsEmpty
            ? division
            : division.ByWeights() with { Weights = [.. weights, .. sites.Where(site => weights.All(one => one.Name != site)).Select(static site => new Named(site, 0))] };
        changed = changed.For(sites);
        await DivideAsync(record, changed.Since(division), cancellation);
        return changed;
    }

    /// <summary>Changes how a replicant's numbers are divided, as an operator does.</summary>
    /// <param name="record">The replicant.</param>
    /// <param name="change">What changes, as <see cref="Division.After"/> takes it.</param>
    /// <param name="cancellation">Ends the waiting; what was begun goes on.</param>
    public async Task DivideAsync(ReplicantRecord record, Division change, CancellationToken cancellation)
    {
        var runner = Groups.Find(record.Group) ?? throw new MoveException(503, $"the group of {record.Key} is not known here yet; try again");
        var body = DividedOperations.Totals(change.After(Division.Parse(record.Shares)));
        var operation = AsOperator(record.Key, record.Resource);
        operation = DividedOperations.With(
            operation with
            {
                Operator = record.Operator,
                Method = "PATCH",
                Fields = (byte[])[.. operation.Fields.Span, .. "Accept: application/json\r\nContent-Type: application/merge-patch+json\r\n"u8],
                HasBody = true,
                Body = body,
                BodySize = body.Length,
            },
            change);
        var (state, answer) = await runner.SubmitAsync(operation, cancellation);
        if (state.Decision != Decision.Accepted)
            throw new MoveException(502, $"it was not changed at {state.Decider}: {(answer is null ? state.AnswerAt(state.Decider)?.Excerpt : AnswerText.MessageIn(Encoding.UTF8.GetString(answer.Body.Span)))}");
    }

    // What this site has of a total, as its service says.
    private async Task<long?> ReadShareAsync(ReplicantRecord record, string field, CancellationToken cancellation)
    {
        if (!record.LocalIds.TryGetValue(_parts.Site, out var localId)) return null;
        var (reader, path) = (AsOperator(record.Key, record.Resource), ReplicaRequests.ItemPath(record.Key, localId));
        var reply = await _calls.SendAsync(reader, mayRenew: true, caller => Task.FromResult((ReplicaRequests.Reading(reader, path, caller), (IAsyncDisposable?)null)), cancellation);
        if (reply.Answer is not { Status: < 500 and not 429 } answer) throw new IOException($"{record.Key} cannot be read: {Execution.Describe(reply)}");
        return answer.Status == 200 ? DividedNumbers.In(answer.Body, [FieldPath.Parse(field)!]).FirstOrDefault()?.Number : null;
    }
}
