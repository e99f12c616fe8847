using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Watching;
using Cheops.Agent.Requests;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Replication.Checking;

/// <summary>
/// Watches the requests that are no operations. It enters broad writes into <see cref="BroadWrites"/>. It has a replica observed when a
/// request gets a 404 for it, or when a write holds its id, and warns the client if that write has changed it at this site alone.
/// </summary>
internal sealed class PassingRequests(
    ReplicationContext context, ResourceIndex index, LocalInstance instance, LocalObserver observer, Reconciler reconciler,
    RunningCreates creates, WriteReach reach) : IPassingRequests
{
    /// <summary>Most replicas that are read for one write.</summary>
    private const int NamedMax = 8;

    private readonly Lock _gate = new();
    private long _secondAt;
    private int _reads;

    /// <inheritdoc/>
    /// <remarks>A write that has stopped waiting for a create counts too, since the index cannot tell yet what it changes.</remarks>
    public bool MayBeBroad(in PlannedRequest request)
    {
        var exchange = request.Exchange;
        if (request.Question is not null || RequestPlanner.IsRead(exchange, request.Profile)) return false;
        if (creates.AreRunning && creates.IsOverdueAt(request.Service, exchange.ResourcePath)) return true;
        return (index.Any || !index.Expected.IsRecovered) && exchange.About is null && reach.MayBeBroad(
            request.Service, exchange.ResourceMatchIn(request.Profile), exchange.Request.MethodBytes, exchange.ResourcePath,
            hasQuery: !TargetParts.QueryOf(exchange.Target).IsEmpty);
    }

    /// <inheritdoc/>
    public async ValueTask<Call> SendBroadAsync(PlannedRequest request, Func<PlannedRequest, ValueTask<Call>> send)
    {
        using var write = await observer.Writes.BeginAsync(request.Service, NameOf(request));
        if (write.IsBesideRepair)
            Warn(request, $"an automatic repair at {context.Site} was running beside this request, and may undo it. Check its result");
        var call = await send(request);
        write.End = EndOf(request, call);
        return call;
    }

    /// <inheritdoc/>
    public bool MayTouch(in PlannedRequest request) => index.Any && request.Question is null && index.Store.Hints.MayHaveIds
        && !RequestPlanner.IsRead(request.Exchange.Request) && IsUndescribed(request)
        && !AboutFinder.OnlyReads(request.Exchange, request.Profile);

    /// <inheritdoc/>
    public (PlannedRequest Request, Func<int, ValueTask> Look) Examine(in PlannedRequest request)
    {
        var (examined, named) = (request, new NamedIds(index.Store.Hints, request));
        return (named.Watch(request), status =>
            named.All() is var ids && (ids.Count > 0 || DeletesCollection(examined))
                ? new(ObserveNamedAsync(examined, ids, named.InPath, isTask: status == 202))
                : default);
    }

    /// <inheritdoc/>
    public long Created => creates.Ended;

    /// <inheritdoc/>
    public bool MayHaveMetCreate(in PlannedRequest request, long created) => (creates.AreRunning || creates.Ended != created)
        && request is { MayBeElsewhere: true, Question: null, Workflow: null } && !RequestPlanner.IsRead(request.Exchange, request.Profile);

    /// <inheritdoc/>
    public async Task SeeMetCreateAsync(PlannedRequest request, long created)
    {
        var (made, isRunning) = await creates.FindMetAsync(request.Service, request.Exchange.ResourcePath.ToArray(), created);
        if (made is null && !isRunning) return;
        using (var write = await observer.Writes.BeginAsync(request.Service, NameOf(request))) write.End = WriteEnd.Executed;
        if (made is { } key)
        {
            reconciler.Compare(key);
            WarnAlone($"just as {key.DisplayPath()} was replicated here. Retry the request");
        }
        else
        {
            WarnAlone("while a replicated create that may have made its resource was still running. "
                + "Retry when 'cheops operations' no longer lists the create");
        }

        void WarnAlone(string when) => Warn(request, $"this request was executed only at {context.Site}, {when}");
    }

    /// <inheritdoc/>
    public void SeeNotFound(in PlannedRequest request)
    {
        if (request.Question is null && index.MayName(request.Service, request.Exchange.ResourcePath) && TryCount())
            _ = ObserveAfterNotFoundAsync(request.Service, request.Exchange.ResourcePath.ToArray()).IgnoringErrors();
    }

    private static string NameOf(in PlannedRequest request) =>
        WriteReach.NameOf(request.Profile, request.Exchange.Request.MethodBytes, request.Exchange.Path);

    // An error of the server may come after a part of the work, and a response without a length may be sent while the work goes on.
    private WriteEnd EndOf(in PlannedRequest request, Call call)
    {
        if (!call.HasAnswer) return call.Outcome.Kind == AttemptKind.NotReached ? WriteEnd.Harmless : WriteEnd.Unfinished;
        var (exchange, response) = (request.Exchange, call.Answer);
        var isHarmless = response.Status is (>= 400 and < 500) or 501 || reach.IsCreate(
            request.Service, exchange.ResourceMatchIn(request.Profile), exchange.Request.MethodBytes, exchange.ResourcePath,
            response.Status, response.Has(KnownField.Location));
        return isHarmless ? WriteEnd.Harmless
            : response.Status is 202 or >= 500 || response.Framing is not (BodyFraming.None or BodyFraming.Length) ? WriteEnd.Unfinished
            : WriteEnd.Executed;
    }

    private void Warn(in PlannedRequest request, string text) =>
        request.Exchange.ForAdmitted.Add("Warning"u8, WarningHeader.Of(context.Site, text));

    // A profile's path for items also matches a batch, such as POST /db/_bulk_docs.
    private bool IsUndescribed(in PlannedRequest request) => request.Match.Kind is PathKind.None or PathKind.Convention
        || (request.Match.Resource is { Traits.NamesAllSiteFields: false, Upload: null }
            && (request.Exchange.Request.Method == HttpMethod.Post || DeletesCollection(request)
                || (request.Match.Kind == PathKind.Collection && request.Exchange.Request.Method != HttpMethod.Delete)));

    private bool DeletesCollection(in PlannedRequest request) => request.Exchange.Request.Method == HttpMethod.Delete
        && index.MayBeCollection(request.Service, request.Exchange.Path.TrimEnd((byte)'/'));

    // These reads share the rate of a fast round, so that clients cannot multiply the load on a service.
    private bool TryCount()
    {
        lock (_gate)
        {
            if (context.Time.GetElapsedTime(_secondAt).TotalSeconds >= 1) (_secondAt, _reads) = (context.Time.GetTimestamp(), 0);
            return ++_reads <= ReplicaSweep.FastBatchSize;
        }
    }

    private async Task ObserveAfterNotFoundAsync(string service, byte[] path)
    {
        await Scheduling.Yield();
        if (index.Find(service, path)?.Record is { } record && index.Notes.Of(record).Finding is null) reconciler.Observe(record.Key);
    }

    private async Task ObserveNamedAsync(PlannedRequest request, List<string> ids, List<string> inPath, bool isTask)
    {
        await Scheduling.Yield();
        using var deadline = context.DeadlineIn(Timeouts.UnrecognizedLookMs, context.Closing);
        var (isDeletion, readsLeft) = (request.Exchange.Request.Method == HttpMethod.Delete, NamedMax);
        var named = from id in ids
                    from collection in index.Store.Hints.CollectionsWith(request.Service, id)
                    select (Record: index.Store.AtItem(request.Service, IndexKeys.ItemPath(new(request.Service, collection, id), id)),
                        IsDeleted: isDeletion && inPath.Contains(id));
        var members = DeletesCollection(request) ? index.ListCollection(request.Service, request.Exchange.Path.TrimEnd((byte)'/')) : [];
        var all = named.Concat(members.Select(static one => (Record: (ReplicantRecord?)one.Record, true)))
            .DistinctBy(static one => one.Record?.Key).ToList();
        await NoteIfBatchAsync(request, all.Select(static one => one.Record));
        if (isTask) WarnOfTask(request, all.Select(static one => one.Record).OfType<ReplicantRecord>(), inPath);
        foreach (var (record, isDeleted) in all)
        {
            if (record is not { IsTerminating: false, LocalIds.Count: > 1 } || !record.LocalIds.ContainsKey(context.Site)) continue;
            var reading = readsLeft-- > 0 && !deadline.Token.IsCancellationRequested && TryCount()
                ? ObserveAsUserAsync(request, record, isDeleted, deadline.Token)
                : Task.FromResult(false);
            await reading.IgnoringErrors();

            // The write is done, and the sweep will read the replica.
            if (!reading.IsCompletedSuccessfully || !await reading)
                index.Notes.Edit(record.Key, static note => note.With(NoteMarks.MaybeTouched));
        }
    }

    // No read shows yet what a task will do. Any body has small numbers, and a write below a replicant has a warning of its own.
    private void WarnOfTask(PlannedRequest request, IEnumerable<ReplicantRecord> named, List<string> inPath)
    {
        var mayChangeOthers = request.Match is { Kind: PathKind.None or PathKind.Convention }
            or { Resource: { HasNoItems: true, Visibility: Visibility.Global } };
        if (!mayChangeOthers || named.FirstOrDefault(IsInBody) is not { } record) return;
        var path = Encoding.ASCII.GetString(request.Exchange.Path);
        Warn(
            request,
            $"this request names the replicant {record.Key.DisplayPath()}, and its task runs only at {context.Site}. If it changes no "
            + $"replicant, put \"collection\": \"{path}\", \"visibility\": \"none\" into a profile");

        bool IsInBody(ReplicantRecord one) => one.LocalIds.Count > 1 && one.AddressAt(context.Site) is { Id: var id }
            && !IdShape.IsCounted(id) && !inPath.Contains(id) && !inPath.Contains(one.Key.MetaId);
    }

    // A POST to a collection passes for a create. One that names that collection's replicas may have replaced them.
    private async Task NoteIfBatchAsync(PlannedRequest request, IEnumerable<ReplicantRecord?> named)
    {
        if (request.Exchange.Request.Method != HttpMethod.Post) return;
        var collection = index.AddressOf(request.Service, request.Exchange.ResourcePath.TrimEnd((byte)'/'));
        if (!named.Any(record => record is not null && index.CollectionAddressOf(record.Key) == collection)) return;
        using var write = await observer.Writes.BeginAsync(request.Service, NameOf(request));
        write.End = WriteEnd.Executed;
    }

    // False when it is not known what the write has done.
    private async Task<bool> ObserveAsUserAsync(
        PlannedRequest request, ReplicantRecord record, bool isDeleted, CancellationToken cancellation)
    {
        using var documents = context.Documents.OpenUnlessWithin();
        using var visit = observer.Activity.Observe(record.Key);
        var (note, site) = (index.Notes.Of(record), context.Site);
        if (note.Has(NoteMarks.Ended) || note.Finding is { ChangedAt: "", Cause: "" } || note.LacksEffect) return true;
        if (note.Has(NoteMarks.Unsure)) return false;
        var read = await ReadAsUserAsync(request, record, note.Has(NoteMarks.Bulky), cancellation);

        // Another user may see less of a replica, or nothing.
        var seesAll = note.Has(NoteMarks.Open) || request.User is not null;
        var moved = read.Fields is { } fields
            ? observer.Viewer.BaselineOf(record.Key, note).MovedIn(fields).Select(fields.PathOf).ToList()
            : [];
        if (!seesAll) moved.RemoveAll(static path => path is null);
        var isGone = read.State == ObservedState.Gone && (seesAll || isDeleted);
        if (visit.IsCrossed || (!isGone && !observer.IsTrusted(new(read.State, record, note)))) return false;
        if (moved.Count == 0 && !isGone) return read.State == ObservedState.Present;

        var what = isGone ? "" : ReplicaFields.Display(moved.Select(static path => path ?? "").Order(StringComparer.Ordinal));
        index.Notes.Edit(record.Key, stored => stored.With(NoteMarks.Touched) with { Suspected = what });
        reconciler.Compare(record.Key);
        var text = $"this request was executed only at {site}, where the replicant {record.Key.DisplayPath()} "
            + $"{(isGone ? "is now missing" : $"has changed in {what}")}. Only a request to the replicant's own path reaches all its sites";
        Warn(request, text);
        return true;
    }

    // The client may act in another tenant than the replica's. A replica of 0.3.0 has none on record, and may be in the client's.
    private async Task<WatchedRead> ReadAsUserAsync(
        PlannedRequest request, ReplicantRecord record, bool isBulky, CancellationToken cancellation)
    {
        var client = instance.Operations.Read(Principal.ClientOf(request, [context.Site], instance.Credentials), record);
        var reader = instance.Tenants.InTenantOf(record.Key, client);
        var read = await observer.Viewer.ReadAsync(record, reader, isBulky, cancellation);
        return read.State == ObservedState.Present || reader.DecodedHeaders.Tenant.Length > 0 || ReferenceEquals(reader, client)
            ? read
            : await observer.Viewer.ReadAsync(record, client, isBulky, cancellation);
    }
}
