using System.Text.Json.Nodes;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Resources;

namespace Cheops.Agent.Replication.Documents;

/// <summary>A replica while a <see cref="ValueWriter"/> writes into it. A request or a read without a verdict throws.</summary>
internal sealed class WrittenValues(ValueSender sender, ReplicaDocuments documents, ReplicaRead read, ValueWrite write) : IWrittenReplica
{
    private readonly RequestForm _form = sender.Form;
    private readonly string _path = sender.Replicant.Key.ItemPath();
    private ReplicaRead _read = read;
    private ValueWrite _write = write;
    private Document _before = read.Document!;

    /// <inheritdoc/>
    public bool HasChanged => !JsonNode.DeepEquals(_before.Json, Replica.Json);

    private Document Replica => _read.Document!;

    private IEnumerable<Field> OfItem => _write.Values.Where(static value => !FieldPointer.IsPart(value.Path));

    /// <summary>The values that the last read should show, and does not.</summary>
    public List<Field> Lacking() => _write.Values.FindAll(IsLacking);

    /// <inheritdoc/>
    public MadeRequest? RequestIn(int form, bool isAccepted)
    {
        if (isAccepted && !OfItem.Any(IsLacking)) return null;
        var fitted = new FittedRequests(_form, Replica, _write);
        return fitted.IsNeeded ? fitted.Candidates(_path).ElementAtOrDefault(form)?.Invoke() : null;
    }

    /// <inheritdoc/>
    public async Task<BufferedResponse?> SendAsync(MadeRequest request) => await sender.SendItemAsync(request, _read.Reply.Response);

    /// <inheritdoc/>
    public async Task<bool> ReadAsync(BufferedResponse response)
    {
        _before = Replica;
        _read = documents.DocumentIn(response, _form, _before) is { } shown && OfItem.All(shown.Fields.Shows)
            ? _read with { Document = shown }
            : await ReadAgainAsync();
        return true;
    }

    /// <inheritdoc/>
    public bool AddClearedValues()
    {
        var cleared = _write.Held.FindAll(held => IsShownValueOfItem(held) && IsCleared(held));
        _write = _write with { Values = [.. _write.Values, .. cleared], RepeatsValues = cleared.Count > 0 };
        return cleared.Count > 0;
    }

    /// <summary>Writes the values that are parts, and gives the last refusal; null for none.</summary>
    public async Task<BufferedResponse?> WritePartsAsync()
    {
        if (!_write.Values.Exists(static value => FieldPointer.IsPart(value.Path))) return null;

        BufferedResponse? refusal = null;
        var wanted = PartFields.Wanted(_form.Shape, _read.Content!, DocumentEditor.With(Replica.Json, _write.Values));
        foreach (var request in new RepairRequests(_form.Shape.Kind, _path, sender.Replicant.Key.MetaId).ForParts(_read.Content!, wanted))
        {
            if (await sender.SendPartAsync(request) is { Status: >= 400 } refused) refusal = refused;
        }

        _read = await ReadAgainAsync();
        return refusal;
    }

    private bool IsLacking(Field value)
    {
        // What a service derives may come out otherwise here.
        var mayDiffer = value.IsDerived && (value.IsQuiet || !_form.Shape.Traits.EchoesWrites);
        return value is { Overrides: true, IsOpaque: false, IsWriteOnly: false } && !mayDiffer && !Replica.Shows(value);
    }

    private static bool IsShownValueOfItem(Field held) =>
        held is { Kind: FieldKind.Leaf, IsQuiet: false, IsWriteOnly: false, Content: not null } && !FieldPointer.IsPart(held.Path);

    private bool IsCleared(Field held) =>
        _before.Shows(held) && !Replica.Shows(held) && Replica.Fields[held.Path]?.Content is null or "null" or "\"\""
        && !_write.Values.Exists(value => FieldPointer.IsWithin(held.Path, value.Path));

    private async Task<ReplicaRead> ReadAgainAsync() =>
        (await documents.ReadAsync(sender.Replicant, _form.Request)).Final() is { Document: not null } now
            ? now
            : throw new IOException("the replica cannot be read any more");
}
