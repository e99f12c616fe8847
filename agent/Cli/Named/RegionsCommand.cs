using System.Collections.Immutable;
using Cheops.Agent.Cli.Core;
using Cheops.Proto;
using YamlDotNet.RepresentationModel;

namespace Cheops.Agent.Cli.Named;

/// <summary><c>cheops regions</c>: scopes as regions of a cloud in clouds.yaml.</summary>
internal static class RegionsCommand
{
    // Who somebody is, the cloud itself says, wherever its services are asked.
    private const string Identity = "identity";

    private static readonly string[] Extensions = [".yaml", ".yml", ".json"];

    private static readonly Option Cloud =
        new("--cloud", "NAME", "the cloud that gets the regions (default: OS_CLOUD, else the only one in the file)");

    private static readonly Option File = new("--file", "FILE", "the clouds.yaml to change (default: as for openstack)") { IsFile = true };

    private static readonly Option Prefix = new("--prefix", "TEXT", "put TEXT before the names");

    private static readonly Option Catalog =
        new("--catalog", "", "print the openstack commands that add these regions to the cloud's catalog");

    public static readonly Command Command = new()
    {
        Name = "regions",
        Summary = "add regions to clouds.yaml that carry a scope",
        Details = """
            The openstack command and other clients of openstacksdk then choose a scope by its region, as in
            'openstack --os-region-name everywhere image list'. The command adds a region for each site, one
            called everywhere, and one for each SCOPE argument.

            It needs the openstack command, and the cloud's catalog must point to the agents. The default region
            and the rest of the file stay as they are. A second run adds only the missing regions.

            Horizon, Terraform and some commands, such as 'openstack server' of version 6.0, read regions only
            from the cloud's catalog. --catalog prints the commands with which an administrator adds the regions
            there. Every client must then name a region.
            """,
        Positionals = [new("SCOPE", "another scope, such as Site1+Site2, or NAME=SCOPE; with --remove, the name of a region")
        {
            IsOptional = true, IsRepeated = true,
        }],
        Options = [Cloud, File, Prefix, Catalog, NamedOptions.Remove, NamedOptions.DryRun, CommonOptions.Output],
        Examples =
        [
            "cheops regions --cloud edge",
            "cheops regions Site1+Site2 'images2=glance:Site2'",
            "cheops regions --cloud edge --remove",
            "cheops regions --cloud edge-admin --catalog | sh",
        ],
        Run = RunAsync,
    };

    private static async Task<int> RunAsync(Invocation invocation)
    {
        var file = FileOf(invocation);
        var clouds = RegionPlan.CloudsIn(file.Yaml);
        var given = invocation.Value(Cloud) ?? invocation.Context.Environment.GetValueOrDefault("OS_CLOUD", "");
        var name = given.Length == 0 && clouds is [var only] ? only : given;
        if (name.Length == 0)
            return invocation.Fail(
                ExitCode.Mistake, $"give --cloud NAME. {file.Path} has {(clouds.IsEmpty ? "none" : string.Join(", ", clouds))}");
        if (RegionPlan.Find(file.Yaml, name) is not YamlMappingNode cloud)
            return invocation.Fail(ExitCode.Mistake, $"{file.Path} has no cloud '{name}'{NearestName.Hint(name, clouds)}");
        if (invocation.Has(NamedOptions.Remove) && !invocation.Has(Catalog))
            return await NamedOptions.ChangeAsync(
                invocation, file, "REGION", yaml => (RegionPlan.Remove(yaml, name, invocation.Positionals, out var changes), changes));

        var catalog = CloudCatalog.Ask(invocation.Context.Environment, file.Path, name);
        if (invocation.Has(NamedOptions.Remove)) return Print(invocation, CatalogPlan.Remove(name, catalog, invocation.Positionals));
        var home = RegionPlan.HomeOf(cloud);
        if (home.Length == 0 && catalog.Select(entry => entry.Region).Distinct().ToArray() is var regions)
        {
            if (regions.Length != 1)
                return invocation.Fail(ExitCode.Mistake,
                $"the cloud '{name}' has the regions {string.Join(", ", regions)}. Set region_name in {file.Path} to the one that you use");
            home = regions[0];
        }

        var services = await ServicesAsync(invocation, cloud, [.. catalog.Where(entry => entry.Region == home)]);
        var entrances = services.Select(service => service.Entrance).OfType<Entrance>().ToArray();
        if (entrances.Length == 0)
            return invocation.Fail(ExitCode.Failed,
            $"no agent serves the cloud '{name}' in its region '{home}': point the cloud's catalog to the agents' addresses");
        string[] Union(Func<Entrance, IEnumerable<string>> sites) =>
            [.. entrances.SelectMany(sites).Distinct().Order(StringComparer.Ordinal)];
        var prefix = invocation.Value(Prefix) ?? "";
        var scopes = NamedScope.All(
            [.. Union(one => one.Serving)], [.. Union(one => one.Sites)], invocation.Positionals, scope => prefix + scope, out var mistake);
        var commands =
            invocation.Has(Catalog) && mistake.Length == 0 ? CatalogPlan.Put(name, home, catalog, services, scopes, out mistake) : [];
        if (mistake.Length > 0) return invocation.Fail(ExitCode.Mistake, mistake);
        if (invocation.Has(Catalog)) return Print(invocation, commands);
        if (scopes.Any(scope => catalog.All(entry => entry.Region != scope.Name)))
            await invocation.Error.WriteLineAsync("cheops regions: the cloud's catalog lacks some of these regions. "
                + "Commands that look only there fail with 'endpoint … not found' until an administrator adds the regions: see --catalog");
        return await NamedOptions.ChangeAsync(
            invocation, file, "REGION", yaml => (RegionPlan.Put(yaml, name, home, services, scopes, out var changes), changes));
    }

