using System.Diagnostics.CodeAnalysis;

// The methods that have more than 20 branches. The list may only shrink (ArchitectureTests): a method whose parameters change loses its
// entry, and is then brought under the bound by naming its ideas.
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Replication.Consensus.Groups.EffectHandler.Handle(Cheops.Agent.Replication.Consensus.State.Effect,System.Int64)")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Replication.Consensus.Moves.Mover.MoveAsync(Cheops.Proto.Operations.ReplicantRecord,"
    + "System.Collections.Immutable.ImmutableArray{System.String},Cheops.Agent.Replication.Model.MoveOptions,"
    + "Cheops.Proto.Operations.Operation,System.Threading.CancellationToken)~System.Threading.Tasks.Task")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Replication.Merging.ConflictRestorer.RestoreAsync("
    + "System.Collections.Generic.List{Cheops.Agent.Replication.Merging.Records.Conflict},Cheops.Agent.Replication.Model.ISiteGroup,"
    + "System.Threading.CancellationToken)~System.Threading.Tasks.Task")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Replication.Merging.MergeGroup.SubmitAsync(Cheops.Agent.Replication.Model.DecodedOperation,"
    + "Cheops.Agent.Replication.Model.Reissue,System.Threading.CancellationToken)"
    + "~System.Threading.Tasks.Task{Cheops.Agent.Replication.Model.Submission}")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Replication.Merging.Records.Conflict.LossOf(Cheops.Agent.Replication.Merging.Records.MergeRecord,"
    + "Cheops.Agent.Replication.Merging.Records.MergedDocument,Cheops.Agent.Replication.Merging.Records.SetValue)"
    + "~Cheops.Agent.Replication.Merging.Records.ConflictNote")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Replication.Merging.Records.NextStep.Of(Cheops.Agent.Replication.Merging.Records.MergeRecord,System.String,"
    + "System.Collections.Immutable.ImmutableArray{System.String},System.Boolean,System.Boolean)"
    + "~Cheops.Agent.Replication.Merging.Records.NextStep")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Replication.Merging.Records.RecordEdit.TakeOutSeen(Cheops.Agent.Replication.Merging.Records.Change)")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Replication.Merging.Records.RecordPruning.Prune(Cheops.Agent.Replication.Merging.Records.MergeRecord,"
    + "System.Collections.Immutable.ImmutableArray{System.String})")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Replication.Merging.Records.WritePlans.OfDocument(Cheops.Agent.Replication.Merging.Records.MergeRecord,"
    + "System.String,Cheops.Agent.Replication.Documents.DocumentShape,Cheops.Agent.Replication.Documents.Document,System.Boolean)"
    + "~Cheops.Agent.Replication.Documents.ValueWrite")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Replication.Merging.Steps.EffectRecorder.EffectOf(Cheops.Agent.Replication.Merging.Storage.RecordSlot,"
    + "Cheops.Agent.Replication.Documents.RequestForm,Cheops.Agent.Replication.Documents.Document,"
    + "Cheops.Agent.Replication.Documents.Document,System.Int32)~Cheops.Agent.Replication.Documents.RequestEffect")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Replication.Merging.Steps.LocalChanges.SettleAsync(Cheops.Agent.Replication.Merging.Storage.RecordSlot,"
    + "Cheops.Agent.Replication.Model.DecodedOperation)~System.Threading.Tasks.Task")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Replication.Merging.Steps.RemoteChanges.CreateAsync(Cheops.Agent.Replication.Merging.Steps.ChangeAttempt)"
    + "~System.Threading.Tasks.Task{System.Boolean}")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Replication.Merging.Steps.RemoteValues.WriteAsync(Cheops.Agent.Replication.Merging.Steps.ChangeAttempt)"
    + "~System.Threading.Tasks.Task{System.Boolean}")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Replication.Merging.Steps.ReplicaUpkeep.VerifyAsync(Cheops.Agent.Replication.Merging.Storage.RecordSlot,"
    + "Cheops.Agent.Replication.Merging.Records.Change)~System.Threading.Tasks.Task")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Replication.Merging.Steps.StepRunner.TryStepAsync(Cheops.Agent.Replication.Merging.Steps.StepRunner.Work,"
    + "Cheops.Agent.Replication.Instance.Sending.ServiceLimiter)~System.Threading.Tasks.Task{System.Boolean}")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Replication.Needs.NeedCarrier.PlanAsync(Cheops.Agent.Replication.Needs.NeedPlan,System.String,"
    + "System.Collections.Generic.List{Cheops.Agent.Translation.Changes.Need},System.Boolean,System.Boolean)"
    + "~System.Threading.Tasks.Task")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Replication.Needs.NeedCarrier.WhyNotBroughtAsync(Cheops.Agent.Replication.Needs.NeedPlan,"
    + "Cheops.Agent.Replication.Needs.NeedFinding)~System.Threading.Tasks.Task{System.String}")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Replication.Shares.ShareVariant.ForThisSite(Cheops.Agent.Replication.Model.DecodedOperation,"
    + "Cheops.Proto.Operations.ReplicantRecord,System.Boolean)~Cheops.Agent.Replication.Model.DecodedOperation")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Replication.Strong.StrongCalls.TryAsync(Cheops.Agent.Calls.Sites.SiteClient,Cheops.Agent.Calls.PlannedRequest)"
    + "~System.Threading.Tasks.Task{Cheops.Agent.Calls.Call}")]
