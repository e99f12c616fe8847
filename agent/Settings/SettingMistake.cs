namespace Cheops.Agent.Settings;

/// <summary>One thing that is wrong with the settings.</summary>
/// <param name="Variable">The variable's name.</param>
/// <param name="Message">What was found, what is expected, what to do. Never a secret.</param>
public sealed record SettingMistake(string Variable, string Message)
{
    /// <summary>Whether an agent runs all the same: a person should know of it, and mend it.</summary>
    public bool IsWarning { get; init; }

    /// <summary>The file and line that set the variable; empty when no file does.</summary>
    public string Place { get; init; } = "";

    /// <summary>The commands that mend it, and comments for what no command does.</summary>
    internal IReadOnlyList<string> Remedy { get; init; } = [];

    /// <summary>Place, name and message in one line, and below it the remedy.</summary>
    public override string ToString() =>
        $"{(Place.Length > 0 ? Place + ": " : "")}{Variable}: {Message}{string.Concat(Remedy.Select(static line => $"\n    {line}"))}";
}
