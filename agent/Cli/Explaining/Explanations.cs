using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Health;
using Cheops.Agent.Settings;

namespace Cheops.Agent.Cli.Explaining;

/// <summary>All that <c>cheops explain</c> knows, and the ways in which people write its names.</summary>
internal static class Explanations
{
    private const string TypePrefix = "urn:cheops:problem:";
    private const string Topic = "topic", Error = "error", Setting = "setting", Alert = "alert";

    /// <summary>Builds them anew, so that only this command pays for them.</summary>
    public static List<ExplanationOutput> All()
    {
        List<ExplanationOutput> all =
        [
            OfTopic("errors", "The fields and formats of errors.", ErrorTypes.General()),
            OfTopic("settings", "The rules for all settings.", SettingDescriptions.General()),
        ];
        foreach (var section in ErrorTypes.Sections())
        {
            foreach (var type in section.Types) all.Add(Of(type, section));
        }

        foreach (var section in SettingDescriptions.Sections())
        {
            foreach (var setting in section.Settings) all.Add(Of(setting));
        }

        foreach (var alert in AlertKinds.All) all.Add(Of(alert));
        return all;
    }

    /// <summary>A name without what surrounds it in an error or in a line of settings, whose value may be secret.</summary>
    public static string NameIn(string written) =>
        (written.StartsWith(TypePrefix, StringComparison.OrdinalIgnoreCase) ? written[TypePrefix.Length..] : written).Split('=')[0].Trim();

    /// <summary>The one of this name, in any case, in CamelCase, with a service's suffix, or without <c>CHEOPS_</c>; else null.</summary>
    public static ExplanationOutput? Find(List<ExplanationOutput> all, string name) =>
        FindWhole(all, name) ?? FindWhole(all, Variables.Prefix + name);

    private static ExplanationOutput? FindWhole(List<ExplanationOutput> all, string name)
    {
        var key = KeyOf(TraceSettingsReader.ForAllSignals(Variables.WithoutSuffix(name.ToUpperInvariant())));
        return all.Find(one => KeyOf(one.Name).Equals(key, StringComparison.OrdinalIgnoreCase));
    }

    private static string KeyOf(string name) => name.Replace("-", "", StringComparison.Ordinal).Replace("_", "", StringComparison.Ordinal);

    private static string Unbroken(string text) => string.Join("\n\n", Prose.Blocks(text));

    private static ExplanationOutput OfTopic(string name, string meaning, string text) =>
        new() { Name = name, Category = Topic, Meaning = meaning, Details = Unbroken(text) };

    private static ExplanationOutput Of(ErrorType type, ErrorSection section) => new()
    {
        Name = type.Name,
        Category = Error,
        Meaning = type.Meaning,
        Advice = type.Advice,
        Details = section.Note.Length > 0 ? section.Note : null,
        Status = type.Statuses,
        Retry = type.Retry,
    };

    private static ExplanationOutput Of(SettingDescription setting) => new()
    {
        Name = setting.Name,
        Category = Setting,
        Meaning = setting.Meaning,
        Details = setting.Details.Length > 0 ? Unbroken(setting.Details) : null,
        Default = setting.Default,
        Example = $"{setting.Name}={setting.Example}",
        TakesSuffix = setting.TakesSuffix,
        AppliedBy = setting.AppliedBy == AppliedBy.Restart ? "restart" : "reload",
    };

    private static ExplanationOutput Of(AlertKind alert) => new()
    {
        Name = alert.Name,
        Category = Alert,
        Meaning = alert.Meaning,
        Advice = alert.Advice,
        Severity = alert.Severity,
        ForSeconds = (long)alert.For.TotalSeconds,
    };
}
