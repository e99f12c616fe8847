using Cheops.Agent.Calls;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Changes;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Writes.Verbatim;

/// <summary>
/// Brings verbatim resources that this site has to the other sites of one write, each after those that it refers to. How a resource came
/// here does not matter: in chunks, by a mount, long ago, or without a scope. It is read back and becomes one PUT in the group's order.
/// </summary>
/// <remarks>
/// What uploads make has no record in the index. Its id names its bytes, so sites that have that id have the same resource, and several
/// groups may need it.
/// A refused push leaves what it has delivered until the services collect garbage. Without a profile nothing is delivered, so a push
/// without a scope succeeds although a slow site lacks its layers, and fails there.
/// </remarks>
internal sealed class ContentDelivery(VerbatimParts parts, WriteContext write)
{
    private readonly ReplicationContext _context = parts.Context;
    private readonly HashSet<string> _seen = new(StringComparer.Ordinal);
    private readonly List<OperationView> _awaited = [];
    private long? _waitingSince;

    private ServiceProfile Profile => write.Request.Profile;

    /// <summary>Submits what a body refers to and some site lacks.</summary>
    /// <returns>The outcome that ends the write; null when all is submitted.</returns>
    public async Task<WriteOutcome?> BringReferencedAsync(ResourceProfile kind, ReplicantKey key, ReadOnlyMemory<byte> body)
    {
        var json = body[(body.Length - body.Span.TrimStart(" \t\r\n"u8).Length)..];
        foreach (var (reference, id) in new RequestReferences(Profile, kind, key.Collection, "", json).Declared)
        {
            // The service judges an id that no resource can have.
            if (id is "" or "." or ".." || id.Length > Bounds.LocalIdSizeMax || id.Any(static c => c == '/' || char.IsControl(c))) continue;
            if (Profile.VerbatimKindOf(reference) is not { } other) continue;
            var needed = new ReplicantKey(key.Service, Profile.CollectionBeside(other, key.ItemPath()), id);
            if (await BringAsync(other, needed, mustExist: false) is { } failure) return failure;
        }

        return null;
    }

    /// <summary>Submits one resource, unless all sites have it or are going to get it.</summary>
    /// <param name="mustExist">Whether this site must have it. A reference may name data elsewhere: the service judges that.</param>
    public async Task<WriteOutcome?> BringAsync(ResourceProfile kind, ReplicantKey key, bool mustExist)
    {
        var path = key.ItemPath();
        if (!_seen.Add(path)) return null;
        if (_seen.Count > Bounds.ReferencedContentsMax)
            return ReplicationProblems.NotReplicable($"the request refers to more than {Bounds.ReferencedContentsMax} other resources");

        // The backlog is read first: an operation that finishes meanwhile would be in neither.
        var others = write.Group.RemainingSites.Remove(_context.Site);
        var underWay = others.Select(site => SiteContents.UnderWayTo(site, write.Group, key)).ToArray();
        if (underWay.FirstOrDefault(operation => operation is not null) is { } earlier) _awaited.Add(earlier);
        var found = await parts.Contents.AskAsync(write.Request, others.Where((_, at) => underWay[at] is null), path);
        if (found.All(site => site.Exists)) return null;

        using var lease = new BlobLease(parts.Blobs);
        await using var writer = lease.Create();
        var read = NewOperation(kind, key);
        var isUploaded = Profile.UploadsOf(kind) is not null;
        var reply = await parts.Instance.Reader.GetAsync(
            read, path, ReadOptions.None, _context.Closing, isUploaded ? piece => writer.AppendAsync(piece) : null);
        if (reply.Response is { Status: 404 or 410 } && !mustExist) return null;
        if (reply.Response is not { Status: 200 } response) return NotRead(key, reply);
        if (found.FirstOrDefault(site => site.Status is 401 or 403) is { } closed) return VerbatimProblems.UserRefused(closed, key);
        if (!isUploaded && await BringReferencedAsync(kind, key, response.Body) is { } failure) return failure;

        var type = isUploaded ? "application/octet-stream" : response.Header("Content-Type");
        var put = read.WithHeader("Content-Type", type) with { Method = "PUT", HasBody = true };
        if (isUploaded || response.Body.Length > Bounds.BodyMemorySizeMax)
        {
            await writer.AppendAsync(response.Body);
            var (hash, size) = await lease.StoreAsync(writer);
            put = put with { BodyHash = hash, BodySize = size };
        }
        else
        {
            put = put.WithBody(response.Body);
        }

        // A replicant has one group. A second one gets the bytes, and no record.
        var isRecorded = !isUploaded && (parts.Index.Find(key)?.Group ?? write.Group.Id) == write.Group.Id;
        var outcome = await SubmitAsync(isRecorded ? put with { Kind = OperationKind.Create } : put);
        lease.Complete();
        return outcome;
    }

