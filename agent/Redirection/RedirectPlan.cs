using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Cheops.Agent.Settings;

namespace Cheops.Agent.Redirection;

/// <summary>Tells from the settings what is to be redirected where.</summary>
public static class RedirectPlan
{
    /// <summary>One redirect per address of each service's instance.</summary>
    /// <param name="settings">The settings.</param>
    /// <param name="services">The services; all when empty.</param>
    /// <param name="resolve">Looks up an instance's host name.</param>
    /// <param name="mistakes">Why a service cannot be redirected.</param>
    public static ImmutableArray<Redirect> Of(
        AgentSettings settings, ImmutableArray<string> services, Func<string, IPAddress[]> resolve, out ImmutableArray<string> mistakes)
    {
        var redirects = ImmutableArray.CreateBuilder<Redirect>();
        var wrong = ImmutableArray.CreateBuilder<string>();
        foreach (var unknown in services.Where(name => settings.Services.All(service => service.Name != name)))
            wrong.Add($"there is no service '{unknown}' in CHEOPS_SERVICES"
                + Proto.NearestName.Hint(unknown, settings.Services.Select(service => service.Name)));
        foreach (var name in settings.WithoutInstance.Where(name => services.Contains(name) || !settings.Offered.Any()))
            wrong.Add($"{name}: this site has no instance, so there is nothing to redirect; have its clients connect to the listener");
        foreach (var service in settings.Services.Where(one => services.IsEmpty || services.Contains(one.Name)))
        {
            if (service.Upstream is null) continue;
            if (service.Upstream.Tls != service.Tls is not null)
            {
                wrong.Add($"{service.Name}: its instance speaks {(service.Upstream.Tls ? "TLS" : "plain HTTP")} and its listener "
                    + $"{(service.Tls is null ? "plain HTTP" : "TLS")}; redirection needs TLS on both or on neither");
                continue;
            }

            foreach (var address in AddressesOf(service.Upstream, resolve, wrong))
            {
                if (ListenerFor(service, address) is not { } listener)
                {
                    wrong.Add($"{service.Name}: its instance is at {address}, and no listener has an address of that family");
                    continue;
                }

                var redirect = new Redirect(service.Name, new IPEndPoint(address, service.Upstream.Port), listener);
                if (redirect.CrossesToLoopback && listener.AddressFamily == AddressFamily.InterNetworkV6)
                    wrong.Add($"{service.Name}: other hosts reach its instance at {address}, but their connections cannot be redirected to "
                        + $"the agent at {listener}; have the agent listen on an address of this host");
                else
                    redirects.Add(redirect);
            }
        }

        mistakes = wrong.ToImmutable();
        return redirects.ToImmutable();
    }

    // One that other hosts can be sent to, where there is one; all IPv6 addresses stand for those of IPv4 too.
    private static IPEndPoint? ListenerFor(ServiceSettings service, IPAddress instance) =>
        service.Listen.Where(one => one.AddressFamily == instance.AddressFamily).OrderBy(one => IPAddress.IsLoopback(one.Address))
            .FirstOrDefault()
        ?? service.Listen.FirstOrDefault(one => one.Address.Equals(IPAddress.IPv6Any));

    private static IPAddress[] AddressesOf(
        UpstreamAddress upstream, Func<string, IPAddress[]> resolve, ImmutableArray<string>.Builder wrong)
    {
        if (IPAddress.TryParse(upstream.Host, out var address)) return [address];
        try
        {
            return resolve(upstream.Host);
        }
        catch (SocketException e)
        {
            wrong.Add($"{upstream.Host} cannot be looked up: {e.Message}");
            return [];
        }
    }
}
