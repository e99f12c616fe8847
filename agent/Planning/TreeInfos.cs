using Cheops.Agent.Api.Contracts;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Planning;

/// <summary>Makes the API's records of locations and plans.</summary>
internal static class TreeInfos
{
    public static LocationInfo Of(Binding binding)
    {
        var info = Of(binding.Location);
        if (binding.Mode != ScopeMode.Plain) info.Mode = ScopePrinter.PrintMode(binding.Mode);
        return info;
    }

    public static PlanInfo Of(Plan plan) => plan switch
    {
        SitePlan site => new() { Site = site.Site, Local = site.IsLocal },
        FirstPlan => new() { First = PartsOf(plan) },
        AllPlan all => new()
        {
            All = PartsOf(plan),
            Operator = ScopePrinter.PrintOperator(all.Operator),
            Replicant = all.Replicant?.MetaId,
        },
        _ => new() { Spread = PartsOf(plan) },
    };

    private static LocationInfo Of(Location location) => location switch
    {
        AroundLocation around => new() { Around = around.Center.Name, WithinMs = around.Within.TotalMilliseconds },
        SiteLocation site => new() { Site = site.Name },
        FastestLocation => new() { Fastest = PartsOf(location) },
        EachLocation => new() { Each = PartsOf(location) },
        FirstLocation => new() { First = PartsOf(location) },
        AllLocation all => new() { All = PartsOf(location), Operator = ScopePrinter.PrintOperator(all.Operator) },
        SpreadLocation => new() { Spread = PartsOf(location) },
        _ => new(),
    };

    private static IEnumerable<PlanInfo> PartsOf(Plan plan) => TreeText.PartsOf(plan).Select(Of);

    private static IEnumerable<LocationInfo> PartsOf(Location location) => TreeText.PartsOf(location).Select(Of);
}
