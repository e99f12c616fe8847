using System.Text.Json;
using Cheops.Agent.Api;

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
        return reply.Status == 200 ? ApiJson.Format(reply.Body, Read) : throw new ApiUnreachableException(reply.Reason());
    }

    /// <summary>The state of a site that is unreachable, such as <c>down</c>; empty for one that is reachable.</summary>
    public string TroubleOf(string site) => _trouble.GetValueOrDefault(site, "unknown");

    public bool IsUnresponsive(string site, string service) => _trouble.ContainsKey($"{site} {service}");

    private static SiteStates Read(JsonElement root)
    {
        var states = new SiteStates();
        foreach (var site in root.GetProperty("sites").EnumerateArray())
        {
            var (name, state) = (ApiJson.Text(site, "name"), ApiJson.Text(site, "state"));
            states._trouble[name] = IsReachable(state) ? "" : state;
            foreach (var service in ApiJson.Members(site, "notAnswering")) states._trouble[$"{name} {service.Name}"] = "";
        }

        return states;
    }
}
