using Cheops.Agent.Identity;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Execution.Outcomes;

/// <summary>Where a new replica is.</summary>
/// <param name="Address">Its address; the id is empty when the request seems to have made nothing.</param>
/// <param name="Warning">Why its path is not known, for the client; empty when it is.</param>
internal readonly record struct FoundPath(ReplicaAddress Address, string Warning = "")
{
    /// <summary>Whether the create's response does not lead to the address, so that it cannot be found again after a crash.</summary>
    public bool IsByLookup { get; init; }

    /// <summary>A replica without a known path. <paramref name="line"/> is what a profile needs.</summary>
    public static FoundPath Unknown(ReplicaAddress address, string reason, string line) =>
        new(address, $"created, but later changes may not be replicated: {reason}. A profile needs {line}");
}

/// <summary>
/// Finds the path of a new replica where neither the profile nor <c>Location</c> gives it. The guess is the collection's path with the
/// response's id. It is read as the user before anything relies on it. If it is wrong, the response's own links and names are tried.
/// </summary>
/// <remarks>
/// Each site finds its own path, since a guess can be right at one site by chance: two counters may stand equal there. After one proof,
/// <see cref="ReplicaIds.LocalIdIn"/> trusts the collection's unique ids.
/// </remarks>
internal sealed class PathFinder(ReplicationContext context, ReplicaIds ids, JobReader replicas)
{
    /// <summary>The first pause before a new resource's path is read again after a 404. Each further pause is twice as long.</summary>
    private const int PathPauseFirstMs = 60;

    /// <summary>How long a create waits for its resource to show at the guessed path. Later changes read that path again.</summary>
    private const int PathLateMaxMs = 1_000;

    private static readonly FoundPath Nothing = new(new ReplicaAddress(""));

    /// <summary>Finds the address of what a create has made.</summary>
    /// <param name="job">The create.</param>
    /// <param name="response">Its response; without headers and body when only the journal's note is left.</param>
    /// <param name="localId">What <see cref="ReplicaIds.LocalIdIn"/> has found in the response.</param>
    /// <exception cref="OperationCanceledException">The agent shuts down.</exception>
    public async ValueTask<FoundPath> FindAsync(ExecutionJob job, BufferedResponse response, string localId)
    {
        var (operation, guess) = (job.Operation, ReplicaAddress.Parse(localId));
        if (guess.Kind != AddressKind.Unconfirmed || operation.ResourceProfile is not { } resource) return new(guess);
        var search = new Search(operation, resource, response, ids.LocalPath(operation), guess, job.View.Key.MetaId);
        if (search.IsActionOnItem) return Nothing;

        // A service may show a resource only a moment after its create, and one that is busy has disproved nothing.
        var began = context.Time.GetTimestamp();
        for (var pause = PathPauseFirstMs; ; pause = Math.Min(2 * pause, Bounds.FollowPauseMaxMs))
        {
            if (await TryAsync(search) is { } found) return found;
            var mayBeLate = search.AtGuess is { Status: 404 } && response.Status != 202 && resource.Collection.IsConvention;
            var waitMs = search.WasBusy ? Bounds.FollowRefusedMs : mayBeLate ? PathLateMaxMs : 0;
            if (context.Time.GetElapsedTime(began).TotalMilliseconds + pause > waitMs) return GiveUp(search);
            await Task.Delay(TimeSpan.FromMilliseconds(pause), context.Time, context.Closing);
        }
    }

    /// <summary>The address of a create's replica that has an id, and is at a path of this site.</summary>
    public ReplicaAddress AddressAt(DecodedOperation create, string id, string path)
    {
        var slash = path.LastIndexOf('/');
        if (path[..slash] == ids.LocalCollection(create) && id == Uri.UnescapeDataString(path[(slash + 1)..])) return new(id);
        var address = new ReplicaAddress(id, AddressKind.Elsewhere, ids.MetaPathOf(create.Replicant, path[..slash]) + path[slash..]);
        return address.FitsRecord ? address : new("", AddressKind.Unknown);
    }

