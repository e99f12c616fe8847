using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Cli.LongRunning;
using Cheops.Agent.Membership;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Progress;
using Cheops.Proto;

namespace Cheops.Agent.Cli;

/// <summary><c>cheops join</c>.</summary>
internal static class JoinCommand
{
    private const int LinkPollMs = 100;

    public static readonly Command Command = new()
    {
        Name = "join",
        Summary = "join other sites with an invitation from 'cheops invite'",
        Details = """
            You can join before or after the agent has started. Before, the command needs the site's settings.
            Without LINE, or with -, it reads the invitation from standard input, which keeps it out of process
            lists.

            For a machine image, set CHEOPS_JOIN=LINE instead. The agent then joins at its first start, and you
            can leave the variable set.

            Without --wait, the command waits 15 s for the links, and names the sites that have none yet. Exit
            code 0 then means that this site is a member. With --wait, it ends when the agent runs and every
            site is up or needs no link. The exit code is 1 if a site cannot be linked.
            """,
        Positionals = [new("LINE", "the invitation") { IsOptional = true }],
        Options = [MembershipCommands.Address, WaitOptions.Wait, WaitOptions.Timeout, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops join 'cheops1-…'", "cheops join --wait --timeout 5m < invitation"],
        Run = RunAsync,
    };

    private static async Task<int> RunAsync(Invocation invocation)
    {
        var text = invocation.Positionals is [var first, ..] && first != "-" ? first : await invocation.Context.In().ReadToEndAsync();
        return JoinLine.TryRead(text, out var line) is { } wrong
            ? invocation.Fail(ExitCode.Mistake, wrong)
            : await LongCommand.RunAsync(invocation, command => JoinAsync(invocation, command, line!));
    }

    private static async Task<int> JoinAsync(Invocation invocation, LongCommand command, JoinLine line)
    {
        var isOffline = false;
        if (await WhyNoAgentAsync(command) is { } unreached)
        {
            if (await JoinWithoutAgentAsync(invocation, command, line, unreached) is var exit && (exit != ExitCode.Ok || !command.Waits))
                return exit;
            isOffline = true;
            command.Show(new(Phase.Waiting) { Sites = ["the agent to start"] });
            command.Afterwards = $"{WhoOf(line)} has joined, and links when its agent starts. 'cheops sites' then shows the links";
            while (await WhyNoAgentAsync(command) is not null) await command.PauseAsync(Bounds.ProgressIntervalMs);
        }

        var target = $"{MembersApi.JoinedPath}?{MembershipCommands.AddressOf(invocation)}";
        var reply = await new LongRequest(command, target, Bounds.JoinTimeMaxMs + Bounds.JoinTalkTimeMaxMs)
        {
            Body = line.Text(),
            Afterwards = "The agent continues to join. Repeat the command with the same line and --wait to follow it",
        }.SendAsync();
        if (reply.Status != 200) return MembershipCommands.Failed(invocation, reply);
        var joined = reply.Read<JoinResponse>();

        command.Afterwards = $"{WhoOf(line)} has joined, and its agent continues to link. 'cheops sites' shows the links";
        var links = await AwaitLinksAsync(command, joined.Sites, joined.Barred ?? []);
        command.Clear();
        SitesCommand.Print(invocation, links.Reply);
        var unlinked = $"There is no link to {string.Join(", ", links.Unlinked)} yet: the table or the agent's log says why";
        var next = links.Unlinked.Count > 0 ? unlinked
            : Screen.IsUsedBy(invocation) ? $"Requests can now name other sites, as with the header 'Scope: {line.Inviter}'."
            : $"Requests can now name other sites, as with the header 'Scope: {line.Inviter}'";
        await invocation.Out.WriteLineAsync(isOffline || joined.New
            ? $"{WhoOf(line)} has joined. {next}"
            : $"{WhoOf(line)} had joined already; nothing was changed{(links.Unlinked.Count > 0 ? $". {unlinked}" : "")}");
        if (links.Unlinked.Count == 0) return ExitCode.Ok;
        command.SuggestWaiting("The agent continues to link. Repeat the command with --wait to follow it");
        return command.Waits ? ExitCode.Failed : ExitCode.Ok;
    }

    // Null when an agent responds.
    private static async Task<string?> WhyNoAgentAsync(LongCommand command)
    {
        try
        {
            await command.ReplyAsync(command.Client.GetAsync(AgentApi.HealthPath));
            return null;
        }
        catch (ApiUnreachableException e)
        {
            return e.Message;
        }
    }

    // Until all sites are up or need no link. Without --wait the time is limited; with it, only sites that can never be linked end it.
    private static async Task<Links> AwaitLinksAsync(LongCommand command, string[] sites, string[] barred)
    {
        var end = command.Elapsed + TimeSpan.FromMilliseconds(Bounds.JoinLinkTimeMaxMs);
        while (true)
        {
            var reply = await command.ReplyAsync(command.Client.GetAsync(AgentApi.SitesPath));
            var (unlinked, hopeless, reason) = (new HashSet<string>(sites), new HashSet<string>(barred), "");
            foreach (var site in reply.Status == 200 ? reply.Read<SitesResponse>().Sites : [])
            {
                if (site.State is "up" or "idle") unlinked.Remove(site.Name);
                else if (site.State == "incompatible") hopeless.Add(site.Name);
                else if (reason.Length == 0 && site.Reason is not null) reason = ApiText.Text($"{site.Name}: {site.Reason}");
            }

            var links = new Links(reply, [.. sites.Where(unlinked.Contains)]);
            if (unlinked.Count == 0 || (command.Waits ? links.Unlinked.TrueForAll(hopeless.Contains) : command.Elapsed > end)) return links;
            command.Show(new(Phase.Linking)
            {
                Sites = [.. links.Unlinked],
                Reason = reason,
                ItemsDone = sites.Length - unlinked.Count,
                ItemsTotal = sites.Length,
            });
            await command.PauseAsync(command.Elapsed > end ? Bounds.HeartbeatMs : LinkPollMs);
        }
    }

    private static async Task<int> JoinWithoutAgentAsync(Invocation invocation, LongCommand command, JoinLine line, string unreached)
    {
        command.Clear();
        if (SettingsLoader.Load(invocation, out var mistakes) is not { } settings)
        {
            await invocation.Error.WriteLineAsync($"{unreached}\nJoining without an agent needs the settings, which have errors:");
            return AgentCommands.FailAll(invocation, mistakes);
        }

        var progress = new CommandProgress(invocation.Context.Time);
        command.View = progress.View;
        command.Afterwards = "The join has stopped, since no agent runs here. Repeat the command: the invitation is still valid";
        using var stop = new CancellationTokenSource();
        var joining = OfflineJoin.RunAsync(
            settings, invocation.Context, line, invocation.Value(MembershipCommands.Address), command.Note, progress, stop.Token);
        try
        {
            await command.AwaitAsync(joining);
        }
        catch (JoinException e) when (e.IsFinal)
        {
            command.Clear();
            return invocation.Fail(ExitCode.Mistake, e.Message);
        }
        finally
        {
            // After a timeout, the files must still be handed to the agent's user.
            await stop.CancelAsync();
            await ((Task)joining).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        command.Clear();
        var others = string.Join(", ", (await joining).Others.Select(one => one.Site).Order(StringComparer.Ordinal));
        await invocation.Out.WriteLineAsync(
            $"{WhoOf(line)} has joined {others}, and links when its agent starts. Run 'systemctl enable --now cheops' or 'cheops agent'. "
            + "'cheops sites' then shows the links");
        return ExitCode.Ok;
    }

    private sealed class Links(ApiReply reply, List<string> unlinked)
    {
        /// <summary>The API's list of sites.</summary>
        public ApiReply Reply => reply;

        public List<string> Unlinked => unlinked;
    }

    private static string WhoOf(JoinLine line) => SiteNames.IsPattern(line.Site) ? "this site" : line.Site;
}
