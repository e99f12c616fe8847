using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using static Cheops.Agent.Cli.Core.ApiText;
using static Cheops.Agent.Cli.Replication.ReplicationRequests;

namespace Cheops.Agent.Cli.Replication;

/// <summary><c>cheops replicants reset</c>, <c>mode</c>, <c>divide</c> and <c>confirm</c>.</summary>
internal static class ReplicantChangeCommands
{
    private static readonly Option ResetSite = new("--site", "SITE", "the site that has the own fields (default: this one)");
    private static readonly Option Force = new("--force", "", "change to && or &~ even if the replicas differ, or cannot be compared");

    /// <summary><c>cheops replicants reset</c>.</summary>
    public static readonly Command Reset = new()
    {
        Name = "replicants reset",
        Summary = "give a site's own fields the common values again",
        Details = """
            A change with the scope only(SITE) makes the changed fields that site's own. After the reset they
            have the latest common values, and follow common changes again.

            Run it at any site of the replicant. For a fleet's resource, run it at the site that has the own
            fields. If a difference remains, the command fails: run 'cheops replicants repair'.
            """,
        Positionals = [Replicant],
        Options = [ResetSite, Service, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops replicants reset /apis/apps/v1/namespaces/default/deployments/web --site Site2"],
        Run = static invocation => ChangeAsync(
            invocation,
            $"{PathOf(invocation)}/reset?site={Uri.EscapeDataString(invocation.Value(ResetSite) ?? "")}"
            + Query(invocation).Replace('?', '&'),
            static reply => ResetText(reply.Read<ResetResponse>())),
    };

    /// <summary><c>cheops replicants mode</c>.</summary>
    public static readonly Command Mode = new()
    {
        Name = "replicants mode",
        Summary = "change a replicant's operator among &, && and &~",
        Details = """
            The replicant's parts, such as a security group's rules, change with it. The contents of a namespace
            do not. Reads continue meanwhile. A change waits up to 10 s, and then gets 503.
              - All sites of the replicant must be up.
              - Operations that are in doubt must be resolved first. For &~, so must failed ones.
              - && and &~ need equal replicas. After --force, different replicas stay different until a repair.
              - && is refused while a site has own fields.

            The exit code is 0 only when every site uses the new operator. If that takes long, repeat the
            command to wait for it. Until all sites have agreed, 'cheops operations skip' cancels the change. If
            a site goes down after it has agreed, the replicant accepts no changes until that site is up or
            removed.
            """,
        Positionals = [Replicant, new("OPERATOR", "'&', '&&' or '&~', in quotes")],
        Options = [Force, Service, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops replicants mode /apis/apps/v1/namespaces/default/deployments/web '&~'"],
        Run = static invocation => ChangeAsync(
            invocation,
            $"{PathOf(invocation)}/mode?operator={Uri.EscapeDataString(invocation.Positionals[1])}{Query(invocation).Replace('?', '&')}"
            + (invocation.Has(Force) ? "&force=1" : ""),
            static reply => ModeText(reply.Read<ModeResponse>()),
            static reply => reply.Read<ModeResponse>().Problem is null),
    };

    /// <summary><c>cheops replicants divide</c>.</summary>
    public static readonly Command Divide = new()
    {
        Name = "replicants divide",
        Summary = "set each site's share of a divided resource",
        Details = """
            The total is divided by these weights, also when it changes later. A site that you do not name gets
            no share.
            """,
        Positionals = [Replicant, new("WEIGHTS", "each site's weight, such as Site1=4,Site2=2")],
        Options = [Service, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops replicants divide /apis/apps/v1/namespaces/default/deployments/web Site1=4,Site2=2"],
        Run = RunDivideAsync,
    };

    /// <summary><c>cheops replicants confirm</c>.</summary>
    public static readonly Command Confirm = new()
    {
        Name = "replicants confirm",
        Summary = "confirm that this site's resource of a replicant's name is its replica",
        Details = """
            Cheops does not change a resource that may be unrelated to the replicant. Run the command at the
            site that has such a resource:
              - A namespace or a CustomResourceDefinition that the site had before. Once it is confirmed,
                deleting the replicant destroys all its contents here, including this site's own.
              - Any other replica that is unconfirmed, such as one that is older than the replicant.
              - A resource that a create has adopted. It gets changes, but a deletion spares it until it is
                confirmed.

            The command reports whether the replica differs. 'cheops replicants repair' then makes the replicas
            equal.
            """,
        Positionals = [Replicant],
        Options = [Service, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops replicants confirm /api/v1/namespaces/default/configmaps/web"],
        Run = invocation => ChangeAsync(invocation, $"{PathOf(invocation)}/confirm{Query(invocation)}", reply =>
            ConfirmText(invocation.Positionals[0], reply.Read<ConfirmResponse>())),
    };

    private static string ResetText(ResetResponse reset) => $"{Text(reset.Path)} has the common values at {Text(reset.ResetAt)}\n";

    private static string ConfirmText(string name, ConfirmResponse confirmed) =>
        $"{name} is the replica here{(confirmed.Note is { } note ? $"; {Text(note)}" : "")}\n";

    private static string ModeText(ModeResponse mode)
    {
        var (path, symbol) = (Text(mode.Path), Text(mode.Operator));
        var parts = mode.Parts == 0 ? "" : $", including {Screen.Count(mode.Parts, "part")}";
        var state = mode.Done
            ? $"{path} has {symbol} at {string.Join(", ", mode.Sites)}{parts}\n"
            : $"{path} is still changing to {symbol} ({Text(mode.Problem)}). Repeat the command to wait for it\n";
        return mode.Warning is { } warning ? $"{state}warning: {Text(warning)}\n" : state;
    }

    private static Task<int> RunDivideAsync(Invocation invocation) => ChangeAsync(
        invocation,
        $"{PathOf(invocation)}/divide{Query(invocation, Parameter("weights", invocation.Positionals[1]))}",
        static reply => DivideText(reply.Read<DivideResponse>()));

    private static string DivideText(DivideResponse divided) =>
        $"{Text(divided.Path)}: {ReplicantsCommand.Shares(divided.Shares, divided.TakenOver)}\n";
}
