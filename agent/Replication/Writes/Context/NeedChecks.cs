using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Writes.Context;

/// <summary>What is under way for the needs of one write, beside its steps. This base is that of a write without needs.</summary>
internal class NeedChecks
{
    public static NeedChecks None { get; } = new();

    /// <summary>The refusal for a need that a site lacks and that its service requires; null for none.</summary>
    public virtual ValueTask<Problem?> FindUnmetAsync() => default;

    /// <summary>The same after a site has refused the create. It also looks up the needs that were left to that site's dry run.</summary>
    public virtual ValueTask<Problem?> ExplainRefusalAsync() => default;

    /// <summary>The warnings about the other needs, for a write that is done.</summary>
    public virtual ValueTask<IReadOnlyList<string>> FindLacksAsync() => new([]);

    /// <summary>Ends all work. It acts with the request's credentials, which are another request's after the response.</summary>
    public virtual Task EndAsync(bool isRefused) => Task.CompletedTask;
}
