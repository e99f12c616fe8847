using System.Net;
using Cheops.Agent.Api;
using Cheops.Agent.Redirection;
using Cheops.Agent.Settings;
using Cheops.Agent.Support;
using Cheops.Agent.Transport;

namespace Cheops.Agent.Hosting;

/// <summary>Finds the ways by which clients reach an instance of this machine past rules that are in place.</summary>
internal static class RedirectGaps
{
    /// <summary>The warnings; none where no redirection is wanted.</summary>
    public static IEnumerable<SettingMistake> Warnings(AgentSettings settings)
    {
        var data = settings.DataDirectory;
        if (!new RedirectMark(data, settings.Site).IsSet || UnixOwner.Of(data) is not { } agent) return [];
        byte[][] tables = [LocalUsers.Read("tcp"), LocalUsers.Read("tcp6")];
        return settings.Offered.SelectMany(service => GapsOf(service, tables, agent.User)).Select(static gap =>
            new SettingMistake(Variables.Services, $"changes can bypass the agent and stay at this site: {gap}") { IsWarning = true });
    }

    private static IEnumerable<string> GapsOf(ServiceSettings service, byte[][] tables, uint agent)
    {
        var (host, port) = (service.Upstream!.Host, service.Upstream.Port);
        if (!IPAddress.TryParse(host == "localhost" ? "127.0.0.1" : host, out var address) || LocalAddress.IsAbsent(address)) yield break;
        if (tables.Any(table => SocketTable.FindListening(table, IPAddress.Any, port).Any()))
        {
            yield return $"the instance of {service.Name} listens at all addresses, and the rules have only {host}. "
                + "Have it listen only at the address that its clients use, and name that here";
        }

        var instance = new IPEndPoint(address, port);
        if (SocketTable.CountOfOthers(tables, instance, agent) is > 0 and var count)
        {
            yield return $"the instance of {service.Name} has connections that began without the rules ({count}). "
                + $"Restart it, or end them with 'ss -K src {instance}'";
        }
    }
}
