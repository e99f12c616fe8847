using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.State;
using Cheops.Agent.Translation;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication;

/// <summary>What a change of something divided is to the group.</summary>
/// <param name="Operation">The operation; null when the client is answered instead.</param>
/// <param name="Answer">What the service says to it; null when it was not asked, or takes it.</param>
/// <param name="Problem">Why it cannot be divided; null when it can.</param>
internal readonly record struct Prepared(Operation? Operation, KeptAnswer? Answer = null, Problem? Problem = null);

/// <summary>
/// What several sites have shares of (<c>%</c>): 1. an operation carries what its client says of the whole, in JSON, and in a field line how that is
/// divided; 2. each site carries it out with its own share; 3. its client is told of the whole.
/// </summary>
/// <param name="requests">Knows kinds of resources.</param>
/// <param name="trials">Has the service here make JSON of what is none, and put defaults in.</param>
internal sealed class DividedOperations(ReplicaRequests requests, Trials trials)
{
    private const string Name = "Cheops-Shares";

    /// <summary>How an operation divides numbers; empty when it divides none anew.</summary>
    public static string In(Operation operation) => operation.Operator == Operation.Divided ? FieldText.ValueOf(operation.Fields.Span, Name) : "";

    // ---- 1: at the site where it comes in -----------------------------------------------------------------------------------

    /// <summary>Makes the operation say how it is divided.</summary>
    /// <param name="operation">The operation, as its client sent it.</param>
    /// <param name="plan">Its sites, in the order of the scope; or the replicant.</param>
    /// <param name="sites">The group's sites.</param>
    public async Task<Prepared> PrepareAsync(Operation operation, AllPlan plan, ImmutableArray<string> sites)
    {
        if (!operation.HasBody || operation.Kind == OperationKind.Delete || requests.ResourceOf(operation) is not { Divisible: [var first, ..] } resource) return new(operation);
        if (!operation.BodyHash.IsEmpty) return new(null, Problem: ReplicationProblems.NotReplicable($"its numbers are divided between sites, and its body has more than {Bounds.BodyMemorySizeMax} bytes"));

        // A representation that leaves the number out means the service's default.
        var isWhole = operation.Method is "POST" or "PUT";
        if (!ReplicaRequests.IsJson(operation) || operation.Body.Span.StartsWith(KubernetesObject.Magic) || (isWhole && DividedNumbers.In(operation.Body, [first]).IsEmpty))
        {
            var tried = isWhole ? await trials.TryHereAsync(operation, isOwn: true, Bounds.DividedTrialTimeMaxMs) : null;
            if (tried is { Status: >= 400 }) return new(null, tried);
            if (tried is not null) operation = operation with { Body = RequestBodies.WithoutSiteSpecific(resource, "application/json", tried.Body) };
            else if (!ReplicaRequests.IsJson(operation)) return new(null, Problem: ReplicationProblems.NotReplicable($"its numbers are divided between sites, and neither does it say them in JSON, nor did {operation.Replicant.Service} in time: repeat it"));
            operation = operation with { BodySize = operation.Body.Length, Fields = WithLines(operation.Fields, ("Content-Type", "application/json")) };
        }

        if (operation.Kind == OperationKind.Create && resource.Indivisible.FirstOrDefault(mark => RequestMarks.AnyIn([mark], operation.Body)) is { } says)
            return new(null, Problem: ReplicationProblems.NotReplicable($"what has {says.Field}={says.Value} cannot be divided between sites: each site would do the same part of it. Name one site in the scope, or several with '&'"));

        // The answer is made to tell of the whole, for which it has to be read.
        if (FieldText.ValueOf(operation.Fields.Span, "Accept").Contains("application/json", StringComparison.Ordinal))
            operation = operation with { Fields = WithLines(operation.Fields, ("Accept", "application/json")) };
        var totals = DividedNumbers.In(operation.Body, resource.Divisible);
        if (totals.IsEmpty) return new(operation);
        var known = plan.Replicant?.Record is { } record ? Division.Parse(record.Shares) : null;
        var division = (known ?? new Division([.. Composition.SitesOf(plan).Select(static site => new Named(site, 1))], []) { Layout = plan.Layout }.For(sites)).With(totals);

        // An operator may set other weights before it is decided: those stay.
        return new(With(operation, known is null ? division : division.Since(known) with { Totals = division.Totals }));
    }

    /// <summary>The operation, dividing what its body says.</summary>
    public static Operation With(Operation operation, Division division) => operation with { Fields = WithLines(operation.Fields, (Name, division.ToString())) };

