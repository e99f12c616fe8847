using System.Text;
using Cheops.Proto.Http;

namespace Cheops.Agent.Spread.Asking;

/// <summary>The media types that an agent requests from sites on behalf of a client.</summary>
internal static class AcceptedTypes
{
    /// <summary>The media type that agents can parse.</summary>
    public const string Json = "application/json";

    /// <summary>The client's <c>Accept</c> header; any type when it is absent.</summary>
    public static string Of(RequestHead head)
    {
        // Some clients send one line for each type.
        string? types = null;
        foreach (ref readonly var line in head.Fields)
        {
            if (Ascii.EqualsIgnoreCase(head.Name(line), "accept"u8))
                types = (types is null ? "" : $"{types},") + Encoding.ASCII.GetString(head.Value(line));
        }

        return types ?? "*/*";
    }

    /// <summary>Whether the client accepts JSON.</summary>
    public static bool MayBeJson(RequestHead head) => Of(head) is var types
        && (types.Contains("json", StringComparison.OrdinalIgnoreCase) || types.Contains("*/*", StringComparison.Ordinal));

    /// <summary>The JSON types that the client accepts.</summary>
    public static string JsonOf(RequestHead head) => JsonOf(Of(head));

    /// <summary>The JSON types among those that a client accepts, such as tables; plain JSON when there is none.</summary>
    public static string JsonOf(string accepted)
    {
        var types = accepted.Split(',', StringSplitOptions.TrimEntries)
            .Where(type => type.Split(';')[0].EndsWith("json", StringComparison.OrdinalIgnoreCase));
        return string.Join(',', types) is { Length: > 0 } joined ? joined : Json;
    }
}
