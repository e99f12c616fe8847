using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Membership;
using Cheops.Proto;

namespace Cheops.Agent.Cli;

/// <summary><c>cheops sites remove</c>: a site that will not come back leaves every group.</summary>
internal static class RemoveSiteCommand
{
    private static readonly Option Force = new("--force", "", "remove it although it is up; it has no part in its groups any more");

    private static readonly Option Key = new("--key", "KEY", "only one of several machines that joined as SITE; 'cheops sites' and the log tell their keys");

    public static readonly Command Command = new()
    {
        Name = "sites remove",
        Summary = "let a site that will not come back leave every group",
        Details = """
            The remaining members of each group decide it; from then on the site's vote and acknowledgement count no more, and
            nothing waits for it. Each group is told with what became of it.
            A site that joined by invitation is removed from the mesh at once, for good, whoever is away. Sites that hear of it later
            then take it out of their groups by themselves. For a site of CHEOPS_PEERS, say it again once all are up.
            The exit code is 1 when a group could not decide it yet, a site of CHEOPS_PEERS was not asked, or an invited site does
            not honour the removals of this one (CHEOPS_ADMINS).
            Only for a site that is gone: one that comes back has no part in the groups it was removed from. For one that is
            up it takes --force.
            """,
        Positionals = [new("SITE", "the site")],
        Options = [Force, Key, CommonOptions.Output, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops sites remove Site3", "cheops sites remove Site3 -o json | jq '.groups[] | select(.removed | not)'"],
        Run = RunAsync,
    };

    private static async Task<int> RunAsync(Invocation invocation)
    {
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        var target = $"{ReplicationPaths.RemovedSites}/{Uri.EscapeDataString(invocation.Positionals[0])}?force={(invocation.Has(Force) ? 1 : 0)}{(invocation.Value(Key) is { } key ? $"&key={Uri.EscapeDataString(key)}" : "")}";
        var reply = await client.PostAsync(target, Bounds.SiteRemovalAnswerTimeMaxMs);
        if (reply.Status == 422) return invocation.Fail(ExitCode.Mistake, reply.Reason());
        if (reply.Status != 200) return invocation.Fail(ExitCode.Failed, reply.Reason());
        var removal = reply.Read<SiteRemovalResponse>();
        var names = removal.ForGood ? Dissenting(await client.GetAsync(AgentApi.SitesPath)) : "";
        var (text, isDone) = Tell(removal, isDisputed: names.Length > 0);
        await invocation.Out.WriteAsync(invocation.WantsJson ? reply.Body : text);
        var invitations = await client.GetAsync($"{MembersApi.InvitationsPath}?site={Uri.EscapeDataString(removal.Site)}");
        if (invitations.Status == 200 && invitations.Read<InvitationsResponse>().Warning is { } open)
            await invocation.Error.WriteLineAsync($"{removal.Site}: {open}");
        if (names.Length == 0) return isDone ? ExitCode.Ok : ExitCode.Failed;

        await invocation.Error.WriteLineAsync(
            $"{invocation.Positionals[0]} stays a member at {names}, where this site's removals do not count "
            + "(CHEOPS_ADMINS there), unless the command is also run there or at one of their admin sites");
        return ExitCode.Failed;
    }

    private static string Dissenting(ApiReply sites) => sites.Status != 200
        ? ""
        : string.Join(", ", sites.Read<SitesResponse>().Sites.Where(one => one.HonoursThisSite == false).Select(one => one.Name));

    /// <summary>What is said for people, and whether all was done.</summary>
    internal static (string Text, bool IsDone) Tell(SiteRemovalResponse removal, bool isDisputed = false)
    {
        var (site, isDone, isForGood) = (removal.Site, removal.Done, removal.ForGood);
        var isDecided = removal.Groups.All(one => one.Removed);
        var groups = removal.Groups.Select(one => new[]
        {
            string.Join(" & ", one.Sites), one.Removed ? "removed" : isForGood ? "not yet" : "refused", one.Reason ?? "-",
        });
        var others = removal.WithoutAnswer
            .Select(one => new[] { $"others of {one.Site}", isForGood ? "not yet" : "not known", one.Reason });
        string[][] rows = [.. groups, .. others];
        var table = rows.Length == 0 ? "" : TextTable.Format(["GROUP", "RESULT", "REASON"], rows);
        var end = (isForGood, isDone) switch
        {
            (true, _) when isDisputed => $"{site} is removed for good at this site, and at those that honour its removals",
            (true, true) => $"{site} is removed for good, and counts in no group any more",
            (true, false) => $"{site} is removed for good; who has not heard of it, or cannot decide yet, takes it out of its groups by itself",
            (false, true) => $"{site} counts in no group any more",
            _ => $"{site} still counts where it was not removed; say it again when that can be decided",
        };
        return ($"{table}{end}\n", isDone || (isForGood && isDecided));
    }
}
