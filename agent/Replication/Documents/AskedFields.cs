using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Replication.Documents;

/// <summary>Tells the changes that a PUT or PATCH has asked for from those that the service has made by itself.</summary>
/// <param name="form">The request.</param>
/// <param name="before">The replica before it.</param>
/// <param name="recorded">The value that a user has set at a path, as this site knows it; null for none.</param>
internal sealed class AskedFields(RequestForm form, FieldSet before, Func<string, Field?> recorded)
{
    private readonly DocumentShape _shape = form.Shape;

    /// <summary>Whether the request has asked for the new value of a field that has changed.</summary>
    public bool Has(Field field)
    {
        if (_shape.IsTimestamp(field)) return form.Sent?.Fields.Shows(field) == true;
        if (_shape.Traits.EchoesWrites) return IsEchoed(field);
        if (form.Sent?.Fields[field.Path] is { } sent) return FollowsFrom(sent, field);
        if (StepsFor(field) is { } steps) return steps.Any(step => Touches(step, TopOf(field)));
        if (form.Sent is null || FieldPointer.IsPart(field.Path)) return !_shape.LooksSiteOwn(field) || IsInForm(field);
        return FollowsFromOmission(form.Sent.Fields, field);
    }

    // Any change is the request's, but that of a field which a site may choose counts only where the request names it.
    private bool IsEchoed(Field field)
    {
        if (form.Sent?.Fields[field.Path] is not null || !_shape.LooksSiteOwn(field)) return true;
        if (field.Content is null && recorded(field.Path) is not null) return true;

        var name = FieldPointer.LastName(field.Path);
        return StepsFor(field)?.Any(step => step.ToJsonString().Contains(name, StringComparison.Ordinal)) ?? IsInForm(field);
    }

    // A service may normalize a new value. A value that the body only repeats, or a version, has changed for another reason.
    private bool FollowsFrom(Field sent, Field field) =>
        Field.AreSame(sent.Content, field.Content)
        || (!Field.AreSame(sent.Content, before[field.Path]?.Content) && !DocumentShape.IsVersion(field));

    private bool FollowsFromOmission(FieldSet sent, Field field)
    {
        // Some services clear what a PATCH leaves out.
        var (isUnset, wasSetByUser) = (Field.IsUnset(field.Content), recorded(field.Path) is { IsDerived: false });
        if (wasSetByUser && (isUnset || field.Content is "\"\"")) return true;

        // What a body leaves out is removed, or gets its default.
        var isReplaced = form.Request.Method == "PUT" || sent.Has(TopOf(field));
        return isReplaced && (isUnset || field.Kind == FieldKind.Order || (wasSetByUser && !_shape.LooksSiteOwn(field)));
    }

    // Null unless the body is a JSON Patch. No step names a part.
    private IEnumerable<JsonObject>? StepsFor(Field field) => form.Body is JsonArray steps && !FieldPointer.IsPart(field.Path)
        ? steps.OfType<JsonObject>().Where(static step => JsonTree.TextOf(step["op"]) != "test")
        : null;

    private static bool Touches(JsonObject step, string path) =>
        FieldPointer.IsWithin(JsonTree.TextOf(step["path"]), path) || FieldPointer.IsWithin(JsonTree.TextOf(step["from"]), path);

    private bool IsInForm(Field field) => form.Form?.Values.ContainsKey(TopOf(field)[1..]) == true;

    private static string TopOf(Field field) => "/" + FieldPointer.Segments(field.Path)[0];
}
