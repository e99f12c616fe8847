using Cheops.Agent.Identity;
using Cheops.Agent.Translation.Documents;

namespace Cheops.Agent.Replication.Documents;

/// <summary>Finds the values in a request's body that the replica does not show, or shows only as a mask or a hash.</summary>
internal static class WriteOnlyValues
{
    /// <summary>With <paramref name="isDeferred"/>, the service has said that it makes the change later.</summary>
    public static List<Field> Of(RequestForm form, FieldSet before, FieldSet after, bool isDeferred)
    {
        if (form.Shape.Traits.EchoesWrites) return [];
        return
        [
            .. from sent in form.Sent?.Fields.All ?? FormValues(form, after)
               where AsksForChange(sent, before, isDeferred) && IsHidden(sent, after[sent.Path]?.Content, isDeferred)
               select sent.Marked(FieldMarks.WriteOnly),
        ];
    }

    // A form's values have no types, so they count only where no read shows them.
    private static IEnumerable<Field> FormValues(RequestForm form, FieldSet after) =>
        from field in form.Shape.Read(form.Form?.Values)?.Fields.All ?? []
        where !field.Path.Contains("csrf", StringComparison.OrdinalIgnoreCase)
        where !after.Has(field.Path) || CredentialNames.Has(field.Path)
        select field;

    // A read shows what a null has removed, unless the change is deferred. A null for an absent field can only clear a credential.
    private static bool AsksForChange(Field sent, FieldSet before, bool isDeferred)
    {
        if (sent.IsQuiet || Field.AreSame(sent.Content, before[sent.Path]?.Content)) return false;
        if (sent.Content != "null") return true;
        return before.Has(sent.Path) ? isDeferred : CredentialNames.Has(sent.Path);
    }

    private static bool IsHidden(Field sent, string? shown, bool isDeferred) =>
        !Field.AreSame(sent.Content, shown)
        && (isDeferred || shown is null or "null" || shown.AsSpan().Trim("\"*").IsEmpty || CredentialNames.Has(sent.Path));
}
