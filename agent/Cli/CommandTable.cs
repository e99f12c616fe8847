using System.Collections.Immutable;
using Cheops.Agent.Cli.Backups;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Cli.Explaining;
using Cheops.Agent.Cli.Named;
using Cheops.Agent.Cli.Replication;
using Cheops.Agent.Cli.Running;

namespace Cheops.Agent.Cli;

/// <summary>The commands under one heading of <c>cheops --help</c>.</summary>
internal sealed class CommandSection(string heading, params ImmutableArray<Command> commands)
{
    public string Heading => heading;

    public ImmutableArray<Command> Commands => commands;
}

/// <summary>All commands.</summary>
internal static class CommandTable
{
    public static CommandSection[] Sections { get; } =
    [
        new(
            "Inspect",
            StatusCommand.Command,
            SitesCommand.Command,
            ReplicantsCommand.Command,
            OperationsCommand.Command,
            ConflictCommands.List,
            FleetCommands.List,
            IncidentCommands.List,
            GroupCommands.Groups,
            CheckReplicantsCommand.Command,
            AtRiskCommand.Command,
            PingCommand.Command),
        new(
            "Use scopes",
            RunCommand.Command,
            ExplainCommand.Command,
            ContextsCommand.Command,
            RegionsCommand.Command),
        new(
            "Change replicants",
            ReplicaSiteCommands.AddSite,
            ReplicaSiteCommands.RemoveSite,
            ReplicantChangeCommands.Mode,
            ReplicantChangeCommands.Divide,
            ReplicantChangeCommands.Reset,
            GroupCommands.Lead),
        new(
            "Change fleets",
            OverrideCommand.Command,
            FleetChangeCommands.Set,
            FleetChangeCommands.Pause,
            FleetChangeCommands.Resume,
            FleetChangeCommands.Pin,
            FleetChangeCommands.Unpin,
            FleetChangeCommands.DropHook,
            FleetChangeCommands.Delete),
        new(
            "Resolve problems",
            RepairCommand.Command,
            ReplicantChangeCommands.Confirm,
            ResolveCommands.Retry,
            ResolveCommands.Skip,
            ResolveCommands.Done,
            ConflictCommands.Restore,
            ConflictCommands.Dismiss,
            FleetCommands.Proceed,
            FleetCommands.Take,
            IncidentCommands.Dismiss),
        new(
            "Link sites",
            MembershipCommands.Invite,
            MembershipCommands.Invites,
            MembershipCommands.Withdraw,
            MembershipCommands.Reopen,
            JoinCommand.Command,
            MembershipCommands.Leave,
            RemoveSiteCommand.Command,
            FleetCommands.Label,
            MeshCommands.Renew,
            MeshCommands.Config),
        new(
            "Run the agent",
            AgentCommands.Agent,
            AgentCommands.Check,
            AgentCommands.Health,
            BackupCommand.Command,
            RestoreCommand.Command,
            RedirectCommands.Install,
            RedirectCommands.Remove,
            RedirectCommands.Show),
        new(
            "Describe applications",
            ProfileCommands.Infer,
            ProfileCommands.Check,
            TryCommand.Command,
            ProfileCommands.Show),
        new(
            "Other",
            ExplainNameCommand.Command,
            CompletionCommand.Command,
            VersionCommand.Command),
    ];

    public static ImmutableArray<Command> All { get; } = [.. Sections.SelectMany(static section => section.Commands)];
}
