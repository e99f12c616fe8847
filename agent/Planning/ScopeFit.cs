using System.Collections.Immutable;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Planning;

/// <summary>Says where a resource is that stays at fewer sites than a scope names, or under another operator. Pure.</summary>
internal static class ScopeFit
{
    private const string Anew = "delete it and create it again with this scope";

    /// <summary>The warnings for a change of a replicant.</summary>
    /// <param name="asked">What the scope came to.</param>
    /// <param name="mode">The word around it.</param>
    /// <param name="replicant">The replicant.</param>
    /// <param name="kind">Its kind.</param>
    public static List<string> OfReplicant(Plan asked, ScopeMode mode, Replicant replicant, ResourceProfile kind)
    {
        var warnings = new List<string>();
        if (asked is not (AllPlan or SpreadPlan) || replicant.Record?.Key is not { } key) return warnings;
        var (path, has) = ($"{key.Collection}/{key.MetaId}", replicant.Operator);
        var where = $"{NameOf(path)} is at {string.Join($" {ScopePrinter.PrintOperator(has)} ", replicant.Sites)}";
        if (Absent(asked, replicant.Sites) is [var first, ..] absent)
        {
            var advice = Shell.Advice("cheops replicants add-site", mode == ScopeMode.Deep ? ["--deep", path, first] : [path, first]);
            warnings.Add($"{where}, but not at {string.Join(" or ", absent)}. "
                + (replicant.IsNeverCopied ? $"It cannot be copied, so {Anew}" : $"To add a site, run {advice}"));
        }

        if (kind.IsContainer && replicant.Sites.RemoveRange(Composition.SitesOf(asked)) is { IsEmpty: false } more)
            warnings.Add($"{where}, so this change also reaches {string.Join(" and ", more)}");

        // Where nothing is divided, '%' asks for no operator.
        var wanted = !Composition.Spreads(asked) ? ((AllPlan)asked).Operator
            : !kind.Divisible.IsEmpty || (kind.HoldsOthers && mode != ScopeMode.Deep) ? ReplicationOperator.Divided
            : has;
        if (wanted == has || (kind.HoldsOthers && has == ReplicationOperator.Divided && wanted == ReplicationOperator.Eventual))
            return warnings;
        warnings.Add(
            wanted != ReplicationOperator.Divided && has != ReplicationOperator.Divided
                ? $"{where}, and keeps its operator. To change the operator, run "
                    + Shell.Advice("cheops replicants mode", [path, ScopePrinter.PrintOperator(wanted)])
            : kind.HoldsOthers ? $"{where}, and keeps the operator with which it was created"
            : has == ReplicationOperator.Divided ? $"{where}, so its numbers are totals. To have it whole at each site, {Anew}"
            : $"{where}, whole at each site. To divide it, {Anew}");
        return warnings;
    }

    /// <summary>The warning for a change, with <c>%</c>, of what only one of the sites has; null where that is as it should be.</summary>
    public static string? OfOwn(string path, ResourceProfile? kind, string site, IEnumerable<string> lacking)
    {
        string[] others = [.. lacking];
        if (others.Length == 0 || kind is not ({ Divisible.IsEmpty: false } or { Placement: not Placement.Once })) return null;
        var copy = $"{Shell.Advice("cheops replicants add-site", [Uri.UnescapeDataString(path), .. others])} at {site}";
        return $"{NameOf(path)} is at {site}, but not at {string.Join(" or ", others)}"
            + (kind.Divisible.IsEmpty ? $". To copy it there, run {copy}" : $". To divide it, {Anew}. For whole copies, run {copy}");
    }

    /// <summary>The warning for a create, with <c>%</c>, of what is not divided.</summary>
    /// <param name="collection">The path of the collection.</param>
    /// <param name="kind">The kind.</param>
    /// <param name="sites">The sites of the scope, of which the first gets it.</param>
    public static string OfNew(string collection, ResourceProfile kind, ImmutableArray<string> sites) =>
        $"with this scope, new {collection[(collection.LastIndexOf('/') + 1)..]} are created only at {sites[0]}, "
        + $"not at {string.Join(" or ", sites[1..])}. The scope "
        + (kind.Placement == Placement.Each ? $"deep({string.Join(" + ", sites)})" : string.Join(" & ", sites))
        + " creates them at each site";

    private static string NameOf(string path) => string.Join('/', path.TrimEnd('/').Split('/').TakeLast(2));

    // Of alternatives, one is enough.
    private static List<string> Absent(Plan plan, ImmutableArray<string> sites) => plan switch
    {
        SitePlan one => sites.Contains(one.Site) ? [] : [one.Site],
        FirstPlan first => Composition.SitesOf(plan).Any(sites.Contains) ? [] : Absent(first.Alternatives[0], sites),
        _ => [.. TreeText.PartsOf(plan).SelectMany(part => Absent(part, sites)).Distinct()],
    };
}
