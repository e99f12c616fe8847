using System.Collections.Immutable;
using Cheops.Agent.Identity;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Agent.Settings;

namespace Cheops.Agent.Hosting;

/// <summary>The stand-ins that <c>CHEOPS_USERS</c> names. Only a service whose profile has <c>whoami</c> gets any.</summary>
internal static class StandInSettings
{
    /// <summary>What is wrong with the files, and with the services for which they are named.</summary>
    public static IEnumerable<SettingMistake> Check(AgentSettings settings, ProfileSet profiles)
    {
        foreach (var setting in settings.Services.Where(static one => one.Users.File is not null).GroupBy(static one => one.Users))
        {
            StandInFile.Read(setting.Key.File!, out var mistakes);
            foreach (var mistake in mistakes) yield return new(setting.Key.Variable, mistake);

            string[] without = [.. setting.Select(static one => one.Name).Where(name => profiles.For(name).Whoami is null)];
            if (without.Length == 0) continue;
            var unused = $"it does not apply to {string.Join(", ", without)}, whose profile has no 'whoami' to identify users; "
                + $"add 'whoami' to the profile, or set {Variables.Users}_SERVICE for the services that have it";
            yield return new(setting.Key.Variable, unused) { IsWarning = without.Length < setting.Count() };
        }
    }

    /// <summary>Reads the files, by service.</summary>
    /// <exception cref="IOException">One of them has a mistake.</exception>
    public static ImmutableDictionary<string, StandInTable> Read(AgentSettings settings, ProfileSet profiles) => settings.Services
        .Where(service => service.Users.File is not null && profiles.For(service.Name).Whoami is not null)
        .ToImmutableDictionary(
            static service => service.Name,
            static service => StandInFile.Read(service.Users.File!, out var mistakes)
                ?? throw new IOException($"{service.Users.Variable}: {mistakes[0]}"));
}
