using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Store.Contents;

namespace Cheops.Agent.Replication.Writes.Capture;

/// <summary>Refuses a write whose <c>Content-Length</c> is past a limit, before its body is asked for or read.</summary>
/// <remarks>A chunked body meets the same limits, with the same errors, once it is that long.</remarks>
internal static class RefuseDeclaredSize
{
    public static bool MayApply(WriteContext write) =>
        write.Request.Exchange.Request is { Framing: BodyFraming.Length, ContentLength: > Bounds.BodyMemorySizeMax };

    public static WriteOutcome? Run(WriteContext write)
    {
        var head = write.Request.Exchange.Request;
        if (head.ContentLength > Bounds.ContentSizeMax)
        {
            var detail = $"a replicated body has at most {Bounds.ContentSizeMax} bytes, not {head.ContentLength}; send it to each site";
            return ReplicationProblems.BodyNotStored(new ContentException(ContentError.TooLarge, detail));
        }

        var hasReferences =
            head.Method == Proto.Http.HttpMethod.Put && write.Shape.Resource is { IsVerbatim: true, References.IsEmpty: false };
        if (hasReferences && head.ContentLength > Bounds.VerbatimSizeMax) return ReplicationProblems.ReferencesNotRead();
        return write.IsPlanned ? write.Policy.RefuseLargeBody(write) : null;
    }
}
