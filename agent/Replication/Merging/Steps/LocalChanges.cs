using System.Text;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto.Operations;
using Cheops.Store.Log;

namespace Cheops.Agent.Replication.Merging.Steps;

/// <summary>
/// Makes a client's change at this site: it reads the replica, logs the request with what was read, sends it, and records the difference.
/// No other site is asked. After a crash, reading again finds the difference.
/// </summary>
/// <remarks>
/// A request that sets a field to the value that it has here records nothing, even if another site's controller has set another value
/// there. An apply asks no other site, so it repairs no drift there. It recreates a deleted replica here, unless that is recorded as
/// missing.
/// </remarks>
/// <param name="expectCreate">Holds up other clients' changes of a resource that a request is about to create.</param>
internal sealed class LocalChanges(StepParts parts, EffectRecorder recorder, Action<Operation> expectCreate)
{
    /// <summary>How long a changed field must hold still before it counts as the work of a request that does not name it.</summary>
    private const int StillTimeMs = 1_500;

    private readonly RecordStore _store = parts.Store;
    private readonly string _site = parts.Site;

    /// <summary>The slot whose turn a request needs. A POST below a replicant that no profile describes may be an action on it.</summary>
    public ReplicantKey SubjectOf(DecodedOperation request)
    {
        var key = request.Replicant;
        if (key.MetaId.Length > 0) return key;

        return request.ResourceProfile is { Collection.IsConvention: true }
            && parts.Shared.Index.FindAbove(key.Service, Encoding.ASCII.GetBytes(key.Collection))?.Record is { } above
            && above.Group == _store.Id
                ? above.Key
                : key with { MetaId = request.Id.ToString() };
    }

    /// <summary>Executes and records a request. The caller holds the slot's turn.</summary>
    /// <exception cref="GroupException">The disk does not take it.</exception>
    public async Task<ExecutionOutcome> MakeAsync(RecordSlot slot, DecodedOperation request)
    {
        using var documents = parts.Context.Documents.Open();
        using var changing = parts.Shared.Executor.Effects?.Changing(slot.Key);
        (Document? before, ContentRead? source) = (null, null);
        try
        {
            if (slot.Intent is not null) await SettleAsync(slot, request);

            request = await parts.Documents.WithBodyInMemoryAsync(request);
            var replicant = _store.ReplicantOf(slot);
            var hasReplica = replicant?.LocalIds.ContainsKey(_site) == true;
            if (!hasReplica && request is not { Kind: OperationKind.Create, Method: "POST" } && IsAwaited(slot))
                throw new IOException($"{slot.Key} is not created at {_site} yet; 'cheops operations' there shows why");

            // The replica may have come, or gone, since the request was planned.
            if (EditsItem(request))
            {
                if (hasReplica) request = request with { Kind = OperationKind.Update };
                else if (replicant is null) request = request with { Kind = OperationKind.Create };
            }

            if (hasReplica && (request.Kind == OperationKind.Update || request.Replicant != slot.Key))
            {
                var options = request.IsSiteOperation ? ReadOptions.WithFallback : ReadOptions.None;
                var read = await parts.Documents.ReadAsync(replicant!, request, options);

                // The service refuses a bad credential in its own words.
                before = read.Reply.Response?.Status == 401 ? null : read.Final().IsGone ? Document.Nothing : read.Document;
                source = read.Source;
            }
        }
        catch (IOException e)
        {
            return ExecutionOutcome.Without(OutcomeKind.NotExecuted, 503, e.Message);
        }

        using var contents = await parts.HoldContentsAsync(request);
        recorder.Begin(slot, new(request, before?.Json));
        if (request.Kind == OperationKind.Create && request.Replicant == slot.Key) expectCreate(request);
        await SyncAsync(slot, isSent: false);
        try
        {
            return await SendAsync(slot, request, before, source);
        }
        catch (IOException e) when (e is not GroupException)
        {
            return ExecutionOutcome.InDoubt(e.Message);
        }
    }

