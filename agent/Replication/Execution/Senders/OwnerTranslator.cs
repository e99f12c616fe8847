using System.Text;
using Cheops.Agent.Applications;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Json;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Senders;

/// <summary>Translates the owner references in a request, so that a dependent is deleted with its owner at every site.</summary>
/// <remarks>An owner's replica has another UID at each site. A site at once garbage-collects a resource whose owner it lacks.</remarks>
internal sealed class OwnerTranslator(string site, ResourceIndex index)
{
    /// <summary>Why an operation must wait for an owner that this site has not created yet; null when it need not wait.</summary>
    public string? WhyAwaited(DecodedOperation operation)
    {
        if (OwnersField(operation) is null) return null;
        foreach (var owner in operation.References.Owners(operation.IsJsonPatch()))
        {
            if (Find(operation, owner) is { } record && !record.LocalIds.ContainsKey(site) && index.IsAwaitedHere(record))
                return $"the owner {owner.Kind} {owner.Name} is not created here yet";
        }

        return null;
    }

    /// <summary>Whether an operation is a JSON Patch of the list of owners, which must be fitted to the replica's own list.</summary>
    public static bool PatchesOwners(DecodedOperation operation) =>
        operation.IsJsonPatch() && OwnersField(operation) is { } field
        && operation.Rules.Owners?.ArePatched(field, operation.Body.Span) == true;

    /// <summary>Puts into a body this site's references to those owners that have a replica here.</summary>
    /// <param name="operation">The operation, whose own body has another site's references.</param>
    /// <param name="body">The body for this site.</param>
    /// <param name="replica">This site's replica, where <see cref="PatchesOwners"/> is true.</param>
    public ReadOnlyMemory<byte> Translate(DecodedOperation operation, ReadOnlyMemory<byte> body, ReadOnlyMemory<byte> replica)
    {
        if (OwnersField(operation) is not { } field || operation.Rules.Owners is not { } rules) return body;
        return rules.Put(field, body, operation.Body.Span, operation.IsJsonPatch(), replica.Span, LocalUidOf);

        string? LocalUidOf(OwnerReference owner) =>
            Find(operation, owner)?.Identities.GetValueOrDefault(site) is { Length: > 1 } uid ? Containers.Unmarked(uid) : null;
    }

    // A PUT is skipped: each replica keeps its existing references, whose UIDs differ between sites.
    private static FieldPath? OwnersField(DecodedOperation operation) =>
        operation.Method != "PUT" && !operation.Body.IsEmpty
        && operation.ResourceProfile?.Owners is { } field
        && (operation.IsJson() || operation.BinaryFormat is not null)
            ? field
            : null;

    // The UID must match too, because the name alone may mean another resource.
    private ReplicantRecord? Find(DecodedOperation operation, OwnerReference owner)
    {
        var service = operation.Replicant.Service;
        if (owner.Identity.Length == 0) return null;
        if (owner.Kind.Length == 0) return FindByUid(service, owner.Identity);
        foreach (var path in operation.References.PathsOf(owner))
        {
            var record = index.Store.AtItemByMetaId(service, Encoding.UTF8.GetBytes(path));
            if (record is not null && record.Identities.ContainsValue(owner.Identity)) return record;
        }

        return null;
    }

    // A patch that removes an owner gives only its UID, so the table is scanned.
    private ReplicantRecord? FindByUid(string service, string uid)
    {
        ReplicantRecord? found = null;
        index.Visit(record =>
        {
            if (record.Key.Service == service && record.Identities.ContainsValue(uid)) found = record;
            return found is null;
        });
        return found;
    }
}
