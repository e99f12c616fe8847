using System.Collections.Immutable;
using System.Net;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Hosting;
using Cheops.Agent.Hosting.Lifecycle;
using Cheops.Agent.Redirection;
using Cheops.Agent.Settings;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Cli;

/// <summary><c>cheops redirect</c>: sends a service's traffic to the agent without anybody noticing.</summary>
internal static class RedirectCommands
{
    private static readonly Option ExceptUser = new("--except-user", "USER", "the agent's user, whose connections pass to the instances");
    private static readonly Option ExceptControlGroup = new(
        "--except-cgroup", "PATH", "the agent's control group (cgroup2), in place of its user");
    private static readonly Option Services =
        new("--service", "NAMES", "only these services, separated by commas (default: all)") { Short = "-s" };
    private static readonly Option Print = new("--print", "", "print the rules and change nothing");
    private static readonly Option Hold = new("--hold", "", "keep running, and remove the rules on SIGTERM or SIGINT");

    public static readonly Command Install = new()
    {
        Name = "redirect install",
        Summary = "redirect the services' connections to the agent (nftables, as root)",
        Details = """
            Connections to each instance's address in CHEOPS_SERVICES then go to the agent's listener, from this
            host and from others. The application needs no change. The agent's own connections must pass, so
            give --except-user or --except-cgroup.

            The rules last until the next boot. To install them at each boot, run
            'systemctl enable --now cheops-redirect' instead. A second run replaces the rules.
              - The rules match only that address. Have the instance listen on no other.
              - Host names are resolved now. Run the command again when an address changes.
              - Connections that are already open bypass the agent until they end.
              - The rules stay while the agent is stopped, so clients get an error instead of changing one site
                alone.
              - A firewall that drops by default must accept the redirected connections, as with
                'ct status dnat accept'.
              - The rules come back after 'systemctl reload nftables', but not after 'nft flush ruleset'. The
                agent raises an alert while they are missing.

            For a listener on an IPv4 loopback address, the command also sets net.ipv4.conf.all.route_localnet,
            and keeps other hosts away from the rest of loopback. IPv6 has no such setting, so listen on one of
            the host's addresses instead of [::1].

            Rules of your own may send several services to one listener. The agent tells them apart by the
            original address.
            """,
        Options = [ExceptUser, ExceptControlGroup, Services, Print, Hold, CommonOptions.EnvFile],
        Examples =
        [
            "cheops redirect install --except-user cheops --env-file /etc/cheops/cheops.env",
            "cheops redirect install --except-cgroup system.slice/cheops.service --service glance,keystone",
            "cheops redirect install --except-user cheops --print",
        ],
        Run = InstallAsync,
    };

    public static readonly Command Remove = new()
    {
        Name = "redirect remove",
        Summary = "remove the rules of 'cheops redirect install'",
        Details = """
            The command also ends the agent's alert on missing rules, and turns route_localnet off if it was off
            before. Run 'systemctl disable cheops-redirect' too, or the rules come back.
            """,
        Options = [CommonOptions.EnvFile],
        Examples = ["cheops redirect remove --env-file /etc/cheops/cheops.env", "CHEOPS_SITE=Site1 cheops redirect remove"],
        Run = RemoveAsync,
    };

    public static readonly Command Show = new()
    {
        Name = "redirect show",
        Summary = "print the installed rules with their counters",
        Options = [CommonOptions.EnvFile],
        Examples = ["CHEOPS_SITE=Site1 cheops redirect show"],
        Run = ShowAsync,
    };

    private static async Task<int> InstallAsync(Invocation invocation)
    {
        if (SettingsLoader.Variables(invocation, out var mistake) is not { } variables) return invocation.Fail(ExitCode.Mistake, mistake);
        if (!SettingsReader.TryRead(variables, out var settings, out var mistakes))
            return invocation.Fail(ExitCode.Mistake, string.Join("; ", mistakes));
        if (OwnTrafficOf(invocation, out mistake) is not { } own) return invocation.Fail(ExitCode.Mistake, mistake);
        ImmutableArray<string> services =
            [.. (invocation.Value(Services) ?? "").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)];
        var redirects = RedirectPlan.Of(settings, services, Dns.GetHostAddresses, out var wrong);
        if (!wrong.IsEmpty) return invocation.Fail(ExitCode.Mistake, string.Join('\n', wrong));

        if (invocation.Has(Print))
        {
            if (redirects.Any(one => one.CrossesToLoopback))
                await invocation.Out.WriteLineAsync("# with sysctl net.ipv4.conf.all.route_localnet=1");
            await invocation.Out.WriteAsync(Ruleset.Install(settings.Site, redirects, own));
            return ExitCode.Ok;
        }

