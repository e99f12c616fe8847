using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Applications;

/// <summary>
/// Two sites with a real OpenStack each: keystone, glance, placement, nova with the fake hypervisor. Clients and services
/// find each other in the catalog, and the catalog shows the agent's addresses: port + 10,000 for clients, + 20,000 for services.
/// </summary>
public sealed class OpenStackSites : IAsyncLifetime
{
    // No other fixture has these addresses, so that it can run beside any.
    private const string Prefix = "127.20";

    private static readonly (string Name, int Port)[] Services =
        [("keystone", 5000), ("glance", 9292), ("placement", 8778), ("nova", 8774)];

    private readonly string _state = Places.NewDirectory();
    private readonly Dictionary<int, Dictionary<string, string>> _clients = [];
    private Application _application = null!;
    private bool _stopped;
    private bool _hasOtherData;

    internal Mesh Mesh { get; private set; } = null!;

    public async Task InitializeAsync()
    {
        _application = new Application(
            Application.Script("openstack", "openstack-sites.sh"),
            new Dictionary<string, string>
            {
                ["OPENSTACK_SITES_DIR"] = _state,
                ["OPENSTACK_SITES_PREFIX"] = Prefix,
                ["OPENSTACK_SITES_CACHE"] = Application.Cache,
                ["OPENSTACK_SITES_TIMEOUT"] = "400",
                ["HOME"] = _state,
                ["OS_DEFAULT__ALLOW_RESIZE_TO_SAME_HOST"] = "true",
            });
        try
        {
            // The agents first: nova becomes ready only when glance and keystone answer at the addresses of the catalog.
            foreach (var number in (int[])[1, 2]) WriteCredential(number, "wrong");
            Mesh = await Mesh.StartAsync([SiteOf(1), SiteOf(2)]);
            await StartAsync();
            foreach (var number in (int[])[1, 2]) _clients[number] = await ClientOf(number);
        }
        catch
        {
            await DisposeAsync();
            throw;
        }
    }

    internal static string AddressOf(int site) => $"{Prefix}.{site}.1";

    /// <summary>The variables with which the openstack command is a site's user.</summary>
    internal IReadOnlyDictionary<string, string> ClientOfSite(int site) => _clients[site];

    /// <summary>The file of a site's own credential for glance, at first one that is worth nothing.</summary>
    internal string CredentialFile(int site) => Path.Combine(_state, $"glance-{site}.rc");

    /// <summary>Writes a site's own credential, which only the agent may read.</summary>
    internal void WriteCredential(int site, string password)
    {
        File.WriteAllText(
            CredentialFile(site),
            $"OS_AUTH_URL=http://{AddressOf(site)}:5000/v3\nOS_USERNAME=admin\nOS_PASSWORD={password}\n"
            + "OS_PROJECT_NAME=admin\nOS_USER_DOMAIN_ID=default\nOS_PROJECT_DOMAIN_ID=default\n");
        File.SetUnixFileMode(CredentialFile(site), UnixFileMode.UserRead | UnixFileMode.UserWrite);
    }

    /// <summary>
    /// As <c>glance-manage db purge_images_table</c> does: without it Glance refuses an id for ever that a deleted image had.
    /// </summary>
    internal async Task PurgeImagesAsync(int site) => (await Commands.ShellAsync(
        $$"""
        /usr/bin/python3 - '{{Path.Combine(_state, $"site-{site}", "db", "glance.sqlite")}}' <<'END'
        import sqlite3, sys
        with sqlite3.connect(sys.argv[1], timeout=30) as db:
            for table in ('image_properties', 'image_tags', 'image_members', 'image_locations', 'images'):
                db.execute(f'DELETE FROM {table} WHERE deleted != 0')
        END
        """)).Succeeded();

    /// <summary>Sends a signal to a site's service.</summary>
    internal void Signal(int site, string service, int signal) => Daemon.Signal(Application.PidIn(PidFileOf(site, service)), signal);

