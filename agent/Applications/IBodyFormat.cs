using System.Collections.Immutable;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Applications;

/// <summary>A binary encoding of resources that an application's clients may use instead of JSON.</summary>
/// <remarks>An edit keeps all else byte for byte, and returns null for a body that it does not understand.</remarks>
public interface IBodyFormat
{
    /// <summary>The media type by which a client asks for this encoding.</summary>
    string MediaType { get; }

    /// <summary>The JSON field that corresponds to <see cref="BodyHead.Id"/>.</summary>
    FieldPath IdField { get; }

    /// <summary>The JSON field that corresponds to <see cref="BodyHead.Identity"/>.</summary>
    FieldPath IdentityField { get; }

    /// <summary>Whether a streamed body that begins with this byte is taken to be in this format. No JSON text may begin with it.</summary>
    bool MayStartWith(byte first);

    /// <summary>Whether a body is in this format.</summary>
    bool Recognizes(ReadOnlySpan<byte> body);

    /// <summary>Reads the head of a body, or of its beginning; null when it is not one resource in this format.</summary>
    BodyHead? ReadHead(ReadOnlySpan<byte> body);

    /// <summary>The creation time that a resource states; null for none.</summary>
    DateTimeOffset? CreatedAt(ReadOnlySpan<byte> body);

    /// <summary>Whether a resource has the values that a request has sent. A value that the service fills in is no contradiction.</summary>
    bool Agrees(ReadOnlySpan<byte> resource, ReadOnlySpan<byte> sent);

    /// <summary>Starts the search of one streamed body for fields with these values.</summary>
    IValueSearch Search(ImmutableArray<FieldValue> values);

    /// <summary>The body with this id.</summary>
    byte[]? WithId(ReadOnlySpan<byte> body, string id);

    /// <summary>The body with this identity, which the service takes as a precondition.</summary>
    byte[]? WithIdentity(ReadOnlySpan<byte> body, string identity);

    /// <summary>
    /// The body with the site-specific fields of <paramref name="replica"/> instead of its own. They are removed when the replica is empty
    /// or in another format.
    /// </summary>
    byte[]? Fit(ReadOnlySpan<byte> body, ReadOnlySpan<byte> replica, BodyChanges siteSpecific);
}

/// <summary>The values by which a binary body names its resource. Each is empty when the body lacks it.</summary>
/// <param name="Id">The resource's id.</param>
/// <param name="IdPrefix">The prefix of an id that the service is to generate.</param>
/// <param name="Identity">The value that distinguishes the resource from others with its id.</param>
public sealed record BodyHead(string Id, string IdPrefix, string Identity);