    /// <summary>Finds out what a request has done whose response was lost, and records that. The caller holds the slot's turn.</summary>
    /// <param name="slot">A slot with an intent.</param>
    /// <param name="reader">A request with a newer credential; null for none.</param>
    /// <exception cref="IOException">The service cannot be asked now.</exception>
    public async Task SettleAsync(RecordSlot slot, DecodedOperation? reader = null)
    {
        await parts.Instance.Client.InFlight.EarlierRunOverAsync();
        var (intent, replicant) = (slot.Intent!, _store.ReplicantOf(slot));
        var request = parts.Context.Decode(intent.Request) with { IsOriginProven = true };
        var form = await recorder.FormOfAsync(slot, request);
        var before = form.Shape.Read(intent.Before);
        ReplicaRead? read = null;
        if (slot.Key.MetaId != request.Id.ToString())
        {
            // Whatever has the name shows at least that the service is there, and takes the credential.
            var named = replicant?.LocalIds.ContainsKey(_site) == true
                ? replicant
                : recorder.ReplicantOf(request, slot.Key, slot.Key.MetaId, "");
            read = await parts.Documents.ReadAnyhowAsync(named, request);
            read = (read.IsTransient && reader is not null ? await parts.Documents.ReadAsync(named, reader) : read).Final();
        }

        var effect = form.Request.Kind == OperationKind.Update
            ? recorder.EffectOf(slot, form, before, read?.Document, intent.Status)
            : null;
        var done = new ExecutionOutcome(OutcomeKind.Done, new ServiceResult(200, "", ""));
        var traces = intent.Status == 0 && effect is { IsVisible: true } ? await FindTracesAsync(slot, form, before!, read!, effect) : [];
        var outcome = intent.Status != 0 || request.IsDoneAt(_site) ? done
            : request.Kind == OperationKind.Delete && read is { IsGone: true } ? done
            : traces.Count > 0 && (!effect!.IsAction || form.EditsItem) ? done
            : !IsVerifiedByRead(form, before) ? await parts.Shared.Executor.FindOutcomeAsync(
                ExecutionOf(slot, request, mayBeExecuted: true))
            : read is { IsGone: true } || effect is { IsAction: true } or { Values.Count: > 0 } ? ExecutionOutcome.InDoubt("")
            : null;

        // Only its traces show that an action has run. The sites compare those, in case somebody has changed them past the agent.
        var isTraced = outcome is { Kind: OutcomeKind.InDoubt } && traces.Count > 0;
        if (isTraced || outcome is { Kind: OutcomeKind.Done })
        {
            if (isTraced) _store.Edit(slot.Key, static edit => edit.Mark(Deviation.Reordered));
            if (intent.Status == 0 && effect is not null) effect = effect with { Touched = [.. effect.Touched.Intersect(traces)] };
            await recorder.RecordAsync(slot, request, form, isTraced ? done : outcome!, effect, read is { IsGone: true });
        }
        else
        {
            recorder.End(slot, isInDoubt: outcome is { Kind: OutcomeKind.InDoubt });
        }
    }

    /// <summary>The client's error for a log that cannot be written.</summary>
    public static GroupException NotStored(IOException cause, bool isSent) => new(
        cause is OperationLogException { Error: OperationLogError.Full } ? GroupError.Full : GroupError.Closed,
        cause.Message,
        surelyNotCommitted: !isSent,
        cause);

