using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using Cheops.Proto;
using static Cheops.Agent.Cli.Core.ApiText;

namespace Cheops.Agent.Cli;

/// <summary>The commands that change a fleet's settings, or delete it. Any admin site passes them on to the author.</summary>
internal static class FleetChangeCommands
{
    private static readonly Positional Sites = new("SITE", "the sites") { IsRepeated = true };

    private static readonly Option Soak = new("--soak", "TIME", "how long each wave must stay ready, such as 10m; or auto, or none");

    private static readonly Option AtOnce = new("--at-once", "COUNT", "how many sites work on a roll-out at once: 1 to 100, or all");

    private static readonly Option Window = new("--window", "HOURS", "when sites begin editions, such as 'Mon-Thu 22:00-05:00'; or none");

    private static readonly Option Labels =
        new("--labels", "LABELS", "the fleet's sites, such as 'kind=shop,size!=kiosk,region in (north,west)'");

    private static readonly Option Service =
        new("--service", "SERVICE", "with --labels: create the fleet for this service, without a resource");

    private static readonly Option Keep = new("--keep", "", "leave the resources at all sites, as their own");

    private static readonly Option Remove = new("--remove", "", "delete the resources at all sites");

    private static readonly Option Yes = new("--yes", "", "ask no question; a script needs it with --remove") { Short = "-y" };

    public static readonly Command Set = new()
    {
        Name = "fleets set",
        Summary = "change a fleet's soak, its window, its labels, or how many sites work at once",
        Details = """
            The settings count at once, also for the edition that is rolling out.
              --soak     Any failure begins the time anew. With auto, as in a new fleet, it is a minute while
                         workloads differ from the stable edition, and none for the last wave.
              --at-once  Once an edition is stable, a site that was down takes it without a turn.
              --window   It is in each site's time zone (TZ, or /etc/localtime), and holds back rollbacks too.
                         A site finishes what it has begun. A new site takes its first edition at any time.
              --labels   'KEY notin (A,B)' works too. A site without KEY meets the negations. A site that no
                         longer matches keeps the resources.
            """,
        Positionals = [FleetCommands.Name],
        Options = [Soak, AtOnce, Window, Labels, Service, .. FleetCommands.Common],
        Examples =
        [
            "cheops fleets set till --soak 10m --at-once 20 --window 22:00-05:00",
            "cheops fleets set till --service kube --labels kind=shop",
        ],
        Run = static invocation => !new[] { Soak, AtOnce, Window, Labels }.Any(invocation.Has)
            ? Task.FromResult(
                invocation.Fail(ExitCode.Mistake, "give --soak, --at-once, --window or --labels. 'cheops fleets NAME' shows them"))
            : RunAsync(invocation, new()
            {
                Soak = invocation.Value(Soak),
                AtOnce = invocation.Value(AtOnce),
                Window = invocation.Value(Window),
                Labels = invocation.Value(Labels),
                Service = invocation.Value(Service),
            }),
    };

    public static readonly Command Pause = new()
    {
        Name = "fleets pause",
        Summary = "let no further site begin a fleet's newest edition, or a later one",
        Details = """
            Writes are still taken and published. Sites finish what they have begun, and still take the stable
            edition.
            """,
        Positionals = [FleetCommands.Name],
        Options = FleetCommands.Common,
        Examples = ["cheops fleets pause till"],
        Run = static invocation => RunAsync(invocation, new()),
    };

    public static readonly Command Resume = Pause with
    {
        Name = "fleets resume",
        Summary = "end a fleet's pause",
        Details = "The newest edition goes on with its open wave. A halt stays.",
        Examples = ["cheops fleets resume till"],
    };

    public static readonly Command Pin = new()
    {
        Name = "fleets pin",
        Summary = "hold sites at the edition of a fleet that they have",
        Details = "Waves pass without a pinned site. A box that replaces it gets no edition until it is unpinned.",
        Positionals = [FleetCommands.Name, Sites],
        Options = FleetCommands.Common,
        Examples = ["cheops fleets pin till shop-0007"],
        Run = static invocation => RunAsync(invocation, new() { Sites = [.. invocation.Positionals[1..]] }),
    };