    // Null when no path is proven.
    private async Task<FoundPath?> TryAsync(Search search)
    {
        var key = search.Operation.Replicant;
        var aboveItem = ids.LocalCollection(search.Operation);
        search.WasBusy = false;
        if (search.Id.Length > 0)
        {
            var isFirst = search.AtGuess is null;
            search.AtGuess = await ReadAsync(search, $"{aboveItem}/{Uri.EscapeDataString(search.Id)}");

            // A representation without an id contradicts nothing, so the guess stands.
            var isShown = search.AtGuess is { Status: 200 } read ? search.IsShownBy(read) : false;
            if (isShown == true && isFirst) ids.NoteProven(search.Operation, search.Response, search.Id);
            if (isShown != false) return new(new ReplicaAddress(search.Id));
        }

        if (search.ShowsItemAbove) return Nothing;
        foreach (var path in search.Guess.OtherPaths)
        {
            if (search.IsAbove(path) && search.Response.Status != 201) return Nothing;

            // At a following site, the replicant's own name already leads to it.
            var isOwn = path == $"{aboveItem}/{Uri.EscapeDataString(search.MetaId)}";
            var isTaken = !isOwn && ids.IsReplicaAt(key, path);
            if (search.IsAbove(path) || (isTaken && !search.HasOnlyLocation)) continue;
            var (at, shown) = await ReadInFormatAsync(search, path);

            // A service may answer a repeated create with what the first one has made.
            if (IsProven(search, path, shown)) return isTaken ? Nothing : new(AddressAt(search.Operation, IdAt(search, at, shown), at));
        }

        return null;
    }

    // A service whose collections have a format suffix may show its items in JSON only with that suffix.
    private async Task<(string Path, BufferedResponse? Read)> ReadInFormatAsync(Search search, string path)
    {
        var (read, suffix) = (await ReadAsync(search, path), IdNames.SuffixOf(search.Path));
        if (suffix.Length == 0 || IdNames.SuffixOf(path) == suffix || (read is { Status: 200 } && JsonTree.IsObject(read.Body.Span)))
            return (path, read);
        return await ReadAsync(search, path + suffix) is { Status: 200 } formatted ? (path + suffix, formatted) : (path, read);
    }

    // A response that is no 201 may show a resource that was there before, such as a search's best match.
    private bool IsProven(Search search, string path, BufferedResponse? read)
    {
        var (operation, isNew) = (search.Operation, search.Response.Status == 201);
        var isStated = isNew && path == PathCandidates.PathIn(search.Response.Header("Location"));
        if (read is not { Status: 200 }) return isStated && read is not { Status: 404 or 410 };
        var isShown = search.IsShownBy(read);
        return isShown != false
            && (isStated || (isShown == true && isNew)
                || PathCandidates.Reflects(search.Resource, read.Body, ids.ToLocal(operation, operation.Body)));
    }

    private static string IdAt(Search search, string path, BufferedResponse? read)
    {
        if (search.Id.Length > 0) return search.Id;
        var last = Uri.UnescapeDataString(path[(path.LastIndexOf('/') + 1)..]);
        if (IdNames.SuffixOf(search.Path).Length > 0) last = IdNames.WithoutSuffix(last);

        // The number in a path may be another resource's id.
        return IdShape.Of(last) == IdKind.Number && read is { Status: 200 }
            ? PathCandidates.IdIn(search.Resource, PathCandidates.Unwrapped(read.Body).Span) ?? last
            : last.Any(char.IsControl) ? "" : last;
    }

    private FoundPath GiveUp(Search search)
    {
        var (status, collection, read) = (search.Response.Status, search.Operation.Replicant.Collection, search.AtGuess);
        if (search.Id.Length == 0) return WithoutId(search);
        if (read is { Status: 200 })
        {
            var line = ProfileAdvice.ItemLine(collection, collection, null);
            return FoundPath.Unknown(new(search.Id, AddressKind.Unknown), "another resource has its id in the path", line);
        }

        // A profile that names the kind says where its items are. Only another resource there disproves that.
        if (!search.Resource.Collection.IsConvention && !search.WasBusy) return new(new ReplicaAddress(search.Id));
        var unconfirmed = new ReplicaAddress(search.Id, AddressKind.Unconfirmed);
        return read is { Status: 405 or 410 or 501 } || (read is { Status: 404 } && status != 202)
            ? FoundPath.Unknown(unconfirmed, $"a read by its id gives {read.Status}", ProfileAdvice.ItemLine(collection, null, null))
            : new(unconfirmed);
    }

