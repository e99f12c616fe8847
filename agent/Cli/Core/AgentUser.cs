using Cheops.Agent.Settings;
using Cheops.Agent.Support;

namespace Cheops.Agent.Cli.Core;

/// <summary>Finds the user for whom root writes the agent's files.</summary>
internal static class AgentUser
{
    /// <summary>The user of the installed unit; null when there is no unit, or it runs as root.</summary>
    /// <exception cref="IOException">The machine has no such user.</exception>
    public static UnixOwner? OfUnit() => UnitUser.Installed() is not { } unit ? null
        : UnixOwner.Named(unit.Name, unit.Group)
            ?? throw new IOException($"the unit's user {unit.Name} or its group {unit.Group} does not exist: make them with useradd first");
}
