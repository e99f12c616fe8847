using System.Text;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Settings;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Cli.Explaining;

/// <summary><c>cheops explain</c>. <c>scripts/package.d/settings-page</c> makes a manual page of its output.</summary>
internal static class ExplainNameCommand
{
    private const int WidthMax = 100, LabelWidth = 13;

    public static readonly Command Command = new()
    {
        Name = "explain",
        Summary = "describe an error type, a setting or an alert",
        Details = """
            Without NAME, the command lists all names. Case does not matter. An error type may be given as
            urn:cheops:problem:TYPE, or in CamelCase as S3 clients show it. A setting may have a service's suffix.

            'cheops explain settings' describes environment files, suffixes and reloads. 'cheops explain errors'
            describes the fields and formats of errors. For a scope, run 'cheops scope explain'.

            The command needs no agent and no settings.
            """,
        Positionals =
        [
            new("NAME", "an error type, a variable or an alert")
            {
                IsOptional = true,
                Suggestions = static () => Explanations.All().Select(static one => one.Name),
            },
        ],
        Options = [CommonOptions.Output],
        Examples = ["cheops explain group-unavailable", "cheops explain CHEOPS_ALLOW", "cheops explain CheopsDiskFull", "cheops explain"],
        Run = static invocation => Task.FromResult(Run(invocation)),
    };

    private static int Run(Invocation invocation)
    {
        var all = Explanations.All();
        if (invocation.Positionals is not [var written])
        {
            invocation.Out.Write(invocation.WantsJson
                ? ApiJson.Print(new ExplanationsOutput { Explanations = [.. all] })
                : TextTable.Format(["NAME", "CATEGORY"], all.ConvertAll(static one => new[] { one.Name, one.Category })));
            return ExitCode.Ok;
        }

        var name = Explanations.NameIn(written);
        if (Explanations.Find(all, name) is not { } found) return invocation.Fail(ExitCode.Mistake, Unknown(name, written, all));
        var width = Math.Min(WidthMax, invocation.Context.OutTerminal?.Width ?? WidthMax);
        invocation.Out.Write(invocation.WantsJson ? ApiJson.Print(found) : TextOf(found, width));
        return ExitCode.Ok;
    }

    private static string Unknown(string name, string written, List<ExplanationOutput> all)
    {
        var unknown = $"'{Shown.Of(name)}' is not an error type, a setting or an alert";
        var names = all.ConvertAll(static one => one.Name);
        if ((NearestName.Find(name, names) ?? NearestSetting(name, names)) is { } nearest) return $"{unknown}. Did you mean '{nearest}'?";

        // Any single word parses as a site's name, but only words with hyphens or underscores look like ours.
        var isScope = ScopeParser.TryParse(written, out _, out _) && !(ScopeParser.IsName(name) && name.AsSpan().ContainsAny('-', '_'));
        return $"{unknown}. Run 'cheops explain' for the names{(isScope ? ". For a scope, run 'cheops scope explain SCOPE'" : "")}";
    }

    // Measured without the prefix, which would make every short word near some variable.
    private static string? NearestSetting(string name, List<string> names)
    {
        var settings = names.Where(static one => one.StartsWith(Variables.Prefix, StringComparison.Ordinal));
        return name.Any(char.IsAsciiDigit) || NearestName.Find(name, settings.Select(static one => one[Variables.Prefix.Length..]))
            is not { } nearest ? null : Variables.Prefix + nearest;
    }

    private static string TextOf(ExplanationOutput one, int width)
    {
        var text = new StringBuilder($"{one.Name} ({one.Category})\n\n").Append(Prose.Wrapped(one.Meaning, width));
        var facts = new StringBuilder();
        Fact("Status", one.Status);
        Fact("Retry", one.Retry switch
        {
            "safe" => "safe: the request was not executed",
            "unsafe" => "unsafe: the request may have been executed",
            "varies" => "varies: see `retrySafe` in the response",
            _ => null,
        });
        Fact("Default", one.Default);
        Fact("Example", one.Example);
        Fact("Per service", one.TakesSuffix is { } takes ? takes ? $"yes, as {one.Name}_SERVICE" : "no" : null);
        Fact("Applied by", one.AppliedBy);
        Fact("Severity", one.Severity);
        Fact("Fires", one.ForSeconds switch
        {
            null => null,
            0 => "at once",
            { } seconds => $"after {WrittenTime.Of(TimeSpan.FromSeconds(seconds))}",
        });
        if (facts.Length > 0) text.Append('\n').Append(facts);
        if (one.Advice is not null) text.Append('\n').Append(Prose.Wrapped($"What to do: {one.Advice}", width));
        if (one.Details is not null) text.Append('\n').Append(Prose.Wrapped(one.Details, width));
        return text.ToString();

        void Fact(string label, string? value)
        {
            if (value is not null) facts.Append("  ").Append($"{label}:".PadRight(LabelWidth)).Append(value).Append('\n');
        }
    }
}
