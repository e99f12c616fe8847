using Cheops.Agent.Interception;

namespace Cheops.Agent.Calls.Agents;

/// <summary>Something that agents offer each other over links: found by its name, which no application's service can have.</summary>
internal interface IAgentService
{
    /// <summary>Its name, beginning with <c>cheops.</c></summary>
    string Name { get; }

    /// <summary>Answers another site's agent.</summary>
    ValueTask ServeAsync(Exchange exchange);
}
