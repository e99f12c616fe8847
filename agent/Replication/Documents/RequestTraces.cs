using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Replication.Documents;

/// <summary>
/// Finds the changes of a replica that show that a request without a response was executed. Seconds lie between the two reads, in which a
/// sensor or a controller may have changed other fields.
/// </summary>
/// <param name="form">The request.</param>
/// <param name="before">The replica before it.</param>
/// <param name="recorded">The value that a user has set at a path, as this site knows it; null for none.</param>
/// <param name="touched">The fields that earlier actions have changed.</param>
internal sealed class RequestTraces(RequestForm form, Document before, Func<string, Field?> recorded, List<string> touched)
{
    private readonly ILookup<string, string> _namesOfValues =
        ValuesIn("", form.Body ?? form.Form?.Values).ToLookup(static one => one.Content, static one => one.Name);

    /// <returns>
    /// The changes that the request names, and those of users' fields that had not changed by themselves so far. The latter count only if
    /// they hold still.
    /// </returns>
    public (List<Field> Named, List<Field> Likely) In(Document after, RequestEffect effect)
    {
        var asked = effect.Values.Where(static value => !value.IsWriteOnly).Select(static value => value.Path).ToHashSet();
        var (paths, isOfController) = (asked.Union(effect.Touched).ToHashSet(), form.Shape.OfControllers(after));
        var changed = after.Fields.Since(before.Fields).FindAll(field => paths.Contains(field.Path));
        return (
            changed.FindAll(field => IsNamed(field, IsAsked(field))),
            changed.FindAll(field => !isOfController(field.Path) && WasSteady(field, IsAsked(field))));

        // All that has changed counts among the values of a request below the item.
        bool IsAsked(Field field) => form.EditsItem && asked.Contains(field.Path);
    }

    private bool IsNamed(Field field, bool isAsked) => FieldPointer.IsPart(field.Path)
        || (form.Sent is { } sent && form.EditsItem ? isAsked && sent.Fields.Shows(field) : HasSentValue(field));

    // An action may give a field a value from its body. Under another name, a number or a flag could be the same by chance.
    private bool HasSentValue(Field field) => field.Content is { } content && _namesOfValues[content].Any(name =>
        form.Request.Method != "POST" || content is ['"', not '"', ..] || name == FieldPointer.LastName(field.Path));

    private bool WasSteady(Field field, bool isAsked)
    {
        if (recorded(field.Path) is { Content: not null } known)
            return touched.Contains(field.Path) || (before.Shows(known) && (isAsked || IsOfUser(known)));
        if (before.Fields.Has(field.Path)) return false;

        var list = FieldPointer.Parent(field.Path);
        return isAsked || (field.Kind == FieldKind.Element
            && (IsOfUser(recorded(list + FieldPointer.Order)) || IsOfUser(recorded(list + FieldPointer.Empty))));
    }

    private static bool IsOfUser(Field? known) => known is { Content: not null } && (known.Marks & FieldMarks.Quiet) == 0;

    private static IEnumerable<(string Name, string Content)> ValuesIn(string name, JsonNode? body) => body switch
    {
        JsonObject members => members.SelectMany(static member => ValuesIn(member.Key, member.Value)),
        JsonArray list => list.SelectMany(element => ValuesIn(name, element)),
        _ => [(name, JsonTree.WrittenFormOf(body))],
    };
}
