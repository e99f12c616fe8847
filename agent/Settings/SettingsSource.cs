using System.Collections.Immutable;

namespace Cheops.Agent.Settings;

/// <summary>A line that sets a variable. No record, so that it never prints its value.</summary>
/// <param name="name">The variable.</param>
/// <param name="value">Its value, which may be secret.</param>
/// <param name="place">The file and the line's number.</param>
internal sealed class SettingLine(string name, string value, string place)
{
    public string Name => name;

    public string Value => value;

    public string Place => place;

    /// <summary>The variables of lines; the last of a name counts.</summary>
    public static Dictionary<string, string> Variables(IEnumerable<SettingLine> lines)
    {
        var variables = new Dictionary<string, string>();
        foreach (var line in lines) variables[line.Name] = line.Value;
        return variables;
    }
}

/// <summary>The settings as they are written: the lines of a file, and the environment, which takes precedence.</summary>
internal sealed class SettingsSource
{
    private readonly Dictionary<string, SettingLine> _last = [];

    /// <param name="lines">The file's lines.</param>
    /// <param name="environment">The environment.</param>
    /// <param name="ofUnit">What a unit adds to the environment, where this process is not that unit's.</param>
    public SettingsSource(
        ImmutableArray<SettingLine> lines, IReadOnlyDictionary<string, string> environment, IReadOnlyList<SettingLine>? ofUnit = null)
    {
        (Lines, OfUnit) = (lines, ofUnit ?? []);
        var (variables, given) = (SettingLine.Variables(lines), SettingLine.Variables(OfUnit));
        foreach (var line in lines.Concat(OfUnit)) _last[line.Name] = line;
        foreach (var (name, value) in environment) given[name] = value;
        foreach (var (name, value) in given) variables[name] = value;
        (Variables, Environment) = (variables, given);
    }

    public ImmutableArray<SettingLine> Lines { get; }

    public IReadOnlyList<SettingLine> OfUnit { get; }

    public IReadOnlyDictionary<string, string> Environment { get; }

    /// <summary>The variables that count.</summary>
    public IReadOnlyDictionary<string, string> Variables { get; }

    /// <summary>A variable's value as it is meant; empty when it is not set.</summary>
    public string Text(string name) => Settings.Variables.Meant(Variables.GetValueOrDefault(name, ""));

    /// <summary>The line whose value counts; empty when only the environment has that.</summary>
    public string PlaceOf(string name) =>
        _last.TryGetValue(name, out var line) && Settings.Variables.Meant(line.Value) == Text(name) ? line.Place : "";

    /// <summary>A mistake with the line that it is about.</summary>
    public SettingMistake Placed(SettingMistake mistake)
    {
        if (mistake.Place.Length > 0) return mistake;

        // The check of a file names the general variable, though one with a suffix may have given the path.
        var named = _last.Keys.Where(name => Settings.Variables.WithoutSuffix(name) == mistake.Variable)
            .Where(name => Text(name) is ['/', ..] path && mistake.Message.Contains(path, StringComparison.Ordinal));
        return mistake with { Place = PlaceOf(named.MaxBy(name => Text(name).Length) ?? mistake.Variable) };
    }
}
