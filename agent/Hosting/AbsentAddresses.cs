using System.Net;
using Cheops.Agent.Health;
using Cheops.Agent.Settings;
using Cheops.Agent.Transport;

namespace Cheops.Agent.Hosting;

/// <summary>Finds the listeners whose addresses the machine lacks. One that is late cannot be told from one that is mistyped.</summary>
internal static class AbsentAddresses
{
    /// <summary>Those of the services and of the API.</summary>
    public static IEnumerable<AbsentAddress> Of(AgentSettings settings) =>
        Among(Variables.Services, settings.Services.SelectMany(static service => service.Listen))
            .Concat(Among(Variables.ScopedListeners, settings.Services.SelectMany(static one => one.ScopedListeners).Select(AddressOf)))
            .Concat(Among(Variables.ApiListen, settings.ApiListen is { } api ? [api] : []));

    /// <summary>Those among the listeners of one setting.</summary>
    public static IEnumerable<AbsentAddress> Among(string setting, IEnumerable<IPEndPoint> listeners) =>
        listeners.Select(static one => one.Address).Distinct().Where(LocalAddress.IsAbsent)
            .Select(address => new AbsentAddress(setting, address.ToString()));

    private static IPEndPoint AddressOf(ScopedListener listener) => listener.Address;
}