    // The paths of the fields that a request without a response has changed, and that have not changed by themselves.
    private async Task<List<string>> FindTracesAsync(
        RecordSlot slot, RequestForm form, Document before, ReplicaRead read, RequestEffect effect)
    {
        var (named, likely) = recorder.TracesOf(slot, form, before).In(read.Document!, effect);
        if (named.Count == 0 && likely.Count > 0 && _store.ReplicantOf(slot) is { } replicant)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(StillTimeMs), parts.Context.Time, parts.Context.Closing);
            var later = (await parts.Documents.ReadAnyhowAsync(replicant, form.Request)).Final().Document;
            likely.RemoveAll(field => later?.Fields.Shows(field) != true);
        }

        return [.. named.Union(likely).Select(static field => field.Path)];
    }

    private static bool IsVerifiedByRead(RequestForm form, Document? before) => form.EditsItem && before is not null;

    private async Task<ExecutionOutcome> SendAsync(RecordSlot slot, DecodedOperation request, Document? before, ContentRead? source)
    {
        var isVerifiedByRead = EditsItem(request) && before is not null;
        var outcome = await parts.Shared.Executor.RunAsync(ExecutionOf(slot, request, mayBeExecuted: false, isVerifiedByRead, source));
        if (outcome.Kind == OutcomeKind.InDoubt) return outcome;

        if (outcome.Kind != OutcomeKind.Done)
        {
            if (outcome is { Kind: OutcomeKind.Absent, Result.Status: ServiceResult.NoReplica })
                _store.Edit(slot.Key, static edit => edit.Replica = null);
            recorder.End(slot, isInDoubt: false);
            await _store.SyncAsync().IgnoringErrors();
            return outcome;
        }

        if (request.Kind == OperationKind.Update) _store.Edit(slot.Key, edit => edit.Retie(outcome.Result));

        // Anybody can send a body, so it is made into fields only once the service has accepted it.
        var form = await recorder.FormOfAsync(slot, request);
        ReplicaRead? after = null;
        if (before is not null && _store.ReplicantOf(slot) is { } replicant && replicant.LocalIds.ContainsKey(_site))
        {
            after = parts.Documents.After(replicant, outcome.Observed) ?? await parts.Documents.ReadAnyhowAsync(replicant, request);
            if (after.IsTransient && form.EditsItem)
            {
                _store.SaveUnderWay(slot, slot.Intent! with { Status = outcome.Result.Status }, slot.Begun);
                await SyncAsync(slot, isSent: true);
                return outcome;
            }
        }

        var effect = form.Request.Kind == OperationKind.Update
            ? recorder.EffectOf(slot, form, before, after?.Document, outcome.Result.Status)
            : null;
        await recorder.RecordAsync(slot, request, form, outcome, effect, after is { IsGone: true });
        if (request.Kind != OperationKind.Update || effect is { IsVisible: false } or { IsAction: true })
            await SyncAsync(slot, isSent: true);
        return outcome;
    }

    private static bool EditsItem(DecodedOperation request) =>
        request.Method is "PUT" or "PATCH" && RequestForm.BelowOf(request.Profile, request).Length == 0;

    // A create in doubt may have made the resource, and a change of that would reach no other site.
    private bool IsAwaited(RecordSlot slot) => _store.Read(() => slot.Record.ProgressOf(_site) is var progress
        && slot.Record.Edits.Any(change => change.Kind <= ChangeKind.Copy && (!progress.Passed.Covers(change.Dot)
            || progress.UnappliedOf(change.Dot) is { Kind: UnappliedState.InDoubt or UnappliedState.Retried })));

    private MergeExecution ExecutionOf(
        RecordSlot slot, DecodedOperation request, bool mayBeExecuted, bool isVerifiedByRead = false, ContentRead? before = null)
    {
        var replicant = request.Kind == OperationKind.Create ? null : _store.ReplicantOf(slot);
        return new(parts, slot, new ExecutionJob(_store.Id, request, new(request, 0, _site, _store.Sites), replicant, true, mayBeExecuted)
        {
            IsVerifiedByRead = isVerifiedByRead,
            RecordsChange = true,
            Before = before,
            MayUseSiteCredential = request.IsSiteOperation,
            IsForgotten = mayBeExecuted && !_store.Read(() => _store.HasHeardAll),
            BodyHolders = _store.Remaining,
        });
    }

    private async Task SyncAsync(RecordSlot slot, bool isSent)
    {
        try
        {
            await _store.SyncAsync();
        }
        catch (IOException e)
        {
            if (!isSent) recorder.End(slot, isInDoubt: false);
            throw NotStored(e, isSent);
        }
    }
}
