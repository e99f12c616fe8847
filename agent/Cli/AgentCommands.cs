using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Hosting;
using Cheops.Agent.Hosting.Systemd;
using Cheops.Agent.Mesh.Nats;
using Cheops.Agent.Settings;

namespace Cheops.Agent.Cli;

/// <summary><c>cheops agent</c>, <c>check</c> and <c>health</c>.</summary>
internal static class AgentCommands
{
    public static readonly Command Agent = new()
    {
        Name = "agent",
        Summary = "run this site's agent",
        Details = """
            The settings are environment variables. docs/reference/settings.md lists them all. Two are required:
              CHEOPS_SITE      The site's name, such as Site1.
              CHEOPS_SERVICES  NAME@LISTEN=INSTANCE for each service, separated by commas, such as
                               glance@127.0.1.1:19292=http://127.0.1.1:9292.

            The agent reads /etc/cheops/cheops.env only with --env-file. It does not start if a setting has an
            error.

            Signals:
              SIGTERM, SIGINT  The agent accepts no new requests, gives running ones 25 s to finish, and exits
                               with 0. A second signal ends it at once.
              SIGHUP           The agent reloads its certificates, and the settings of --env-file.
            """,
        Options = [CommonOptions.EnvFile with { Help = "also read settings from this file; the environment takes precedence" }],
        Examples =
        [
            "cheops agent --env-file /etc/cheops/cheops.env",
            "CHEOPS_SITE=Site1 CHEOPS_SERVICES=shop@127.0.0.1:8080=http://127.0.0.1:8081 CHEOPS_DATA=/tmp/site1 cheops agent",
        ],
        Run = RunAgentAsync,
    };

    public static readonly Command Check = new()
    {
        Name = "check",
        Summary = "check the settings, and report all errors at once",
        Details = """
            The command changes nothing. Run it as root, since other users cannot see into closed directories.
            It checks:
              - every setting, and the files, keys, profiles and programs that the settings name
              - whether the user and the sandbox of cheops.service can use those files and the data directory
              - whether nats-server accepts the configuration that the agent will give it

            The indented lines below an error fix it. They are commands for root, or comments on what to change
            in the settings.

            A setting without effect, a port in use, an address that this machine lacks and a wrong password in
            CHEOPS_NATS_URL are only warnings. The exit code is 2 if there is an error. To check replicas, run
            'cheops replicants check'.
            """,
        Options = [CommonOptions.EnvFile, CommonOptions.Output],
        Examples = ["cheops check", "cheops check --env-file site2.env", "cheops check --output json"],
        Run = RunCheckAsync,
    };

