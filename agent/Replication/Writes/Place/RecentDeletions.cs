using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Place;

/// <summary>The sites and the operator of a replicant that was deleted a moment ago.</summary>
internal sealed record RecentDeletion(ImmutableArray<string> Sites, byte Operator);

/// <summary>
/// Remembers the replicants that were deleted a moment ago. Clients replace a resource by deleting it and creating it anew, often without
/// a scope in the second request. That create is meant for the same sites.
/// </summary>
/// <remarks>
/// A deletion is found by its path, whatever the API version (<see cref="ResourceIndex.AddressOf"/>). Where the new resource gets another
/// id, as when Terraform replaces a server, it is also found by its natural key. The memory does not survive a restart.
/// </remarks>
internal sealed class RecentDeletions(ReplicationContext context, ResourceIndex index, LocalInstance instance)
{
    /// <summary>How long after a replicant's deletion a create of its name is meant for the same sites.</summary>
    private const int ReplacementTimeMaxMs = 60_000;

    private readonly ExpiringMap<(string Service, string Address), RecentDeletion> _deletions =
        new(Bounds.DeletedPathsKeptMax, TimeSpan.FromMilliseconds(ReplacementTimeMaxMs), context.Time);

    /// <summary>False only when nothing is remembered. It costs nothing.</summary>
    public bool MayHaveAny => _deletions.MayHaveAny;

    /// <summary>Whether a replicant of a collection was deleted.</summary>
    public bool AnyIn(string service, ReadOnlySpan<byte> collectionPath)
    {
        if (!MayHaveAny) return false;
        var collection = index.AddressOf(service, collectionPath);
        return _deletions.ToArray().Any(entry =>
            entry.Key.Service == service && entry.Key.Address.StartsWith(collection, StringComparison.Ordinal)
            && entry.Key.Address.LastIndexOf('/') == collection.Length);
    }

    /// <summary>Whether the replicant at a path was deleted.</summary>
    public bool Has(string service, ReadOnlySpan<byte> path) =>
        MayHaveAny && _deletions.TryGet((service, index.AddressOf(service, path)), out _);

    public RecentDeletion? Find(ReplicantKey key, string? nameAddress) =>
        AddressesOf(key, nameAddress).Select(_deletions.Find).FirstOrDefault(deletion => deletion is not null);

    /// <summary>Remembers a deletion, unless too many are remembered already.</summary>
    public void Add(ReplicantKey key, string? nameAddress, RecentDeletion deletion)
    {
        foreach (var address in AddressesOf(key, nameAddress)) _deletions.TrySet(address, deletion);
    }

    public void Remove(ReplicantKey key, string? nameAddress)
    {
        foreach (var address in AddressesOf(key, nameAddress)) _deletions.Remove(address);
    }

    /// <summary>Reads the resource that a write is about to delete, for its address by natural key; null when it has none.</summary>
    public async Task<string?> ReadNameAddressAsync(WriteContext write)
    {
        var (deletion, resource) = (write.Operation, context.ResourceOf(write.Operation));
        if (resource is not { NaturalKey.IsEmpty: false } || !ReplicaIds.IsUnique(resource, deletion.Replicant.MetaId)) return null;
        using var deadline = context.DeadlineIn(Timeouts.ProbeMs, write.Cancellation);
        try
        {
            var path = instance.Ids.LocalPath(deletion);
            return (await instance.Reader.GetAsync(deletion, path, ReadOptions.Outline, deadline.Token)).Response is { Status: 200 } item
                ? NameAddressOf(write, instance.Ids.ToMeta(deletion.Replicant, path, item.Body))
                : null;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return null;
        }
    }

    /// <summary>The address by natural key of what a write creates; null when the client has named it, or it has no such key.</summary>
    public string? NameAddressOfCreate(WriteContext write)
    {
        var (create, id) = (write.Operation, write.Operation.Replicant.MetaId);
        return id.Length == 0 || ReplicaIds.IsUnique(context.ResourceOf(create), id) ? NameAddressOf(write, create.Body) : null;
    }

    // Other users may have resources of the same name, so the address includes the client's credential.
    private string? NameAddressOf(WriteContext write, ReadOnlyMemory<byte> body)
    {
        if (context.ResourceOf(write.Operation) is not { } resource) return null;
        if (NaturalKey.Of(resource, body.Span) is not { IsWhole: true } key) return null;
        var headers = new HeadFields(write.Request.Exchange.Request);
        var token = write.Request.Profile.Rules.Identity is { } identity ? headers.Find(identity.TokenHeader) : default;
        var hash = SHA256.HashData([.. Encoding.UTF8.GetBytes(key.Text), .. token, .. headers.Find("Authorization")]);
        var collection = index.CollectionAddressOf(write.Operation.Replicant);
        return $"{collection}/{Convert.ToHexString(hash)}";
    }

    private IEnumerable<(string Service, string Address)> AddressesOf(ReplicantKey key, string? nameAddress)
    {
        yield return (key.Service, index.AddressOf(key.Service, Encoding.ASCII.GetBytes(key.ItemPath())));
        if (nameAddress is not null) yield return (key.Service, nameAddress);
    }
}
