using System.Collections.Immutable;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Applications;

/// <summary>
/// Reads and writes the owners of a resource. Each site's service deletes a resource with its owners, and knows an owner by an identity
/// that differs between sites.
/// </summary>
public interface IOwnerRules
{
    /// <summary>The path variable that names the container in which a resource and its owners are.</summary>
    string ContainerVariable { get; }

    /// <summary>The owners that a body names in a field; empty when it names none, or is not understood.</summary>
    ImmutableArray<OwnerReference> In(FieldPath field, ReadOnlySpan<byte> body, bool isJsonPatch);

    /// <summary>
    /// The paths at which an owner may be, the most likely first. <paramref name="container"/> is that of the owned resource, or empty.
    /// </summary>
    IEnumerable<string> PathsOf(OwnerReference owner, string container);

    /// <summary>Whether a JSON Patch changes the owners, so that <see cref="Put"/> needs the replica.</summary>
    bool ArePatched(FieldPath field, ReadOnlySpan<byte> jsonPatch);

    /// <summary>
    /// Adds to a body without owners those owners of the original request that exist at this site, under their identities here.
    /// </summary>
    /// <param name="field">The field with the owners.</param>
    /// <param name="body">The body for this site.</param>
    /// <param name="original">The body as the deciding site got it.</param>
    /// <param name="isJsonPatch">Whether both bodies are JSON Patches.</param>
    /// <param name="replica">The replica here, where <see cref="ArePatched"/> is true.</param>
    /// <param name="identityOf">Gives an owner's identity here; null when it has no replica here.</param>
    ReadOnlyMemory<byte> Put(
        FieldPath field, ReadOnlyMemory<byte> body, ReadOnlySpan<byte> original, bool isJsonPatch, ReadOnlySpan<byte> replica,
        Func<OwnerReference, string?> identityOf);
}

/// <summary>An owner as a resource names it. Each value is empty when the body omits it.</summary>
/// <param name="Api">The API that serves the owner's kind, such as <c>apps/v1</c>.</param>
/// <param name="Kind">The owner's kind, such as <c>Deployment</c>.</param>
/// <param name="Name">The owner's id.</param>
/// <param name="Identity">The owner's identity at one site.</param>
public sealed record OwnerReference(string Api, string Kind, string Name, string Identity);
