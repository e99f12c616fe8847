using System.Security.Cryptography;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication;

/// <summary>What looking has told of an operation.</summary>
/// <param name="Executed">Whether it was executed; null when looking does not tell.</param>
/// <param name="Seen">The resource as it was seen; null for none.</param>
/// <param name="LocalId">The id of what a create has made, where the resource does not tell it; else empty.</param>
internal readonly record struct Looked(bool? Executed, KeptAnswer? Seen = null, string LocalId = "");

/// <summary>Tells by looking at the service whether an operation was executed.</summary>
internal sealed class Doubt(UserCalls calls, ReplicaRequests requests)
{
    /// <summary>Whether an operation that was just sent, and not answered as done or refused, was executed.</summary>
    public async Task<Looked> LookAsync(ExecutionTask task, CancellationToken cancellation)
    {
        var operation = task.Operation;
        if (operation.Repetition == Repetition.Lookup) return await FindCreatedAsync(task, cancellation);
        if (operation.Repetition != Repetition.Idempotent) return default;
        var path = requests.LocalPath(operation);
        if (operation is { Method: "PUT", BodySize: > 0 } && !ReplicaRequests.IsJson(operation)) return await CompareAsync(task, path, cancellation);
        if (await GetAsync(operation, path, cancellation) is not { } seen) return default;
        if (operation.Method == "DELETE") return new Looked(seen.Status switch { 404 or 410 => true, < 400 => Ending.IsIn(seen.Body), _ => null });

        // A representation, or a merge of one: what it says is there, or it was not executed. What the service itself changes
        // with every write is left aside.
        if (seen.Status != 200) return await UnreadableAsync(task, path, seen, cancellation);
        var sent = requests.ForFollower(operation);
        if (sent.IsEmpty) return default;
        return Representation.Covers(seen.Body, sent, ReplicaRequests.MergingOf(operation)) is { } covers ? new Looked(covers, covers ? seen : null) : default;
    }

    // Data, such as an image's: they stand there byte for byte, or it is not told what became of them.
    private async Task<Looked> CompareAsync(ExecutionTask task, string path, CancellationToken cancellation)
    {
        var operation = task.Operation;
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var seen = await SeeAsync(operation, path, cancellation, piece =>
        {
            hash.AppendData(piece.Span);
            return default;
        });
        if (seen.Answer is not { } answer) return default;
        if (answer.Status != 200) return await UnreadableAsync(task, path, answer, cancellation);
        var sent = operation.BodyHash.IsEmpty ? SHA256.HashData(operation.Body.Span) : operation.BodyHash.Span;
        return sent.SequenceEqual(hash.GetHashAndReset()) ? new Looked(true) : default;
    }

    // Not everything below an item that was written can be read: what is not there tells something only when it is the item.
    private async Task<Looked> UnreadableAsync(ExecutionTask task, string path, KeptAnswer answer, CancellationToken cancellation)
    {
        var item = requests.ItemPath(task);
        var seen = item == path ? answer : await GetAsync(task.Operation, item, cancellation);
        return seen?.Status is 404 or 410 ? new Looked(false) : default;
    }

    /// <summary>What stands at the operation's target here.</summary>
    public Task<ServiceReply> SeeAsync(Operation operation, CancellationToken cancellation) => SeeAsync(operation, requests.LocalPath(operation), cancellation);

    /// <summary>The operation's replica here, or whatever has its name.</summary>
    public Task<ServiceReply> SeeItemAsync(ExecutionTask task, CancellationToken cancellation) => SeeAsync(task.Operation, requests.ItemPath(task), cancellation);

    /// <summary>What has an id here, of the operation's kind.</summary>
    public Task<ServiceReply> SeeItemAsync(ExecutionTask task, string localId, CancellationToken cancellation) =>
        SeeAsync(task.Operation, localId.Length > 0 ? ReplicaRequests.ItemPath(task.State.Key, localId) : requests.ItemPath(task), cancellation);

    /// <summary>Whether the service knows the operation's kind of resource: one that begins may not know all yet.</summary>
    public async Task<bool> IsKindServedAsync(ExecutionTask task, CancellationToken cancellation) =>
        requests.KindTarget(task.Operation) is not { } target || await GetAsync(task.Operation, target, cancellation) is { Status: 200 or 403 };

    /// <summary>Whether the service has what the operation's own path speaks of: not every version of an API is served everywhere.</summary>
    public async Task<bool> IsServedAsync(Operation operation, CancellationToken cancellation)
    {
        var path = requests.LocalPath(operation).TrimEnd('/');
        return await GetAsync(operation, $"{path[..path.LastIndexOf('/')]}?limit=1", cancellation) is not { Status: 404 };
    }

