using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Cheops.Agent.Redirection;

/// <summary>Traffic for a service instance that is to go to the agent's listener instead.</summary>
/// <param name="Service">The service.</param>
/// <param name="Instance">Where its instance is, and traffic is meant to go.</param>
/// <param name="Listener">Where the agent listens for it.</param>
public sealed record Redirect(string Service, IPEndPoint Instance, IPEndPoint Listener)
{
    /// <summary>Whether connections of other hosts go to a loopback address.</summary>
    public bool CrossesToLoopback => !IPAddress.IsLoopback(Instance.Address) && IPAddress.IsLoopback(Listener.Address);
}

/// <summary>Whose connections are the agent's own and pass to the instance.</summary>
public abstract record OwnTraffic
{
    /// <summary>Those of a user.</summary>
    /// <param name="User">The user's name or number.</param>
    public sealed record OfUser(string User) : OwnTraffic;

    /// <summary>Those of a control group, and the groups below it.</summary>
    /// <param name="Path">Its path below the root of cgroup2, such as <c>system.slice/cheops.service</c>.</param>
    public sealed record OfControlGroup(string Path) : OwnTraffic;
}

/// <summary>Writes the nftables rules of one site, in a table of its own; pure.</summary>
public static class Ruleset
{
    // Chains by which a table tells what it needs of the kernel.
    private const string Guard = "loopback_guard", PutOn = "route_localnet_was_off";
    private const string TablePrefix = "cheops_";

    /// <summary>The name of a site's table; every name of a site is one that nftables takes.</summary>
    public static string TableOf(string site) => TablePrefix + site;

    /// <summary>Where the rules turn the agent's probe to.</summary>
    public static IPAddress ProbeTarget => IPAddress.Loopback;

    /// <summary>Where a site's agent sends its probe: in 127.128.0.0/9, by its name, so that no other site's table answers.</summary>
    /// <remarks>Rules outlast an upgrade of the agent, so this must never change.</remarks>
    public static IPAddress ProbeAddressOf(string site)
    {
        var hash = 2166136261; // FNV-1a
        foreach (var letter in site) hash = unchecked((hash ^ letter) * 16777619);
        return new([127, (byte)(128 + (hash >> 16) % 127), (byte)(hash >> 8 & 255), (byte)(hash & 255)]);
    }

    /// <summary>Whether a table, as nft lists it, has the probe's rule.</summary>
    public static bool HasProbe(string site, string table) => table.Contains($"daddr {ProbeAddressOf(site)} ", StringComparison.Ordinal);

    /// <summary>The commands that put the rules in place of whatever the table held, in one transaction.</summary>
    public static string Install(string site, ImmutableArray<Redirect> redirects, OwnTraffic own)
    {
        var text = new StringBuilder(Remove(site));
        text.Append(CultureInfo.InvariantCulture, $"table inet {TableOf(site)} {{\n");
        text.Append("  chain output {\n    type nat hook output priority -100; policy accept;\n");

        // The probe is the agent's own traffic, so its rule comes before the exception.
        text.Append(CultureInfo.InvariantCulture, $"    ip daddr {ProbeAddressOf(site)} meta l4proto udp dnat ip to {ProbeTarget}");
        text.Append(" comment \"the agent's probe\"\n    ").Append(Match(own)).Append(" accept\n");
        foreach (var redirect in redirects) AppendRule(text, redirect);
        text.Append("  }\n");

        // From other hosts; loopback addresses are never reached from there.
        text.Append("  chain prerouting {\n    type nat hook prerouting priority -100; policy accept;\n");
        foreach (var redirect in redirects.Where(one => !IPAddress.IsLoopback(one.Instance.Address))) AppendRule(text, redirect);
        text.Append("  }\n");

        // What is sent to a loopback address from outside was not redirected: the kernel drops it by itself, as long as nothing of ours
        // crosses.
        if (redirects.Any(one => one.CrossesToLoopback))
        {
            text.Append(
                CultureInfo.InvariantCulture, $"  chain {Guard} {{\n    type filter hook prerouting priority -150; policy accept;\n");
            text.Append("    iifname != \"lo\" ip daddr 127.0.0.0/8 drop\n    iifname != \"lo\" ip saddr 127.0.0.0/8 drop\n  }\n");
        }

        return text.Append("}\n").ToString();
    }

    /// <summary>The command by which a table notes that it has put <c>route_localnet</c> on.</summary>
    public static string NotePutOn(string site) => $"add chain inet {TableOf(site)} {PutOn}\n";

    /// <summary>Whether a table, as nft lists it, has put <c>route_localnet</c> on.</summary>
    public static bool TellsPutOn(string table) => table.Contains($"chain {PutOn} ", StringComparison.Ordinal);

    /// <summary>A site whose rules need <c>route_localnet</c>; null when none do.</summary>
    /// <param name="chains">All chains, as nft lists them.</param>
    public static string? OtherThatCrosses(string chains)
    {
        const string table = "table inet " + TablePrefix;
        string? site = null;
        foreach (var line in chains.Split('\n', StringSplitOptions.TrimEntries))
        {
            if (line.StartsWith("table ", StringComparison.Ordinal))
                site = line.StartsWith(table, StringComparison.Ordinal) ? line[table.Length..].Split(' ')[0] : null;
            else if (site is not null && line.StartsWith($"chain {Guard} ", StringComparison.Ordinal)) return site;
        }

        return null;
    }

    /// <summary>The commands that remove the table, whether it is there or not.</summary>
    public static string Remove(string site) => $"add table inet {TableOf(site)}\ndelete table inet {TableOf(site)}\n";

    private static string Match(OwnTraffic own) => own switch
    {
        OwnTraffic.OfUser user => $"meta skuid {(user.User.All(char.IsAsciiDigit) ? user.User : $"\"{user.User}\"")}",
        OwnTraffic.OfControlGroup group => string.Create(
            CultureInfo.InvariantCulture, $"socket cgroupv2 level {group.Path.Split('/').Length} \"{group.Path}\""),
        _ => throw new ArgumentOutOfRangeException(nameof(own)),
    };

    private static void AppendRule(StringBuilder text, Redirect redirect)
    {
        var family = redirect.Instance.AddressFamily == AddressFamily.InterNetworkV6 ? "ip6" : "ip";
        var listener = redirect.Listener;
        var isAny = listener.Address.Equals(IPAddress.Any) || listener.Address.Equals(IPAddress.IPv6Any);
        var to = isAny ? $"redirect to :{listener.Port}" : $"dnat {family} to {listener}";
        text.Append(CultureInfo.InvariantCulture, $"    {family} daddr {redirect.Instance.Address} tcp dport {redirect.Instance.Port} "
            + $"counter {to} comment \"{redirect.Service}\"\n");
    }
}
