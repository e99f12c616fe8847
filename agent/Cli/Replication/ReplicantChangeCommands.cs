using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using static Cheops.Agent.Cli.Core.ApiText;
using static Cheops.Agent.Cli.Replication.ReplicationRequests;

namespace Cheops.Agent.Cli.Replication;

/// <summary><c>cheops replicants reset</c>, <c>mode</c>, <c>divide</c> and <c>confirm</c>.</summary>
internal static class ReplicantChangeCommands
{
    private static readonly Option ResetSite = new("--site", "SITE", "the site whose replica differs (default: this one)");
    private static readonly Option Force = new("--force", "", "change to && or &~ although the replicas differ, or cannot be compared");

    /// <summary><c>cheops replicants reset</c>.</summary>
    public static readonly Command Reset = new()
    {
        Name = "replicants reset",
        Summary = "end the differences that only(SITE) has made: the replica gets the common values",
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
            All its sites must be up. Its changes wait meanwhile, and its parts follow. Exit code 0 only when every site keeps the
            new operator's promise. If that takes long, repeat the command to wait for it. && and &~ need equal replicas.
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
        Summary = "say how much of a divided resource each site has",
        Details = "The weights stay when its total changes. A site that is not named has nothing of it.",
        Positionals = [Replicant, new("WEIGHTS", "each site's weight, such as Site1=4,Site2=2")],
        Options = [Service, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops replicants divide /apis/apps/v1/namespaces/default/deployments/web Site1=4,Site2=2"],
        Run = RunDivideAsync,
    };

    /// <summary><c>cheops replicants confirm</c>.</summary>
    public static readonly Command Confirm = new()
    {
        Name = "replicants confirm",
        Summary = "say that what has a replicant's name at this site is its replica",
        Details = """
            Until then nothing there is changed: a namespace or a definition that the site had before, or a replica of an older agent
            that is not recognized. Run it at the site that has it. From then on, a container's deletion destroys all that it holds there.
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
        var state = mode.Done
            ? $"{path} has {symbol} at {string.Join(", ", mode.Sites)}{(mode.Parts == 0 ? "" : $"; so have its parts ({mode.Parts})")}\n"
            : $"{path} is still changing to {symbol}; repeat this to wait for it ({Text(mode.Problem)})\n";
        return mode.Warning is { } warning ? $"{state}warning: {Text(warning)}\n" : state;
    }

    private static Task<int> RunDivideAsync(Invocation invocation) => ChangeAsync(
        invocation,
        $"{PathOf(invocation)}/divide{Query(invocation, Parameter("weights", invocation.Positionals[1]))}",
        static reply => DivideText(reply.Read<DivideResponse>()));

    private static string DivideText(DivideResponse divided) =>
        $"{Text(divided.Path)}: {ReplicantsCommand.Shares(divided.Shares, divided.TakenOver)}\n";
}