    // The response may still have an id by which a later request shows the replica.
    private FoundPath WithoutId(Search search)
    {
        var (status, collection) = (search.Response.Status, search.Operation.Replicant.Collection);

        // An id is stored in clear, and shown to all.
        var uuid = PathCandidates.OnlyUuidIn(search.Response.Body);
        if (uuid is { Key: var member } && CredentialNames.Has(member) && !member.EndsWith("id", StringComparison.OrdinalIgnoreCase))
            uuid = null;
        if (status == 201) uuid ??= PathCandidates.OwnIdIn(search.Response.Body, collection);
        if (uuid is null && status != 201) return IsCovered(search) ? Nothing : Nothing with { Warning = NoSignOfCreate(collection) };
        var field = uuid?.Key is { Length: <= 64 } name && !name.Any(char.IsControl) ? name : null;
        var line = ProfileAdvice.ItemLine(collection, null, field);
        return FoundPath.Unknown(new(uuid?.Value ?? "", AddressKind.Unknown, field ?? ""), "the response names no path", line);
    }

    // A copy has its id already. Without a profile, each later write below a replicant gets a warning of its own.
    private bool IsCovered(Search search)
    {
        var key = search.Operation.Replicant;
        for (var above = search.Path.TrimEnd('/'); search.Resource.Collection.IsConvention && above.LastIndexOf('/') > 0;)
        {
            if (ids.IsReplicaAt(key, above = above[..above.LastIndexOf('/')])) return true;
        }

        return key.MetaId.Length > 0;
    }

    private static string NoSignOfCreate(string collection) =>
        "executed, but the response names no path, so later changes of the new resource are not replicated. A profile needs "
        + $"{ProfileAdvice.ItemLine(collection, collection, null)}, \"idChosenBy\": \"client\" for a field of the request, "
        + "or \"items\": \"none\" if nothing is created";

    // A service whose collections end in a slash has its items end in one, too.
    private async Task<BufferedResponse?> ReadAsync(Search search, string path)
    {
        var target = search.Path.EndsWith('/') ? $"{path}/" : path;
        var response = (await replicas.ReadAsync(search.Operation, target, context.Closing)).Response;
        search.WasBusy |= response is null || (ServiceStatus.IsBusy(response.Status) && response.Status != 501);
        return response;
    }

    private sealed record Search(
        DecodedOperation Operation, ResourceProfile Resource, BufferedResponse Response, string Path, ReplicaAddress Guess, string MetaId)
    {
        public string Id => Guess.Id;

        /// <summary>The latest response for the guessed path; null when there is none.</summary>
        public BufferedResponse? AtGuess { get; set; }

        /// <summary>Whether the service has failed a read of the latest round.</summary>
        public bool WasBusy { get; set; }

        /// <summary>Whether the response names what was made by its <c>Location</c> alone.</summary>
        public bool HasOnlyLocation => Response.Body.IsEmpty && Response.Header("Location").Length > 0;

        /// <summary>Whether the request was an action below an item, and the response shows that item.</summary>
        public bool IsActionOnItem => Above is { } above && above == Uri.EscapeDataString(Id);

        /// <summary>Whether the response has the name or number by which the request's path names an item.</summary>
        public bool ShowsItemAbove => Above is { } above && Guess.OtherPaths.Contains($"{Path.TrimEnd('/')}/{above}");

        // The segment before what may be an action.
        private string? Above => Response.Status != 201 && Path.TrimEnd('/').Split('/') is [.., { Length: > 0 } above, _] ? above : null;

        /// <summary>Whether the request's own path is below a path.</summary>
        public bool IsAbove(string path) => Path.StartsWith($"{path}/", StringComparison.Ordinal) && Path.Length > path.Length + 1;

        /// <summary>Whether a representation is of the new resource; null when nothing shows that.</summary>
        public bool? IsShownBy(BufferedResponse read) => PathCandidates.AreSame(Resource, Id, Response.Body, read.Body);
    }
}
