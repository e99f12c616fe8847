using Cheops.Agent.Mesh;

namespace Cheops.Agent.Calls.Agents;

/// <summary>What a call's right is judged by.</summary>
/// <param name="mesh">Knows the settings of this site, and what it has heard of the others'.</param>
/// <param name="site">The calling site, as its link proves it.</param>
/// <param name="here">This site.</param>
internal sealed class CallingSite(IMesh mesh, string site, string here)
{
    public IMesh Mesh => mesh;

    public string Site => site;

    public string Here => here;

    /// <summary>Why the caller may not write to a service here, or with null to any; null when it may.</summary>
    public string? WhyNotWriter(string? service) => mesh.WhyNotWriter(service, site, [here]);

    /// <summary>Refuses a caller that may not write, and names the setting that decides it.</summary>
    public AgentResponse? RequireWriter(string? service, int status = 403) =>
        WhyNotWriter(service) is { } reason ? AgentResponse.Text(status, reason) : null;

    /// <summary>Refuses a caller that has an access to none of the services here.</summary>
    public AgentResponse? RequireAnywhere(Access access) => mesh.GrantTo(site).Most < access ? AgentResponse.Forbidden : null;
}

/// <summary>The two rights that refuse nobody before the handler. A declaration that names one says why, and a test lists them.</summary>
internal static class CallRights
{
    /// <summary>Every linked site may call. The handler gives and takes only what concerns that site.</summary>
    public static AgentResponse? AnySite(CallingSite caller, object request) => null;

    /// <summary>The right depends on this site's data, such as a group's members, so the server judges it.</summary>
    public static AgentResponse? JudgedByServer(CallingSite caller, object request) => null;
}
