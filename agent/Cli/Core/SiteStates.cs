using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;

namespace Cheops.Agent.Cli.Core;

/// <summary>Which sites are down, and which services do not respond. The lists of replicants and groups do not say that.</summary>
internal sealed class SiteStates
{
    private readonly Dictionary<string, string> _trouble = [];

    /// <summary>Whether a site in some state can be reached now.</summary>
    public static bool IsReachable(string state) => state is "up" or "idle" or "draining";

    /// <summary>A site's state as it is shown. Only scripts tell <c>silent</c> from <c>down</c>.</summary>
    public static string WordFor(string state, bool isTerminal) => isTerminal && state == "silent" ? "down" : state;

    public static async Task<SiteStates> AskAsync(ApiClient client, bool isTerminal)
    {
        var reply = await client.GetAsync(AgentApi.SitesPath);
        return reply.Status == 200 ? Of(reply.Read<SitesResponse>(), isTerminal) : throw new ApiUnreachableException(reply.Reason());
    }

    /// <summary>The state of a site without a working link, such as <c>down</c>; empty for any other.</summary>
    public string TroubleOf(string site) => _trouble.GetValueOrDefault(site, "unknown");

    public bool IsUnresponsive(string site, string service) => _trouble.ContainsKey($"{site} {service}");

    private static SiteStates Of(SitesResponse response, bool isTerminal)
    {
        var states = new SiteStates();
        foreach (var site in response.Sites)
        {
            states._trouble[site.Name] = IsReachable(site.State) ? "" : ApiText.Text(WordFor(site.State, isTerminal));
            foreach (var (service, _) in site.NotAnswering ?? []) states._trouble[$"{site.Name} {service}"] = "";
        }

        return states;
    }
}
