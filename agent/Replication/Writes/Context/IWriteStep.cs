namespace Cheops.Agent.Replication.Writes.Context;

/// <summary>One step of a replicated write. A step never responds to the client itself.</summary>
internal interface IWriteStep
{
    /// <summary>Whether the step keeps parsed documents while it reads, and so needs a share of their budget.</summary>
    bool KeepsDocuments => false;

    /// <summary>Whether the step has anything to do for a write.</summary>
    bool AppliesTo(WriteContext write) => true;

    /// <returns>The outcome, which ends the write; null to go on with the next step.</returns>
    ValueTask<WriteOutcome?> RunAsync(WriteContext write);
}
