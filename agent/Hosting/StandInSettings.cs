using System.Collections.Immutable;
using Cheops.Agent.Identity;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Agent.Settings;

namespace Cheops.Agent.Hosting;

/// <summary>The stand-ins that <c>CHEOPS_USERS</c> names. Only a service whose profile has <c>whoami</c> gets any.</summary>
internal static class StandInSettings
{
    private const int WideLinesMax = 10;

    /// <summary>What is wrong with the files, and with the services for which they are named.</summary>
    public static IEnumerable<SettingMistake> Check(AgentSettings settings, ProfileSet profiles)
    {
        foreach (var (variable, file, services) in Files(settings))
        {
            var table = StandInFile.Read(file, out var mistakes);
            foreach (var mistake in mistakes) yield return new(variable, mistake);

            var served = Served(services, profiles);
            foreach (var unused in WhyUnused([.. services.Except(served)], profiles))
                yield return new(variable, unused) { IsWarning = served.Length > 0 };

            // A role makes such a line look narrow, and no file of an earlier release has one.
            var wide = from service in served
                       from user in table?.Users ?? []
                       let reason = WhyTooWide(user, service, profiles.For(service).Whoami!)
                       where reason is not null
                       orderby user.Role.Length == 0
                       select new SettingMistake(variable, reason) { IsWarning = user.Role.Length == 0 };
            foreach (var line in wide.Take(WideLinesMax)) yield return line;
        }
    }

    /// <summary>Reads the files, by service.</summary>
    /// <exception cref="IOException">One of them has a mistake.</exception>
    public static ImmutableDictionary<string, StandInTable> Read(AgentSettings settings, ProfileSet profiles) => Files(settings)
        .SelectMany(setting => Served(setting.Services, profiles), static (setting, service) => (setting.Variable, setting.File, service))
        .ToImmutableDictionary(
            static one => one.service,
            static one => StandInFile.Read(one.File, out var mistakes) ?? throw new IOException($"{one.Variable}: {mistakes[0]}"));

    private static IEnumerable<(string Variable, string File, string[] Services)> Files(AgentSettings settings) =>
        from service in settings.Services
        where service.Users.File is not null
        group service.Name by service.Users into setting
        select (setting.Key.Variable, setting.Key.File!, setting.ToArray());

    private static string[] Served(string[] services, ProfileSet profiles)
    {
        var named = Array.FindAll(services, service => profiles.For(service).Whoami is not null);
        return named.Length == 1 ? named : Array.FindAll(named, service => !profiles.For(service).Whoami!.NeedsOwnFile);
    }

    private static IEnumerable<string> WhyUnused(string[] services, ProfileSet profiles) =>
        from service in services
        group service by profiles.For(service).Whoami is null into same
        select $"it does not apply to {string.Join(", ", same)}, " + (same.Key
            ? "whose profile has no 'whoami' to identify users; "
                + $"add 'whoami' to the profile, or set {Variables.Users}_SERVICE for the services that have it"
            : $"whose profile takes no file of several services; set {Variables.Users}_SERVICE for each service that is to have stand-ins");

    private static string? WhyTooWide(NamedUser user, string service, WhoamiProfile whoami) =>
        whoami.IsChosen(user.Name)
            ? $"the line for {user.Who} serves whoever takes that name, which users of {service} can choose. "
                + "Let the user log in by a method that gives the name, and write a line for that"
        : user.Role.Length == 0 && whoami.IsShared(user.Name)
            ? $"the line for {user.Who} serves every role of {service} that has this name and no line of its own. "
                + $"Give each role a line, as in '{user.Who} {NamedUser.RolePrefix}NAME', and delete this one once all sites name roles"
        : null;
}