    private static ReadOnlyMemory<byte> WithLines(ReadOnlyMemory<byte> fields, (string Name, string Value) line) => Encoding.Latin1.GetBytes(string.Concat(
        Encoding.Latin1.GetString(fields.Span).Split("\r\n", StringSplitOptions.RemoveEmptyEntries)
            .Where(one => !one.StartsWith(line.Name + ":", StringComparison.OrdinalIgnoreCase)).Append($"{line.Name}: {line.Value}").Select(static one => one + "\r\n")));

    // ---- 2: at each site ----------------------------------------------------------------------------------------------------

    /// <summary>The operation with a site's share of what is divided.</summary>
    /// <param name="operation">The operation, of the whole.</param>
    /// <param name="resource">Its kind; null when that is not known.</param>
    /// <param name="site">The site.</param>
    /// <param name="known">The replicant; null while there is none.</param>
    /// <param name="isDecided">Whether the replicant is known with what the operation makes of it.</param>
    public static Operation At(Operation operation, ResourceProfile? resource, string site, ReplicantRecord? known, bool isDecided)
    {
        if (operation.Operator != Operation.Divided || operation.Body.IsEmpty || resource is not { Divisible.IsEmpty: false }) return operation;

        // A copy of what another site has says that site's share. A site that has missed several changes comes to its newest share at once.
        var (now, change) = (Division.Parse(known?.Shares ?? ""), Division.ParseChange(In(operation)));

        // What one site has given itself is no reason to undo what another has, and has not told yet.
        if (change is { Weights.IsEmpty: true, Own.IsEmpty: false } && change.Own.All(one => one.Name != site)) return operation with { Body = "{}"u8.ToArray(), BodySize = 2 };
        if ((change is null || (isDecided && now is not null) ? now : change.After(now))?.At(site) is not { } division) return operation;
        var tested = now is not null && ReplicaRequests.IsPatch(operation) ? DividedNumbers.Tested(operation.Body, resource.Divisible, isDecided ? null : now.TotalOf) : operation.Body;
        var body = DividedNumbers.Change(tested, resource.Divisible, (field, total) => division.Totals.Any(one => one.Name == field) ? division.ShareOf(site, field) : total);
        return operation with { Body = body, BodySize = body.Length };
    }

    /// <summary>Whether a patch may leave each site's service to choose the number: it takes it away, or is applied without it.</summary>
    public static bool MayResetShare(Operation operation, ResourceProfile? resource) =>
        operation is { Operator: Operation.Divided, Kind: OperationKind.Update, Method: "PATCH" } && resource is { Divisible: [var first, ..] } && In(operation).Length == 0
        && (operation.Body.Span.IndexOf(Encoding.UTF8.GetBytes(first.Segments[^1])) >= 0 || FieldText.ValueOf(operation.Fields.Span, "Content-Type").Contains("apply-patch", StringComparison.Ordinal));

    /// <summary>What was sent with the shares that a site has by now: the one that was sent first may have been another.</summary>
    public static ReadOnlyMemory<byte> WithSharesOf(ReadOnlyMemory<byte> seen, ReadOnlyMemory<byte> sent, ResourceProfile? resource)
    {
        var shares = resource is { Divisible.IsEmpty: false } ? DividedNumbers.In(seen, resource.Divisible) : [];
        return shares.IsEmpty ? sent : DividedNumbers.Change(sent, resource!.Divisible, (field, share) => shares.FirstOrDefault(one => one.Name == field)?.Number ?? share);
    }

    // ---- 3: for its client --------------------------------------------------------------------------------------------------

    /// <summary>The answer of the site that decided, telling of the whole.</summary>
    /// <param name="answer">The answer.</param>
    /// <param name="operation">The operation.</param>
    /// <param name="known">The replicant.</param>
    public KeptAnswer Whole(KeptAnswer answer, OperationState operation, ReplicantRecord? known)
    {
        var now = Division.Parse(known?.Shares ?? "");
        if (answer.Status >= 300 || (Division.ParseChange(operation.Shares)?.After(now) ?? now) is not { } division) return answer;
        var body = DividedNumbers.Change(answer.Body, requests.ResourceOf(operation.Key.Service, operation.Resource)?.Divisible ?? [], (field, share) => division.Totals.Any(one => one.Name == field) ? division.TotalOf(field) : share);
        return answer with { Body = body };
    }

    /// <summary>What sets the totals to what they are, so that they are divided anew: a merge patch.</summary>
    public static ReadOnlyMemory<byte> Totals(Division division)
    {
        var root = new JsonObject();
        foreach (var total in division.Totals)
        {
            var holder = root;
            var names = FieldPath.Parse(total.Name)!.Segments;
            foreach (var name in names[..^1]) holder = (JsonObject)(holder[name] ??= new JsonObject());
            holder[names[^1]] = total.Number;
        }

        return Encoding.UTF8.GetBytes(root.ToJsonString());
    }
}
