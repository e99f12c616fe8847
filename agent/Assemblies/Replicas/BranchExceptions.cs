using System.Diagnostics.CodeAnalysis;

// The methods that have more than 20 branches. The list may only shrink (ArchitectureTests): a method whose parameters change loses its
// entry, and is then brought under the bound by naming its ideas.
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Replication.Execution.AttemptRunner.DecideAsync(Cheops.Agent.Replication.Execution.Jobs.Attempt)"
    + "~System.Threading.Tasks.Task{Cheops.Agent.Replication.Execution.Jobs.AttemptResult}")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Replication.Execution.AttemptRunner.FollowAsync(Cheops.Agent.Replication.Execution.Jobs.Attempt)"
    + "~System.Threading.Tasks.Task{Cheops.Agent.Replication.Execution.Jobs.AttemptResult}")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Replication.Execution.AttemptRunner.RunAsync(Cheops.Agent.Replication.Execution.Jobs.Attempt)"
    + "~System.Threading.Tasks.Task{Cheops.Agent.Replication.Execution.Jobs.AttemptResult}")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Replication.Execution.VerbatimRunner.RunAsync(Cheops.Agent.Replication.Execution.Jobs.Attempt)"
    + "~System.Threading.Tasks.Task{Cheops.Agent.Replication.Execution.Jobs.AttemptResult}")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Replication.Index.RecordUpdater.StoreMoved(Cheops.Proto.Operations.GroupId,"
    + "Cheops.Proto.Operations.ReplicantRecord,Cheops.Proto.Operations.GroupId,System.Boolean)")]
