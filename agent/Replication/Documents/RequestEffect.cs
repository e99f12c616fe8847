using System.Globalization;
using System.Text.Json.Nodes;
using Cheops.Agent.Identity;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Documents;

/// <summary>What an accepted request has done to a replica, in the terms of merging.</summary>
/// <param name="Values">The values that it has set.</param>
/// <param name="Touched">The other fields that it has changed. Sites compare them when they have run changes in different orders.</param>
/// <param name="IsAction">Whether no values say it, so that each site runs it once.</param>
internal sealed record RequestEffect(List<Field> Values, List<string> Touched, bool IsAction = false)
{
    /// <summary>Whether two reads prove it, so that it is found again after a crash.</summary>
    public bool IsVisible => Touched.Count > 0 || Values.Exists(static value => !value.IsOpaque && !value.IsWriteOnly);

    /// <summary>The values of a new resource. Those that the service has filled in are no conflict.</summary>
    public static List<Field> OfCreate(RequestForm form, Document? created)
    {
        if (created is null) return [form.AsOpaque()];

        var (shape, sent) = (form.Shape, form.Sent?.Fields);
        var values = WriteOnly(form, FieldSet.None, created.Fields, isDeferred: false);
        var unread = new HashSet<string>(values.Select(static value => value.Path), StringComparer.Ordinal);
        foreach (var field in created.Fields.All.Where(field => !unread.Contains(field.Path)))
        {
            var isAsked = sent?[field.Path] is not null && (!shape.IsTimestamp(field) || sent.Shows(field));
            if (!isAsked && shape.LooksSiteOwn(field)) continue;

            values.Add(Marked(form, isAsked || sent is null || shape.Traits.EchoesWrites ? field : field.Marked(FieldMarks.Quiet)));
        }

        return values;
    }

    /// <summary>The effect of a request on an existing replica; null when it has changed nothing.</summary>
    /// <param name="form">The request.</param>
    /// <param name="before">The replica before it; null when that cannot be read as a document.</param>
    /// <param name="after">The same after it.</param>
    /// <param name="recorded">The value that a user has set at a path, as this site knows it; null for none.</param>
    /// <param name="isDeferred">Whether the service has said that it makes the change later.</param>
    public static RequestEffect? Of(RequestForm form, Document? before, Document? after, Func<string, Field?> recorded, bool isDeferred)
    {
        var (shape, method) = (form.Shape, form.Request.Method);
        var isSetter = form.Rule is { Sets.Length: > 0 } || form.ReplacesByPost;
        if (!isSetter && form is { Rule: { Method: "PUT", Action.Length: > 0 }, Body: null }) return new([form.AsOpaque()], []);
        if (before is null || after is null) return isSetter ? new([form.AsOpaque()], []) : Unseen(form);

        var changed = after.Fields.Since(before.Fields);
        var ofUser = changed.FindAll(field => !shape.LooksSiteOwn(field));
        var action = new RequestEffect([], ofUser.FindAll(field => !Marked(form, field).IsQuiet).ConvertAll(field => field.Path), true);
        if (isSetter) return new([form.AsOpaque()], action.Touched);
        if (form.Form is { HasFile: true }) return action;
        if (!form.EditsItem)
        {
            if (ofUser.Exists(static field => FieldPointer.IsPart(field.Path))) return new(ofUser, []);
            if (method is not ("PUT" or "PATCH" or "DELETE")) return action;
            if (ofUser.Count == 0) return shape.Traits.EchoesWrites ? null : Unseen(form);

            // No difference says whether such a request sets a whole list or one element. Its path does.
            return !ofUser.Exists(field => IsList(field) || IsList(before.Fields[field.Path]))
                ? new(ofUser.ConvertAll(field => Marked(form, field)), [])
                : Unseen(form) with { Touched = action.Touched };
        }

        var unread = WriteOnly(form, before.Fields, after.Fields, isDeferred);
        var values = changed.FindAll(field =>
            IsAsked(form, field, before.Fields, recorded) && !unread.Exists(one => FieldPointer.IsWithin(field.Path, one.Path)));

        // A controller may have written between the two reads.
        if (shape.Traits.RecordsWriters && values.Count > 0 && shape.OfControllers(after) is var isOfController)
            values.RemoveAll(value => isOfController(value.Path) && form.Sent?.Fields.Shows(value) != true);
        if (method == "PUT") unread.RemoveAll(value => Field.AreSame(recorded(value.Path)?.Content, value.Content));

        // A body that names no field and changes one is an instruction, such as {"add": 1}.
        var instructs = unread.Exists(value => !CredentialNames.Has(value.Path) && !after.Fields.Has(value.Path));
        if (form.Request.RetrySafety != RetrySafety.Idempotent && !shape.Traits.EchoesWrites
            && ((instructs && values.Count == 0 && ofUser.Count > 0) || values.Exists(value => IsSum(form, value, before.Fields))))
        {
            return action;
        }

        if (values.Count + unread.Count > 0)
            return new([.. values.Select(value => Marked(form, value)), .. unread], instructs ? action.Touched : []);
        if (shape.Traits.EchoesWrites) return JsonNode.DeepEquals(before.Json, after.Json) ? null : new([], []);
        if (form is { Body: null, Form: null, Request.BodySize: > 0 }) return method == "PUT" ? new([], []) : action;

        // What was asked for and is not seen may still happen, so sites with the same state get the request.
        var unseen = form.Sent?.Fields.All.Where(field => after.Fields.Has(field.Path) && !after.Fields.Shows(field)) ?? [];
        return unseen.All(shape.LooksSiteOwn) ? null : new([], []);
    }

