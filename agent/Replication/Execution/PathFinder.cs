using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution;

/// <summary>Where a new replica is.</summary>
/// <param name="Address">Its address; the id is empty when the request seems to have made nothing.</param>
/// <param name="Warning">Why its path is not known, for the client; empty when it is.</param>
internal readonly record struct FoundPath(ReplicaAddress Address, string Warning = "");

/// <summary>
/// Finds the path of a new replica where neither the profile nor <c>Location</c> gives it. The guess is the collection's path with the
/// response's id. It is read as the user before anything relies on it. If it is wrong, the response's own links and names are tried.
/// </summary>
/// <remarks>Each site finds its own path, since a guess can be right at one site by chance: two counters may stand equal there.</remarks>
internal sealed class PathFinder(ReplicationContext context, ReplicaIds ids, JobReader replicas)
{
    private static readonly FoundPath Nothing = new(new ReplicaAddress(""));

    /// <summary>Finds the address of what a create has made. It does not throw, since the create is executed.</summary>
    public async Task<FoundPath> FindAsync(ExecutionJob job, BufferedResponse response)
    {
        var operation = job.Operation;
        var guess = ReplicaAddress.Parse(ids.LocalIdIn(operation, response));
        var isGiven = operation.Method != "POST" || operation.Replicant.MetaId.Length > 0 || guess is { Kind: AddressKind.ById, Id: not "" };
        if (isGiven || context.ResourceOf(operation) is not { } resource) return new(guess);

        var search = new Search(operation, resource, response, ids.LocalPath(operation), guess.Id);
        if (search.IsActionOn(guess.Id)) return Nothing;
        var aboveItem = ids.LocalPathOf(operation.Replicant, operation.Replicant.Collection);
        var guessed = guess.Id.Length > 0 ? $"{aboveItem}/{Uri.EscapeDataString(guess.Id)}" : null;
        var read = guessed is null ? null : await ReadAsync(search, guessed);
        if (IsConfirmed(search, read)) return new(new ReplicaAddress(guess.Id));

        var location = response.Header("Location");
        foreach (var path in PathCandidates.Of(resource, aboveItem, location, response.Body).Where(path => path != guessed))
        {
            if (search.IsAbove(path)) return response.Status == 201 ? await GiveUpAsync(search, guessed, read) : Nothing;
            var isStated = response.Status == 201 && path == PathCandidates.PathIn(location);
            if (!ids.IsReplicaAt(operation.Replicant, path) && IsProven(search, await ReadAsync(search, path), isStated))
                return new(AddressAt(search, aboveItem, path));
        }

        return await GiveUpAsync(search, guessed, read);
    }

    /// <summary>Checks a guess from the journal. The response is lost, so a wrong guess stays unconfirmed.</summary>
    public async ValueTask<string> ConfirmAsync(ExecutionJob job, string localId, CancellationToken cancellation)
    {
        var (operation, guess) = (job.Operation, ReplicaAddress.Parse(localId));
        if (guess.Kind != AddressKind.Unconfirmed || context.ResourceOf(operation) is not { } resource) return localId;
        var read = (await replicas.ReadAsync(operation, operation.Replicant.ItemPath(localId), cancellation)).Response;
        var stands = read is { Status: 200 }
            ? (PathCandidates.IdIn(resource, read.Body.Span) ?? guess.Id) == guess.Id
            : read is not null && !resource.Collection.IsConvention;
        return stands ? guess.Id : localId;
    }

    // A representation without an id contradicts nothing, so the guess stands.
    private static bool IsConfirmed(Search search, BufferedResponse? read) =>
        read is { Status: 200 } && PathCandidates.AreSame(search.Resource, search.Response.Body, read.Body) != false;

    // Any other path needs proof. A response that is no 201 may show a resource that was there before, such as a search's best match.
    private bool IsProven(Search search, BufferedResponse? read, bool isStated)
    {
        if (read is not { Status: 200 }) return isStated && read is not { Status: 404 or 410 };
        var (resource, operation) = (search.Resource, search.Operation);
        var isSame = PathCandidates.AreSame(resource, search.Response.Body, read.Body);
        if (isSame == false) return false;
        return isStated || (isSame == true && search.Response.Status == 201)
            || PathCandidates.Reflects(resource, read.Body, ids.ToLocal(operation, operation.Body));
    }

