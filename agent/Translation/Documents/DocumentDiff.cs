using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Translation.Documents;

/// <summary>Finds the differences between two documents: in the order of the later one, and in each object the removals last.</summary>
/// <remarks>Results are lazy, so neither document may change while they are read.</remarks>
internal sealed record DocumentDiff
{
    /// <summary>Finds all that a patch must say. A list is one value.</summary>
    public static DocumentDiff Exact { get; } = new();

    /// <summary>
    /// Compares what services show. A null equals an absent member, an empty list and an empty object. Lists of one length are compared
    /// element by element, and numbers as they are written.
    /// </summary>
    public static DocumentDiff Lenient { get; } = new() { IsLenient = true };

    /// <summary>
    /// Compares two sites' reads as <see cref="Lenient"/> does. But an empty selector matches all, and an absent one does not.
    /// </summary>
    public static DocumentDiff OfReads { get; } = Lenient with { HasSelectors = true };

    /// <summary>Compares as <see cref="Lenient"/> does. But an empty object or list differs from none.</summary>
    public static DocumentDiff WithEmpties { get; } = Lenient with { SeesEmpties = true };

    /// <summary>The fields that are no difference, as the edit that would remove them; null for none.</summary>
    public BodyChanges? Ignored { get; init; }

    /// <summary>Whether a member that only the earlier document has is no difference.</summary>
    public bool IgnoresRemovals { get; init; }

    private bool IsLenient { get; init; }

    private bool HasSelectors { get; init; }

    private bool SeesEmpties { get; init; }

    /// <summary>The innermost places at which two documents differ.</summary>
    public IEnumerable<Difference> Between(JsonNode? before, JsonNode? after) => Walk(new(before, after), Ignored?.Root);

    /// <summary>The members of two objects that differ anywhere, each as a whole.</summary>
    public IEnumerable<Difference> ByMember(JsonObject before, JsonObject after) => ByMember(new(before, after));

    /// <summary>The same for the two objects at one place. Any other value counts as an object without members.</summary>
    public IEnumerable<Difference> ByMember(Difference objects) => MembersOf(objects).Where(member => Walk(member, null).Any());

    /// <summary>Pairs the entries of two maps by their names, in the order in which differences are found.</summary>
    public static IEnumerable<(string Name, T? Before, T? After, DifferenceKind Kind)> Pair<T>(
        IDictionary<string, T> before, IDictionary<string, T> after)
        where T : class?
    {
        foreach (var (name, value) in after)
        {
            var kind = before.TryGetValue(name, out var old) ? DifferenceKind.Replaced : DifferenceKind.Added;
            yield return (name, old, value, kind);
        }

        foreach (var (name, old) in before)
        {
            if (!after.ContainsKey(name)) yield return (name, old, null, DifferenceKind.Removed);
        }
    }

    private IEnumerable<Difference> Walk(Difference place, FieldNode<FieldEdit>? ignored)
    {
        if (IsIgnored(place, ignored?.Data)) return [];
        if (AreObjects(place))
            return MembersOf(place).SelectMany(member => Walk(member, ignored?.Find(Encoding.UTF8.GetBytes(member.Name))));
        if (IsLenient && place is { Before: JsonArray before, After: JsonArray after } && before.Count == after.Count)
            return ElementsOf(place, before, after).SelectMany(element => Walk(element, ignored?.Each));
        return AreEqual(place) ? [] : [place];
    }

    private static IEnumerable<Difference> MembersOf(Difference objects) =>
        from member in Pair<JsonNode?>(objects.Before as JsonObject ?? [], objects.After as JsonObject ?? [])
        select new Difference(member.Before, member.After, member.Kind) { Holder = objects, Name = member.Name };

    private static IEnumerable<Difference> ElementsOf(Difference lists, JsonArray before, JsonArray after) =>
        from index in Enumerable.Range(0, after.Count)
        select new Difference(before[index], after[index]) { Holder = lists, Name = index.ToString(CultureInfo.InvariantCulture) };

    private bool IsIgnored(Difference place, FieldEdit? edit) =>
        (IgnoresRemovals && place.Kind == DifferenceKind.Removed)
        || (edit is { IsRemoved: true } && !IsKept(edit, place.Before) && !IsKept(edit, place.After));

    private static bool IsKept(FieldEdit edit, JsonNode? value) =>
        edit.Kept is { } kept && value?.GetValueKind() == JsonValueKind.String && JsonTree.TextOf(value) == Encoding.UTF8.GetString(kept);

    private bool AreObjects(Difference place) => (place.Before, place.After) switch
    {
        (JsonObject, JsonObject) => true,
        (JsonObject { Count: 0 }, null) or (null, JsonObject { Count: 0 })
            when SeesEmpties || (HasSelectors && IsSelector(place.Name)) => false,
        (JsonObject, null) or (null, JsonObject) => IsLenient,
        _ => false,
    };

    private bool AreEqual(Difference place)
    {
        var (before, after) = (place.Before, place.After);
        if (!IsLenient) return place.Kind == DifferenceKind.Replaced && JsonNode.DeepEquals(before, after);
        if (SeesEmpties && (before is null || after is null)) return before is null && after is null;
        if (IsNothing(before) || IsNothing(after)) return IsNothing(before) && IsNothing(after);
        return before!.GetValueKind() == JsonValueKind.Number
            ? before.ToJsonString() == after!.ToJsonString()
            : JsonNode.DeepEquals(before, after);
    }

    /// <summary>Whether a name or a path is that of a selector.</summary>
    public static bool IsSelector(string name) => name.EndsWith("selector", StringComparison.OrdinalIgnoreCase);

    /// <summary>Whether a value is absent, null or an empty list.</summary>
    public static bool IsNothing(JsonNode? value) => value is null or JsonArray { Count: 0 };
}
