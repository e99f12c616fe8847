using System.Buffers;
using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Cheops.Agent.Applications;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Spread.Merging;

/// <summary>A key by which elements are sorted.</summary>
/// <param name="Field">Where an element has it.</param>
/// <param name="Falls">Whether the largest comes first.</param>
public sealed record SortKey(ImmutableArray<string> Field, bool Falls);

/// <summary>What a request for a list asks for, and what each site is asked for it.</summary>
public sealed class ListQuery
{
    private readonly ListProfile _lists;
    private readonly string _path;
    private readonly ImmutableArray<(string Name, string Text)> _others;
    private readonly string _limitName;

    /// <summary>Reads a target.</summary>
    /// <param name="target">The target, without a scope's prefix.</param>
    /// <param name="lists">What is known of the service's lists.</param>
    public ListQuery(string target, ListProfile lists)
    {
        _lists = lists;
        _limitName = lists.Limit[0];
        var question = target.IndexOf('?', StringComparison.Ordinal);
        _path = question < 0 ? target : target[..question];
        var others = ImmutableArray.CreateBuilder<(string, string)>();
        var sorting = new List<(string Name, string Value)>();
        var decoded = new List<(string Name, string Value)>();
        foreach (var text in question < 0 ? [] : target[(question + 1)..].Split('&', StringSplitOptions.RemoveEmptyEntries))
        {
            var equals = text.IndexOf('=', StringComparison.Ordinal);
            var (name, value) = equals < 0 ? (Decode(text), "") : (Decode(text[..equals]), Decode(text[(equals + 1)..]));
            if (lists.Limit.Contains(name) && Limit is null && int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var limit))
            {
                (_limitName, Limit) = (name, limit == 0 ? null : limit);
                if (limit > 0) continue;
            }

            if (lists.Next?.Parameter == name || (lists.Next is null && name == ContinuationName))
            {
                From = value;
                continue;
            }

            IsWatch |= lists.Watch.Contains(name) && value != "0" && !value.Equals("false", StringComparison.OrdinalIgnoreCase);
            decoded.Add((name, value));
            if (lists.Sort is { } sort && (name == sort.Key || name == sort.Direction || name == sort.Both)) sorting.Add((name, value));
            if (!lists.Without.Contains(name)) others.Add((name, text));
        }

        _others = others.DrainToImmutable();
        Version = lists.Events?.VersionIn(decoded) ?? RequestedVersion.None;
        Sort = lists.Sort is null ? [] : KeysOf(lists.Sort, sorting);
    }

    /// <summary>The parameter that has the continuation where the service has none of its own.</summary>
    public const string ContinuationName = "cheops-continue";

    /// <summary>The most elements of a page; null when the request does not say.</summary>
    public int? Limit { get; }

    /// <summary>What the request goes on after: a continuation, or what the application itself would understand; empty for the beginning.</summary>
    public string From { get; } = "";

    /// <summary>Whether changes are asked for, and no list.</summary>
    public bool IsWatch { get; }

    /// <summary>The version that the list must have reached, or have exactly.</summary>
    public RequestedVersion Version { get; }

    /// <summary>By what the elements are sorted, the first key first; empty when that is not known.</summary>
    public ImmutableArray<SortKey> Sort { get; }

    /// <summary>What a site is asked for.</summary>
    /// <param name="from">What to go on after; empty for the beginning.</param>
    /// <param name="limit">The most elements; null to leave that to the site.</param>
    /// <param name="version">The site's own version as of which its list is to be, where it begins; empty for the newest.</param>
    public string TargetFor(string from, int? limit, string version = "")
    {
        // Where links alone tell how a list goes on, all of the next query stands in them.
        if (_lists.Next is null && from.Length > 0) return $"{_path}?{from}";
        var parameters = _others.Select(one => one.Text);
        if (limit is { } most) parameters = parameters.Append(string.Create(CultureInfo.InvariantCulture, $"{_limitName}={most}"));
        if (from.Length > 0) parameters = parameters.Append($"{_lists.Next!.Parameter}={Encode(from)}");
        else if (version.Length > 0 && _lists.Events is { } format) parameters = parameters.Append(format.ExactQuery(version));
        return Join(_path, parameters);
    }

    /// <summary>The target of the page after this one.</summary>
    public string TargetAfter(string continuation)
    {
        var parameters = _others.Select(one => one.Text);
        if (Limit is { } most) parameters = parameters.Append(string.Create(CultureInfo.InvariantCulture, $"{_limitName}={most}"));
        return Join(_path, parameters.Append($"{_lists.Next?.Parameter ?? ContinuationName}={Encode(continuation)}"));
    }

    private static string Join(string path, IEnumerable<string> parameters) => string.Join('&', parameters) is { Length: > 0 } query ? $"{path}?{query}" : path;

    private static ImmutableArray<SortKey> KeysOf(ListSort sort, List<(string Name, string Value)> asked)
    {
        var falls = sort.Default is [['-', ..], ..];
        var keys = ImmutableArray.CreateBuilder<SortKey>();
        var directions = asked.Where(one => one.Name == sort.Direction).Select(one => one.Value).ToArray();
        foreach (var (index, key) in asked.Where(one => one.Name == sort.Key).Select(one => one.Value).Index())
            Add(key, index < directions.Length ? directions[index] : "");
        foreach (var pair in asked.Where(one => one.Name == sort.Both).SelectMany(one => one.Value.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)))
            Add(pair.Split(':')[0], pair.Contains(':', StringComparison.Ordinal) ? pair[(pair.IndexOf(':', StringComparison.Ordinal) + 1)..] : "");
        foreach (var key in sort.Default) Add(key.TrimStart('-'), key.StartsWith('-') ? "desc" : "asc");
        return keys.DrainToImmutable();

        void Add(string key, string direction)
        {
            var field = sort.Fields.TryGetValue(key, out var known) ? known.Segments : [key];
            if (keys.All(other => !other.Field.SequenceEqual(field))) keys.Add(new SortKey(field, direction.Length == 0 ? falls : direction.StartsWith("desc", StringComparison.OrdinalIgnoreCase)));
        }
    }

    private static string Decode(string text)
    {
        var bytes = Encoding.UTF8.GetBytes(text);
        return Encoding.UTF8.GetString(PercentEncoding.Decode(bytes, new byte[bytes.Length], plusIsSpace: true));
    }

    private static string Encode(string text)
    {
        var output = new ArrayBufferWriter<byte>(text.Length + 16);
        PercentEncoding.Write(text, output, inQuery: true);
        return Encoding.ASCII.GetString(output.WrittenSpan);
    }
}
