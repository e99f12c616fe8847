using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Problems;
using Cheops.Store.Contents;

namespace Cheops.Agent.Replication.Writes.Capture;

/// <summary>Refuses a write whose <c>Content-Length</c> is past a limit, before its body is asked for or read.</summary>
/// <remarks>A chunked body meets the same limits, with the same errors, once it is that long.</remarks>
internal sealed class RefuseDeclaredSize : IWriteStep
{
    /// <summary>Whether a request declares a body that is too large to be kept in memory.</summary>
    public static bool IsLarge(WriteContext write) =>
        write.Request.Exchange.Request is { Framing: BodyFraming.Length, ContentLength: > Bounds.BodyMemorySizeMax };

    public bool AppliesTo(WriteContext write) => IsLarge(write);

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write) => new(WhyTooLarge(write));

    private static Problem? WhyTooLarge(WriteContext write)
    {
        var head = write.Request.Exchange.Request;
        if (head.ContentLength > Bounds.ContentSizeMax)
        {
            var detail =
                $"the body has {head.ContentLength} bytes, and a replicated body has at most {Bounds.ContentSizeMax}. "
                + "Send the request to each site";
            return ReplicationProblems.BodyNotStored(new ContentException(ContentError.TooLarge, detail));
        }

        var hasReferences =
            head.Method == Proto.Http.HttpMethod.Put && write.Shape.Resource is { IsVerbatim: true, References.IsEmpty: false };
        return hasReferences && head.ContentLength > Bounds.VerbatimSizeMax ? ReplicationProblems.ReferencesNotRead() : null;
    }
}