    public static readonly Command Health = new()
    {
        Name = "health",
        Summary = "show whether the agent accepts requests",
        Details = """
            Use it as the health check of a container or a script. The exit code is 0 if the agent accepts
            requests, 1 if it is not ready, and 3 if it does not respond. 'cheops status' also reports alerts.
            """,
        Options = [CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops health", "cheops health --api 127.0.1.1:7070"],
        Run = RunHealthAsync,
    };

    private static async Task<int> RunAgentAsync(Invocation invocation)
    {
        if (invocation.Context.Compose is not { } compose) return invocation.Fail(ExitCode.Failed, "no agent can be run in this process");
        AgentProcess.PrepareSockets();

        // An agent that is started by hand must not become the installed site by accident, nor write its data as another user.
        var installed = SettingsLoader.InstalledFile(invocation);
        invocation = invocation with { Context = invocation.Context with { InstalledSettings = null } };
        if (SettingsLoader.Load(invocation, out var mistakes) is not { } settings)
        {
            if (File.Exists(installed))
                await invocation.Error.WriteLineAsync($"an agent reads {installed} only with --env-file, as 'systemctl start cheops' does");
            return FailAll(invocation, mistakes);
        }

        var process = new AgentProcess(compose, invocation.Context.Time);
        return await process.RunAsync(
            settings, (out found) => SettingsLoader.Load(invocation, out found), invocation.Context.Environment, invocation.Error);
    }

    internal static int FailAll(Invocation invocation, IReadOnlyCollection<string> mistakes, params string[] warnings)
    {
        foreach (var line in mistakes.Concat(warnings)) invocation.Error.WriteLine(line);
        return invocation.Fail(ExitCode.Mistake, $"{Screen.Count(mistakes.Count, "error")} in the settings");
    }

    private static async Task<int> RunCheckAsync(Invocation invocation)
    {
        if (SettingsLoader.InstalledFile(invocation) is { } installed && File.Exists(installed))
            await invocation.Error.WriteLineAsync($"checking the installed settings, {installed}");
        var report = await SettingsCheck.RunAsync(invocation);
        if (invocation.WantsJson)
        {
            invocation.Out.Write(ApiJson.Print(new SettingsCheckOutput
            {
                Ok = report.Mistakes.Length == 0,
                Mistakes = report.Mistakes,
                Warnings = [.. report.Warnings, .. report.OfOtherUnit],
            }));
            return report.Mistakes.Length == 0 ? ExitCode.Ok : ExitCode.Mistake;
        }

        string[] warnings = [.. report.Warnings.Select(static warning => $"warning: {warning}")];
        if (report is not { Mistakes: [], Settings: { } settings, Server: { } found })
            return FailAll(invocation, report.Mistakes, warnings);
        foreach (var warning in warnings) await invocation.Error.WriteLineAsync(warning);
        invocation.Out.Write(Summary(settings, found));
        if (report.OfOtherUnit.Length == 0) return ExitCode.Ok;
        await invocation.Out.WriteLineAsync($"\n{UnitFile.Name} has other settings. To run it with these:");
        foreach (var note in report.OfOtherUnit) await invocation.Out.WriteLineAsync(note);
        return ExitCode.Ok;
    }

    private static string Summary(AgentSettings settings, ServerCheck.Findings found)
    {
        var rows = settings.Services.Select(service => new[]
        {
            service.Name, string.Join(", ", service.Listen) + (service.Tls is null ? "" : " (TLS)"), service.InstanceText,
        }).ToArray();
        var named = settings with
        {
            Mesh = settings.Mesh with { Peers = settings.Mesh.Peers.RemoveAll(peer => found.Invited.Contains(peer.Site)) },
        };
        var links = $"{LinksOf(named.Mesh, found.Invited.Count)}\n{DialingOf(named)}{found.Server}";
        var own = string.Join(", ", settings.Services.Where(service => !service.TakesPathScopes).Select(service => service.Name));
        var paths = own.Length == 0 ? "" : $"a path that begins with /@ gives no scope, and reaches the service unchanged, at: {own}\n";
        var defaults = string.Concat(settings.Services.Where(service => !service.DefaultScopes.IsEmpty)
            .Select(service => $"{service.Name}: creates without a scope get {string.Join(", ", service.DefaultScopes)}\n"));
        var scoped = string.Concat(settings.Services.SelectMany(service => service.ScopedListeners.Select(one =>
            $"{service.Name}: requests at {one.Address}{(service.Tls is null ? "" : " (TLS)")} have the scope {one.Scope}\n")));
        var elsewhere = string.Concat(settings.WithoutInstance.Select(static name =>
            $"{name}: without a scope, reads go to the nearest site that offers it, and writes to the only one\n"));
        var tries = string.Concat(settings.Services.Where(static service => service.FailOverAfter is not null)
            .Select(static one => $"{one.Name}: failover leaves a site after {Proto.WrittenTime.Of(one.FailOverAfter!.Value)}\n"));
        var proxies = settings.TrustedProxies.Equals(TrustedProxies.Loopback)
            ? ""
            : $"trusted proxies: {(settings.TrustedProxies.ToString() is { Length: > 0 } some ? some : "none")}\n";
        var table = TextTable.Format(["SERVICE", "LISTEN", "INSTANCE"], rows);
        var traces = settings.Tracing is { } tracing ? $"traces are exported to {tracing.Url}\n" : "";
        return $"site {settings.Site}: the settings are valid\n{table}{links}\n{elsewhere}{paths}{scoped}{defaults}{tries}"
            + proxies + traces + PolicyOf(settings);
    }

    // Each service has a line, since a variable with a suffix may leave one open.
    private static string PolicyOf(AgentSettings settings)
    {
        var (policy, text) = (settings.Policy, "");
        foreach (var service in settings.Offered)
        {
            if (policy.Narrows) text += $"{service.Name}: {policy.Describe(service.Name)}\n";
            if (policy.Prefixed.Contains(service.Name)) text += $"{service.Name}: asserted users of other sites are cheops:SITE:NAME\n";
        }

        return policy.Admins is { } admins
            ? $"{text}invitations and removals are accepted from {string.Join(", ", admins.Prepend(settings.Site).Distinct())}\n"
            : text;
    }

    private static string LinksOf(MeshSettings mesh, int invited)
    {
        var named = mesh.Peers.IsEmpty ? null
            : mesh.NeedsProof ? "only invited sites are linked"
            : $"{Sites(mesh.Peers.Length, "other")}, "
                + (mesh.NatsUrl is { } url ? $"over {url}" : mesh.Tls is null ? "unencrypted, on loopback only" : "with mutual TLS");
        var members = invited == 0 ? null : $"{Sites(invited, "invited")}, with mutual TLS";
        return named is not null && members is not null ? $"{named}; {members}" : named ?? members ?? "no other sites";

        static string Sites(int count, string kind) => $"{count} {kind} site{(count == 1 ? "" : "s")}";
    }

    // No site sees the settings of another, so a pair of which neither dials shows only in the two summaries.
    private static string DialingOf(AgentSettings settings)
    {
        if (settings.Mesh.NeedsProof) return "";
        var options = SiteMesh.OptionsOf(settings, settings.DataDirectory, "");
        var dials = options.Peers.ToLookup(peer => NatsConfiguration.Dials(options, peer), peer => peer.Site);
        var earlier = dials[false].Where(site => string.CompareOrdinal(site, settings.Site) < 0);
        return Line("this site dials", dials[true])
            + Line("this site waits to be dialed by", dials[false])
            + Line("of these, CHEOPS_MESH_LISTEN must be empty at", earlier);

        static string Line(string what, IEnumerable<string> sites) => sites.Any() ? $"{what} {string.Join(", ", sites)}\n" : "";
    }

    private static async Task<int> RunHealthAsync(Invocation invocation)
    {
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        var reply = await client.GetAsync(AgentApi.ReadyPath);
        if (reply.Status == 200)
        {
            await invocation.Out.WriteLineAsync("ready");
            return ExitCode.Ok;
        }

        return invocation.Fail(ExitCode.Failed, $"not ready: {reply.Reason()}");
    }
}
