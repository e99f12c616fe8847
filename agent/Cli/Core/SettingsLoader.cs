using System.Collections.Immutable;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
using Cheops.Agent.Settings;
using Cheops.Proto;

namespace Cheops.Agent.Cli.Core;

/// <summary>Reads settings for commands: from the environment, then from the file of <c>--env-file</c> or the installed one.</summary>
internal static class SettingsLoader
{
    /// <summary>Whoever sets one of these means another agent than the installed one, whose settings must not be mixed in.</summary>
    public static readonly string[] OfAnotherAgent =
        [Settings.Variables.Site, Settings.Variables.Services, Settings.Variables.ApiListen, Settings.Variables.Data];

    /// <summary>The file that a command reads; null for none.</summary>
    public static string? FileOf(Invocation invocation) => invocation.Value(CommonOptions.EnvFile) ?? InstalledFile(invocation);

    /// <summary>The installed file, if a command is to look for it; null when the command names its agent in another way.</summary>
    public static string? InstalledFile(Invocation invocation) =>
        invocation.Has(CommonOptions.EnvFile) || invocation.Has(CommonOptions.Api)
        || OfAnotherAgent.Any(invocation.Context.Environment.ContainsKey)
            ? null
            : invocation.Context.InstalledSettings;

    /// <summary>The variables, those of the environment before those of the file.</summary>
    /// <returns>Null when the file cannot be read or has a mistake, which <paramref name="mistake"/> tells.</returns>
    public static IReadOnlyDictionary<string, string>? Variables(Invocation invocation, out string mistake) =>
        Source(invocation, out mistake)?.Variables;

    /// <summary>Like <see cref="Variables"/>, with the place that sets each.</summary>
    public static SettingsSource? Source(Invocation invocation, out string mistake)
    {
        var source = ReadSource(invocation, out mistake, out var unread);
        if (unread.Length > 0) mistake = unread;
        return mistake.Length > 0 ? null : source;
    }

    /// <summary>Like <see cref="Variables"/>, for a command that can do without an installed file that cannot be read.</summary>
    /// <param name="invocation">The command.</param>
    /// <param name="mistake">Why the result is null.</param>
    /// <param name="unread">Why the installed file is passed over; empty when it is not, or does not exist.</param>
    public static IReadOnlyDictionary<string, string>? Read(Invocation invocation, out string mistake, out string unread) =>
        ReadSource(invocation, out mistake, out unread)?.Variables;

    private static SettingsSource? ReadSource(Invocation invocation, out string mistake, out string unread)
    {
        (mistake, unread) = ("", "");
        var (environment, given) = (new SettingsSource([], invocation.Context.Environment), invocation.Value(CommonOptions.EnvFile));
        if (FileOf(invocation) is not { } file) return environment;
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

        var lines = EnvironmentFile.ReadLines(file, text, out var mistakes);
        mistake = string.Join('\n', mistakes);
        return mistakes.IsEmpty ? new(lines, invocation.Context.Environment) : null;
    }

    /// <summary>The settings, checked with all that they name on this machine.</summary>
    /// <param name="invocation">The command.</param>
    /// <param name="mistakes">Every mistake, one a line; empty when there is none.</param>
    public static AgentSettings? Load(Invocation invocation, out ImmutableArray<string> mistakes)
    {
        if (Source(invocation, out var mistake) is not { } source)
        {
            mistakes = [.. mistake.Split('\n')];
            return null;
        }

        var settings = Examine(invocation.Context, source, source.Variables, out var wrong);
        wrong = [.. wrong.Select(source.Placed)];
        mistakes = [.. wrong.Where(one => !one.IsWarning).Select(one => one.ToString())];
        return mistakes.IsEmpty ? settings with { Warnings = wrong } : null;
    }

    /// <summary>The settings as far as they are right, and all errors and warnings.</summary>
    /// <param name="context">The clock, and where programs are searched.</param>
    /// <param name="source">The settings as they are written.</param>
    /// <param name="variables">Their variables, with each file's path as this process finds it.</param>
    /// <param name="wrong">The errors and warnings.</param>
    public static AgentSettings Examine(
        CliContext context, SettingsSource source, IReadOnlyDictionary<string, string> variables, out ImmutableArray<SettingMistake> wrong)
    {
        // Files, programs and profiles are looked at also when there is a mistake elsewhere: whoever fixes it must not find the next.
        var settings = SettingsReader.ReadWhatIsRight(variables, out wrong);
        var isWhole = wrong.IsEmpty;
        wrong = [.. CommentsIn(context.Environment), .. wrong, .. SettingsFiles.Check(settings, wrong, context.Time, context.SearchPath)];
        var profiles = ProfileLoader.Load(settings.Profiles, out var inProfiles, [.. settings.Services.Select(service => service.Name)]);
        wrong = [.. wrong, .. inProfiles];
        if (inProfiles.All(static one => one.IsWarning))
        {
            wrong = [.. wrong, .. ProfileLoader.CheckDefaultScopes(settings, profiles), .. StandInSettings.Check(settings, profiles)];

            // A setting with a mistake is left out, so that others would seem idle.
            if (isWhole) wrong = [.. wrong, .. IdleSettings.Warnings(source, settings, name => AssertsUsers(profiles, name))];
        }

        wrong = [.. wrong, .. ScopedListener.Warnings(settings, profiles.ServiceNames), .. settings.Warnings];
        wrong = [.. wrong, .. LostLines.Warnings(source, settings), .. EmptySettings.Warnings(source, settings)];
        return settings;
    }

    private static bool AssertsUsers(ProfileSet profiles, string service) => profiles.For(service).Identity == IdentityRule.FrontProxy;

    // systemd's EnvironmentFile= and docker's --env-file hand a comment after a value on as a part of it.
    private static IEnumerable<SettingMistake> CommentsIn(IReadOnlyDictionary<string, string> environment) => environment.Keys
        .Where(name => name.StartsWith(Settings.Variables.Prefix, StringComparison.Ordinal))
        .Where(name => EnvironmentFile.CommentIn(environment[name]) >= 0)
        .Order()
        .Select(name => new SettingMistake(
            name,
            "the value contains a comment (#), which systemd and Docker pass on as part of the value; "
            + "put the comment on a line of its own"));
}
