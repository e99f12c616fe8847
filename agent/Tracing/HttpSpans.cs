using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Proto.Http;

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

    /// <summary>Describes a gRPC call. It is named after its method only when the service has shown that it has one of that name.</summary>
    /// <param name="code">Its code; null while it has none.</param>
    /// <param name="isServed">Whether the response is the service's.</param>
    public static void SetCall(TraceSpan span, ReadOnlySpan<byte> path, GrpcCode? code, bool isServed)
    {
        span.Set("rpc.system", "grpc");
        if (code is { } known) span.Set("rpc.grpc.status_code", (int)known);
        if (!GrpcProfile.IsMethod(path)) return;
        var name = Encoding.ASCII.GetString(path[1..]);
        var slash = name.IndexOf('/', StringComparison.Ordinal);
        span.Set("rpc.service", name[..slash]).Set("rpc.method", name[(slash + 1)..]);
        var mayNotExist = code is GrpcCode.Unimplemented or GrpcCode.Unauthenticated or GrpcCode.PermissionDenied or GrpcCode.Unavailable;
        if (isServed && !mayNotExist) span.Name = name;
    }
}
