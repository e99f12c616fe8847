using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;

namespace Cheops.Agent.Cli.Named;

/// <summary>
/// Changes entries of a list in a client's YAML file. All else stays to the letter as people wrote it: order, comments, quotes, fields that
/// nobody knows. What comes out is read again, and is refused unless it says exactly what was meant.
/// </summary>
internal static class NamedEntries
{
    /// <summary>Puts an entry in the place of the one that has its name, else at the end.</summary>
    /// <param name="text">The file.</param>
    /// <param name="path">The fields that lead to the list; the last may be missing.</param>
    /// <param name="entry">The entry.</param>
    /// <exception cref="FormatException">The file is written in a way in which that cannot be done.</exception>
    public static string Put(string text, ReadOnlySpan<string> path, YamlNode entry)
    {
        var (source, parent, key) = Find(text, path);
        var meant = Find(text, path);
        var edited = YamlText.OwnValueOf(parent, key) switch
        {
            null => AddList(source, parent, key, entry),
            YamlSequenceNode { Children.Count: > 0 } list => PutInto(source, list, entry),
            var empty => FillList(source, parent, empty, entry),
        };

        if (YamlText.OwnValueOf(meant.Parent, key) is not YamlSequenceNode entries)
            meant.Parent.Children[new YamlScalarNode(key)] = entries = [];
        if (IndexOf(entries, YamlText.NameOf(entry)) is >= 0 and var old) entries.Children[old] = entry;
        else entries.Add(entry);
        return Checked(source, edited, meant.Source, key);
    }

    /// <summary>Takes an entry out; with the last one, the list.</summary>
    /// <inheritdoc cref="Put"/>
    public static string Remove(string text, ReadOnlySpan<string> path, string name)
    {
        var (source, parent, key) = Find(text, path);
        var meant = Find(text, path);
        if (YamlText.OwnValueOf(parent, key) is not YamlSequenceNode list || IndexOf(list, name) is var index && index < 0) return text;
        string edited;
        if (list.Children.Count > 1)
        {
            ((YamlSequenceNode)meant.Parent.Children[new YamlScalarNode(key)]).Children.RemoveAt(index);
            edited = source.IsInBrackets(list)
                ? CutFromBrackets(source, [.. list.Select(one => ((int)one.Start.Index, source.EndOf(one)))], index)
                : source.Text.Remove(
                    EntryStart(source, list, index), source.LineAfter(source.EndOf(list[index])) - EntryStart(source, list, index));
        }
        else
        {
            meant.Parent.Children.Remove(new YamlScalarNode(key));
            (int Start, int End)[] fields = [.. parent.Children.Select(field => ((int)field.Key.Start.Index, source.EndOf(field.Value)))];
            var at = parent.Children.Keys.ToList().IndexOf(new YamlScalarNode(key));
            edited = source.IsInBrackets(parent)
                ? CutFromBrackets(source, fields, at)
                : source.Text.Remove(source.LineOf(fields[at].Start), source.LineAfter(fields[at].End) - source.LineOf(fields[at].Start));
        }

        return Checked(source, edited, meant.Source, key);
    }

    /// <summary>Gives a field of the file that is a text another one.</summary>
    /// <inheritdoc cref="Put"/>
    public static string SetText(string text, string field, string value)
    {
        var (source, parent, _) = Find(text, [field]);
        var meant = Find(text, [field]);
        if (YamlText.OwnValueOf(parent, field) is not YamlScalarNode old) return text;
        var written = YamlText.Scalar(value);
        meant.Parent.Children[new YamlScalarNode(field)] = written;
        var edited = source.Text[..(int)old.Start.Index]
            + (written.Style == ScalarStyle.Plain && !source.IsInBrackets(parent) ? value : YamlText.InBrackets(written))
            + source.Text[source.EndOf(old)..];
        return Checked(source, edited, meant.Source, field);
    }

    private static int IndexOf(YamlSequenceNode list, string name) =>
        list.Children.ToList().FindIndex(entry => YamlText.NameOf(entry) == name);

    private static (YamlText Source, YamlMappingNode Parent, string Key) Find(string text, ReadOnlySpan<string> path)
    {
        var source = YamlText.Parse(text);
        var parent = source.Root;
        foreach (var field in path[..^1])
            parent = YamlText.OwnValueOf(parent, field) as YamlMappingNode ?? throw new FormatException($"'{field}' holds no fields");
        return (source, parent, path[^1]);
    }

