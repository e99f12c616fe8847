using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Cheops.Agent.Identity;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Replication.Baselines;

/// <summary>The fields of a replica that a request names, found by holding its body against what the service shows.</summary>
/// <remarks>
/// A service may put the body into a wrapper, or take it out of one. One place holds for all fields: where most are shown.
/// </remarks>
internal sealed class WrittenFields
{
    /// <summary>Most values of a body by which its place in the replica is searched.</summary>
    private const int ProbesMax = 32;

    private readonly Dictionary<string, string> _written = new(StringComparer.Ordinal);
    private readonly HashSet<uint> _cleared = [];
    private readonly ReplicaFields _after;

    /// <param name="sent">The values of the body. One whose content is null names all that is at or below its path.</param>
    /// <param name="body">The body's bytes; empty when it is not in memory.</param>
    /// <param name="after">The replica after the request.</param>
    public WrittenFields(IReadOnlyCollection<Field>? sent, ReadOnlyMemory<byte> body, ReplicaFields after)
    {
        (_after, AreKnown) = (after, sent is not null);
        List<Field> values =
            [.. (sent ?? []).Where(static field => field.Content is not null && !LooseValues.IsLoose(field.Path)).Take(ProbesMax)];
        var (inner, outer, shown) = PlaceOf(values);
        var loose = new List<string>();
        foreach (var field in sent ?? [])
        {
            if (!FieldPointer.IsBelow(field.Path, inner)) continue;
            var path = outer + field.Path[inner.Length..];
            if (LooseValues.IsLoose(path)) loose.Add(path);
            else if (field.Content is { } content) _written[path] = content;
            else _cleared.Add(FieldNames.Of(path));
        }

        if (loose.Count > 0) NameLoose(loose);
        var isWrapped = outer.Length > 0 && values.Count(field => after[field.Path] is not null) < shown;
        HasOtherForm = (shown == 0 && NameHolders(body)) || isWrapped;
        HasWriteOnly = _written.Any(one => CredentialNames.Has(FieldPointer.LastName(one.Key)) && one.Value is ['"', not '"', ..]
            && !IsAsWritten(one.Key));
    }

    /// <summary>Whether the body is of a format whose fields can be told.</summary>
    public bool AreKnown { get; }

    /// <summary>Whether the service shows the body in another form than it was written.</summary>
    public bool HasOtherForm { get; }

    /// <summary>Whether the body has a credential that the replica does not show.</summary>
    public bool HasWriteOnly { get; }

    /// <summary>The paths at which the request has put values.</summary>
    public IEnumerable<string> Paths => _written.Keys;

    /// <summary>The content of the one field of a replica that is no JSON object.</summary>
    public static string ContentOf(ReadOnlySpan<byte> bytes) =>
        Field.Quote(Convert.ToBase64String(SHA256.HashData(JsonTree.TryParse(bytes) is { } json ? JsonTree.BytesOf(json) : bytes)));

    /// <summary>Adds the fields that a request sets by their own path, as <c>PUT /items/tea/price</c> does with a bare value.</summary>
    /// <param name="below">The request's path below its item; empty for none.</param>
    public void NameByPath(string below)
    {
        if (below.Length < 2 || _written.Keys.Any(path => _after[path] is not null)) return;

        // A service may show the item in a wrapper.
        var named = _after.All.Where(leaf => FieldPointer.IsWithin(leaf.Path, below)).ToList();
        if (named.Count == 0) named = [.. _after.All.Where(leaf => leaf.Path[Math.Max(0, leaf.Path.IndexOf('/', 1))..] == below)];
        foreach (var leaf in named.Where(static leaf => leaf.LooksWritten)) _written[leaf.Path] = leaf.Shown;
    }

    public bool Names(string path) =>
        _written.ContainsKey(path) || (_cleared.Count > 0 && FieldNames.Covering(path, _cleared.Contains) is not null);

    /// <summary>Whether the replica has just what the request has put at a path, or lacks what it has cleared.</summary>
    public bool IsAsWritten(string path) => _written.TryGetValue(path, out var content)
        ? _after[path] is { } leaf && Shows(leaf, content)
        : _after[path] is null && Names(path);

