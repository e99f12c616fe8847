using System.Text;

namespace Cheops.Agent.Tracing;

/// <summary>What the spans of HTTP requests share, by OpenTelemetry's semantic conventions, and the attributes of Cheops.</summary>
internal static class HttpSpans
{
    public const string Site = "cheops.site";
    public const string Peer = "cheops.peer";
    public const string Service = "cheops.service";
    public const string Scope = "cheops.scope";
    public const string OperationId = "cheops.operation.id";

    private static readonly string[] KnownMethods = ["GET", "POST", "PUT", "PATCH", "DELETE", "HEAD", "OPTIONS", "CONNECT", "TRACE"];

    /// <summary>Names a span after its method. Collectors index names, so a client must not be able to make new ones.</summary>
    public static void SetMethod(TraceSpan span, ReadOnlySpan<byte> method)
    {
        var text = Encoding.ASCII.GetString(method);
        var isKnown = KnownMethods.Contains(text);
        span.Name = isKnown ? text : "HTTP";
        span.Set("http.request.method", isKnown ? text : "_OTHER").Set("http.request.method_original", isKnown ? "" : text);
    }
}
