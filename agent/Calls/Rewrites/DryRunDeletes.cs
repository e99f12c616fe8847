using System.Buffers;
using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Changes;
using Cheops.Proto;
using Cheops.Proto.Http;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Calls.Rewrites;

/// <summary>
/// Protects a DELETE whose query asks for a dry run and which has a body. Some services, such as Kubernetes, ignore the query then, and
/// would delete at this site alone. So the dry-run mark is copied into the body.
/// </summary>
/// <remarks>This applies only to a request with a scope or about a replicant. The service gets every other request as it came.</remarks>
internal static class DryRunDeletes
{
    /// <summary>
    /// The name of the dry-run option that the service would ignore in a request; null when the request is not such a DELETE.
    /// </summary>
    public static string? IgnoredOptionOf(in PlannedRequest request) =>
        request.Exchange.Request is { Method: HttpMethod.Delete, Framing: not BodyFraming.None }
        && (request.Workflow is not null || request.Replicate || request.Exchange.Origin.Link is not null)
        && KindOf(request) is { Traits.DeletesWithBodies: true } kind && kind.Rules.Writes.DryRunOptionIgnoredInQuery is { } option
        && RequestMarks.AnyIn(kind, Encoding.ASCII.GetString(TargetParts.QueryOf(request.Exchange.Target)))
            ? option
            : null;

    private static ResourceProfile? KindOf(in PlannedRequest request) => request.Profile.Paths.Match(request.Exchange.Path).Resource;

    /// <summary>
    /// Extends a request's <paramref name="rewriting"/>, if any, by the mark in the body; null when the body cannot hold the mark.
    /// </summary>
    /// <exception cref="IOException">The client was lost while its body was read.</exception>
    public static async ValueTask<Rewriting?> RewriteAsync(PlannedRequest request, Rewriting? rewriting)
    {
        var exchange = request.Exchange;
        if (exchange.Request.ContentLength > Bounds.BodyMemorySizeMax) return null;
        await exchange.ContinueAsync();
        var (source, body) = (rewriting?.Body() ?? request.OpenBody(), new ArrayBufferWriter<byte>());
        exchange.ArmBody();
        for (ReadOnlyMemory<byte> piece; !(piece = await source.ReadAsync()).IsEmpty; exchange.ArmBody())
        {
            if (body.WrittenCount + piece.Length > Bounds.BodyMemorySizeMax) return null;
            body.Write(piece.Span);
        }

        exchange.Disarm();
        if (Preconditions.AsDryRun(KindOf(request)!, body.WrittenMemory) is not { } whole) return null;
        rewriting ??= new Rewriting(exchange.Target.ToArray(), request.OpenBody, 0, static (_, _, _) => null);
        return rewriting with { Body = () => new MemoryBody(whole), BodyLength = whole.Length };
    }
}
