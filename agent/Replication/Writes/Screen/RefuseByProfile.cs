using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Translation.Changes;

namespace Cheops.Agent.Replication.Writes.Screen;

/// <summary>Refuses a write that the profile's <c>refuses</c> names, since it would not do the same at each site.</summary>
internal sealed class RefuseByProfile : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write is { IsShared: true, Operation.ResourceProfile.Refuses.IsEmpty: false };

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var (operation, kind) = (write.Operation, write.Operation.ResourceProfile!);
        foreach (var (mark, reason) in kind.Refuses)
        {
            if (mark.Field is null ? RequestMarks.AnyIn([mark], operation.Query.TrimStart('?')) : await IsInBodyAsync(write, kind, mark))
                return ReplicationProblems.NotReplicable($"{operation.Method} {operation.Path}: {reason}");
        }

        return null;
    }

    private static async Task<bool> IsInBodyAsync(WriteContext write, ResourceProfile kind, RequestMark mark)
    {
        var operation = write.Operation;
        if (operation.BodyHash.IsEmpty) return RequestMarks.AnyIn(kind, [mark], operation.Body);
        var reader = new MarkReader(kind.Rules, [mark]);
        await using var body = new ContentBody(await write.Lease.OpenAsync(operation.BodyHash, operation.BodySize, write.Cancellation));
        for (ReadOnlyMemory<byte> piece; !(piece = await body.ReadAsync()).IsEmpty;) reader.Feed(piece.Span);
        return reader.HasAny;
    }
}