    /// <summary>Whether a create has made its resource here; what another create has made does not count.</summary>
    /// <exception cref="IOException">The service cannot be asked: it is asked again later.</exception>
    public async Task<Looked> FindCreatedAsync(ExecutionTask task, CancellationToken cancellation)
    {
        var operation = task.Operation;
        if (requests.IsOfAnotherCreate(task)) return new Looked(false);
        if (task.State.Key.MetaId.Length > 0)
        {
            var item = await AskAsync(operation, requests.ItemPath(task), cancellation);
            if (item.Status == 200) return requests.MayHaveMade(task, item) switch { true => new Looked(true, item), false => new Looked(false), null => default };
            if (requests.ResourceOf(operation)?.IdChosenBy == IdChooser.Client) return new Looked(false);
        }

        return await FindByKeyAsync(task, cancellation);
    }

    private async Task<Looked> FindByKeyAsync(ExecutionTask task, CancellationToken cancellation)
    {
        var operation = task.Operation;
        if (requests.KeyOf(operation) is not var (key, target) || await ListAsync(task, key, target, cancellation) is not { } all) return default;
        var left = new List<(string Id, KeptAnswer Item, bool? MayBe)>();
        foreach (var id in all.Where(id => task.Before?.Contains(id) != true))
        {
            var item = await AskAsync(operation, ReplicaRequests.ItemPath(operation.Replicant, id), cancellation);
            if (item.Status != 200) throw CannotBeAsked(operation, Execution.Describe(new ServiceReply(ReplyKind.Answered, item, "")));
            if (requests.MayHaveMade(task, item) is not false and var mayBe) left.Add((id, item, mayBe));
        }

        // Where several may have the name, only what was not there before is surely its own.
        return left switch
        {
            [] => new Looked(false),
            [var (id, item, mayBe)] when task.Before is not null || (mayBe == true && !requests.SharesNames(operation)) => new Looked(true, item, id),
            _ => default,
        };
    }

    /// <summary>What has the natural key of a create before it is sent; null when that cannot be told.</summary>
    public async Task<IReadOnlyCollection<string>?> FindBeforeAsync(ExecutionTask task, CancellationToken cancellation)
    {
        try
        {
            return requests.KeyOf(task.Operation) is var (key, target) ? await ListAsync(task, key, target, cancellation) : null;
        }
        catch (IOException)
        {
            return null;
        }
    }

    // Over all pages; null where not all can be read, or there are too many.
    private async Task<List<string>?> ListAsync(ExecutionTask task, NaturalKey key, string target, CancellationToken cancellation)
    {
        var (found, count) = (new List<string>(), 0L);
        string? next = target;
        for (var pages = 0; pages < Bounds.LookedPagesMax; pages++)
        {
            var list = await AskAsync(task.Operation, next, cancellation);
            var search = key.Search(id => requests.IsAnothers(task, id));
            search.Feed(list.Body.Span);
            if (list.Status != 200 || !search.IsWhole || search.Ids.Count == NaturalKeySearch.IdsMax) return null;
            found.AddRange(search.Ids.Except(found));
            count += search.Count;
            var page = NextPage.Of(next, list.Field("Link"), list.Body);
            if (page.Target is null || page.Target == next) return page.Total > count ? null : found;
            next = page.Target;
        }

        return null;
    }

    private async Task<KeptAnswer> AskAsync(Operation operation, string target, CancellationToken cancellation)
    {
        var seen = await SeeAsync(operation, target, cancellation);
        return seen.Answer is { Status: < 500 and not (401 or 408 or 429) } answer ? answer : throw CannotBeAsked(operation, Execution.Describe(seen));
    }

    private static IOException CannotBeAsked(Operation operation, string why) =>
        new($"{operation.Replicant.Service} cannot be asked whether operation {operation.Id} was executed: {why}");

    private async Task<KeptAnswer?> GetAsync(Operation operation, string target, CancellationToken cancellation) =>
        (await SeeAsync(operation, target, cancellation)).Answer;

    private Task<ServiceReply> SeeAsync(Operation operation, string target, CancellationToken cancellation, Func<ReadOnlyMemory<byte>, ValueTask>? take = null) => calls.SendAsync(
        operation, mayRenew: true, caller => Task.FromResult((ReplicaRequests.Reading(operation, target, caller, asSent: operation.Method != "DELETE"), (IAsyncDisposable?)null)), cancellation, take);
}
