namespace Cheops.Agent.Replication.Writes.Context;

/// <summary>One step of a replicated write. A step never responds to the client itself.</summary>
internal interface IWriteStep
{
    /// <returns>The outcome, which ends the write; null to go on with the next step.</returns>
    ValueTask<WriteOutcome?> RunAsync(WriteContext write);
}
