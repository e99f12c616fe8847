using Cheops.Agent.Replication.Instance.Sending;

namespace Cheops.Agent.Replication.Instance.Copies;

/// <summary>How far a <see cref="ReplicaWriter"/> goes on.</summary>
internal sealed record WritePolicy
{
    /// <summary>For a repair, which a person or a refusal has asked for: any form may be the one that the service takes.</summary>
    public static WritePolicy Repair { get; } = new() { IsAcceptance = static status => status < 300, SkipsSpentMethods = true };

    /// <summary>For a user's values, which must not get past a refusal in another form, and must not erase others.</summary>
    public static WritePolicy Values { get; } = new()
    {
        IsAcceptance = ServiceStatus.IsSuccess,
        EndsAtRefusal = true,
        EndsBeforePut = true,
        ExaminesConflicts = true,
    };

    /// <summary>Whether a status says that the service has taken a request.</summary>
    public required Predicate<int> IsAcceptance { get; init; }

    /// <summary>Whether no form is tried whose method the service lacks, and no PUT after an accepted one.</summary>
    public bool SkipsSpentMethods { get; init; }

    /// <summary>Whether a refusal is final, unless it only says that the form is unknown.</summary>
    public bool EndsAtRefusal { get; init; }

    /// <summary>Whether no PUT follows another form that was accepted, since it may erase what no read shows.</summary>
    public bool EndsBeforePut { get; init; }

    /// <summary>
    /// Whether a read decides what a 409 or 412 means: no verdict if the replica has changed meanwhile, and else a refusal. Without this,
    /// each counts as a refusal that is worth repeating.
    /// </summary>
    public bool ExaminesConflicts { get; init; }
}
