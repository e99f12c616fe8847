using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Settings;
using Cheops.Proto;

namespace Cheops.Agent.Hosting.Systemd;

/// <summary>The agent's unit with its drop-ins, read from the files as systemd.unit(5) says: no systemd need run.</summary>
internal sealed class UnitFile
{
    public const string Name = "cheops.service";

    /// <summary>Where the unit's processes find their credentials.</summary>
    public const string Credentials = $"/run/credentials/{Name}";

    private static readonly string[] Yes = ["1", "yes", "y", "true", "t", "on"], No = ["0", "no", "n", "false", "f", "off"];

    // Each name is its section, a dot and its key.
    private readonly List<SettingLine> _lines = [];

    private UnitFile(IReadOnlyList<string> directories) => SearchedIn = directories;

    /// <summary>Where systemd looks for the system's units; an earlier directory takes precedence.</summary>
    public static ImmutableArray<string> Directories { get; } =
    [
        "/etc/systemd/system.control", "/run/systemd/system.control", "/run/systemd/transient", "/run/systemd/generator.early",
        "/etc/systemd/system", "/etc/systemd/system.attached", "/run/systemd/system", "/run/systemd/system.attached",
        "/run/systemd/generator", "/usr/local/lib/systemd/system", "/lib/systemd/system", "/usr/lib/systemd/system",
        "/run/systemd/generator.late",
    ];

    public IReadOnlyList<string> SearchedIn { get; }

    /// <summary>The unit; null when there is none, or it is masked.</summary>
    /// <exception cref="IOException">One of its files cannot be read.</exception>
    /// <exception cref="UnauthorizedAccessException">One of them may not be read.</exception>
    public static UnitFile? Find(IReadOnlyList<string> directories)
    {
        if (directories.Select(static directory => Path.Combine(directory, Name)).FirstOrDefault(File.Exists) is not { } main) return null;
        var unit = new UnitFile(directories);
        unit.Read(main);
        if (unit._lines.Count == 0) return null;

        // Of drop-ins with one name, only the first counts. Those for all services come last in that, and all are applied by name.
        var dropIns = new[] { Name + ".d", "service.d" }.SelectMany(folder => directories.Select(one => Path.Combine(one, folder)))
            .Where(Directory.Exists).SelectMany(static folder => Directory.GetFiles(folder, "*.conf"))
            .Where(static file => !Path.GetFileName(file).StartsWith('.'));
        foreach (var file in dropIns.DistinctBy(Path.GetFileName).OrderBy(Path.GetFileName, StringComparer.Ordinal)) unit.Read(file);
        return unit;
    }

    /// <summary>The assignments to some keys of <c>[Service]</c> that share a list, after the last empty one.</summary>
    public List<SettingLine> Lines(params string[] keys)
    {
        var lines = _lines.FindAll(line => keys.Any(key => line.Name == $"Service.{key}"));
        return lines[(lines.FindLastIndex(static line => line.Value.Length == 0) + 1)..];
    }

    /// <summary>Whether a list of <c>[Service]</c> has an empty assignment.</summary>
    public bool IsReset(string key) => _lines.Exists(line => line.Name == $"Service.{key}" && line.Value.Length == 0);

    /// <summary>The value of a key that has only one; empty when it is not set.</summary>
    public string Text(string key) => Lines(key) is [.., var last] ? last.Value : "";

    /// <summary>The words of a list.</summary>
    public IEnumerable<string> Words(params string[] keys) => Lines(keys).SelectMany(static line => Split(line.Value));

    /// <summary>The words of a dependency in <c>[Unit]</c>, which nothing resets.</summary>
    public IEnumerable<string> Dependencies(string key) =>
        _lines.Where(line => line.Name == $"Unit.{key}").SelectMany(static line => Split(line.Value));

    /// <summary>The last valid value of a switch: <c>yes</c>, <c>no</c> or one of its further words.</summary>
    public string Switch(string key, params string[] words) => _lines.Where(line => line.Name == $"Service.{key}")
        .Select(line => Yes.Contains(line.Value, StringComparer.OrdinalIgnoreCase) ? "yes"
            : No.Contains(line.Value, StringComparer.OrdinalIgnoreCase) ? "no"
            : Array.Find(words, word => word == line.Value))
        .LastOrDefault(static value => value is not null) ?? "no";

    /// <summary>Splits a value at spaces outside quotes.</summary>
    public static List<string> Split(string value)
    {
        var (words, word, quote) = (new List<string>(), new StringBuilder(), '\0');
        for (var at = 0; at <= value.Length; at++)
        {
            if (at == value.Length || (quote == '\0' && char.IsWhiteSpace(value[at])))
            {
                if (word.Length > 0) words.Add(word.ToString());
                word.Clear();
            }
            else if (value[at] == '\\' && at + 1 < value.Length) word.Append(value[++at]);
            else if (value[at] == quote) quote = '\0';
            else if (quote == '\0' && value[at] is '"' or '\'') quote = value[at];
            else word.Append(value[at]);
        }

        return words;
    }

    /// <summary>A path as one word of a list in a unit.</summary>
    public static string Word(string path)
    {
        var word = path.Replace("%", "%%").Replace("\\", "\\\\").Replace("\"", "\\\"");
        return word.AsSpan().ContainsAny(" \t'\\") ? $"\"{word}\"" : word;
    }

    private void Read(string file)
    {
        var (section, joined, begins, number) = ("", "", 0, 0);
        foreach (var raw in TextOf(file).ReplaceLineEndings("\n").Split('\n').Append(""))
        {
            number++;
            if (raw.TrimStart() is ['#' or ';', ..]) continue;
            if (joined.Length == 0) begins = number;
            if ((raw.Length - raw.TrimEnd('\\').Length) % 2 == 1)
            {
                joined += raw[..^1] + " ";
                continue;
            }

            var line = (joined + raw).Trim();
            joined = "";
            if (line is ['[', .. var name, ']']) section = name;
            else if (line.Split('=', 2, StringSplitOptions.TrimEntries) is [var key, var value])
                _lines.Add(new($"{section}.{key}", Expanded(value), $"{file}:{begins}"));
        }
    }

    private static string TextOf(string file)
    {
        try
        {
            return WrittenFile.ReadText(file, Bounds.EnvironmentFileSizeMax) ?? throw new IOException($"{file} is too large for a unit");
        }
        catch (FileNotFoundException)
        {
            // A link to nothing, which systemd passes over too.
            return "";
        }
    }

    private static string Expanded(string value)
    {
        var text = new StringBuilder();
        for (var at = 0; at < value.Length; at++)
        {
            if (value[at] == '%' && at + 1 < value.Length) text.Append(Specifier(value[++at]));
            else text.Append(value[at]);
        }

        return text.ToString();
    }

    private static string Specifier(char letter) => letter switch
    {
        '%' => "%",
        'n' => Name,
        'N' or 'p' or 'P' or 'j' or 'J' => "cheops",
        'd' => Credentials,
        'S' => "/var/lib",
        'C' => "/var/cache",
        'L' => "/var/log",
        'E' => "/etc",
        't' => "/run",
        'T' => "/tmp",
        'V' => "/var/tmp",
        'h' => "/root",
        'H' => System.Net.Dns.GetHostName(),
        'l' => Environment.MachineName,
        _ => $"%{letter}",
    };
}
