using Cheops.Agent.Identity;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Merging;

/// <summary>Records the name of a write's user, which a conflict is to show.</summary>
internal sealed class NameAuthor(ReplicationContext context, TokenUsers tokens) : IWriteStep
{
    /// <summary>How long a change of <c>&amp;~</c> waits for the name of its token's user.</summary>
    private const int MergeAuthorWaitMaxMs = 2_000;

    public bool AppliesTo(WriteContext write) => !write.Operation.Credentials.IsEmpty;

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        using var deadline = context.DeadlineIn(MergeAuthorWaitMaxMs);
        var name = await tokens.FindNameAsync(write.Request.Profile.Rules.Identity, write.Request.Exchange.Request, deadline.Token);
        if (name.Length > 0 && write.Operation.By(name) is var named && named.ExceededLimit() is null) write.Operation = named;
        return null;
    }
}