    private ReplicaAddress AddressAt(Search search, string aboveItem, string path)
    {
        var slash = path.LastIndexOf('/');
        var last = Uri.UnescapeDataString(path[(slash + 1)..]);
        var isText = !last.Any(char.IsControl);
        if (search.Id.Length == 0 && isText && path[..slash] == aboveItem) return new(last);
        var id = search.Id.Length > 0 ? search.Id : isText ? last : "";
        var address = new ReplicaAddress(id, AddressKind.Elsewhere, ids.MetaPathOf(search.Operation.Replicant, path[..slash]) + path[slash..]);
        return Encoding.UTF8.GetByteCount(address.ToString()) <= Bounds.LocalIdSizeMax ? address : new("", AddressKind.Unknown);
    }

    private async Task<FoundPath> GiveUpAsync(Search search, string? guessed, BufferedResponse? read)
    {
        var (status, collection) = (search.Response.Status, search.Operation.Replicant.Collection);
        if (guessed is null)
        {
            var uuid = PathCandidates.OnlyUuidIn(search.Response.Body);
            if (uuid is null && status != 201) return Nothing;
            var field = uuid?.Key is { Length: <= 64 } name && !name.Any(char.IsControl) ? name : null;
            var line = ProfileAdvice.ItemLine(collection, null, field);
            return Unknown(new(uuid?.Value ?? "", AddressKind.Unknown, field ?? ""), "the response names no path", line);
        }

        // A profile that names the kind says where its items are. Only another resource there disproves that.
        if (read is not { Status: 200 } && !search.Resource.Collection.IsConvention) return new(new ReplicaAddress(search.Id));

        // A service may show a resource only a moment after its create, or long after a 202.
        for (var pause = Bounds.PathPauseFirstMs; read is { Status: 404 } && status != 202 && pause <= Bounds.PathPauseLastMs; pause *= 2)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(pause), context.Time, context.Closing);
            read = await ReadAsync(search, guessed);
            if (IsConfirmed(search, read)) return new(new ReplicaAddress(search.Id));
        }

        if (read is { Status: 200 })
        {
            var line = ProfileAdvice.ItemLine(collection, collection, null);
            return Unknown(new(search.Id, AddressKind.Unknown), "its id is another resource's path", line);
        }

        var unconfirmed = new ReplicaAddress(search.Id, AddressKind.Unconfirmed);
        return read is { Status: 405 or 410 or 501 } || (read is { Status: 404 } && status != 202)
            ? Unknown(unconfirmed, $"the path by its id gives {read.Status}", ProfileAdvice.ItemLine(collection, null, null))
            : new(unconfirmed);
    }

    private static FoundPath Unknown(ReplicaAddress address, string reason, string line) =>
        new(address, $"made, but later changes may not be replicated: {reason}. A profile needs {line}");

    // A service whose collections end in a slash has its items end in one, too.
    private async Task<BufferedResponse?> ReadAsync(Search search, string path)
    {
        try
        {
            return (await replicas.ReadAsync(search.Operation, search.Path.EndsWith('/') ? $"{path}/" : path, context.Closing)).Response;
        }
        catch (IOException)
        {
            return null;
        }
    }

    private sealed record Search(Operation Operation, ResourceProfile Resource, BufferedResponse Response, string Path, string Id)
    {
        /// <summary>Whether the request's own path is below a path.</summary>
        public bool IsAbove(string path) => Path.StartsWith($"{path}/", StringComparison.Ordinal) && Path.Length > path.Length + 1;

        /// <summary>Whether the request was an action below an item, and the response shows that item.</summary>
        public bool IsActionOn(string id) =>
            Response.Status != 201 && id.Length > 0 && Path.TrimEnd('/').Split('/') is [.., var above, _] && above == Uri.EscapeDataString(id);
    }
}
