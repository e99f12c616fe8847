using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>Shortens texts that go into log entries or to other agents.</summary>
internal static class Excerpts
{
    // A character takes up to three bytes of UTF-8.
    private const int LengthMax = Bounds.ResponseExcerptSizeMax / 3;

    public static string Of(string text) => Quotes.Cut(text, LengthMax);

    /// <summary>A result's excerpt, for use in a message. That of a result with a status may be the service's own response.</summary>
    public static string Quoted(ServiceResult? result) => result is { Status: > 0 } ? Quotes.Of(result.Excerpt) : result?.Excerpt ?? "";

    /// <summary>The beginning of a response's body; empty for no response.</summary>
    public static string Of(BufferedResponse? response) => response is null
        ? ""
        : Of(ResponseText.InBinary(response.Body.Span[..Math.Min(response.Body.Length, 4 * Bounds.ResponseExcerptSizeMax)])
            ?? Encoding.UTF8.GetString(response.Body.Span[..Math.Min(response.Body.Length, Bounds.ResponseExcerptSizeMax / 2)]));
}