    public static readonly Command Unpin = Pin with
    {
        Name = "fleets unpin",
        Summary = "let pinned sites follow their fleet again",
        Details = "",
        Examples = ["cheops fleets unpin till shop-0007"],
    };

    public static readonly Command DropHook = new()
    {
        Name = "fleets drop-hook",
        Summary = "stop keeping a sync hook that has run and was deleted",
        Details = "Sites that have not run the Job yet skip it from the next edition on.",
        Positionals = [FleetCommands.Name, new("JOB", "its name or path, as 'cheops fleets NAME' lists it")],
        Options = FleetCommands.Common,
        Examples = ["cheops fleets drop-hook till migrate"],
        Run = static invocation => RunAsync(invocation, new() { Hook = invocation.Positionals[1] }),
    };

    public static readonly Command Delete = new()
    {
        Name = "fleets delete",
        Summary = "delete a fleet, and free its name",
        Details = """
            A fleet with resources needs --keep or --remove, and a terminal asks first. The removal ignores
            waves, windows and a pause. It includes the author, and sites that come up later. Namespaces, CRDs,
            claims and other kinds with holdsData stay. 'cheops fleets NAME --wait' shows which sites are left.
            """,
        Positionals = [FleetCommands.Name],
        Options = [Keep, Remove, Yes, .. FleetCommands.Common],
        Examples = ["cheops fleets delete till --keep", "cheops fleets delete till --remove --yes"],
        Run = DeleteAsync,
    };

    /// <summary>Has the author carry out the invoked command, and prints what it has changed.</summary>
    public static async Task<int> RunAsync(Invocation invocation, FleetChangeRequest request)
    {
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        return await PrintAsync(invocation, await SendAsync(invocation, client, request));
    }

    private static Task<ApiReply> SendAsync(Invocation invocation, ApiClient client, FleetChangeRequest request)
    {
        var variables = invocation.Context.Environment;
        request.User = variables.GetValueOrDefault("SUDO_USER") ?? variables.GetValueOrDefault("USER") ?? Environment.UserName;
        var target = $"{FleetCommands.PathOf(invocation)}/{invocation.Command.Name.Split(' ')[1]}";
        return client.PostAsync(target, Bounds.OperationWaitMaxMs, ApiJson.Print(request));
    }

    private static async Task<int> PrintAsync(Invocation invocation, ApiReply reply)
    {
        if (reply.Status != 200) return MembershipCommands.Failed(invocation, reply);
        var changed = reply.Read<FleetChangedResponse>();
        await invocation.Out.WriteAsync(invocation.WantsJson ? reply.Body : Lines(changed.Changes, ""));
        await invocation.Error.WriteAsync(Lines(changed.Warnings, "warning: "));
        return ExitCode.Ok;
    }

    private static string Lines(string[] lines, string prefix) => string.Concat(lines.Select(line => $"{prefix}{Text(line)}\n"));

    private static async Task<int> DeleteAsync(Invocation invocation)
    {
        if (invocation.Has(Keep) && invocation.Has(Remove)) return invocation.Fail(ExitCode.Mistake, "give either --keep or --remove");
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        var question = Question.At(invocation.Context);
        var request = new FleetChangeRequest
        {
            Resources = invocation.Has(Keep) ? FleetChangeRequest.Keep : invocation.Has(Remove) ? FleetChangeRequest.Remove : null,
            DryRun = !invocation.Has(Yes) && (question is not null || invocation.Has(Remove)),
        };
        var reply = await SendAsync(invocation, client, request);
        if (reply.Status != 200 || reply.Read<FleetChangedResponse>() is not { IsDone: false } planned)
            return await PrintAsync(invocation, reply);

        var plan = Lines(planned.Changes, "") + Lines(planned.Warnings, "warning: ");
        if (question is null) return invocation.Fail(ExitCode.Mistake, $"{plan}Nothing was deleted. Add --yes to go on");
        if (!await question.AskAsync($"{plan}Delete the fleet?")) return invocation.Fail(ExitCode.Failed, "nothing was deleted");
        request.DryRun = false;
        return await PrintAsync(invocation, await SendAsync(invocation, client, request));
    }
}
