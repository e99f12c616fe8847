using System.Text;
using Cheops.Agent.Cli.Explaining;

namespace Cheops.Tests.Unit.Reference;

/// <summary><c>docs/reference/errors.md</c>. <c>scripts/lib/check-errors</c> compares its rows with the source.</summary>
public sealed class ErrorsPageTests
{
    [Fact]
    public void The_page_is_current()
    {
        var page = new StringBuilder(GeneratedFile.FirstLine("`agent/Cli/Explaining/ErrorTypes.cs`"));
        page.Append("# Errors\n\n").Append(ProseMarkdown.Of(ErrorTypes.General())).Append("\n## Error types\n");
        foreach (var section in ErrorTypes.Sections())
        {
            page.Append("\n### ").Append(section.Heading).Append("\n\n");
            if (section.Note.Length > 0) page.Append(section.Note).Append("\n\n");
            page.Append("| type | status | retry | meaning | what to do |\n|---|---|---|---|---|\n");
            foreach (var type in section.Types)
                page.Append(ProseMarkdown.Row($"`{type.Name}`", type.Statuses, type.Retry, type.Meaning, type.Advice));
        }

        GeneratedFile.AssertCurrent("errors.md", page.ToString());
    }
}
