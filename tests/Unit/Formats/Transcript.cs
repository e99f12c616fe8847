using System.Text;
using System.Text.RegularExpressions;

namespace Cheops.Tests.Unit.Formats;

/// <summary>
/// What a test has observed, to be compared with a file in Golden/. Ids, times and indexes of logs are replaced by placeholders.
/// </summary>
internal sealed partial class Transcript
{
    private const int Width = 140;

    private readonly StringBuilder _text = new();
    private readonly Dictionary<string, string> _names = [];

    public Transcript()
    {
        foreach (var sites in (string[])["1", "2", "3", "12", "13", "23", "123"])
        {
            string[] names = [.. sites.Select(digit => $"Site{digit}")];
            Name(Wire.Printed(Wire.Group(names)), string.Join('&', names));
        }
    }

    /// <summary>Gives an id a placeholder of its own, so that the file shows where the same id appears.</summary>
    public void Name(string id, string name) => _names[id] = $"<{name}>";

    public void Add(string title, params IEnumerable<string> lines)
    {
        _text.Append(_text.Length > 0 ? "\n# " : "# ").Append(title).Append('\n');
        foreach (var line in lines) _text.Append(line).Append('\n');
    }

    /// <summary>Adds things whose order and number of repetitions mean nothing.</summary>
    public void AddSet(string title, IEnumerable<string> things) =>
        Add(title, things.Select(Normalized).Distinct().Order(StringComparer.Ordinal));

    public void Check(string name)
    {
        var actual = string.Join('\n', Normalized(_text.ToString()).Split('\n').SelectMany(Wrapped));
        var golden = Path.Combine(Releases.Repository, "tests", "Unit", "Formats", "Golden", $"{name}.txt");
        var expected = File.Exists(golden) ? File.ReadAllText(golden) : "";
        if (expected == actual) return;
        var seen = Path.Combine(Directory.CreateDirectory(Path.Combine(Releases.Repository, ".work", "golden")).FullName, $"{name}.txt");
        File.WriteAllText(seen, actual);
        var (wanted, found) = expected.Split('\n').Append("").Zip(actual.Split('\n')).FirstOrDefault(pair => pair.First != pair.Second);
        Assert.Fail($"a public or stored form has changed: diff {golden} {seen}\nexpected: {wanted}\nactual:   {found}");
    }

    private string Normalized(string text)
    {
        text = Signatures().Replace(text, "<signature>");
        text = Ids().Replace(text, id => _names.GetValueOrDefault(id.Value, IsLiteral(id.Value) ? id.Value : "<id>"));
        text = ConflictIds().Replace(text, id => _names.GetValueOrDefault(id.Value, id.Value));
        text = Times().Replace(Milliseconds().Replace(MetaIds().Replace(text, "<meta-id>"), "<ms>"), "<time>");
        return Indexes().Replace(text, "<n>");
    }

    private static bool IsLiteral(string id) => id.StartsWith("0000000000000000", StringComparison.Ordinal);

    private static IEnumerable<string> Wrapped(string line)
    {
        for (line = line.TrimEnd(); line.Length > Width;)
        {
            var end = line.LastIndexOfAny([' ', ','], Width - 1) is > Width / 2 and var gap ? gap + 1 : Width;
            yield return line[..end].TrimEnd();
            line = "      " + line[end..].TrimStart();
        }

        yield return line;
    }

    [GeneratedRegex(@"(?<=Cheops-Signature: |Site\d:)[\w-]{86}")]
    private static partial Regex Signatures();

    [GeneratedRegex(@"\b[0-9a-f]{32}\b")]
    private static partial Regex Ids();

    [GeneratedRegex(@"\b[0-9a-f]{12}\b")]
    private static partial Regex ConflictIds();

    // The numbers that agents make begin at 2^40.
    [GeneratedRegex(@"(?<=\W|%2F|\\0)(?!1700000000000)[1-9]\d{12,15}\b")]
    private static partial Regex MetaIds();

    // Simulated clocks begin on 2000-01-01.
    [GeneratedRegex(@"\b9466\d{8}\b")]
    private static partial Regex Milliseconds();

    [GeneratedRegex(@"2000-01-01T\d\d:\d\d:\d\d(\.\d+)?|\w{3}, \d\d \w{3} \d{4} \d\d:\d\d:\d\d(?= GMT)")]
    private static partial Regex Times();

    [GeneratedRegex("""(?<="(index|term|lastIndex|commitIndex|appliedIndex)": )\d+""")]
    private static partial Regex Indexes();
}
