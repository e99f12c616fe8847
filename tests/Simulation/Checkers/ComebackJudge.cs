namespace Cheops.Tests.Simulation.Checkers;

/// <summary>A replica of a site that has come back, as it is at rest.</summary>
/// <param name="Teller">The site that tells of it.</param>
/// <param name="Replicant">The replicant.</param>
/// <param name="Told">The word for it in <c>Cheops-Replicas</c>.</param>
/// <param name="Held">What the site's service holds under the replica's id; null for nothing.</param>
/// <param name="Right">What a site holds that was never away; null when none has a replica.</param>
public sealed record ReturnedReplica(string Teller, string Replicant, string Told, string? Held, string? Right);

/// <summary>What must hold of a site that was put back to a backup, or was removed and has joined again.</summary>
/// <remarks>
/// No site tells a wrong replica as applied, nothing from before is executed, and a create reaches the site that has joined.
/// </remarks>
public static class ComebackJudge
{
    /// <summary>What is wrong at rest.</summary>
    /// <param name="site">The site.</param>
    /// <param name="replicas">Its replicas, once for each site that tells of them.</param>
    /// <param name="executed">The clients' operations that its service has executed since it came back.</param>
    /// <param name="asked">Those that were asked for since.</param>
    public static IEnumerable<Violation> Judge(
        string site, IEnumerable<ReturnedReplica> replicas, IReadOnlyList<string> executed, IReadOnlyCollection<string> asked)
    {
        foreach (var one in replicas.Where(one => one is { Told: "applied", Right: not null } && one.Held != one.Right))
        {
            yield return new(
                "not told as complete", $"{one.Teller} tells {one.Replicant} as applied at {site}, which has {one.Held ?? "nothing"}");
        }

        foreach (var operation in executed.Except(asked))
            yield return new("nothing from before", $"{site} has executed {operation} after it came back");
        foreach (var operation in asked.Where(operation => executed.Count(one => one == operation) != 1))
            yield return new("replicates again", $"{site} has executed {operation} {executed.Count(one => one == operation)} times");
    }
}