    private static RequestEffect Unseen(RequestForm form) =>
        form.Request.Method is "PUT" or "DELETE" ? new([form.AsOpaque()], []) : new([], [], IsAction: true);

    private static bool IsList(Field? field) =>
        field is { Kind: FieldKind.Leaf, Content: ['[', ..] } or { Kind: FieldKind.Element or FieldKind.Order };

    private static bool IsAsked(RequestForm form, Field field, FieldSet before, Func<string, Field?> recorded)
    {
        var (shape, path) = (form.Shape, field.Path);
        if (shape.IsTimestamp(field)) return form.Sent?.Fields.Shows(field) == true;

        if (form.Sent?.Fields[path] is { } asked)
        {
            return Field.AreSame(asked.Content, field.Content) || shape.Traits.EchoesWrites
                || (!Field.AreSame(asked.Content, before[path]?.Content) && !DocumentShape.IsVersion(FieldPointer.LastName(path)));
        }

        if (shape.Traits.EchoesWrites && field.Content is null && recorded(path) is not null) return true;

        var top = "/" + FieldPointer.Segments(path)[0];
        if (form.Body is JsonArray steps && (!shape.Traits.EchoesWrites || shape.LooksSiteOwn(field)) && !FieldPointer.IsPart(path))
        {
            return steps.OfType<JsonObject>().Any(step => JsonTree.TextOf(step["op"]) != "test" && (shape.Traits.EchoesWrites
                ? step.ToJsonString().Contains(FieldPointer.LastName(path), StringComparison.Ordinal)
                : FieldPointer.IsWithin(JsonTree.TextOf(step["path"]), top)
                    || FieldPointer.IsWithin(JsonTree.TextOf(step["from"]), top)));
        }

        if (form.Sent is null || shape.Traits.EchoesWrites || FieldPointer.IsPart(path))
            return !shape.LooksSiteOwn(field) || form.Form?.Values.ContainsKey(top[1..]) == true;

        // Some services clear what a PATCH leaves out.
        if ((field.Content is "\"\"" || Field.IsUnset(field.Content)) && recorded(path) is { IsDerived: false }) return true;

        // What a body leaves out is removed, or gets its default.
        return (form.Request.Method == "PUT" || form.Sent.Fields.Has(top))
            && (Field.IsUnset(field.Content) || field.Kind == FieldKind.Order
                || (recorded(path) is { IsDerived: false } && !shape.LooksSiteOwn(field)));
    }

    // The values in a body that the replica does not show, or shows only as a mask or a hash.
    private static List<Field> WriteOnly(RequestForm form, FieldSet before, FieldSet after, bool isDeferred)
    {
        var values = new List<Field>();
        var named = form.Sent?.Fields.All ?? form.Shape.Read(form.Form?.Values)?.Fields.All.Where(field =>
            !field.Path.Contains("csrf", StringComparison.OrdinalIgnoreCase)
                && (!after.Has(field.Path) || CredentialNames.Has(field.Path)));
        foreach (var sent in form.Shape.Traits.EchoesWrites ? [] : named ?? [])
        {
            var shown = after[sent.Path]?.Content;
            if (sent.IsQuiet || Field.AreSame(sent.Content, shown) || Field.AreSame(sent.Content, before[sent.Path]?.Content)) continue;
            if (sent.Content == "null" && before.Has(sent.Path) && !isDeferred) continue;
            if (sent.Content == "null" && !before.Has(sent.Path) && !CredentialNames.Has(sent.Path)) continue;

            if (isDeferred || shown is null or "null" || shown.AsSpan().Trim("\"*").IsEmpty || CredentialNames.Has(sent.Path))
                values.Add(sent.Marked(FieldMarks.WriteOnly));
        }

        return values;
    }

    // The service has added the number in the body to the one that it had.
    private static bool IsSum(RequestForm form, Field value, FieldSet before) =>
        NumberOf(form.Sent?.Fields[value.Path]) is { } sent && NumberOf(before[value.Path]) is { } old and not 0
        && NumberOf(value) == old + sent;

    private static long? NumberOf(Field? field) =>
        long.TryParse(field?.Content, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static Field Marked(RequestForm form, Field field) => field.Marked(
        (FieldPointer.IsAmong(field.Path, form.Shape.Kind.Bookkeeping) || form.Shape.IsTimestamp(field) ? FieldMarks.Quiet : default)
        | (field.Content is not null && form.Sent?.Fields.Has(field.Path) == false ? FieldMarks.Derived : FieldMarks.None));
}