    private static string Checked(YamlText source, string edited, YamlText meant, string key)
    {
        edited = source.Text.Contains("\r\n", StringComparison.Ordinal) ? edited.ReplaceLineEndings("\r\n") : edited;
        try
        {
            if (YamlText.Parse(edited).Root.Equals(meant.Root)) return edited;
        }
        catch (FormatException)
        {
            // It is told in the same words.
        }

        throw new FormatException($"the file was not changed: its layout does not allow editing '{key}' alone");
    }

    private static string AddList(YamlText source, YamlMappingNode parent, string key, YamlNode entry)
    {
        if (source.IsInBrackets(parent))
        {
            var field = $"\"{key}\": [{YamlText.InBrackets(entry)}]";
            return parent.Children.Count == 0
                ? source.Text.Insert((int)parent.Start.Index + 1, field)
                : source.Text.Insert(
                    source.EndOf(parent.Children.Last().Value), Separator(source, (int)parent.Children.Last().Key.Start.Index) + field);
        }

        var indent = parent.Children.Count == 0 ? 0 : (int)parent.Start.Column - 1;
        return InsertLines(source.Text, source.LineAfter(parent.Children.Count == 0 ? source.Text.Length : source.EndOf(parent)),
            $"{new string(' ', indent)}{key}:\n{InLines(entry, indent)}");
    }

    private static string FillList(YamlText source, YamlMappingNode parent, YamlNode empty, YamlNode entry)
    {
        if (empty is not YamlSequenceNode && !YamlText.IsNull(empty)) throw new FormatException($"line {empty.Start.Line} holds no list");
        var (start, end) = ((int)empty.Start.Index, source.EndOf(empty));
        if (source.IsInBrackets(parent))
            return source.Text[..start] + (source.Text[start - 1] == ':' ? " [" : "[") + YamlText.InBrackets(entry) + "]"
                + source.Text[end..];

        // 'regions: []  # none yet' becomes 'regions:  # none yet' above the entry.
        while (source.Text[start - 1] == ' ') start--;
        var next = source.LineAfter(end);
        return InsertLines(source.Text, next, InLines(entry, (int)parent.Start.Column - 1)).Remove(start, end - start);
    }

    private static string PutInto(YamlText source, YamlSequenceNode list, YamlNode entry)
    {
        var old = IndexOf(list, YamlText.NameOf(entry));
        if (source.IsInBrackets(list))
        {
            var one = list[old < 0 ? list.Children.Count - 1 : old];
            var (start, end) = ((int)one.Start.Index, source.EndOf(one));
            return old < 0
                ? source.Text.Insert(end, Separator(source, start) + YamlText.InBrackets(entry))
                : source.Text[..start] + YamlText.InBrackets(entry) + source.Text[end..];
        }

        var lines = InLines(entry, (int)list.Start.Column - 1);
        if (old < 0) return InsertLines(source.Text, source.LineAfter(source.EndOf(list)), lines);
        var first = EntryStart(source, list, old);
        return InsertLines(source.Text.Remove(first, source.LineAfter(source.EndOf(list[old])) - first), first, lines);
    }

    // The line of an entry's dash, which may stand above the entry.
    private static int EntryStart(YamlText source, YamlSequenceNode list, int index)
    {
        var column = (int)list.Start.Column - 1;
        for (var line = source.LineOf((int)list[index].Start.Index); ; line = source.LineOf(line - 1))
        {
            if (source.Text.AsSpan(line) is var rest && rest.Length > column && rest[column] == '-'
                && rest[..column].IndexOfAnyExcept(' ') < 0)
                return line;
            if (line == 0) throw new FormatException($"the list at line {list.Start.Line} begins within a line");
        }
    }

    private static string CutFromBrackets(YamlText source, (int Start, int End)[] parts, int index)
    {
        var start = index > 0 && index == parts.Length - 1 ? parts[index - 1].End : parts[index].Start;
        var end = index < parts.Length - 1 ? parts[index + 1].Start : parts[index].End;
        return source.Text.Remove(start, end - start);
    }

    // Where each stands in a line of its own, the next does, too.
    private static string Separator(YamlText source, int lastStart)
    {
        var line = source.LineOf(lastStart);
        return source.Text.AsSpan(line, lastStart - line).Trim(' ').IsEmpty && line > 0 ? $",\n{source.Text[line..lastStart]}" : ", ";
    }

    private static string InLines(YamlNode entry, int indent) => YamlText.InLines(new YamlSequenceNode(entry), indent);

    // The last line of a file may have no end.
    private static string InsertLines(string text, int at, string lines) =>
        text.Insert(at, at > 0 && text[at - 1] != '\n' ? "\n" + lines : lines);
}
