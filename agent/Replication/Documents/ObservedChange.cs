using System.Globalization;
using System.Text.Json.Nodes;
using Cheops.Agent.Identity;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Documents;

/// <summary>Interprets the difference between the reads before and after a request as its <see cref="RequestEffect"/>.</summary>
internal sealed class ObservedChange
{
    private readonly RequestForm _form;
    private readonly Document _before;
    private readonly Document _after;
    private readonly List<Field> _changed;
    private readonly List<Field> _ofUser;

    public ObservedChange(RequestForm form, Document before, Document after)
    {
        (_form, _before, _after) = (form, before, after);
        _changed = after.Fields.Since(before.Fields);
        _ofUser = _changed.FindAll(field => !form.Shape.LooksSiteOwn(field));
    }

    private bool EchoesWrites => _form.Shape.Traits.EchoesWrites;

    /// <inheritdoc cref="RequestEffect.Touched"/>
    public List<string> Touched() =>
        [.. _ofUser.Concat(ClearedMembers()).Where(field => !_form.Marked(field).IsQuiet).Select(static field => field.Path)];

    public RequestEffect AsAction() => new([], Touched(), IsAction: true);

    /// <summary>
    /// The effect of a <see cref="Model.DecodedOperation.Instruction"/>. Orders set elements, and all else runs once at each site.
    /// </summary>
    /// <remarks>As a value, the element that an edit has left would replace what other sites have added to it meanwhile.</remarks>
    public RequestEffect? AsInstruction() =>
        _form.Shape.Kind.Orders is not { } orders || _form.Request.Instruction != orders.List || orders.HasEdit(_form.Body) ? AsAction()
        : _ofUser.FindAll(static field => FieldPointer.IsPart(field.Path)) is [_, ..] elements ? new(elements, [])
        : null;

    /// <summary>The effect of any request but a PUT or PATCH of the item itself; null when it has changed nothing.</summary>
    public RequestEffect? AsRequestBelowItem()
    {
        if (_ofUser.Exists(static field => FieldPointer.IsPart(field.Path))) return new(_ofUser, []);
        if (_form.Request.Method is not ("PUT" or "PATCH" or "DELETE")) return AsAction();
        if (_ofUser.Count == 0) return EchoesWrites ? null : RequestEffect.Unseen(_form);

        // No difference says whether such a request sets a whole list or one element. Its path does.
        return _ofUser.Exists(field => IsList(field) || IsList(_before.Fields[field.Path]))
            ? RequestEffect.Unseen(_form) with { Touched = Touched() }
            : new(_ofUser.ConvertAll(_form.Marked), []);
    }

    /// <summary>The effect of a PUT or PATCH of the item; null when it has changed nothing.</summary>
    public RequestEffect? AsEdit(Func<string, Field?> recorded, bool isDeferred)
    {
        var unread = WriteOnlyValues.Of(_form, _before.Fields, _after.Fields, isDeferred);
        var values = AskedValues(new(_form, _before.Fields, recorded), unread);
        if (_form.Request.Method == "PUT") unread.RemoveAll(value => Field.AreSame(recorded(value.Path)?.Content, value.Content));

        // A body that names no field and changes one is an instruction, such as {"add": 1}.
        var instructs = unread.Exists(value => !CredentialNames.Has(value.Path) && !_after.Fields.Has(value.Path));
        var isInstruction = instructs && values.Count == 0 && _ofUser.Count > 0;
        var mayBeAction = _form.Request.RetrySafety != RetrySafety.Idempotent && !EchoesWrites;
        if (mayBeAction && (isInstruction || values.Exists(IsSum))) return AsAction();

        if (values.Count + unread.Count == 0) return AsEditWithoutValues();
        return new([.. values.Select(_form.Marked), .. unread], instructs ? Touched() : []);
    }

    // An object has no content of its own, so only its members show that another site still has it.
    private IEnumerable<Field> ClearedMembers() =>
        from cleared in _ofUser
        where cleared is { Kind: FieldKind.Leaf, Content: "null" }
        from member in _before.Fields.All
        where member.Kind == FieldKind.Leaf && FieldPointer.IsBelow(member.Path, cleared.Path) && !_form.Shape.LooksSiteOwn(member)
        select member;

    private List<Field> AskedValues(AskedFields asked, List<Field> unread)
    {
        var values = _changed.FindAll(field => asked.Has(field) && !unread.Exists(one => FieldPointer.IsWithin(field.Path, one.Path)));

        // A controller may have written between the two reads.
        if (_form.Shape.Traits.RecordsWriters && values.Count > 0 && _form.Shape.OfControllers(_after) is var isOfController)
            values.RemoveAll(value => isOfController(value.Path) && _form.Sent?.Fields.Shows(value) != true);
        return values;
    }

    private RequestEffect? AsEditWithoutValues()
    {
        if (EchoesWrites) return JsonNode.DeepEquals(_before.Json, _after.Json) ? null : new([], []);
        if (_form is { Body: null, Form: null, Request.BodySize: > 0 }) return _form.Request.Method == "PUT" ? new([], []) : AsAction();

        // What was asked for and is not seen may still happen, so sites with the same state get the request.
        var unseen = _form.Sent?.Fields.All.Where(field => _after.Fields.Has(field.Path) && !_after.Fields.Shows(field)) ?? [];
        return unseen.All(_form.Shape.LooksSiteOwn) ? null : new([], []);
    }

    // The service has added the number in the body to the one that it had.
    private bool IsSum(Field value) =>
        NumberOf(_form.Sent?.Fields[value.Path]) is { } sent && NumberOf(_before.Fields[value.Path]) is { } old and not 0
        && NumberOf(value) == old + sent;

    private static long? NumberOf(Field? field) =>
        long.TryParse(field?.Content, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static bool IsList(Field? field) =>
        field is { Kind: FieldKind.Leaf, Content: ['[', ..] } or { Kind: FieldKind.Element or FieldKind.Order };
}
