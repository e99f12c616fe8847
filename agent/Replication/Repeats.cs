using Cheops.Agent.Calls;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.State;
using Cheops.Agent.Translation;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication;

/// <summary>What a change is to those before it.</summary>
internal enum Repeat : byte
{
    /// <summary>Another one, or nothing is known of it.</summary>
    None,
    /// <summary>It was made before, and what it had changed is different by now.</summary>
    ChangesBack,
    /// <summary>It was made before, and alters nothing: its client is answered.</summary>
    Answered,
}

/// <summary>
/// A change that was made before, as tools make that bring a manifest again and again, is no operation when it alters nothing at any site:
/// 1. nothing is to be done here for the replicant; 2. tried here, the change alters nothing; 3. the other sites have what this one has, or
/// have still to carry out the same change; 4. the service here answers it.
/// </summary>
/// <remarks>Only what repeats an earlier change is looked at: for others the time would be lost. Whatever speaks against it, or is not known, the change is an operation.</remarks>
/// <param name="site">This site.</param>
/// <param name="profiles">What is known of the services.</param>
/// <param name="mesh">The other sites.</param>
/// <param name="recent">The last changes.</param>
/// <param name="trials">Has the service here try a change.</param>
/// <param name="looks">Asks what the other sites have.</param>
/// <param name="calls">Sends as the operation's user.</param>
/// <param name="requests">Makes requests of operations.</param>
/// <param name="ids">Translates ids that differ here.</param>
/// <param name="closing">Ends everything.</param>
internal sealed class Repeats(
    string site, ProfileSet profiles, IMesh mesh, RecentChanges recent, Trials trials, Looks looks, UserCalls calls, ReplicaRequests requests, IdTranslation ids, CancellationToken closing)
{
    /// <summary>Answers a change that alters nothing.</summary>
    public async Task<Repeat> TryAnswerAsync(PlannedRequest request, ReplicantRecord? record, GroupRunner runner, Operation operation)
    {
        var key = operation.Replicant;
        if (record is null || !record.LocalIds.TryGetValue(site, out var localId) || !AdoptingRequests.SaysAll(operation) || !operation.BodyHash.IsEmpty || !ReplicaRequests.IsMerged(operation)) return Repeat.None;

        // A total that equals the share here alters nothing in a trial, and yet divides anew.
        if (DividedOperations.In(operation).Length > 0) return Repeat.None;
        var (changes, what) = (recent.Of(key), recent.WhatOf(operation));
        if (!changes.Any(one => one.What == what)) return Repeat.None;

        // 1. What is to be done elsewhere may be this very change: a site that is away gets it once.
        var open = runner.Look(state => state.QueueOf(key).ToArray());
        string[] behind = [.. runner.Founding.Sites.Where(at => open.Any(one => one.IsOpenAt(at)))];
        var same = open.LastOrDefault(one => changes.Any(change => change.Id == one.Id && change.What == what));
        if (behind.Contains(site) || behind.Any(at => same?.StepAt(at) != SiteStep.Pending)) return Repeat.None;

        // 2.
        var path = ReplicaRequests.ItemPath(key, localId);
        if (await SeeAsync(operation, path) is not { } before) return Repeat.None;
        if (!await IsSoHereAsync(operation, before, isLast: changes[^1].What == what)) return Repeat.ChangesBack;
        if (Sameness.AreSame(record.Sameness.GetValueOrDefault(site, ""), Sameness.Of(requests.ResourceOf(operation), before.Span)) == false) return Repeat.None;

        // 3.
        var body = ids.Translate(before, path, request.Profile, key.Service, Direction.ToMeta);
        var described = operation with { Body = body, BodySize = body.Length };
        if (described.Misfit() is not null) return Repeat.None;
        var seen = await looks.AskAsync(described, isWhole: true, runner.Founding.Sites.Where(at => at != site && !behind.Contains(at)));
        if (!seen.All(one => one is { Kind: LookKind.Same, IsReplica: true })) return Repeat.None;

        // 4. What another client has changed meanwhile was changed back here alone: then it must be an operation after all.
        var reply = await calls.SendAsync(operation, mayRenew: false, caller => requests.BuildAsync(ExecutionTask.Alone(operation, site, record), caller, default, closing), closing);
        if (reply.Answer is not { Status: < 300 } answer || !recent.Of(key).SequenceEqual(changes) || runner.Look(state => state.QueueOf(key).Count) > open.Length) return Repeat.None;
        if (!IsTried(key) && (await SeeAsync(operation, path) is not { } after || !AreSame(requests.ResourceOf(operation), before, after))) return Repeat.None;
        var edits = request.Exchange.ResponseEdits.Added;
        edits.Add("Cheops-Replicas"u8, string.Join("; ", runner.Founding.Sites.Select(at => $"{at}={OperationState.NameOf(behind.Contains(at) ? SiteStep.Pending : SiteStep.Applied)}")));
        foreach (var warning in same is null || behind.Length == 0 ? [] : runner.Look(_ => StandingWarnings.Of(same, mesh.Sites, open))) edits.Add("Warning"u8, warning);
        await request.Exchange.RespondAsync(ids.ToMeta(answer, key, operation.Resource, request.Profile));
        return Repeat.Answered;
    }

    private bool IsTried(ReplicantKey key) => profiles.For(key.Service).Trial is not null;

    private async Task<ReadOnlyMemory<byte>?> SeeAsync(Operation operation, string path)
    {
        var reply = await calls.SendAsync(operation, mayRenew: false, caller => Task.FromResult((ReplicaRequests.Reading(operation, path, caller), (IAsyncDisposable?)null)), closing);
        return reply.Answer is { Status: 200 } answer ? answer.Body : Absent.Bytes;
    }

    // Where a service takes no trials, all that the change says must be there; what replaces a resource may take away what others have set since.
    private async Task<bool> IsSoHereAsync(Operation operation, ReadOnlyMemory<byte> before, bool isLast) => IsTried(operation.Replicant)
        ? await trials.TryHereAsync(operation, isOwn: true) is { Status: 200 } tried && AreSame(null, before, tried.Body)
        : (isLast || operation.Method != "PUT") && Representation.Covers(before, requests.ForFollower(operation), ReplicaRequests.MergingOf(operation)) == true;

    private static bool AreSame(ResourceProfile? resource, ReadOnlyMemory<byte> one, ReadOnlyMemory<byte> other) => Likeness.Differences(resource, one, other, isWhole: true) is { IsEmpty: true };
}
