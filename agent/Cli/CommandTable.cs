using System.Collections.Immutable;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Cli.Named;
using Cheops.Agent.Cli.Replication;
using Cheops.Agent.Cli.Running;

namespace Cheops.Agent.Cli;

/// <summary>All commands.</summary>
internal static class CommandTable
{
    public static ImmutableArray<Command> All { get; } =
    [
        StatusCommand.Command,
        AgentCommands.Agent,
        AgentCommands.Check,
        AgentCommands.Health,
        MembershipCommands.Invite,
        MembershipCommands.Invites,
        MembershipCommands.Withdraw,
        JoinCommand.Command,
        MembershipCommands.Leave,
        SitesCommand.Command,
        PingCommand.Command,
        MeshCommands.Config,
        MeshCommands.Renew,
        RemoveSiteCommand.Command,
        ReplicantsCommand.Command,
        GroupCommands.Lead,
        ReplicaSiteCommands.AddSite,
        ReplicaSiteCommands.RemoveSite,
        CheckReplicantsCommand.Command,
        AtRiskCommand.Command,
        RepairCommand.Command,
        ReplicantChangeCommands.Reset,
        ReplicantChangeCommands.Mode,
        ReplicantChangeCommands.Divide,
        ReplicantChangeCommands.Confirm,
        OperationsCommand.Command,
        ResolveCommands.Retry,
        ResolveCommands.Skip,
        ResolveCommands.Done,
        ConflictCommands.List,
        ConflictCommands.Restore,
        ConflictCommands.Dismiss,
        GroupCommands.Groups,
        ExplainCommand.Command,
        RunCommand.Command,
        ContextsCommand.Command,
        RegionsCommand.Command,
        RedirectCommands.Install,
        RedirectCommands.Remove,
        RedirectCommands.Show,
        ProfileCommands.Infer,
        ProfileCommands.Check,
        ProfileCommands.Show,
        CompletionCommand.Command,
        VersionCommand.Command,
    ];
}
