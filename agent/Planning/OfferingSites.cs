using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Proto;

namespace Cheops.Agent.Planning;

/// <summary>Plans a request for a service of which this site has no instance, where no scope names a site for it.</summary>
internal static class OfferingSites
{
    private const int NamedMax = 8;

    /// <summary>A read goes to the nearest site that offers the service, and fails over. A write goes to the only one.</summary>
    /// <remarks>
    /// For a write it does not matter who is up: it must not reach another instance because the usual one is off. So a site that was never
    /// heard counts too.
    /// </remarks>
    public static PlanResult Plan(string service, bool isRead, SiteTable table)
    {
        var others = table.Sites.Where(site => site.Name != table.Here && table.Offers(site, service) != false).NearestFirst();
        var byKnowledge = others.ToLookup(site => table.Offers(site, service) is not null, static site => site.Name);
        ImmutableArray<string> known = [.. byKnowledge[true]], unknown = [.. byKnowledge[false]];
        var lack = $"{table.Here} has no instance of {service}";
        if (known.IsEmpty && unknown.IsEmpty)
            return Refused(PlanRefusalKind.NotOffered, $"{lack}, and no other site offers it. Run 'cheops sites' to see all services", 503);
        if (isRead || (known.Length == 1 && unknown.IsEmpty))
        {
            var sites = known.Concat(unknown).Take(Bounds.PlanSiteCountMax).Select(static site => new SitePlan(site, IsLocal: false));
            return new(PlanShape.First(sites), null, []);
        }

        const string Advice = "Give the request a scope, or use a listener of CHEOPS_SCOPED_LISTENERS";
        return known.Length > 1
            ? Refused(PlanRefusalKind.SeveralOffer, $"{lack}, and several sites offer it: {List(known)}. {Advice}", 422)
            : Refused(PlanRefusalKind.SeveralOffer, $"{lack}, and has not heard yet whether {List(unknown)} has one. {Advice}", 503);
    }

    /// <summary>The same for a person; nothing for a service that has an instance here.</summary>
    public static IEnumerable<string> Notes(string service, SiteTable table)
    {
        if (!table.LacksInstance(service)) yield break;
        if (Plan(service, isRead: true, table).Plan is { } read) yield return $"without a scope, reads go to {read}";
        var write = Plan(service, isRead: false, table);
        yield return write.IsPlanned
            ? $"without a scope, writes go to {write.Plan}"
            : $"without a scope, writes are refused: {write.Refusal.Detail}";
    }

    private static PlanResult Refused(PlanRefusalKind kind, string detail, int status) => new(null, new(kind, detail, status), []);

    private static string List(ImmutableArray<string> sites) => string.Join(", ", sites.Order(StringComparer.Ordinal).Take(NamedMax))
        + (sites.Length > NamedMax ? $" and {sites.Length - NamedMax} more" : "");
}
