using System.Collections.Immutable;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Cli.Named;

/// <summary>
/// The <c>openstack</c> commands that give a cloud's own catalog regions for scopes, for clients that read no clouds.yaml. Only addresses
/// for clients are made: services, which call each other by internal ones, go on as they are.
/// </summary>
internal static class CatalogPlan
{
    public const string Public = "public";

    private const int ProjectIdLength = 32;

    /// <summary>The commands that make what is missing, and mend what differs.</summary>
    /// <param name="cloud">The cloud's name in clouds.yaml.</param>
    /// <param name="home">The region that the cloud has by itself.</param>
    /// <param name="catalog">What its catalog has now.</param>
    /// <param name="services">The services of that region.</param>
    /// <param name="scopes">The scopes.</param>
    /// <param name="mistake">What is wrong; empty for nothing.</param>
    public static ImmutableArray<string> Put(
        string cloud, string home, ImmutableArray<CatalogEntry> catalog, ImmutableArray<RegionService> services,
        ImmutableArray<NamedScope> scopes, out string mistake)
    {
        mistake = "";
        var commands = ImmutableArray.CreateBuilder<string>();
        foreach (var scope in scopes)
        {
            var there = catalog.Where(entry => entry.Region == scope.Name).ToArray();
            if (scope.Name == home || (there.Length > 0 && !IsOurs(there)))
            {
                mistake = $"the catalog has a region '{scope.Name}' that was not created by this command. "
                    + "Choose other names with a prefix, such as --prefix at-";
                return [];
            }

            if (there.Length == 0) commands.Add(Command(cloud, "region", "create", scope.Name));

            // Clients look for every service in the region, also for those that have no scope. By those that have one it is known who made
            // the region, also when the commands are broken off.
            foreach (var service in services.OrderBy(service => service.Entrance is null))
            {
                var (type, url) = (service.Type, service.With(scope));
                var now = there.FirstOrDefault(entry => entry.Type == type && entry.Interface == Public);
                if (now is null)
                    commands.Add(Command(cloud, "endpoint", "create", "--region", scope.Name, type, Public, ForAnyProject(url)));
                else if (now.Url != url) commands.Add(Command(cloud, "endpoint", "set", "--url", ForAnyProject(url), now.Id));
            }
        }

        return commands.ToImmutable();
    }

    /// <summary>The commands that take out what was made so.</summary>
    /// <param name="cloud">The cloud's name in clouds.yaml.</param>
    /// <param name="catalog">What its catalog has now.</param>
    /// <param name="names">Which regions; empty for all.</param>
    public static ImmutableArray<string> Remove(string cloud, ImmutableArray<CatalogEntry> catalog, ImmutableArray<string> names) =>
    [
        .. catalog.GroupBy(entry => entry.Region).Where(region => IsOurs(region) && (names.IsEmpty || names.Contains(region.Key)))
            .SelectMany(region => new[]
            {
                Command(cloud, ["endpoint", "delete", .. region.Select(entry => entry.Id)]), Command(cloud, "region", "delete", region.Key),
            }),
    ];

    private static bool IsOurs(IEnumerable<CatalogEntry> region) => region.Any(entry => entry.Url.Contains("/@", StringComparison.Ordinal));

    // The catalog is read with the id of the user's project in it, and written with a place for anybody's.
    private static string ForAnyProject(string url) =>
        string.Join('/', url.Split('/').Select(
            part => part.Length >= ProjectIdLength && part[^ProjectIdLength..].All(char.IsAsciiHexDigitLower)
                ? part[..^ProjectIdLength] + "$(project_id)s"
                : part));

    private static string Command(string cloud, params ReadOnlySpan<string> words) =>
        Shell.Command("openstack --os-cloud", [cloud, .. words]);
}
