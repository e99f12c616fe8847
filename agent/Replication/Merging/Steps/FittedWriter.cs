using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Steps;

/// <summary>
/// Writes values of the record into this site's replica, each as its author (<see cref="ValueAuthors"/>). So no user's request brings a
/// value that the service refuses from the user who has set it.
/// </summary>
/// <param name="parts">The group.</param>
/// <param name="slot">The replicant's slot, whose turn the caller holds.</param>
/// <param name="replicant">The replicant.</param>
/// <param name="allowFallback">Lets a request fall back to other credentials; null for none.</param>
internal sealed class FittedWriter(
    StepParts parts, RecordSlot slot, ReplicantRecord replicant, Func<DecodedOperation, DecodedOperation>? allowFallback)
{
    private readonly RecordStore _store = parts.Store;

    /// <summary>The values of one user.</summary>
    private sealed record Share(Operation Request, string Manager, List<Field> Values);

    /// <param name="request">The request of the step. It writes its user's values, and those that need nobody's rights.</param>
    /// <param name="plan">Gives the values for the replica and the record as they are. It runs under the group's lock.</param>
    /// <returns>Null when another resource has the replica's name.</returns>
    /// <exception cref="IOException">The service gives no verdict now.</exception>
    public Task<WriteResult?> WriteAsync(Operation request, Func<Document, ValueWrite> plan) => AsUserAsync(request, async (form, read) =>
    {
        var effects = parts.Shared.Executor.Effects;
        var keepsAdded = effects?.FollowsBroadWrite(slot.Key) == true;

        // A change that arrived between the plan and the search for authors would pass for the author of the value that it replaces.
        var (write, (shares, forbidden)) = _store.Read(() =>
        {
            var planned = plan(read.Document!);
            if (keepsAdded) planned = WritePlans.KeepingAdded(slot.Record, form.Shape, read.Document!, planned);
            var lacking = planned.Values.FindAll(value => value.Kind != FieldKind.Order && !read.Document!.Fields.Shows(value));
            return (planned, Divide(form, request, lacking));
        });
        if (forbidden is not null) return new WriteResult(null, forbidden);

        if (parts.Shared.Index.Notes.Of(slot.Key).Has(NoteMarks.OtherForm))
        {
            var lacking = write.Values.Find(value => value is { IsQuiet: false, IsDerived: false } && !read.Document!.Fields.Shows(value));
            return lacking is null ? new() : new(null, $"{FieldPointer.Display(lacking.Path)}, and {ReplicationProblems.OtherForm}");
        }

        using var changing = effects?.Changing(slot.Key);
        var result = shares.TrueForAll(share => ReferenceEquals(share.Request, request))
            ? await parts.Writer.WriteAsync(form, replicant, read, write)
            : await WriteSharesAsync(write, shares);
        if (effects is not null && result is { IsDone: true })
            await effects.NoteWrittenAsync(replicant, form.Request, read.Source, write.Values, request.AtUnixMs);
        return result;
    });

    private (List<Share> Shares, string? Forbidden) Divide(RequestForm form, Operation request, List<Field> values)
    {
        var profile = parts.Context.ProfileOf(slot.Key);
        var authors = new ValueAuthors(slot.Record, parts.Site, sent => new(profile, form.Shape, parts.Context.Decode(sent), sent.Body));
        var shares = new List<Share>();
        foreach (var ofChange in values.GroupBy(authors.Of, ReferenceEqualityComparer.Instance))
        {
            if (ofChange.Key is not Change { Request: { } sent } author) continue;

            if (IsSameUser(request, sent)) sent = request;
            if (shares.Find(share => IsSameUser(share.Request, sent)) is { } known) known.Values.AddRange(ofChange);
            else shares.Insert(ReferenceEquals(sent, request) ? 0 : shares.Count, new(sent, author.Manager, [.. ofChange]));
        }

        return (shares, values.Select(value => WhyForbidden(authors, value)).FirstOrDefault(static reason => reason is not null));
    }

    private string? WhyForbidden(ValueAuthors authors, Field value) => authors.IsOfForbiddenAction(value)
        ? $"{FieldPointer.Display(value.Path)}, since {parts.Site} has forbidden an action on it"
        : authors.MayHaveLostAuthor(value) && !parts.Former.WasHeld(slot.Key, value)
            ? $"{FieldPointer.Display(value.Path)}, since {parts.Site} cannot tell who has set the other sites' value. "
                + $"To accept it, run {slot.Key.Advice("repair")} at another site"
            : null;

    private bool IsSameUser(Operation one, Operation other) => one.Id == other.Id || parts.Instance.Client.IsSameUser(one, other);

    // One user's values may be valid only after another's, so the refused ones are tried again as long as any are accepted.
    private async Task<WriteResult?> WriteSharesAsync(ValueWrite write, List<Share> shares)
    {
        WriteResult? refusal = null;
        for (var before = int.MaxValue; shares.Count < before;)
        {
            before = shares.Count;
            foreach (var share in shares.ToList())
            {
                var others = shares.Where(other => !ReferenceEquals(other, share)).SelectMany(static other => other.Values).ToList();
                var part = _store.Read(() => WritePlans.Without(slot.Record, parts.Site, write, others, share.Manager));
                var result = await AsUserAsync(
                    share.Request, async (form, read) => await parts.Writer.WriteAsync(form, replicant, read, part));
                if (result is null) return null;

                if (result.IsDone) shares.Remove(share);
                else refusal = result;
            }
        }

        return shares.Count == 0 ? new() : refusal;
    }

    private async Task<WriteResult?> AsUserAsync(Operation recorded, Func<RequestForm, ReplicaRead, Task<WriteResult?>> write)
    {
        var request = parts.Documents.Admit(recorded, slot.Key);
        request = allowFallback?.Invoke(request) ?? request;
        var read = (await parts.Documents.ReadAsync(replicant, request)).Final();
        if (read.IsAnother) return null;
        if (read.Document is null) return read.Reply.Response is { Status: >= 400 } refusal ? new(refusal) : new(null, "its whole content");

        var references = parts.Instance.References;
        if (await references.CompareAsync(request, isQuiet: false, ReadOptions.WithFallback, parts.Context.Closing) is { } other)
            return new(null, $"a reference: {other.Reason}");

        var form = await parts.Documents.FormOfAsync(request, _store.Remaining);
        return replicant.IsUnconfirmedAt(parts.Site) ? new() : await write(form, read);
    }
}
