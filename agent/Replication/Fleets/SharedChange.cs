using System.Text.Json.Nodes;
using Cheops.Agent.Fleets;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Execution;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>What a follower's steps are made with.</summary>
internal sealed record FollowerParts(
    string Site, FollowedReplicas Replicas, FollowerRequests Requests, ReplicaRepairer Repairer, WriterTrials Trials);

/// <summary>Brings the values of a content with several users to a replica, each as the user who has written it. For one attempt.</summary>
/// <remarks>A request has several users' values only where nothing else can bring them, and after a trial of each user.</remarks>
/// <param name="parts">The site.</param>
/// <param name="fleet">The fleet's name.</param>
/// <param name="copy">The content.</param>
/// <param name="writers">Its users.</param>
/// <param name="whole">Its repair, as the user who reads.</param>
/// <param name="record">The replica.</param>
/// <param name="read">Its last read.</param>
internal sealed class SharedChange(
    FollowerParts parts, string fleet, FleetContent copy, Writers writers, DecodedOperation whole, ReplicantRecord record, ContentRead read)
{
    private readonly Document? _wanted = ContentFields.DocumentOf(whole.ResourceProfile!, ResourceContent.Decode(whole.Body.Span)!);
    private readonly FieldSet _pins = ContentFields.In(whole.ResourceProfile!, copy.Pins);
    private StepResult? _unread;
    private bool _hasWritten;

    /// <summary>The users whose values the site has refused.</summary>
    public List<Actor> Refused { get; private set; } = [];

    private bool IsWhole => DifferencesOf(whole).Length == 0 && FollowedReplicas.HasPins(copy.Pins, read);

    /// <summary>It is done when the replica has all values. Each user's are written whether or not another's are refused.</summary>
    /// <param name="isOfPerson">Whether a person has asked for it.</param>
    public async Task<StepResult> RunAsync(bool isOfPerson)
    {
        var proof = isOfPerson ? TrialProof.NoRefusal : TrialProof.Write;

        // One user's value may be valid only after another's.
        var (groups, refusals) = (writers.Groups().ToList(), new List<(ulong Users, StepResult Result)>());
        for (var passes = 0; !IsWhole && passes < groups.Count && (passes == 0 || _hasWritten); passes++)
        {
            (_hasWritten, refusals) = (false, []);
            foreach (var group in groups)
            {
                if (await WriteGroupAsync(group, proof) is { State: not StepState.Done } refusal) refusals.Add((group, refusal));
                if (_unread is { } unread) return unread;
            }
        }

        return IsWhole ? StepResult.Done
            : refusals.Exists(static one => one.Result.State != StepState.Failed)
                ? refusals.Find(static one => one.Result.State != StepState.Failed).Result
            : await WriteRestAsync(refusals, isOfPerson ? proof : TrialProof.None);
    }

    private async Task<StepResult> WriteGroupAsync(ulong group, TrialProof proof) =>
        LackingFields.Of(whole.ResourceProfile!, writers, read.Content!, _wanted, _pins) is { } lacking
            ? await WriteAsync(group, lacking.With(group).Encode(), lacking.PinsOf(group), proof)
            : StepResult.Done;

    // Without a refusal, the rest is in no field, as in a file. So it may be any user's.
    private async Task<StepResult> WriteRestAsync(List<(ulong Users, StepResult Result)> refusals, TrialProof proof)
    {
        var users = refusals.Count == 0 ? writers.All : refusals.Aggregate(0UL, static (all, one) => all | one.Users);
        var result = refusals is [var only] ? only.Result : await WriteAsync(users, whole.Body, copy.Pins, proof);
        if (_unread is not null || result.State != StepState.Failed) return result;

        Refused = writers.With(users);
        return refusals.Count == 1 ? result : result with
        {
            Detail = $"the values of {Actor.NamesOf(Refused)} are not written. If they are valid only together, have one user write "
                + $"them all, or run 'cheops replicants repair --site {parts.Site}'. "
                + $"First, {(refusals.Count > 0 ? refusals[0].Result : result).Detail}",
        };
    }

    // The service judges the last user by the request itself.
    private async Task<StepResult> WriteAsync(ulong group, ReadOnlyMemory<byte> content, ReadOnlyMemory<byte> pins, TrialProof proof)
    {
        var users = writers.With(group);
        var repair = RepairAs(users[^1]).WithBody(content);
        var fields = DifferencesOf(repair);
        if (fields.Length == 0 && FollowedReplicas.HasPins(pins, read)) return StepResult.Done;

        foreach (var user in users)
        {
            var refusal = parts.Requests.WhyNotActing(RepairAs(user)) is { } reason ? new(StepState.Failed, reason)
                : user == users[^1] ? null
                : await TryAsync(user, repair, pins, proof);
            if (refusal is not { } found) continue;
            var names = fields.Length > 0 ? fields : FollowedReplicas.NamesOf(pins);
            return FollowerRequests.As(user, found with { Detail = $"the replica differs in {names}: {found.Detail}" });
        }

        var result = fields.Length > 0 ? (await parts.Requests.AttemptAsync(fleet, repair, record)).Result : StepResult.Done;
        if (result.State == StepState.Done && !pins.IsEmpty) (result, _) = await parts.Replicas.PinAsync(repair, record, pins);
        _hasWritten |= result.State == StepState.Done;

        // A refused request may have changed something too.
        _unread = parts.Replicas.WhyUnread(whole, record, read = await parts.Replicas.ReadAsync(whole, record));
        return _unread ?? FollowerRequests.As(users[^1], result);
    }

    private Task<StepResult?> TryAsync(Actor user, DecodedOperation repair, ReadOnlyMemory<byte> pins, TrialProof proof)
    {
        var wanted = parts.Repairer.ResultOf(repair, record, read.Content!);
        wanted = PinnedFields.Into(JsonTree.TryParse(pins.Span) as JsonObject ?? [], wanted);
        return parts.Trials.TryChangeAsync(RepairAs(user), record, read.Content!.AsItIs().Item, wanted, proof);
    }

    private DecodedOperation RepairAs(Actor user)
    {
        var repair = parts.Replicas.As(user, copy.Repair);
        return whole.RepairedFields() is { } named ? repair.Repairing(named.Order()) : repair.RepairingAll();
    }

    private string DifferencesOf(DecodedOperation repair) => string.Join(", ", parts.Repairer.DifferencesOf(repair, record, read.Content!));
}
