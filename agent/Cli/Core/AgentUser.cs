using Cheops.Agent.Api;
using Cheops.Agent.Hosting.Systemd;
using Cheops.Agent.Settings;
using Cheops.Agent.Support;

namespace Cheops.Agent.Cli.Core;

/// <summary>Finds the user for whom root writes the agent's files.</summary>
internal static class AgentUser
{
    /// <summary>A user by name or number, with its first group; null for an unknown name. A container's user may have no entry.</summary>
    public static UnixOwner? Named(string user) => LocalUsers.Find(user) is { } found ? new(found.Id, found.Group)
        : uint.TryParse(user, out var number) ? new(number, number)
        : null;

    /// <summary>The user of the installed unit; null when there is no unit, or it runs as root or as a dynamic user.</summary>
    /// <exception cref="IOException">The machine has no such user.</exception>
    public static UnixOwner? OfUnit()
    {
        if (UnitFile.Find(UnitFile.Directories) is not { } unit) return null;
        var mistakes = new List<SettingMistake>();
        var account = UnitAccount.Of(unit, mistakes) ?? throw new IOException(string.Join("; ", mistakes));
        return account is { Id: 0 } or { IsDynamic: true } ? null : new(account.Id, account.Groups[0]);
    }
}