    /// <summary>Ends a site's glance.</summary>
    internal Task StopGlanceAsync(int site)
    {
        _stopped = true;
        return Application.EndAsync(PidFileOf(site, "glance"), Daemon.SigTerm);
    }

    /// <summary>Starts what does not run.</summary>
    internal async Task StartAsync()
    {
        await _application.RunAsync(
            TimeSpan.FromMinutes(12),
            "up", "2", "--services", "keystone,glance,nova", "--shared-identity",
            "--front-port-offset", "10000", "--internal-port-offset", "20000");
        _stopped = false;
    }

    /// <summary>
    /// Starts the agents with empty data, until <see cref="RestoreAsync"/>. What earlier tests have replicated is compared and repaired in
    /// the background, which a test that counts calls between the sites cannot tell from its own.
    /// </summary>
    internal async Task StartWithoutReplicantsAsync()
    {
        _hasOtherData = true;
        await Task.WhenAll(Mesh.Sites.Select(site => site.KillAsync()));
        foreach (var site in Mesh.Sites) site.Settings["CHEOPS_DATA"] = Path.Combine(site.Directory, $"data-{Guid.NewGuid():N}");
        await Application.RestoreAsync(Mesh);
    }

    /// <summary>Starts what a test has ended, and waits for all links: however that test went, the next one finds whole sites.</summary>
    internal async Task RestoreAsync()
    {
        if (_hasOtherData)
        {
            await Task.WhenAll(Mesh.Sites.Select(site => site.KillAsync()));
            foreach (var site in Mesh.Sites) site.Settings.Remove("CHEOPS_DATA");
            _hasOtherData = false;
        }

        await Application.RestoreAsync(Mesh);
        if (_stopped) await StartAsync();
    }

    /// <summary>Runs the openstack command as a user of a site, whose requests carry a scope.</summary>
    internal async Task<Ran> OpenStackAsync(int site, string? scope, params string[] arguments)
    {
        string[] line = scope is null
            ? ["/usr/bin/openstack", .. arguments]
            : [Places.Cheops, "run", "--scope", scope, "--", "/usr/bin/openstack", .. arguments];
        return await Commands.RunAsync(line, _clients[site], TimeSpan.FromMinutes(3));
    }

    /// <summary>The same, and it must succeed; its output without the line's end.</summary>
    internal async Task<string> TellAsync(int site, string? scope, params string[] arguments) =>
        (await OpenStackAsync(site, scope, arguments)).Succeeded().Output.Trim();

    public async Task DisposeAsync()
    {
        // xunit also disposes of a fixture that has failed to start, and has cleared up already.
        if (!Directory.Exists(_state)) return;
        if (Mesh is not null) await Mesh.DisposeAsync();
        await _application.DisposeAsync();
        Directory.Delete(_state, recursive: true);
    }

    private string PidFileOf(int site, string service) => Path.Combine(_state, $"site-{site}", "run", $"{service}.pid");

    private Site SiteOf(int number)
    {
        var site = new Site($"Site{number}", AddressOf(number));
        site.Settings["CHEOPS_PROFILES"] = "openstack";
        site.Settings["CHEOPS_SERVICE_CREDENTIAL_GLANCE"] = CredentialFile(number);
        site.Settings["CHEOPS_SERVICES"] = string.Join(',', Services.SelectMany(service => new[] { 10_000, 20_000 }.Select(offset =>
            $"{service.Name}@{site.Address}:{service.Port + offset}=http://{site.Address}:{service.Port}")));
        return site;
    }

    private async Task<Dictionary<string, string>> ClientOf(int number)
    {
        var exports = await _application.RunAsync(TimeSpan.FromMinutes(1), "env", $"{number}");
        var variables = new Dictionary<string, string> { ["HOME"] = _state };
        foreach (var line in exports.Split('\n').Where(line => line.StartsWith("export ", StringComparison.Ordinal)))
        {
            var pair = line["export ".Length..].Split('=', 2);
            variables[pair[0]] = pair[1].Trim().Trim('\'', '"');
        }

        Assert.Contains("OS_AUTH_URL", variables.Keys);
        return variables;
    }
}