    // A form has no types, and a service may write a time in another way.
    private static bool Shows(Leaf leaf, string content) =>
        Field.AreSame(leaf.Shown, content) || leaf.Content == content || $"\"{leaf.Shown}\"" == content
        || (leaf.LooksOwn && TimeIn(content) is { } time && time == TimeIn(leaf.Shown));

    private static DateTimeOffset? TimeIn(string content) =>
        content is ['"', _, _, _, _, '-', ..] && DateTimeOffset.TryParse(
            JsonTree.TextOf(Field.Parse(content)), CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
            ? time
            : null;

    // The body's own wrapper that the replica lacks, the replica's wrapper that the body lacks, and how many values are shown there.
    private (string Inner, string Outer, int Shown) PlaceOf(List<Field> values)
    {
        var best = Rate("", "");
        if (best.Shown == values.Count || _after.All.Count == 0) return ("", "", best.Shown);
        var outers = from leaf in _after.All
                     from field in values
                     where leaf.Path.Length > field.Path.Length && leaf.Path.EndsWith(field.Path, StringComparison.Ordinal)
                     select leaf.Path[..^field.Path.Length];
        var places = outers.Where(static outer => !FieldPointer.IsInElement(outer)).Distinct().OrderBy(static outer => outer.Length)
            .Take(ProbesMax).Select(outer => Rate("", outer));
        var top = "/" + FieldPointer.Segments(values[0].Path)[0];
        if (values.TrueForAll(field => FieldPointer.IsBelow(field.Path, top))) places = places.Prepend(Rate(top, ""));
        foreach (var place in places)
        {
            if (place.Shown + place.Present > best.Shown + best.Present) best = place;
        }

        return (best.Inner, best.Outer, best.Shown);

        (string Inner, string Outer, int Shown, int Present) Rate(string inner, string outer)
        {
            var (shown, present) = (0, 0);
            foreach (var field in values)
            {
                if (_after[outer + field.Path[inner.Length..]] is not { } leaf) continue;
                (shown, present) = (shown + (Shows(leaf, field.Content!) ? 1 : 0), present + 1);
            }

            return (inner, outer, shown, present);
        }
    }

    // Where a whole is shown as written, or its elements are found by their keys, their own fields say more.
    private void NameLoose(IEnumerable<string> paths)
    {
        HashSet<string>? keyed = null;
        foreach (var whole in paths.Where(path => _after[path] is not null).GroupBy(LooseValues.WholeOf))
        {
            keyed ??= [.. _written.Keys.Where(path => _after[path] is not null).SelectMany(FieldPointer.ListsAbove)];
            if (keyed.Contains(whole.Key) || (_after[whole.Key] is not null && IsAsWritten(whole.Key))) continue;
            foreach (var path in whole) _written[path] = _after[path]!.Content;
        }
    }

    // A store of values may show the whole body in one member, as text or in Base64. Returns whether it does.
    private bool NameHolders(ReadOnlyMemory<byte> body)
    {
        if (body.IsEmpty) return false;
        if (_after[FieldPointer.Opaque("")] is { } whole)
        {
            var content = ContentOf(body.Span);
            if (whole.Content == content || !(whole.LooksOwn || AreKnown)) _written[whole.Path] = content;
            else if (whole.LooksOwn) NameLoose(LooseValues.In(body.Span).Select(static leaf => leaf.Path));
            return false;
        }

        if (!_after.All.Any(leaf => 3L * leaf.Shown.Length >= body.Length)) return false;
        string[] forms = [Convert.ToBase64String(body.Span), Encoding.UTF8.GetString(body.Span)];
        var holders = _after.All.Where(leaf => leaf.Shown is ['"', ..] && leaf.Shown.Length >= forms[1].Length
            && forms.Contains(JsonTree.TextOf(Field.Parse(leaf.Shown)))).ToList();
        foreach (var holder in holders) _written[holder.Path] = holder.Shown;
        return holders.Count > 0;
    }
}
