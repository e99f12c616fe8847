using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;

namespace Cheops.Agent.Cli.Core;

/// <summary>Which sites and services are unreachable. The lists of replicants and groups do not say that.</summary>
internal sealed class SiteStates
{
    private readonly Dictionary<string, string> _trouble = [];

    /// <summary>Whether a site in some state can be reached now.</summary>
    public static bool IsReachable(string state) => state is "up" or "idle" or "draining";

    public static async Task<SiteStates> AskAsync(ApiClient client)
    {
        var reply = await client.GetAsync(AgentApi.SitesPath);
        return reply.Status == 200 ? Of(reply.Read<SitesResponse>()) : throw new ApiUnreachableException(reply.Reason());
    }

    /// <summary>The state of a site that is unreachable, such as <c>down</c>; empty for one that is reachable.</summary>
    public string TroubleOf(string site) => _trouble.GetValueOrDefault(site, "unknown");

    public bool IsUnresponsive(string site, string service) => _trouble.ContainsKey($"{site} {service}");

    private static SiteStates Of(SitesResponse response)
    {
        var states = new SiteStates();
        foreach (var site in response.Sites)
        {
            states._trouble[site.Name] = IsReachable(site.State) ? "" : ApiText.Text(site.State);
            foreach (var (service, _) in site.NotAnswering ?? []) states._trouble[$"{site.Name} {service}"] = "";
        }

        return states;
    }
}
