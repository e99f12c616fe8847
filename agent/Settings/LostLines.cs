using Cheops.Agent.Translation.Text;
using Cheops.Proto;

namespace Cheops.Agent.Settings;

/// <summary>Finds the lines whose value never reaches the agent: misspelt, repeated, overridden, or part of another line.</summary>
/// <remarks>Releases start with all of them, so they are warnings. None shows a value, which may be secret.</remarks>
internal static class LostLines
{
    /// <summary>Lines that are reported one by one. A file with more is some other program's.</summary>
    private const int ReportedMax = 50;

    private static readonly string[] Lists =
    [
        Variables.Services, Variables.Peers, Variables.Profiles, Variables.Allow, Variables.Admins, Variables.DefaultScopes,
        Variables.ScopedListeners, Variables.TrustedProxies,
    ];

    public static IEnumerable<SettingMistake> Warnings(SettingsSource source, AgentSettings settings)
    {
        var known = Variables.Known(settings.Services.Select(static service => service.Name));
        known.UnionWith(TraceSettingsReader.Names);
        List<SettingMistake> found = [.. InFile(source, known).Concat(InEnvironment(source, known)).Take(ReportedMax + 1)];
        if (found.Count > ReportedMax)
            found[^1] = found[^1] with { Message = "this line has no effect either, and later ones are not reported" };
        return found.Select(static one => one with { IsWarning = true });
    }

    private static IEnumerable<SettingMistake> InFile(SettingsSource source, HashSet<string> known)
    {
        var byName = source.Lines.ToLookup(static line => line.Name);
        foreach (var line in source.Lines)
        {
            if (known.Contains(line.Name))
            {
                if ((Repeated(line, byName[line.Name].Last()) ?? Overridden(line, source) ?? Swallowing(line, known)) is { } message)
                    yield return new(line.Name, message) { Place = line.Place };
            }
            else if (!IsRejected(line.Name) && Unread(line, source, known) is { } unread)
            {
                yield return unread;
            }
        }
    }

    // The reader has an error for these.
    private static bool IsRejected(string name) =>
        name.StartsWith(Variables.Prefix, StringComparison.Ordinal) && !Variables.IsOfScripts(name);

    private static string? Repeated(SettingLine line, SettingLine last)
    {
        if (line == last) return null;
        var isList = line.Value != last.Value && Lists.Contains(Variables.WithoutSuffix(line.Name));
        return $"this line has no effect, since {last.Place} sets the variable again; "
            + (isList ? "put all entries into one line, separated by commas" : "remove one of the two");
    }

    private static string? Overridden(SettingLine line, SettingsSource source) => source.Text(line.Name) == Variables.Meant(line.Value)
        ? null
        : $"this line has no effect, since {(source.PlaceOf(line.Name) is { Length: > 0 } place ? place : "the environment")} "
            + "gives the variable another value; remove one of the two. A running agent keeps its environment until a restart";

    // Two variables in one line, or a backslash at the end of the line before.
    private static string? Swallowing(SettingLine line, HashSet<string> known) =>
        known.Where(name => line.Value.Contains(name + "=", StringComparison.Ordinal)).Order(StringComparer.Ordinal).FirstOrDefault()
            is { } inner
            ? $"{inner}= is part of this value, and sets nothing; give it a line of its own, and end no line before it with \\"
            : null;

    private static SettingMistake? Unread(SettingLine line, SettingsSource source, HashSet<string> known)
    {
        const string NoEffect = "nothing reads this variable, so the line has no effect";
        if (line.Name.StartsWith("OTEL_", StringComparison.Ordinal))
            return At(Shown.Of(line.Name), $"{NoEffect}; 'cheops explain' lists the known ones{NearestName.Hint(line.Name, known)}");
        if ((NearestName.Find(line.Name, known) ?? known.FirstOrDefault(name => LacksPrefix(line.Name, name))) is { } meant)
            return At(line.Name, $"{NoEffect}; did you mean '{meant}'?");

        // Whatever started the agent has read the file too, as systemd's EnvironmentFile= does.
        if (source.Environment.GetValueOrDefault(line.Name) == line.Value) return null;

        // The end of a secret in Base64 that an editor has wrapped looks like a name and its sign.
        return At(
            line.Value.Trim('=').Length == 0 ? "this line" : Shown.Of(line.Name),
            $"{NoEffect}; remove it. The agent takes only CHEOPS_ and OTEL_ variables from the file, and others from its environment");

        SettingMistake At(string name, string message) => new(name, message) { Place = line.Place };
    }

    private static bool LacksPrefix(string written, string name) =>
        name.Equals(Variables.Prefix + written, StringComparison.OrdinalIgnoreCase);

    // The environment is full of other programs' variables, so a name must begin nearly as ours do.
    private static IEnumerable<SettingMistake> InEnvironment(SettingsSource source, HashSet<string> known)
    {
        var inFile = source.Lines.Select(static line => line.Name).ToHashSet();
        foreach (var name in source.Environment.Keys.Order(StringComparer.Ordinal))
        {
            if (name.StartsWith(Variables.Prefix, StringComparison.Ordinal) || inFile.Contains(name)) continue;
            var isLikeOurs = name.StartsWith("cheops", StringComparison.OrdinalIgnoreCase)
                || NearestName.Find(name.Split('_', '-')[0], ["CHEOPS"]) is not null;
            if (isLikeOurs && NearestName.Find(name, known) is { } meant)
                yield return new(Shown.Of(name), $"nothing reads this variable of the environment; did you mean '{meant}'?");
        }
    }
}
