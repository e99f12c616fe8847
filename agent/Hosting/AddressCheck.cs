using System.Net;
using System.Net.Sockets;
using Cheops.Agent.Api;
using Cheops.Agent.Settings;
using Cheops.Agent.Support;

namespace Cheops.Agent.Hosting;

/// <summary>For <c>cheops check</c>: the addresses at which the agent could not listen now. They may be free by its start.</summary>
internal static class AddressCheck
{
    /// <param name="settings">The settings.</param>
    /// <param name="ofInvited">Where the links of invited sites arrive; null for nowhere.</param>
    /// <param name="isOfUnit">Whether the settings are the installed unit's.</param>
    public static IEnumerable<SettingMistake> Warnings(AgentSettings settings, IPEndPoint? ofInvited, bool isOfUnit)
    {
        // The operator's own server listens for the mesh.
        var listeners = SettingsConsistency.ListenersOf(settings);
        if (settings.Mesh.NatsUrl is not null) listeners.RemoveAll(static one => one.Variable == Variables.MeshListen);
        if (ofInvited is not null) listeners.Add((Variables.MeshListen, "the mesh", ofInvited));
        var running = new Lazy<RunningAgent>(() => new(settings.DataDirectory, isOfUnit));
        foreach (var (variable, what, address) in listeners.DistinctBy(static one => one.Address))
        {
            if (Obstacle(address, running) is { } obstacle)
                yield return new(variable, $"{what} cannot listen at {address} now: {obstacle}") { IsWarning = true };
        }
    }

    private static string? Obstacle(IPEndPoint address, Lazy<RunningAgent> running)
    {
        var error = Try(address);
        if (error is SocketError.Success) return null;
        if (error is not (SocketError.AddressAlreadyInUse or SocketError.AccessDenied))
            return "this machine does not have that address; unless the address is added later, choose one that 'ip address' shows";

        // Only the agent may have the right to a low port, so the kernel's tables decide.
        var sockets = Listening(address);
        return sockets.TrueForAll(socket => running.Value.Has(socket))
            ? null
            : $"another program has the port; stop that program (ss -ltnp sport = :{address.Port} names it), or choose another port";
    }

    // The socket never listens, so it takes no connection, and keeps no agent from starting meanwhile.
    private static SocketError Try(IPEndPoint address)
    {
        try
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(address);
            return SocketError.Success;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode;
        }
    }

    private static List<SocketEntry> Listening(IPEndPoint end)
    {
        var (address, port, v6) = (end.Address, end.Port, LocalUsers.Read("tcp6"));
        if (address.AddressFamily == AddressFamily.InterNetworkV6)
            return [.. SocketTable.FindListening(v6, address.Equals(IPAddress.IPv6Any) ? null : address, port)];
        var v4 = SocketTable.FindListening(LocalUsers.Read("tcp"), address.Equals(IPAddress.Any) ? null : address, port).ToList();
        return v4.Count > 0 ? v4 : [.. SocketTable.FindListening(v6, address.MapToIPv6(), port)];
    }
}
