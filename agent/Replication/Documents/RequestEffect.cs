using Cheops.Agent.Translation.Documents;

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
        var values = WriteOnlyValues.Of(form, FieldSet.None, created.Fields, isDeferred: false);
        var unread = new HashSet<string>(values.Select(static value => value.Path), StringComparer.Ordinal);
        foreach (var field in created.Fields.All.Where(field => !unread.Contains(field.Path)))
        {
            var isAsked = sent?[field.Path] is not null && (!shape.IsTimestamp(field) || sent.Shows(field));
            if (!isAsked && shape.LooksSiteOwn(field)) continue;

            values.Add(form.Marked(isAsked || sent is null || shape.Traits.EchoesWrites ? field : field.Marked(FieldMarks.Quiet)));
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
        if (form.Request.Instruction is not null)
            return before is null || after is null ? new([], [], IsAction: true) : new ObservedChange(form, before, after).AsInstruction();
        return OfRequest(form, before, after, recorded, isDeferred);
    }

    private static RequestEffect? OfRequest(
        RequestForm form, Document? before, Document? after, Func<string, Field?> recorded, bool isDeferred)
    {
        var isSetter = form.Rule is { Sets.Length: > 0 } || form.ReplacesByPost;
        if (!isSetter && form is { Rule: { Method: "PUT", Action.Length: > 0 }, Body: null }) return new([form.AsOpaque()], []);
        if (before is null || after is null) return isSetter ? new([form.AsOpaque()], []) : Unseen(form);

        var change = new ObservedChange(form, before, after);
        if (isSetter) return new([form.AsOpaque()], change.Touched());
        if (form.Form is { HasFile: true }) return change.AsAction();
        return form.EditsItem ? change.AsEdit(recorded, isDeferred) : change.AsRequestBelowItem();
    }

    /// <summary>The effect of a request of which no read shows anything. A PUT or a DELETE sets what its path names.</summary>
    public static RequestEffect Unseen(RequestForm form) =>
        form.Request.Method is "PUT" or "DELETE" ? new([form.AsOpaque()], []) : new([], [], IsAction: true);
}
