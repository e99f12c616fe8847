using System.Globalization;
using System.Text.Json;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Translation.Documents;

/// <summary>Says whose a field is: the user's, or its site's as an id, a time, a link, a counter, a revision or a controller's.</summary>
internal static class FieldOwnership
{
    private const double EpochTimeMin = 1e9;

    private static readonly string[] EventEndings = ["ed", "ed_at", "edAt", "ed_on", "edOn"];
    private static readonly string[] LinkEndings = ["url", "uri", "href", "self", "link"];
    private static readonly string[] CounterEndings = ["_count", "_counter", "Count"];
    private static readonly string[] RevisionEndings = ["rev", "revision", "version", "etag", "generation"];
    private static readonly string[] ExpectedEndings = ["rev", "revision", "version", "etag"];

    /// <param name="kind">The kind of resource. Nothing is guessed where its profile names all fields of a site.</param>
    /// <param name="path">The field's <see cref="FieldPointer"/>.</param>
    /// <param name="value">Its value.</param>
    /// <param name="isOfController">Whether a site's controllers have written a path; null where the caller has no replica.</param>
    public static FieldOwner Of(ResourceProfile kind, string path, FieldContent value, Predicate<string>? isOfController = null)
    {
        var stated = Stated(kind, path, isOfController);
        return kind.Traits.NamesAllSiteFields ? stated : stated | Of(FieldPointer.LastName(path), value);
    }

    /// <summary>The guesses alone, for a member of any object.</summary>
    public static FieldOwner Of(string name, FieldContent value) =>
        AsId(name, value) | AsTime(name, value) | AsLink(name, value) | AsCounter(name, value) | AsRevision(name, value);

    /// <summary>The signs of <see cref="FieldOwner.Stated"/> alone.</summary>
    public static FieldOwner Stated(ResourceProfile kind, string path, Predicate<string>? isOfController = null) =>
        If(FieldOwner.Timestamp, FieldPointer.IsAmong(path, kind.Rules.Fields.Timestamps))
        | If(FieldOwner.Choosable, FieldPointer.IsAmong(path, kind.Choosable))
        | If(FieldOwner.Controller, isOfController?.Invoke(path) == true);

    /// <summary>Whether a field has any of some signs.</summary>
    public static bool IsAny(this FieldOwner owner, FieldOwner signs) => (owner & signs) != FieldOwner.User;

    private static FieldOwner AsId(string name, FieldContent value)
    {
        var isNamed = name is "id" or "_id" or "uuid";
        return If(FieldOwner.PlainId, name == "id")
            | If(FieldOwner.AssignedId, name is "id" or "uuid")
            | If(FieldOwner.RunningNumber, name is "number" or "index" or "iid" or "pk")
            | If(FieldOwner.IdName, isNamed)
            | If(FieldOwner.GeneratedId, isNamed && IdShape.Of(value.Text) != IdKind.Name)
            | If(FieldOwner.UniqueId, value.Kind == JsonValueKind.String && IdShape.IsUnique(value.Text));
    }

    private static FieldOwner AsTime(string name, FieldContent value)
    {
        if (value.Kind == JsonValueKind.Number)
        {
            var isSmall = double.TryParse(value.Text, CultureInfo.InvariantCulture, out var number) && number < EpochTimeMin;
            return If(FieldOwner.EpochTime, !isSmall);
        }

        if (value.Text is not [var first, _, _, _, '-', _, _, '-', _, _, 'T' or ' ', _, _, ':', ..]) return FieldOwner.User;

        // A past participle names what has happened at that site.
        var isEvent = name.StartsWith("last", StringComparison.Ordinal) || EndsInAny(name, EventEndings, StringComparison.Ordinal);
        return FieldOwner.TimeShape | If(FieldOwner.TimeText, char.IsAsciiDigit(first)) | If(FieldOwner.EventTime, isEvent);
    }

    private static FieldOwner AsLink(string name, FieldContent value)
    {
        var isNamed = EndsInAny(name, LinkEndings, StringComparison.OrdinalIgnoreCase);
        var text = value.Text.AsSpan();
        return If(FieldOwner.LinkName, isNamed || name.EndsWith("links", StringComparison.OrdinalIgnoreCase))
            | If(FieldOwner.LinkText, isNamed && value.Kind == JsonValueKind.String)
            | If(FieldOwner.LinkList, name is "links" or "_links" && value.Kind is JsonValueKind.Object or JsonValueKind.Array)
            | If(FieldOwner.LinkUrl, text.StartsWith("http://") || text.StartsWith("https://"));
    }

    private static FieldOwner AsCounter(string name, FieldContent value) =>
        If(FieldOwner.Counter, value.Kind == JsonValueKind.Number && EndsInAny(name, CounterEndings, StringComparison.Ordinal));

    private static FieldOwner AsRevision(string name, FieldContent value)
    {
        var isCount = value.Kind == JsonValueKind.Number
            && name.AsSpan().TrimStart('_') is "version" or "revision" or "rev" or "generation";
        var isScalar = value.Kind is JsonValueKind.String or JsonValueKind.Number or JsonValueKind.True or JsonValueKind.False;
        return If(FieldOwner.RevisionName, EndsInAny(name, RevisionEndings, StringComparison.OrdinalIgnoreCase))
            | If(FieldOwner.RevisionNumber, isCount)
            | If(FieldOwner.RevisionTag, isScalar && name is "_rev" or "_etag" or "etag")
            | If(FieldOwner.DocumentRevision, name == "_rev")
            | If(FieldOwner.ExpectedRevision, NamesExpectedRevision(name));
    }

    private static bool NamesExpectedRevision(string name) =>
        !name.StartsWith("api", StringComparison.OrdinalIgnoreCase) && !name.EndsWith("prev", StringComparison.OrdinalIgnoreCase)
        && EndsInAny(name, ExpectedEndings, StringComparison.OrdinalIgnoreCase);

    private static FieldOwner If(FieldOwner sign, bool isShown) => isShown ? sign : FieldOwner.User;

    private static bool EndsInAny(string name, string[] endings, StringComparison comparison)
    {
        foreach (var ending in endings)
        {
            if (name.EndsWith(ending, comparison)) return true;
        }

        return false;
    }
}
