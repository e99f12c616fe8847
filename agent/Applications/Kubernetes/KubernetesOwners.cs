using System.Collections.Immutable;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>The <c>ownerReferences</c> of an object, by which each site's garbage collector deletes it with its owners.</summary>
internal sealed class KubernetesOwners : IOwnerRules
{
    /// <inheritdoc/>
    public string ContainerVariable => "namespace";

    /// <inheritdoc/>
    public ImmutableArray<OwnerReference> In(FieldPath field, ReadOnlySpan<byte> body, bool isJsonPatch) =>
        isJsonPatch ? OwnerPatch.In(field, body)
        : body.StartsWith(KubernetesObject.Magic) ? ProtobufOwners.In(body)
        : JsonOwners.In(field, body);

    /// <summary>
    /// A reference has the owner's kind but not its collection's name, so that name is guessed as Kubernetes itself guesses it.
    /// </summary>
    public IEnumerable<string> PathsOf(OwnerReference owner, string container)
    {
        var root = owner.Api.Contains('/', StringComparison.Ordinal) ? $"/apis/{owner.Api}" : $"/api/{owner.Api}";
        var kind = owner.Kind.ToLowerInvariant();
        string[] plurals = kind.EndsWith('s') ? [kind + "es", kind]
            : kind.EndsWith('y') ? [kind[..^1] + "ies", kind + "s"]
            : [kind + "s", kind + "es"];
        foreach (var plural in plurals)
        {
            if (container.Length > 0) yield return $"{root}/namespaces/{container}/{plural}/{owner.Name}";
            yield return $"{root}/{plural}/{owner.Name}";
        }
    }

    /// <inheritdoc/>
    public bool ArePatched(FieldPath field, ReadOnlySpan<byte> jsonPatch) => OwnerPatch.Changes(field, jsonPatch);

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Put(
        FieldPath field, ReadOnlyMemory<byte> body, ReadOnlySpan<byte> original, bool isJsonPatch, ReadOnlySpan<byte> replica,
        Func<OwnerReference, string?> identityOf)
    {
        if (isJsonPatch) return OwnerPatch.Put(field, body, original, replica, identityOf);
        if (original.StartsWith(KubernetesObject.Magic)) return ProtobufOwners.Put(body.Span, original, identityOf) ?? body;
        return JsonOwners.Put(field, body, original, identityOf);
    }
}
