using Cheops.Agent.Calls;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Watching;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Differences;

/// <summary>
/// Carries out a change with <c>only(Site)</c>. It is no operation of a group: that site reads its replica, stores what it has read,
/// sends the request, and takes the difference for its own. After a crash, reading again finds the difference.
/// </summary>
/// <remarks>
/// Helm creates a Secret for each revision, so <c>helm upgrade</c> with <c>only</c> is refused. A refused <c>helm uninstall</c> has
/// already marked this site's last Secret, which then needs a <c>reset</c>.
/// </remarks>
internal sealed class OnlyWrites(DifferenceParts parts, DifferenceCalls calls, WriteObserver observer) : IWriteStep
{
    /// <summary>Most bytes of a replica, its differences and a request that changes it alone, together.</summary>
    private const int DifferenceSizeMax = 256 * 1024;

    private readonly ReplicationContext _context = parts.Context;

    public bool KeepsDocuments => true;

    public bool AppliesTo(WriteContext write) => write.Source == SiteSource.Only;

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write) => new(_context.Disk.UnlessItStallsAsync(() => MakeAsync(write)));

    private async Task<WriteOutcome?> MakeAsync(WriteContext write)
    {
        var (site, record) = (_context.Site, write.Replicant!);
        var form = await parts.Documents.FormOfAsync(write.Operation, [site]);
        if (form.Shape.Kind.IsVerbatim || (!form.EditsItem && ChangeBody.Of(form) is null))
        {
            return Refuse(site, "this request is an action, or writes a file or a part such as metadata. "
                + "Only fields that a PUT or PATCH of the resource itself sets can be a site's own");
        }

        using var pass = parts.Index.Handovers.TryEnter(record.Key);
        if (pass is null || parts.Index.Find(record.Key)?.Operator != record.Operator)
            return Refuse(site, $"the operator or the sites of {record.Key.MetaId} are being changed. Retry later", 503);

        // The person has seen the common changes so far, and means to differ from them.
        using var deadline = _context.DeadlineIn(Timeouts.ReplicaWaitMs);
        if (parts.Groups.Find(record.Group) is { } group && group.BacklogOf(record.Key).Queue is [.., var last])
            await group.WaitAsync(last, now => !now.IsOpenAt(site), deadline.Token);

        WriteOutcome outcome;
        using (await parts.Turns.TakeAsync(record.Key, _context.Closing)) outcome = await ChangeAsync(write, record, form);

        // The next common change is to warn, at whichever site it comes in.
        using var telling = _context.DeadlineIn(_context.TimeoutMs(Timeouts.ProbeMs, 1));
        await calls.TellAsync(record).OrCancelled(telling.Token).IgnoringErrors();
        return outcome;
    }

    private async Task<WriteOutcome> ChangeAsync(WriteContext write, ReplicantRecord record, RequestForm form)
    {
        var (site, change, key) = (_context.Site, write.Operation, record.Key);
        var read = await parts.Documents.ReadAsync(record, change, ReadOptions.None);
        if (read.Reply.Response is null)
            return new WriteOutcome.Reject(CallProblems.NotConnected(site, key.Service, new IOException(read.Reply.Detail)));
        if (read.Document is not { } before)
        {
            return !read.IsAnother && read.Reply.Response is { Status: >= 400 and not 405, IsAgents: false } refusal
                && !Principal.HasOperators(write.Request.Profile)
                    ? new WriteOutcome.Relay(refusal)
                    : Refuse(site, read.IsGone
                        ? $"the replica at {site} is missing. Run {key.Advice("repair")} at another site first"
                        : $"{key.MetaId} cannot be read as JSON at {site}, so it has no fields to keep. Change it at all its sites");
        }

        if (ChangedPart(form, before) is { } part)
            return Refuse(site, $"the {part} of {key.MetaId} are a part, which cannot be a site's own. Change them at all its sites");

        var (fields, stored, was) = (parts.FieldsOf(record, before), parts.Table.Find(record), before.Json.ToJsonString());
        var size = (stored is null ? 0 : DifferenceTable.Encode(stored).Length - stored.Before.Length) + was.Length + change.BodySize;
        if (size > DifferenceSizeMax || (stored is null && parts.Table.Count >= Bounds.DifferingReplicantsMax))
        {
            return Refuse(site, $"a site can have own fields in at most {Bounds.DifferingReplicantsMax} replicants, each of at most "
                + $"{DifferenceSizeMax} bytes with the request. Use a resource of {site} alone");
        }

        if (stored is { IsOverwritten: true })
            return Refuse(site, $"{key.MetaId} is waiting for its own values to be restored. Retry later", 503);
        await parts.SaveAsync(record, fields, was);
        var reply = await parts.Sender.ChangeReplicaAsync(change, record, write.Spools);
        if (reply.Kind == ReplyKind.Unreachable || (reply.Response is { } refused && ServiceStatus.IsRefusal(refused.Status)))
        {
            await parts.SaveAsync(record, fields);
        }
        else if (await ObserveAsync(change, record, reply) is { } after)
        {
            await parts.SaveAsync(record, parts.FieldsOf(record, after, form));
            parts.TellFleet(record, true);
            if (WarningOf(key, form, reply.Response?.Status, fields, before, after) is { } warning) write.Warn(warning);
        }

        return WriteOutcome.Of(reply, site, key.Service);
    }

    private async Task<Document?> ObserveAsync(DecodedOperation change, ReplicantRecord record, ServiceReply reply)
    {
        var job = ExecutionJob.Direct(change, _context.Site, record) with { RecordsChange = true };
        var write = await observer.ObserveAsync(job, record, before: null, reply.Response?.Status ?? 0, reply.Response);
        return (parts.Documents.After(record, write) ?? await parts.Documents.ReadAnyhowAsync(record, change)).Document;
    }

    // What the request has written, and is not the site's own for all that; null for nothing.
    private string? WarningOf(ReplicantKey key, RequestForm form, int? status, List<OwnField> fields, Document before, Document after)
    {
        var site = _context.Site;
        var effect = RequestEffect.Of(form, before, after, static _ => null, status == 202);
        if (effect?.Values.Find(static value => value.IsWriteOnly) is { } unseen)
            return $"no read shows {FieldPointer.Display(unseen.Path)} at {site}, so the next common change may overwrite it";
        return status is not < 300 || ConcernsOwnField(form, fields, before, after) ? null
            : $"the request has changed no field of {key.MetaId} at {site}, so common changes overwrite its values. "
                + $"If the other sites differ in them, run {key.Advice("repair")} at one of those sites, then retry the request";
    }

    // A request that is repeated changes nothing, and its fields are the site's own all the same.
    private static bool ConcernsOwnField(RequestForm form, List<OwnField> fields, Document before, Document after)
    {
        if (FieldValues.Changed(form.Shape, before, after).Count > 0) return true;
        if (ChangeBody.Of(form) is not { } body || body.After(FieldValues.With(before.Json, fields, own: false)) is not { } wanted)
            return fields.Count > 0;
        return fields.Exists(field => body.Names(field.Path) || !Field.AreSame(FieldValues.At(wanted, field.Path), field.Common));
    }

    // A part that stands in the representation is compared and repaired by its elements, and not as a field.
    private static string? ChangedPart(RequestForm form, Document before)
    {
        if (form.Shape.Parts.IsEmpty || ChangeBody.Of(form)?.After(before.Json) is not { } after) return null;
        var (was, wanted) = (ResourceContent.Of("{}"u8), ResourceContent.Of("{}"u8));
        foreach (var part in form.Shape.Parts)
        {
            if (part.Read is not null || JsonTree.At(after, part.Elements!.Segments) is null) continue;
            was.AddElements(part, before.Json);
            wanted.AddElements(part, after);
            if (was.ElementsBeyond(wanted, part).Count + wanted.ElementsBeyond(was, part).Count > 0) return part.Name;
        }

        return null;
    }

    public static WriteOutcome.Reject Refuse(string site, string reason, int status = 422) =>
        new(ReplicationProblems.NotReplicable($"only({site}) changes fields of an existing replica, and {reason}") with
        {
            Status = status,
        });
}
