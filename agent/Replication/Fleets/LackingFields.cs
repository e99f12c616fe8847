using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>What a replica lacks of a content, by the users who have written it.</summary>
internal sealed class LackingFields
{
    private readonly ResourceProfile _kind;
    private readonly Writers _writers;
    private readonly ResourceContent _own;
    private readonly Document _replica;
    private readonly List<Field> _values, _pins;

    private LackingFields(ResourceProfile kind, Writers writers, ResourceContent own, Document replica, Document wanted, FieldSet pins)
    {
        (_kind, _writers, _own, _replica, _values) = (kind, writers, own, replica, wanted.Fields.Since(replica.Fields));
        _pins = [.. pins.All.Where(pin =>
            pin.Kind == FieldKind.Leaf && !PinnedFields.AreIn(Field.Parse(pin.Content!), DocumentEditor.At(own.Item, pin.Path)))];
    }

    /// <summary>Null unless both are documents.</summary>
    public static LackingFields? Of(ResourceProfile kind, Writers writers, ResourceContent own, Document? wanted, FieldSet pins) =>
        wanted is not null && ContentFields.DocumentOf(kind, own) is { } replica ? new(kind, writers, own, replica, wanted, pins) : null;

    /// <summary>The replica with the values of one group of users, and with all else as it is.</summary>
    public ResourceContent With(ulong group)
    {
        var values = _values.FindAll(field => !IsFreeOrder(field) && _writers.Of(field) == group);
        var lists = values.SelectMany(static field => FieldPointer.ListsAbove(field.Path)).ToHashSet();
        values.AddRange(_values.Where(field => SaysWhoseValuesAre(field)
            || (IsFreeOrder(field) && (lists.Contains(FieldPointer.Parent(field.Path)) || group == Writers.Maker))));

        var document = DocumentEditor.With(_replica.Json, values);
        var content = PartFields.Wanted(DocumentShape.Of(_kind), _own, document);
        document.Remove(FieldPointer.PartsMember);
        return content.With(document);
    }

    /// <summary>The patch with the pinned values of one group of users; empty for none.</summary>
    public ReadOnlyMemory<byte> PinsOf(ulong group)
    {
        if (_pins.FindAll(pin => _writers.Of(pin) == group) is not [_, ..] pins) return default;
        return JsonTree.BytesOf(MergePatch.Of(DocumentDiff.Exact.Between(_own.Item, DocumentEditor.With(_own.Item, pins))));
    }

    private bool IsFreeOrder(Field field) => field.Kind == FieldKind.Order && !_writers.Claims.ContainsKey(field.Path);

    // No repair writes a site's own fields. But by this site's record of writers, a wanted value could pass for a controller's.
    private bool SaysWhoseValuesAre(Field field) =>
        _kind.Traits.RecordsWriters && !FieldPointer.IsInElement(field.Path) && FieldPointer.IsAmong(field.Path, _kind.SiteSpecific);
}