    /// <summary>An operation of the write's client on another resource than the write's own.</summary>
    public DecodedOperation NewOperation(ResourceProfile kind, ReplicantKey key) =>
        parts.Instance.Operations.Read(Principal.ClientOf(write.Request, write.Group.Sites, parts.Credentials), key, kind.Name) with
        {
            Operator = (byte)write.Plan.Operator,
        };

    /// <summary>Has an operation decided.</summary>
    /// <returns>The outcome that ends the write; null when it is accepted.</returns>
    public async Task<WriteOutcome?> SubmitAsync(DecodedOperation operation)
    {
        if (operation.ExceededLimit() is { } limit) return ReplicationProblems.NotReplicable($"{operation.Path}: {limit}");
        using var deadline = _context.GroupDeadlineIn(Bounds.OperationWaitMaxMs);
        Submission submission;
        try
        {
            submission = await write.Group.SubmitAsync(operation, reissue: null, deadline.Token);
        }
        catch (OperationCanceledException)
        {
            return ReplicationProblems.Undecided(operation.Id, $"{operation.Path} was not decided in time", 504);
        }

        var view = submission.Operation;
        if (view.Decision == Decision.Accepted)
        {
            _awaited.Add(view);
            return null;
        }

        return submission.Response is { } refusal
            ? new WriteOutcome.Relay(refusal)
            : ReplicationProblems.NotExecuted(view.Id, view.ResultAt(view.Decider) ?? new ServiceResult(0, "", ""));
    }

    /// <summary>Waits until the sites that are up have what was submitted.</summary>
    /// <returns>The error when one of them has not taken it; null otherwise.</returns>
    public async Task<Problem?> AwaitAllAsync()
    {
        foreach (var submitted in _awaited)
        {
            if (VerbatimProblems.NotEverywhere(await AwaitAsync(submitted)) is { } problem) return problem;
        }

        return null;
    }

    /// <summary>
    /// Waits for the sites that are up, longer than for other writes: clients that upload show no warning, and pull next. All waits of one
    /// request together take at most <see cref="Bounds.ContentWaitMaxMs"/>.
    /// </summary>
    public async Task<OperationView> AwaitAsync(OperationView operation)
    {
        var (group, since) = (write.Group, _waitingSince ??= _context.Time.GetTimestamp());
        operation = group.Find(operation.Id) ?? operation;
        while (IsAwaited(operation) && _context.Time.GetElapsedTime(since).TotalMilliseconds < Bounds.ContentWaitMaxMs)
        {
            // No entry says that a site has gone away, so the condition is also judged after each pause.
            using var pause = _context.DeadlineIn(Timeouts.ReplicaWaitMs);
            operation = await group.WaitAsync(operation, now => !IsAwaited(now), pause.Token);
            if (!pause.Token.IsCancellationRequested || write.Request.Exchange.ClientGone) break;
        }

        await SkipOutdatedAsync(operation);
        return operation;
    }

    private bool IsAwaited(OperationView operation) => operation.Sites.Any(site =>
        operation.StepAt(site) == SiteStep.Pending && parts.Contents.IsUp(site, operation.Key.Service));

    // A site that has the whole resource now need not make up for an earlier failure, and a retry of that would bring back older bytes.
    private async Task SkipOutdatedAsync(OperationView done)
    {
        using var deadline = _context.DeadlineIn(_context.TimeoutMs(Timeouts.ProbeMs, 4));
        try
        {
            foreach (var failed in write.Group.OpenOf(done.Key).Where(open => open.IsDiverged && open.Position < done.Position))
            {
                foreach (var site in done.Sites.Where(at => failed.StepAt(at) == SiteStep.Failed && done.StepAt(at) == SiteStep.Applied))
                    await write.Group.ResolveAsync(new(failed.Id, site, Resolve.Skip) { IsSuperseded = true }, deadline.Token);
            }
        }
        catch (Exception e) when (e is GroupException or OperationCanceledException)
        {
            // The failure stays on record, for a person.
        }
    }

    private WriteOutcome? NotRead(ReplicantKey key, ServiceReply reply) => reply.Response switch
    {
        null => CallProblems.NotConnected(_context.Site, key.Service, new IOException(reply.Detail)),

        // The client answers a challenge by signing in.
        { Status: 401 } challenge => new WriteOutcome.Relay(challenge),
        { } response => VerbatimProblems.NotReadBack(_context.Site, key, response.Status),
    };
}