    private static int Print(Invocation invocation, ImmutableArray<string> commands)
    {
        foreach (var command in commands) invocation.Out.WriteLine(command);
        if (commands.IsEmpty) invocation.Error.WriteLine("cheops regions: there is nothing to do");
        return ExitCode.Ok;
    }

    private static async Task<ImmutableArray<RegionService>> ServicesAsync(
        Invocation invocation, YamlNode cloud, ImmutableArray<CatalogEntry> catalog)
    {
        var wanted = !invocation.Has(Catalog) && YamlText.TextOf(cloud, "interface") is { Length: > 0 } side
            ? side.Replace("URL", "", StringComparison.Ordinal)
            : CatalogPlan.Public;
        var trust = TrustOf(cloud, invocation.Context.Environment);
        using var client = new AddressClient(invocation.Context.Time);
        var services = ImmutableArray.CreateBuilder<RegionService>();
        foreach (var entry in catalog.Where(entry => entry.Interface == wanted))
        {
            try
            {
                var entrance = entry.Type == Identity ? null : await Entrance.FindAsync(entry.Url, one => client.AskAsync(one, trust));
                services.Add(new RegionService(entry.Type, entry.Url, entrance));
                if (entrance is null && entry.Type != Identity)
                    await invocation.Error.WriteLineAsync($"cheops regions: {entry.Type} is not behind an agent that accepts scopes in "
                        + $"paths ({entry.Url}), and is the same in every region");
            }
            catch (IOException e)
            {
                throw new IOException($"{entry.Type} at {entry.Url}: {e.Message}", e);
            }
        }

        return services.ToImmutable();
    }

    // The file that openstacksdk would read.
    private static ClientFile FileOf(Invocation invocation)
    {
        var environment = invocation.Context.Environment;
        if (invocation.Value(File) is { } given) return ClientFile.Read(given);
        if (environment.GetValueOrDefault("OS_CLIENT_CONFIG_FILE") is { Length: > 0 } set && System.IO.File.Exists(set))
            return ClientFile.Read(set);
        var home = environment.GetValueOrDefault("HOME", "/");
        var settings = environment.GetValueOrDefault("XDG_CONFIG_HOME") is { Length: > 0 } xdg ? xdg : Path.Combine(home, ".config");
        string[] directories =
            [Directory.GetCurrentDirectory(), Path.Combine(settings, "openstack"), Path.Combine(home, ".config", "openstack"),
                "/etc/openstack"];
        var found = directories.SelectMany(directory => Extensions.Select(extension => Path.Combine(directory, "clouds" + extension)))
            .FirstOrDefault(System.IO.File.Exists);
        return found is not null
            ? ClientFile.Read(found)
            : throw new IOException(
                $"there is no clouds.yaml in {string.Join(", ", directories.Distinct())}. Write one, or give --file FILE");
    }

    private static ServerTrust TrustOf(YamlNode cloud, IReadOnlyDictionary<string, string> environment)
    {
        var path = YamlText.TextOf(cloud, "cacert") is { Length: > 0 } set ? set : environment.GetValueOrDefault("OS_CACERT", "");
        if (path.StartsWith("~/", StringComparison.Ordinal)) path = Path.Combine(environment.GetValueOrDefault("HOME", "/"), path[2..]);
        return new ServerTrust(path.Length == 0 ? null : ServerTrust.AuthoritiesIn(System.IO.File.ReadAllText(path), path))
        {
            IsBlind = YamlText.TextOf(cloud, "verify").Equals("false", StringComparison.OrdinalIgnoreCase)
                || YamlText.TextOf(cloud, "insecure").Equals("true", StringComparison.OrdinalIgnoreCase),
        };
    }
}
