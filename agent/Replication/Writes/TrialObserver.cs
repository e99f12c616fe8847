using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Profiles.Observed;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.Report;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes;

/// <summary>
/// Looks at a write for <c>cheops profile try</c>, before its client gets the response and sends the next one. The replicas are
/// compared as by <c>cheops replicants check</c>. All its requests are reads, as the write's user.
/// </summary>
/// <remarks>
/// The item's own read is compared, with the parts that the profile describes. <see cref="TrialSurroundings"/> looks beside it.
/// </remarks>
internal sealed class TrialObserver(WriteParts parts, WriteContext write, Observation seen)
{
    /// <summary>How long the other sites may take to execute an observed write.</summary>
    private const int ExecutionWaitMs = 5_000;

    /// <summary>Most items at similar paths that are read again after a write.</summary>
    private const int SimilarMax = 4;

    private const string NoItems = "its kind has no items, so no profile line helps: compare the sites yourself";

    private readonly string _site = parts.Context.Site;
    private readonly TrialReads _reads = new(parts.Context, write, seen);

    private TrialSurroundings Surroundings => new(_reads, write, seen);

    /// <summary>Looks at the sites before the write reaches any.</summary>
    public Task BeginAsync() => GuardedAsync(Surroundings.BeginAsync);

    public Task EndAsync(WriteOutcome outcome) => GuardedAsync(() => ObserveAsync(outcome));

    private async Task GuardedAsync(Func<Task> look)
    {
        using var documents = parts.Context.Documents.Open();
        try
        {
            await look();
        }
        catch (Exception e) when (e is IOException or InvalidOperationException)
        {
            // The latter is a string with half of a surrogate pair. No profile line is derived from it.
            (seen.Item, seen.Ending, seen.Difference) = ("", Ending.Unknown, e.Message);
        }
    }

    private async Task ObserveAsync(WriteOutcome outcome)
    {
        var isAccepted = outcome is WriteOutcome.Unchanged or WriteOutcome.Decided { Submission.Operation.Decision: Decision.Accepted };
        if (write.Source != SiteSource.Collection && write.LastOperationId != default)
        {
            seen.Sent = write.Operation.Body;
            var form = FormReader.For(write.Operation.MediaType(), (_, value) => seen.FormValues.Add(value));
            form?.Feed(seen.Sent.Span);
            form?.Complete();
            if (outcome is WriteOutcome.Decided decided) seen.Sites = decided.Submission.Operation.AsReported().Describe();
            if (isAccepted)
                await ObserveAcceptedAsync(outcome);
            else if (outcome is WriteOutcome.Reject && seen.Kind is null && write.Operation.Method != "POST")
                seen.Here = await _reads.ReadAsync(_site, seen.Path.TrimEnd('/'));
        }

        // A write that has failed may still have changed one site.
        if (outcome is WriteOutcome.Reject || write.Sites.IsDefaultOrEmpty) return;
        if (await Surroundings.FindDifferencesAsync() is not [_, ..] found) return;
        if (seen.Ending == Ending.Different) found.Insert(0, seen.Difference);
        (seen.Ending, seen.Difference) = (Ending.Different, string.Join("; ", found));
    }

