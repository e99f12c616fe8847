using System.Text;

namespace Cheops.Agent.Settings;

/// <summary>What applies a changed variable.</summary>
internal enum AppliedBy
{
    Restart,

    Reload,

    /// <summary>A reload, while no other changed variable needs a restart (<see cref="SettingsChange.HeldBack"/>).</summary>
    ReloadAlone,
}

/// <summary>What a variable means. The texts are Markdown, in UTF-8 so that they stay in the executable until read.</summary>
/// <param name="name">The variable, without a suffix.</param>
/// <param name="appliedBy">What applies a change.</param>
/// <param name="whenUnset">The default: a value between backticks, or words.</param>
/// <param name="example">A value that is not the default.</param>
/// <param name="meaning">What it is, in one line.</param>
/// <param name="details">Everything else that belongs to it alone; may be empty.</param>
internal sealed class SettingDescription(
    string name, AppliedBy appliedBy, string whenUnset, string example, ReadOnlySpan<byte> meaning, ReadOnlySpan<byte> details)
{
    public string Name => name;

    public AppliedBy AppliedBy => appliedBy;

    public string Default => whenUnset;

    public string Example => example;

    public string Meaning { get; } = Encoding.UTF8.GetString(meaning);

    public string Details { get; } = Encoding.UTF8.GetString(details);

    public bool TakesSuffix => Variables.PerService.Contains(name);
}

/// <summary>The variables under one heading of the reference.</summary>
internal sealed class SettingSection(string heading, SettingDescription[] settings)
{
    public string Heading => heading;

    public SettingDescription[] Settings => settings;
}
