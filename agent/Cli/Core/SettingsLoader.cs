using System.Collections.Immutable;
using Cheops.Agent.Hosting;
using Cheops.Agent.Settings;
using Cheops.Proto;

namespace Cheops.Agent.Cli.Core;

/// <summary>Reads settings for commands: from the environment, then from the file of <c>--env-file</c> or the installed one.</summary>
internal static class SettingsLoader
{
    // Whoever sets one of these means another agent than the installed one, whose other settings must not be mixed in.
    private static readonly string[] OfAnotherAgent =
        [Settings.Variables.Site, Settings.Variables.Services, Settings.Variables.ApiListen, Settings.Variables.Data];

    /// <summary>The installed file, if a command is to look for it; null when the command names its agent in another way.</summary>
    public static string? InstalledFile(Invocation invocation) =>
        invocation.Has(CommonOptions.EnvFile) || invocation.Has(CommonOptions.Api)
        || OfAnotherAgent.Any(invocation.Context.Environment.ContainsKey)
            ? null
            : invocation.Context.InstalledSettings;

    /// <summary>The variables, those of the environment before those of the file.</summary>
    /// <returns>Null when the file cannot be read or has a mistake, which <paramref name="mistake"/> tells.</returns>
    public static IReadOnlyDictionary<string, string>? Variables(Invocation invocation, out string mistake)
    {
        var variables = Read(invocation, out mistake, out var unread);
        if (unread.Length > 0) mistake = unread;
        return mistake.Length > 0 ? null : variables;
    }

    /// <summary>Like <see cref="Variables"/>, for a command that can do without an installed file that cannot be read.</summary>
    /// <param name="invocation">The command.</param>
    /// <param name="mistake">Why the result is null.</param>
    /// <param name="unread">Why the installed file is passed over; empty when it is not, or does not exist.</param>
    public static IReadOnlyDictionary<string, string>? Read(Invocation invocation, out string mistake, out string unread)
    {
        (mistake, unread) = ("", "");
        var (environment, given) = (invocation.Context.Environment, invocation.Value(CommonOptions.EnvFile));
        if ((given ?? InstalledFile(invocation)) is not { } file) return environment;
        string? text;
        try
        {
            text = WrittenFile.ReadText(file, Bounds.EnvironmentFileSizeMax);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            if (given is not null) mistake = $"--env-file: {e.Message}";
            else if (e is UnauthorizedAccessException) unread = $"{file} is not readable for this user: run the command as root";
            else if (e is not (FileNotFoundException or DirectoryNotFoundException)) unread = $"{file} is not readable: {e.Message}";
            return given is null ? environment : null;
        }

        if (text is null)
        {
            mistake = $"{(given is null ? "" : "--env-file: ")}{file} is larger than {Bounds.EnvironmentFileSizeMax} bytes";
            return null;
        }

        if (!EnvironmentFile.TryParse(file, text, out var variables, out var mistakes))
        {
            mistake = string.Join('\n', mistakes);
            return null;
        }

        var merged = new Dictionary<string, string>(variables);
        foreach (var (name, value) in environment) merged[name] = value;
        return merged;
    }

    /// <summary>The settings, checked with all that they name on this machine.</summary>
    /// <param name="invocation">The command.</param>
    /// <param name="mistakes">Every mistake, one a line; empty when there is none.</param>
    public static AgentSettings? Load(Invocation invocation, out ImmutableArray<string> mistakes)
    {
        if (Variables(invocation, out var mistake) is not { } variables)
        {
            mistakes = [.. mistake.Split('\n')];
            return null;
        }

        // Files, programs and profiles are looked at also when there is a mistake elsewhere: whoever mends it must not find the next.
        var settings = SettingsReader.ReadWhatIsRight(variables, out var wrong);
        var inFiles = SettingsFiles.Check(settings, wrong, invocation.Context.Time, invocation.Context.SearchPath);
        wrong = [.. CommentsIn(invocation.Context.Environment), .. wrong, .. inFiles];
        var profiles = ProfileLoader.Load(settings.Profiles, out var inProfiles, [.. settings.Services.Select(service => service.Name)]);
        wrong = [.. wrong, .. inProfiles];
        if (inProfiles.All(static one => one.IsWarning))
            wrong = [.. wrong, .. ProfileLoader.CheckDefaultScopes(settings, profiles), .. StandInSettings.Check(settings, profiles)];
        wrong = [.. wrong, .. ScopedListener.Warnings(settings, profiles.ServiceNames), .. settings.Warnings];
        mistakes = [.. wrong.Where(one => !one.IsWarning).Select(one => one.ToString())];
        return mistakes.IsEmpty ? settings with { Warnings = wrong } : null;
    }

    // systemd's EnvironmentFile= and docker's --env-file hand a comment after a value on as a part of it.
    private static IEnumerable<SettingMistake> CommentsIn(IReadOnlyDictionary<string, string> environment) => environment.Keys
        .Where(name => name.StartsWith(Settings.Variables.Prefix, StringComparison.Ordinal))
        .Where(name => EnvironmentFile.CommentIn(environment[name]) >= 0)
        .Order()
        .Select(name => new SettingMistake(
            name,
            "the value holds a comment (#), since whatever read the file of variables took it for a part of it; "
            + "put the comment on a line of its own"));
}
