using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Membership;
using Cheops.Proto;

namespace Cheops.Agent.Cli;

/// <summary><c>cheops sites remove</c>: a site that will not come back leaves every group.</summary>
internal static class RemoveSiteCommand
{
    private static readonly Option Force = new("--force", "", "remove the site even if it is up");

    private static readonly Option Key =
        new("--key", "KEY", "if two machines joined as SITE: the key of the one to remove, from 'cheops sites'");

    public static readonly Command Command = new()
    {
        Name = "sites remove",
        Summary = "remove a lost or stolen site from the mesh and from every group",
        Details = """
            Use it for a site that will not come back. The site no longer counts for any quorum, and no
            operation waits for it. The remaining sites of each group decide on the removal, and the command
            lists each group's result.
              an invited site         It loses its links and its membership at once. Sites that are down, and
                                      groups without a quorum, follow later by themselves. Its name is free for
                                      a new invitation.
              a site of CHEOPS_PEERS  Repeat the command until it succeeds, when the other sites are up. Then
                                      delete the site from their CHEOPS_PEERS.

            Changes of &~ that only the removed site has are not passed on. A removal counts only at sites that
            have this site in CHEOPS_ADMINS. A site that is no admin refuses the command, unless another site
            has removed SITE already.

            With --stolen, the command first lists the admissions and labels that only SITE has signed. At a
            terminal it asks which sites to keep; a script gives --keep. The others are suspended: such a site
            has no links, and such labels do not count. To keep more later, repeat the command. The command
            closes the invitations that SITE has, takes the fleets that SITE wrote, and lists what remains for you.

            The exit code is 1 in these cases:
              - A group has no quorum yet.
              - The site is of CHEOPS_PEERS, and another site is down.
              - Another site does not accept this site's removals.
              - With --stolen, another site is of CHEOPS_PEERS or of an earlier release.

            Each replicant still lists the removed site, until 'cheops replicants remove-site'. To bring the
            site back, let a machine join under its name, and run 'cheops replicants repair --site SITE --wait'.
            """,
        Positionals = [new("SITE", "the site")],
        Options =
        [
            Force, StolenSiteCommand.Stolen, StolenSiteCommand.Keep, StolenSiteCommand.DryRun, Key, CommonOptions.Output, CommonOptions.Api,
            CommonOptions.EnvFile,
        ],
        Examples = ["cheops sites remove Site3", "cheops sites remove spare --stolen --keep 'shop-*'",
            "cheops sites remove Site3 -o json | jq '.groups[] | select(.removed | not)'"],
        Run = RunAsync,
    };

    private static async Task<int> RunAsync(Invocation invocation)
    {
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        if (invocation.Has(StolenSiteCommand.Stolen))
            return await StolenSiteCommand.RunAsync(invocation, client, invocation.Value(Key) ?? "");
        if (invocation.Has(StolenSiteCommand.Keep) || invocation.Has(StolenSiteCommand.DryRun))
            return invocation.Fail(ExitCode.Mistake, "--keep and --dry-run need --stolen");
        var target = $"{ReplicationPaths.RemovedSites}/{Uri.EscapeDataString(invocation.Positionals[0])}"
            + $"?force={(invocation.Has(Force) ? 1 : 0)}{(invocation.Value(Key) is { } key ? $"&key={Uri.EscapeDataString(key)}" : "")}";
        var reply = await client.PostAsync(target, Bounds.SiteRemovalAnswerTimeMaxMs);
        if (reply.Status == 422) return invocation.Fail(ExitCode.Mistake, reply.Reason());
        if (reply.Status != 200) return invocation.Fail(ExitCode.Failed, reply.Reason());
        var removal = reply.Read<SiteRemovalResponse>();
        var sites = removal.ForGood ? SitesIn(await client.GetAsync(AgentApi.SitesPath)) : [];
        var names = string.Join(", ", sites.Where(static one => one.HonoursThisSite == false).Select(static one => one.Name));
        var following = sites.Where(static one => one.HonoursThisSite != false && SiteStates.IsReachable(one.State));
        var (text, isDone) = Tell(removal, isDisputed: names.Length > 0, [.. following.Select(static one => one.Name)]);
        await invocation.Out.WriteAsync(invocation.WantsJson ? reply.Body : text);
        var invitations = await client.GetAsync($"{MembersApi.InvitationsPath}?site={Uri.EscapeDataString(removal.Site)}");
        if (invitations.Status == 200 && invitations.Read<InvitationsResponse>().Warning is { } open)
            await invocation.Error.WriteLineAsync($"{removal.Site}: {open}");
        if (names.Length == 0) return isDone ? ExitCode.Ok : ExitCode.Failed;

        await invocation.Error.WriteLineAsync(
            $"{invocation.Positionals[0]} stays a member at {names}, where CHEOPS_ADMINS lacks this site. "
            + "Unless one of their admin sites has removed it already, run the command there too");
        return ExitCode.Failed;
    }

    private static SiteInfo[] SitesIn(ApiReply reply) => reply.Status == 200 ? [.. reply.Read<SitesResponse>().Sites] : [];

    /// <summary>The text for people, and whether all was done. The sites of <c>following</c> are up and honour the removal.</summary>
    internal static (string Text, bool IsDone) Tell(SiteRemovalResponse removal, bool isDisputed = false, params string[] following)
    {
        var (site, isDone, isForGood) = (removal.Site, removal.Done, removal.ForGood);
        var isDecided = removal.Groups.All(one => one.Removed);
        var groups = removal.Groups.Select(one => new[]
        {
            string.Join(" & ", one.Sites), one.Removed ? "removed" : isForGood ? "not yet" : "refused", one.Reason ?? "-",
        });

        // Why such a site could not be asked would mislead: a link that the removal has interrupted, or a CHEOPS_ALLOW that must stay.
        var others = removal.WithoutAnswer.Select(one => new[]
        {
            $"others of {one.Site}",
            isForGood ? "not yet" : "not known",
            following.Contains(one.Site) ? $"{one.Site} is up, and follows by itself" : one.Reason,
        });
        string[][] rows = [.. groups, .. others];
        var table = rows.Length == 0 ? "" : TextTable.Format(["GROUP", "RESULT", "REASON"], rows);
        var end = (isForGood, isDone) switch
        {
            (true, _) when isDisputed => $"{site} is removed for good here, and at the sites that accept this site's removals",
            (true, true) => $"{site} is removed for good, and counts in no group any more",
            (true, false) => $"{site} is removed for good. The groups marked 'not yet' remove it by themselves as soon as they can",
            (false, true) => $"{site} counts in no group any more",
            _ => $"{site} still counts in the groups that did not remove it. Fix the reasons above, and repeat the command",
        };
        return ($"{table}{end}\n", isDone || (isForGood && isDecided));
    }
}
