using Cheops.Agent.Interception;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>What the sender of an operation says of all its requests to this site's service, reads included. No log records it.</summary>
internal sealed record CallOptions
{
    public static CallOptions None { get; } = new();

    /// <summary>Keeps a large response whole for the client that waits; null when none does.</summary>
    public ResponseSpools? Spools { get; init; }

    /// <summary>The service's response, where the request was sent before it became an operation; else null.</summary>
    public BufferedResponse? EarlierResponse { get; init; }

    /// <summary>The credentials that may stand in after a 401, beyond the user's own beside a service token; null for none.</summary>
    public FallbackOptions? Fallback { get; init; }
}

/// <summary>The credentials that an operation may fall back to when its user's is refused.</summary>
/// <param name="MayUseSiteCredential">Whether a person has allowed the site's own credential.</param>
/// <param name="ReadSuccessorsAsync">Reads later operations. One of them may have a valid credential of the same user.</param>
internal sealed record FallbackOptions(bool MayUseSiteCredential, Func<Task<IReadOnlyList<Operation>>> ReadSuccessorsAsync);
