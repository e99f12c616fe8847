using System.Collections.Immutable;
using System.Text;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Planning;

/// <summary>Draws locations and plans as trees of text.</summary>
internal static class TreeText
{
    public static void Append(StringBuilder text, Location location, string indent) =>
        Append(text, location, indent, static node => LabelOf(node), static node => PartsOf(node));

    public static void Append(StringBuilder text, Plan plan, string indent) =>
        Append(text, plan, indent, static node => LabelOf(node), static node => PartsOf(node));

    public static ImmutableArray<Location> PartsOf(Location? location) => location is null or AroundLocation ? [] : location.Operands;

    public static ImmutableArray<Plan> PartsOf(Plan plan) => plan switch
    {
        FirstPlan first => first.Alternatives,
        AllPlan all => all.Replicas,
        SpreadPlan spread => spread.Parts,
        _ => [],
    };

    /// <summary>What follows the name of a service whose location has a word around it.</summary>
    public static string MeaningOf(ScopeMode mode) => mode switch
    {
        ScopeMode.Deep => ", with dependencies (deep)",
        ScopeMode.Only => ", changing one replica alone (only)",
        _ => "",
    };

    private static void Append<T>(StringBuilder text, T node, string indent, Func<T, string> label, Func<T, ImmutableArray<T>> parts)
    {
        text.Append(indent).Append("└─ ").Append(label(node)).Append('\n');
        AppendParts(text, node, indent + "   ", label, parts);
    }

    private static void AppendParts<T>(StringBuilder text, T node, string indent, Func<T, string> label, Func<T, ImmutableArray<T>> parts)
    {
        var inner = parts(node);
        for (var i = 0; i < inner.Length; i++)
        {
            var last = i == inner.Length - 1;
            text.Append(indent).Append(last ? "└─ " : "├─ ").Append(label(inner[i])).Append('\n');
            AppendParts(text, inner[i], indent + (last ? "   " : "│  "), label, parts);
        }
    }

    private static string LabelOf(Location location) => location switch
    {
        FastestLocation => "the fastest that works",
        EachLocation => "replicate at each site of",
        FirstLocation => "; the first that works",
        AllLocation all => $"{ScopePrinter.PrintOperator(all.Operator)} {MeaningOf(all.Operator)}",
        SpreadLocation => "% spread over",
        _ => location.ToString(),
    };

    private static string LabelOf(Plan plan) => plan switch
    {
        SitePlan { IsLocal: true } site => $"{site.Site} (here)",
        FirstPlan => "first of",
        AllPlan all => $"{MeaningOf(all.Operator)} {ScopePrinter.PrintOperator(all.Operator)}",
        SpreadPlan => "spread over",
        _ => plan.ToString(),
    };

    private static string MeaningOf(ReplicationOperator replication) => replication switch
    {
        ReplicationOperator.Eventual => "replicate",
        ReplicationOperator.Strong => "replicate, strong",
        ReplicationOperator.Divided => "divide between",
        _ => "replicate, mergeable",
    };
}
