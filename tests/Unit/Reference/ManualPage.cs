using System.Text.RegularExpressions;

namespace Cheops.Tests.Unit.Reference;

/// <summary>Cuts a page of the manual into its statements.</summary>
internal static class ManualPage
{
    /// <summary>
    /// The sentences, table rows and numbered steps of a page, without emphasis and the targets of links. Headings, the heads of tables
    /// and blocks of code state nothing.
    /// </summary>
    public static string[] StatementsOf(string page)
    {
        page = Regex.Replace(page, @"^ *```.*?^ *```|^#[^\n]*|^\|[^\n]*\n\|[-:| ]+$", "", RegexOptions.Multiline | RegexOptions.Singleline);
        page = Regex.Replace(page, @"\[([^\]]*)\]\([^)]*\)", "$1").Replace("**", "", StringComparison.Ordinal);
        return
        [
            .. Regex.Split(page, @"\n(?=\n|\||- |\d+\. )").Select(block => Regex.Replace(block, @"\s+", " ").Trim())
                .SelectMany(StatementsIn).Where(statement => statement.Length > 0),
        ];
    }

    // A sentence ends only outside of backticks.
    private static string[] StatementsIn(string block) =>
        block.StartsWith('|') ? [block.Trim('|', ' ')]
        : Regex.Match(block, @"^\d+\. ") is { Success: true } number ? [block[number.Length..]]
        : Regex.Split(block.TrimStart('-', ' '), "(?<=[.?!]) (?=[^`]*(?:`[^`]*`[^`]*)*$)");
}