    private async Task ObserveAcceptedAsync(WriteOutcome outcome)
    {
        var (operation, response, lacking) = (write.Operation, (outcome as WriteOutcome.Unchanged)?.Response, "");
        if (outcome is WriteOutcome.Decided { Submission: var submission })
        {
            using var deadline = parts.Context.DeadlineIn(ExecutionWaitMs);
            var view = await submission.Group.WaitAsync(
                submission.Operation, static now => !now.Steps.Contains(SiteStep.Pending), deadline.Token);
            (operation, response, view) = (operation with { Replicant = view.Key }, submission.Response, view.AsReported());
            (seen.Sites, lacking) = (view.Describe(), string.Join(", ", view.Sites.Where(site => view.StepAt(site) != SiteStep.Applied)));
            NoteLateSites(submission, view);
        }

        (seen.Response, seen.IsCreate) = (Kept(response), operation.Kind == OperationKind.Create);
        seen.IsOnlyAccepted = response?.Status == 202 && !IsEndKnown(operation.ResourceProfile, response);
        if (seen.IsOnlyAccepted) await FollowTaskAsync(response!.Header("Location"));
        if (write.Shape.Resource.HasNoItems) (seen.Ending, seen.Difference) = (Ending.Unknown, NoItems);
        else await ObserveItemAsync(operation);

        seen.HasMadePart = UndescribedParts.IdOf(operation, response, seen.LocalId) is not null;
        if (seen.HasMadePart)
            (seen.Ending, seen.Difference) = (Ending.Unknown, "the request created a resource of no known kind below the item");

        // A site that has left a request out may have what it names under an id of its own, which no comparison finds.
        if (seen.Ending == Ending.Equal && lacking.Length > 0)
            (seen.Ending, seen.Difference) = (Ending.Different, $"it is not applied at {lacking}");
        else if (seen.Ending != Ending.Unknown && seen.IsOnlyAccepted)
            (seen.Ending, seen.Difference) = (Ending.Unknown, "the service has only accepted it");
    }

    private void NoteLateSites(Submission submission, OperationView now)
    {
        seen.LateSites =
            [.. now.Sites.Where(site => submission.Operation.StepAt(site) == SiteStep.Pending && now.StepAt(site) != SiteStep.Pending)];
        if (seen.LateSites.IsEmpty) return;
        var warnings = ReplicaWarnings.OfSites(new(now, submission.Group.BacklogOf(now.Key), parts.Context.Mesh.Sites) { IsOwn = true });
        seen.LateWarnings = [.. warnings.SelectMany(static warning => WarningHeader.TextsIn(Encoding.UTF8.GetString(warning)))];
    }

    private bool IsEndKnown(ResourceProfile? kind, BufferedResponse response) =>
        kind?.Rest is not null || kind?.Task?.TargetIn(response.Status, response.Header("Location"), seen.Response.Span) is not null;

    // Waiting for the task also lets the reads that follow see the change.
    private async Task FollowTaskAsync(string location)
    {
        foreach (var candidate in ObservedTask.Candidates(seen.Path, location, seen.Response.Span))
        {
            var read = await _reads.UntilAsync(
                ExecutionWaitMs,
                () => _reads.ReadAsync(_site, candidate.Target),
                static now => now.Document is not { } shown || ObservedTask.HasEnded(shown));
            if (read.Document is not { } task) continue;
            seen.Task = candidate.LinesFor(task);
            return;
        }
    }

    private async Task ObserveItemAsync(DecodedOperation operation)
    {
        var record = parts.Index.Find(operation.Replicant);
        var localId = record?.LocalIds.GetValueOrDefault(_site) ?? operation.Replicant.MetaId;
        (seen.MetaId, seen.LocalId) = (operation.Replicant.MetaId, ReplicaAddress.Parse(localId).Id);

        // A POST whose result has no known path may have put an item at its own.
        seen.HasPath = localId.Length > 0 && ReplicaContents.WhyNoPath(localId) is null;
        seen.Item = seen.HasPath ? operation.Replicant.ItemPath() : operation.Path.TrimEnd('/');
        seen.Here = await _reads.ReadAsync(_site, seen.Item);
        if (!seen.HasPath && !ObservedForm.ShowsSent(seen)) seen.Here = new(404, default);
        seen.HasUnclearId = record is not null && HasUnclearId(record, localId, seen.Here.Document);
        if (seen.Here.Status == 200) seen.Others = [.. await Task.WhenAll(write.Sites.Select(site => _reads.ReadAsync(site, seen.Item)))];
        if (seen.Kind is null) seen.Affected = await FindAffectedAsync();
        if (seen.HasPath) await CompareAsync(operation, localId);
        else (seen.Ending, seen.Difference) = (Ending.Unknown, "the path of the new resource is not known");
    }

