using Cheops.Proto.Scopes;

namespace Cheops.Agent.Planning;

/// <summary>Which operators a plan has, and whether they go together.</summary>
internal static class PlanOperators
{
    /// <summary>The operators of a plan that are not carried out, for a person; empty when all of it is.</summary>
    /// <param name="plan">What a scope came to.</param>
    /// <param name="isRead">Whether the request only reads.</param>
    /// <param name="mayReplicate">Whether changes with <c>&amp;</c> are carried out: a site without data does not replicate.</param>
    public static string NotBuilt(Plan plan, bool isRead, bool mayReplicate)
    {
        if (plan is SitePlan || isRead || mayReplicate) return "";
        var found = new SortedSet<string>(StringComparer.Ordinal);
        Collect(plan, found);
        return string.Join(", ", found);
    }

    /// <summary>Whether an operator stands anywhere in a plan.</summary>
    public static bool Has(Plan plan, ReplicationOperator wanted)
    {
        if (plan is AllPlan all && all.Operator == wanted) return true;
        foreach (var part in TreeText.PartsOf(plan))
        {
            if (Has(part, wanted)) return true;
        }

        return false;
    }

    /// <summary>The <c>&amp;&amp;</c> in a location, and of several the first that names a site itself; null for none.</summary>
    public static AllLocation? StrongIn(Location? location, string site)
    {
        if (location is AllLocation { Operator: ReplicationOperator.Strong } all) return all;
        AllLocation? found = null;
        var parts = (location as FirstLocation)?.Alternatives ?? (location as SpreadLocation)?.Parts ?? (location as AllLocation)?.Replicas;
        foreach (var part in parts ?? [])
        {
            if (StrongIn(part, site) is not { } inner) continue;
            if (inner.Replicas.Contains(new SiteLocation(site))) return inner;
            found ??= inner;
        }

        return found;
    }

    /// <summary>Why a plan makes no replicant, which has one operator; null when it can. Each outer alternative counts alone.</summary>
    public static PlanRefusal? WhyMixed(Plan plan)
    {
        if (plan is FirstPlan first)
        {
            foreach (var alternative in first.Alternatives)
            {
                if (WhyMixed(alternative) is { } refusal) return refusal;
            }

            return null;
        }

        var (isStrong, isMergeable) = (Has(plan, ReplicationOperator.Strong), Has(plan, ReplicationOperator.Mergeable));
        if (!isStrong && !isMergeable) return null;
        var other = isStrong && isMergeable ? "&~" : Has(plan, ReplicationOperator.Eventual) ? "&" : Composition.Spreads(plan) ? "%" : null;
        return other is null ? null : new PlanRefusal(
            PlanRefusalKind.MixedOperators,
            $"'{plan}' mixes '{(isStrong ? "&&" : "&~")}' and '{other}', but a replicant has one operator. Use the same for all sites");
    }

    /// <summary>Why a scope asks more of a replicant than its operator promises; null when it does not.</summary>
    public static PlanRefusal? WhyWeaker(Plan asked, Replicant replicant) =>
        replicant.Operator != ReplicationOperator.Strong && Has(asked, ReplicationOperator.Strong) ? Weaker(replicant) : null;

    /// <summary>The refusal of <c>&amp;&amp;</c> for a replicant of another operator.</summary>
    public static PlanRefusal Weaker(Replicant replicant) => new(
        PlanRefusalKind.WeakerOperator,
        $"{replicant.MetaId} is replicated with '{ScopePrinter.PrintOperator(replicant.Operator)}', which is weaker than '&&'. "
            + "Omit the scope, or change the operator with 'cheops replicants mode'",
        409);

    private static void Collect(Plan plan, SortedSet<string> found)
    {
        if (plan is AllPlan all) found.Add(ScopePrinter.PrintOperator(all.Operator));
        foreach (var part in TreeText.PartsOf(plan)) Collect(part, found);
    }
}
