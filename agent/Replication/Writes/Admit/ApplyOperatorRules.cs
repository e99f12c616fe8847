using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>Runs the <see cref="OperatorPolicy.Rules"/> of the write's operator.</summary>
internal sealed class ApplyOperatorRules : IWriteStep
{
    public ValueTask<WriteOutcome?> RunAsync(WriteContext write) =>
        write.Policy.Rules is { } rules && rules.AppliesTo(write) ? rules.RunAsync(write) : default;
}
