using System.Collections.Immutable;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Status;

/// <summary>Makes the API's records of operations and moves. Every word here is public, and scripts read it.</summary>
internal static class OperationInfos
{
    /// <summary>Each group's moves, then its operations.</summary>
    public static IEnumerable<OperationInfo> Of(ImmutableArray<GroupActivity> groups, string self)
    {
        foreach (var group in groups)
        {
            foreach (var move in group.Moves) yield return Of(move);
            foreach (var operation in group.Operations) yield return Of(operation, self);
        }
    }

    /// <summary>An operation. The reason for waiting is known only for <paramref name="self"/>, which is this site.</summary>
    public static OperationInfo Of(OperationStatus status, string self)
    {
        var operation = status.Operation;
        var info = new OperationInfo
        {
            Id = operation.Id.ToString(),
            Group = status.Group.ToString(),
            Index = operation.Position,
            Kind = WordFor(operation.Kind),
            Service = operation.Key.Service,
            Replicant = operation.Key.DisplayPath(),
            Request = $"{(operation.IsRepair ? "repair" : operation.Method)} {operation.Target}",
            Origin = operation.Origin,
            Decider = operation.Decider,
            Decision = WordFor(operation.Decision),
            At = DateTimeOffset.FromUnixTimeMilliseconds(operation.AtUnixMs),
            Finished = operation.IsFinished,
            Diverged = operation.IsDiverged,
            Lapse = Lapses.KindOf(operation) switch
            {
                LapseKind.Behind or LapseKind.Unseen => "behind",
                LapseKind.Revived => "revived",
                LapseKind.Outrun => "outrun",
                _ => null,
            },
        };
        foreach (var site in operation.Sites) info.Sites[site] = StepOf(operation, site, site == self ? status.WhyWaiting : null);
        return info;
    }

    /// <summary>A move in the form of an operation, since the operations on its replicant wait for it.</summary>
    public static OperationInfo Of(MoveView move)
    {
        var to = string.Join($" {ScopePrinter.PrintOperator((ReplicationOperator)move.Operator)} ", move.To);
        var info = new OperationInfo
        {
            Id = move.Id.ToString(),
            Group = move.Group.ToString(),
            Index = move.Position,
            Kind = "move",
            Service = move.Key.Service,
            Replicant = move.Key.DisplayPath(),
            Request = $"move {move.Key.DisplayPath()} to {to}",
            HasOwnWords = true,
            Origin = move.Origin,
            Decider = move.Origin,
            Decision = "accepted",
            At = DateTimeOffset.FromUnixTimeMilliseconds(move.AtUnixMs),
            Problem = Omitted.IfEmpty(move.Problem),
        };
        foreach (var site in move.From.Union(move.To).Order(StringComparer.Ordinal))
            info.Sites[site] = new() { Step = !move.To.Contains(site) ? "leaving" : move.From.Contains(site) ? "staying" : "joining" };
        return info;
    }

    private static StepInfo StepOf(OperationView operation, string site, string? whyWaiting)
    {
        var step = operation.NameAt(site);
        return operation.ResultAt(site) is { } result
            ? new() { Step = step, Status = result.Status, Answer = Omitted.IfEmpty(result.Excerpt) }
            : new() { Step = step, Waits = Omitted.IfEmpty(whyWaiting ?? AwaitedRunsOf(operation, site)) };
    }

    private static string? AwaitedRunsOf(OperationView operation, string site)
    {
        if (!operation.IsOpenAt(site) || AwaitedRun.Of(operation, site) is not [_, ..] runs) return null;
        var names = string.Join(", ", runs.ConvertAll(static run => run.Name).Distinct());
        return $"waits for {names} to finish at {site}. 'cheops operations' there shows whether the run has failed";
    }

    // The words are spelled out, so that renaming a member of an enum does not change the API.
    private static string WordFor(OperationKind kind) => kind switch
    {
        OperationKind.Create => "create",
        OperationKind.Update => "update",
        OperationKind.Delete => "delete",
        _ => "move",
    };

    private static string WordFor(Decision? decision) => decision switch
    {
        null => "none",
        Decision.Accepted => "accepted",
        Decision.Refused => "refused",
        Decision.NotExecuted => "notExecuted",
        Decision.GivenUp => "givenUp",
        _ => "moved",
    };
}
