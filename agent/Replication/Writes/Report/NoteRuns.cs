using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Runs;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Report;

/// <summary>Tells the watch of runs of an accepted write, and of the run that it has made.</summary>
internal sealed class NoteRuns(RunTable table, RunWatch watch) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.IsAccepted && (table.HasUnsettled || write.Progress.After.Length > 0);

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var operation = write.Progress;

        // A change that is not recorded is finished at once, and reaches no site.
        if (write.Group.Traits.RecordsIdleChanges || !operation.IsFinished || operation.Kind == OperationKind.Delete)
            watch.NoteAccepted(write.Group.Id, operation);

        if (operation.Kind == OperationKind.Create && write.Shape.Resource is { Runs: true } kind
            && write.Response is { Body.Span: [(byte)'{', ..] } response
            && table.Find(operation.Key, operation.Id) is { } made)
        {
            // The response spares the read of what is no run after all, such as a pod that is restarted for ever.
            if (kind.RunsIf.IsEmpty) watch.NoteRelease(made, response.Body);
            else watch.Note(made, kind, response.Body);
        }

        return default;
    }
}
