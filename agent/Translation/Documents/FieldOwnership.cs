using System.Globalization;
using System.Text.Json;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;

namespace Cheops.Agent.Translation.Documents;

/// <summary>Says whose a field is: the user's, or its site's as an id, a time, a link, a counter, a revision or a controller's.</summary>
internal static class FieldOwnership
{
    private const double EpochTimeMin = 1e9;

    private const FieldOwner OfAnyName =
        FieldOwner.UniqueId | FieldOwner.EpochTime | FieldOwner.TimeShape | FieldOwner.TimeText | FieldOwner.LinkUrl;

    private const FieldOwner OfAnyValue = FieldOwner.PlainId | FieldOwner.AssignedId | FieldOwner.RunningNumber | FieldOwner.IdName
        | FieldOwner.LinkName | FieldOwner.RevisionName | FieldOwner.DocumentRevision | FieldOwner.ExpectedRevision;

    private static readonly string[] EventEndings = ["ed", "ed_at", "edAt", "ed_on", "edOn"];
    private static readonly string[] LinkEndings = ["url", "uri", "href", "self", "link"];
    private static readonly string[] CounterEndings = ["_count", "_counter", "Count"];
    private static readonly string[] RevisionEndings = ["rev", "revision", "version", "etag", "generation"];
    private static readonly string[] ExpectedEndings = ["rev", "revision", "version", "etag"];
    private static readonly Memo<FieldOwner> Names = new(SignsOf);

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
    public static FieldOwner Of(string name, FieldContent value) => Names.Of(name) & SignsOf(value);

    /// <summary>The signs of <see cref="FieldOwner.Stated"/> alone.</summary>
    public static FieldOwner Stated(ResourceProfile kind, string path, Predicate<string>? isOfController = null) =>
        If(FieldOwner.Timestamp, FieldPointer.IsAmong(path, kind.Rules.Fields.Timestamps))
        | If(FieldOwner.Choosable, FieldPointer.IsAmong(path, kind.Choosable))
        | If(FieldOwner.Controller, isOfController?.Invoke(path) == true);

    /// <summary>Whether a field has any of some signs.</summary>
    public static bool IsAny(this FieldOwner owner, FieldOwner signs) => (owner & signs) != FieldOwner.User;

    // The signs that a name allows.
    private static FieldOwner SignsOf(string name)
    {
        var isLink = EndsInAny(name, LinkEndings, StringComparison.OrdinalIgnoreCase);

        // A past participle names what has happened at that site.
        var isEvent = name.StartsWith("last", StringComparison.Ordinal) || EndsInAny(name, EventEndings, StringComparison.Ordinal);
        return OfAnyName | AsId(name) | AsRevision(name) | If(FieldOwner.EventTime, isEvent)
            | If(FieldOwner.LinkName, isLink || name.EndsWith("links", StringComparison.OrdinalIgnoreCase))
            | If(FieldOwner.LinkText, isLink)
            | If(FieldOwner.LinkList, name is "links" or "_links")
            | If(FieldOwner.Counter, EndsInAny(name, CounterEndings, StringComparison.Ordinal));
    }

    private static FieldOwner AsId(string name) =>
        If(FieldOwner.PlainId, name == "id")
        | If(FieldOwner.AssignedId, name is "id" or "uuid")
        | If(FieldOwner.RunningNumber, name is "number" or "index" or "iid" or "pk")
        | If(FieldOwner.IdName | FieldOwner.GeneratedId, name is "id" or "_id" or "uuid");

    private static FieldOwner AsRevision(string name) =>
        If(FieldOwner.RevisionName, EndsInAny(name, RevisionEndings, StringComparison.OrdinalIgnoreCase))
        | If(FieldOwner.RevisionNumber, name.AsSpan().TrimStart('_') is "version" or "revision" or "rev" or "generation")
        | If(FieldOwner.RevisionTag, name is "_rev" or "_etag" or "etag")
        | If(FieldOwner.DocumentRevision, name == "_rev")
        | If(FieldOwner.ExpectedRevision, NamesExpectedRevision(name));

    // The signs that a value allows.
    private static FieldOwner SignsOf(FieldContent value)
    {
        var isScalar = value.Kind is JsonValueKind.String or JsonValueKind.Number or JsonValueKind.True or JsonValueKind.False;
        var text = value.Text.AsSpan();
        return OfAnyValue | AsTime(value)
            | If(FieldOwner.GeneratedId, IdShape.Of(value.Text) != IdKind.Name)
            | If(FieldOwner.UniqueId, value.Kind == JsonValueKind.String && IdShape.IsUnique(value.Text))
            | If(FieldOwner.LinkText, value.Kind == JsonValueKind.String)
            | If(FieldOwner.LinkList, value.Kind is JsonValueKind.Object or JsonValueKind.Array)
            | If(FieldOwner.LinkUrl, text.StartsWith("http://") || text.StartsWith("https://"))
            | If(FieldOwner.Counter | FieldOwner.RevisionNumber, value.Kind == JsonValueKind.Number)
            | If(FieldOwner.RevisionTag, isScalar);
    }

    private static FieldOwner AsTime(FieldContent value)
    {
        if (value.Kind == JsonValueKind.Number)
        {
            var isSmall = double.TryParse(value.Text, CultureInfo.InvariantCulture, out var number) && number < EpochTimeMin;
            return If(FieldOwner.EpochTime, !isSmall);
        }

        return value.Text is [var first, _, _, _, '-', _, _, '-', _, _, 'T' or ' ', _, _, ':', ..]
            ? FieldOwner.TimeShape | FieldOwner.EventTime | If(FieldOwner.TimeText, char.IsAsciiDigit(first))
            : FieldOwner.User;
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