        using var signals = invocation.Has(Hold) ? new ProcessSignals() : null;
        Installation.Put(settings.Site, redirects, own);
        Mark(invocation, settings, own);
        foreach (var warning in RedirectGaps.Warnings(settings)) await invocation.Error.WriteLineAsync($"warning: {warning}");
        foreach (var redirect in redirects)
            await invocation.Out.WriteLineAsync($"{redirect.Service}: {redirect.Instance} -> {redirect.Listener}");
        if (signals is null) return ExitCode.Ok;

        await invocation.Out.FlushAsync();
        await signals.Stop;
        Uninstall(invocation, settings.Site, [settings.DataDirectory]);
        return ExitCode.Ok;
    }

    // The rules work without the mark, as from a container that does not have the agent's data.
    private static void Mark(Invocation invocation, AgentSettings settings, OwnTraffic own)
    {
        try
        {
            var user = own is OwnTraffic.OfUser named ? AgentUser.Named(named.User) : AgentUser.OfUnit();
            new RedirectMark(settings.DataDirectory, settings.Site).Set(settings, user);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            invocation.Error.WriteLine(
                $"warning: the agent will not notice a loss of the rules, since CHEOPS_DATA cannot be written ({e.Message}). "
                + "Repeat the command when it can");
        }
    }

    // The mark goes first, so that the agent raises no alert in between. Listing fails for whoever may not remove the rules.
    private static void Uninstall(Invocation invocation, string site, IEnumerable<string> dataDirectories)
    {
        var isProbed = Nft.List(Ruleset.TableOf(site)) is { } rules && Ruleset.HasProbe(site, rules);
        var wasMarked = false;
        try
        {
            foreach (var directory in dataDirectories) wasMarked |= new RedirectMark(directory, site).Clear();
        }
        finally
        {
            Installation.Remove(site);
        }

        if (isProbed && !wasMarked)
        {
            invocation.Error.WriteLine(
                $"warning: no file {RedirectMark.FileNameOf(site)} was found. If the agent alerts, repeat this with its CHEOPS_DATA");
        }
    }

    // The command may be given the site's name alone.
    private static IEnumerable<string> DataDirectoriesOf(Invocation invocation)
    {
        var installed = invocation with
        {
            Options = invocation.Options.Clear(),
            Context = invocation.Context with { Environment = ImmutableDictionary<string, string>.Empty },
        };
        return new[] { invocation, installed }.Select(static one => SettingsLoader.Variables(one, out _))
            .Select(static variables => variables?.GetValueOrDefault(Variables.Data)?.Trim())
            .Select(static path => path is { Length: > 0 } ? path : Variables.DefaultDataDirectory);
    }

    private static OwnTraffic? OwnTrafficOf(Invocation invocation, out string mistake)
    {
        mistake = "";
        var user = invocation.Value(ExceptUser);
        var group = invocation.Value(ExceptControlGroup)?.Trim('/');
        if (user is null == group is null)
            mistake = "give either --except-user USER or --except-cgroup PATH, so that the agent's own connections pass";
        else if (user is not null && (user.Length is 0 or > 32 || !user.All(c => char.IsAsciiLetterOrDigit(c) || c is '_' or '-' or '.')))
            mistake = $"--except-user: '{Shown.Of(user)}' is not a user's name or number";
        else if (group is not null
            && (group.Length is 0 or > 1024
                || !group.All(c => char.IsAsciiLetterOrDigit(c) || "_-.@:/".Contains(c, StringComparison.Ordinal))))
            mistake = $"--except-cgroup: '{Shown.Of(group)}' is not a path below the root of cgroup2";
        return mistake.Length > 0 ? null : user is not null ? new OwnTraffic.OfUser(user) : new OwnTraffic.OfControlGroup(group!);
    }

    private static async Task<int> RemoveAsync(Invocation invocation)
    {
        if (SiteOf(invocation, out var mistake) is not { } site) return invocation.Fail(ExitCode.Mistake, mistake);
        Uninstall(invocation, site, DataDirectoriesOf(invocation));
        await invocation.Out.WriteLineAsync($"nothing is redirected for {site} any more");
        return ExitCode.Ok;
    }

    private static async Task<int> ShowAsync(Invocation invocation)
    {
        if (SiteOf(invocation, out var mistake) is not { } site) return invocation.Fail(ExitCode.Mistake, mistake);
        await invocation.Out.WriteAsync(Nft.List(Ruleset.TableOf(site)) ?? $"nothing is redirected for {site}\n");
        return ExitCode.Ok;
    }

    // Only the name is needed, also when other settings were changed since.
    private static string? SiteOf(Invocation invocation, out string mistake)
    {
        if (SettingsLoader.Variables(invocation, out mistake) is not { } variables) return null;
        var site = variables.GetValueOrDefault("CHEOPS_SITE", "").Trim();
        if (Proto.Scopes.ScopeParser.IsName(site)) return site;
        mistake = "CHEOPS_SITE is needed to find this site's rules. Set it, or give --env-file";
        return null;
    }
}