    // The read has the meta-id in its id's field, so a field with the local number is another one.
    private static bool HasUnclearId(ReplicantRecord record, string localId, JsonObject? read) =>
        record.LocalIds.Values.Any(static id => ReplicaAddress.Parse(id).Kind == AddressKind.Elsewhere)
        || (localId != record.Key.MetaId && (read ?? []).Any(member => JsonTree.TextOf(member.Value) == localId
            && FieldOwnership.Of(member.Key, default).IsAny(FieldOwner.RunningNumber)));

    private async Task CompareAsync(DecodedOperation operation, string localId)
    {
        var reader = operation.Tying([]) with { Kind = OperationKind.Update, Method = "GET", Target = operation.Replicant.ItemPath() };
        var own = await parts.Instance.Contents.ReadAsync(new(reader, localId, ReadOptions.None), parts.Context.Closing);
        if (own.Content is null && (!own.IsGone || operation.Kind != OperationKind.Delete))
        {
            var reason = own.IsGone && seen.IsCreate ? "no read shows its result" : $"it cannot be read at {_site}: {own.Reply.Describe()}";
            (seen.Ending, seen.Difference) = (Ending.Unknown, reason);
            return;
        }

        var probe = new ContentProbe(reader.WithBody(JsonTree.BytesOf(own.Content?.Item ?? [])), Comparison.Whole, own.Content);
        var sites = await parts.Probe.ObserveAsync(probe with { IsPatient = true }, write.Sites.Remove(_site));
        var wanted = own.Content is null ? ReplicaCondition.Missing : ReplicaCondition.Same;
        var others = sites.Where(site => site.Condition != wanted && site.Detail != ReplicaObservation.BeingDeleted).ToList();
        seen.Ending = others.Count == 0 ? Ending.Equal
            : others.Exists(static site => site.Condition is ReplicaCondition.Unknown or ReplicaCondition.Refused) ? Ending.Unknown
            : Ending.Different;
        seen.Difference = string.Join("; ", others.Select(Describe));

        if (seen.Ending == Ending.Equal && operation.Match.Kind == PathKind.Action) seen.Difference = "the item, not what is below it";

        // Its bytes may have each site's own id, so the comparison has left them out.
        if (seen.Ending == Ending.Equal && own.Content is { IsJson: false } && !write.Shape.Resource.IsVerbatim
            && !AdoptedRecord.IsNamedByClients(write.Shape.Resource, operation.Replicant.MetaId))
        {
            (seen.Ending, seen.Difference) = (Ending.Unknown, "each site has the resource, but a read returns no JSON object");
        }
    }

    private static string Describe(ReplicaObservation site) => site.Condition switch
    {
        ReplicaCondition.Missing => $"{site.Site} lacks it",
        ReplicaCondition.Same => $"{site.Site} still has it",
        ReplicaCondition.Differs => $"{site.Site} differs in {site.Detail}",
        _ => $"{site.Site} cannot be read: {site.Detail}",
    };

    private async Task<ImmutableArray<(string, bool)>> FindAffectedAsync()
    {
        var affected = ImmutableArray.CreateBuilder<(string, bool)>();
        var similar = seen.Earlier.Reverse().DistinctBy(static earlier => earlier.Item)
            .Where(earlier => earlier.Here.Status == 200 && ObservedPaths.DifferingSegment(seen.Path, earlier.Item) > 0);
        foreach (var earlier in similar.Take(SimilarMax))
        {
            var now = await _reads.ReadAsync(_site, earlier.Item);
            if (now.Status is 404 or 410) affected.Add((earlier.Item, true));
            else if (now.Status == 200 && ObservedForm.HasLostSent(earlier, now)) affected.Add((earlier.Item, false));
        }

        return affected.ToImmutable();
    }

    private static ReadOnlyMemory<byte> Kept(BufferedResponse? response) =>
        (response?.AsSent ?? response) is { Body: { Length: <= Bounds.BodyMemorySizeMax } body } ? body : default;
}
