using System.Text.Json;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;

namespace Cheops.Agent.Translation.Resources;

/// <summary>The state of a resource that its service finishes asynchronously.</summary>
public enum ReadinessKind
{
    /// <summary>No work is under way, or the resource does not show any.</summary>
    Ready,
    /// <summary>Work is under way.</summary>
    Busy,
    /// <summary>The service's work on the resource has failed.</summary>
    Failed,
}

/// <summary>
/// Whether a service has finished its work on a resource (<see cref="RestProfile"/>). <paramref name="Said"/> is the resource's status, for
/// people.
/// </summary>
public readonly record struct ResourceReadiness(ReadinessKind Kind, string Said)
{
    private static readonly JsonDocumentOptions Options = new() { MaxDepth = 128 };

    /// <summary>
    /// Reads the readiness from a representation. <paramref name="isAccepted"/> says that the service had accepted work on the resource.
    /// </summary>
    public static ResourceReadiness Of(RestProfile rest, ReadOnlyMemory<byte> body, bool isAccepted = false)
    {
        try
        {
            using var document = JsonDocument.Parse(body, Options);
            if (TextAt(document.RootElement, rest.Status) is not { } status) return new ResourceReadiness(ReadinessKind.Ready, "");
            var task = TextAt(document.RootElement, rest.Task);
            if (task is { Length: > 0 }) return new ResourceReadiness(ReadinessKind.Busy, $"{status} ({task})");
            if (rest.Failed.Contains(status) || (isAccepted && rest.Begun.Contains(status)))
            {
                var reason = TextAt(document.RootElement, rest.Reason);
                return new ResourceReadiness(ReadinessKind.Failed, reason is { Length: > 0 } ? $"{status}: {Quotes.Of(reason)}" : status);
            }

            var isReady = rest.Values.Contains(status) || rest.Begun.Contains(status);
            return new ResourceReadiness(isReady ? ReadinessKind.Ready : ReadinessKind.Busy, status);
        }
        catch (JsonException)
        {
            return new ResourceReadiness(ReadinessKind.Ready, "");
        }
    }

    /// <summary>
    /// Fails a request that has come to rest without its effect, as a resize does that no host has room for. Both bodies have meta-ids.
    /// </summary>
    public ResourceReadiness After(RestProfile rest, ReadOnlySpan<byte> request, ReadOnlySpan<byte> resource)
    {
        foreach (var field in Kind == ReadinessKind.Ready ? rest.Shows : [])
        {
            // A reference may be a URL.
            if (JsonFields.Read(field.Sent, request) is { Length: > 0 } sent && JsonFields.Read(field.Shown, resource) is { } shown
                && sent != shown && !sent.EndsWith($"/{shown}", StringComparison.Ordinal))
            {
                return new(ReadinessKind.Failed, $"{Said} without the change: {field.Shown.Text} is still {Quotes.Of(shown)}");
            }
        }

        return this;
    }

    private static string? TextAt(JsonElement element, FieldPath? field) =>
        field is null ? null : JsonElements.TextOf(JsonElements.At(element, field));
}
