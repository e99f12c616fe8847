using Cheops.Proto.Scopes;

namespace Cheops.Agent.Workflows;

/// <summary>What may have caused a service's call that carries no id.</summary>
/// <param name="Caller">The calling service.</param>
/// <param name="UnderWay">The workflows whose requests it is carrying out, each once.</param>
internal sealed record CallCauses(string Caller, Workflow[] UnderWay)
{
    /// <summary>The workflows for which it may work by a call that has lost their scope.</summary>
    public Workflow[] Indirect { get; init; } = [];

    /// <summary>Whether it is carrying out a request that belongs to no workflow.</summary>
    public bool HasUnscoped { get; init; }

    /// <summary>Whether it may still work on a request without a scope, after a 202 or after the client has left.</summary>
    public bool HasLateUnscoped { get; init; }

    /// <summary>The same for requests with a scope.</summary>
    public bool HasLateScoped { get; init; }

    /// <summary>The scope of those; null if they have several.</summary>
    public Scope? LateScope { get; init; }

    /// <summary>Whether it was seen to pass ids to the called service.</summary>
    public bool PassesIds { get; init; }
}
