using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Thefts;
using Cheops.Proto;

namespace Cheops.Agent.Cli;

/// <summary><c>cheops sites remove --stolen</c>: lists what the site alone has signed, and then shuts it out.</summary>
internal static class StolenSiteCommand
{
    /// <summary>Most resources that the text lists.</summary>
    private const int ResourcesShownMax = 100;

    public static readonly Option Stolen = new("--stolen", "", "shut the site out of the whole mesh, with all that it alone has signed");

    public static readonly Option Keep = new("--keep", "SITES", "with --stolen: the sites to keep, such as 'shop-*,!shop-13'");

    public static readonly Option DryRun = new("--dry-run", "", "with --stolen: only list, and change nothing");

    public static async Task<int> RunAsync(Invocation invocation, ApiClient client, string key)
    {
        var target = $"{TheftsApi.StolenPath}?site={Uri.EscapeDataString(invocation.Positionals[0])}&key={Uri.EscapeDataString(key)}";
        var keep = invocation.Value(Keep);
        var reply = await PostAsync(client, $"{target}&preview=1", keep);
        if (reply.Status != 200) return MembershipCommands.Failed(invocation, reply);
        var listed = reply.Read<TheftResponse>();
        if (invocation.Has(DryRun))
        {
            await invocation.Out.WriteAsync(invocation.WantsJson ? reply.Body : $"{ListOf(listed)}{ResultOf(listed)}");
            return ExitCode.Ok;
        }

        var question = keep is null && listed.Admissions.Concat(listed.Labels).Any(IsSuspended) ? Question.At(invocation.Context) : null;
        if (question is not null)
        {
            keep = await question.AskForLineAsync(
                $"{ListOf(listed)}Sites to keep, such as shop-*,!shop-13 (Enter for none, Ctrl-C to change nothing): ");
            if (keep is null) return invocation.Fail(ExitCode.Failed, "nothing was changed");
        }
        else if (keep is null && listed.Admissions.Count(IsSuspended) is > Bounds.SitesAllLinkedMax and var count)
        {
            // So many are not all linked with this site, and some would not hear that they are kept later.
            await invocation.Error.WriteAsync(ListOf(listed));
            return invocation.Fail(
                ExitCode.Mistake, $"this would suspend {count} sites, so nothing was changed. Add --keep PATTERN, or --keep '' for none");
        }

        reply = await PostAsync(client, $"{target}&listing={listed.Listing}", keep);
        if (reply.Status != 200) return MembershipCommands.Failed(invocation, reply);
        var result = reply.Read<TheftResponse>();
        await invocation.Out.WriteAsync(invocation.WantsJson ? reply.Body : $"{ListOf(result)}{ResultOf(result)}");
        return result.Done ? ExitCode.Ok : invocation.Fail(ExitCode.Failed, result.Gaps.Length > 0
            ? $"{result.Site} is not shut out at {string.Join(", ", result.Gaps.Select(static one => one.Site))}"
            : $"{result.Site} is shut out, but some of its groups or fleets need more");
    }

    private static Task<ApiReply> PostAsync(ApiClient client, string target, string? keep) =>
        client.PostAsync($"{target}&keep={Uri.EscapeDataString(keep ?? "")}", Bounds.SiteRemovalAnswerTimeMaxMs);

    private static bool IsSuspended(SignedItemInfo item) => item.Result == TheftPlan.Suspended;

    private static string ListOf(TheftResponse theft)
    {
        string[][] rows =
        [
            .. theft.Admissions.Select(static one => new[] { one.Site, "admission", one.Detail, one.Result }),
            .. theft.Labels.Select(static one => new[] { one.Site, "labels", one.Detail, one.Result }),
        ];
        var signed = rows.Length == 0
            ? $"No admission or label rests on {theft.Site} alone.\n"
            : $"Only {theft.Site} has vouched for these:\n{TextTable.Format(["SITE", "WHAT", "DETAIL", "RESULT"], rows)}";
        var taken = theft.Fleets.Select(static name =>
            $"This site takes the fleet {name}, and halts it. Correct its resources here, then run 'cheops fleets proceed {name}'.\n");
        return $"{signed}{string.Concat(taken)}\n";
    }

    private static string ResultOf(TheftResponse theft)
    {
        var site = theft.Site;
        var text = theft.DryRun ? "This is a dry run: nothing was changed.\n"
            : theft.Removal is { } removal ? RemoveSiteCommand.Tell(removal, theft.Gaps.Length > 0, theft.Confirmed).Text
            : $"{site} is shut out. The machine that has its name now stays\n";
        if (theft.Confirmed.Length > 0 && !theft.DryRun) text += $"Confirmed by {Plural.Of(theft.Confirmed.Length, "other site")}.\n";
        if (theft.Unconfirmed.Length > 0)
            text += $"Not confirmed yet: {string.Join(", ", theft.Unconfirmed)}. They follow when they hear another site, and trust {site} "
                + "until then. Repeat the command later to confirm them, and to list their resources.\n";
        text += Section("The removal cannot hold at:", theft.Gaps.Select(static one => $"{one.Site}: {one.Reason}"));
        var more = theft.Resources.Length - ResourcesShownMax;
        var resources = theft.Resources.Take(ResourcesShownMax).Concat(more > 0 ? [$"and {more} more: see -o json"] : []);
        text += Section($"{site} knew these resources:", resources);
        return text + Section("What remains for you:", theft.Remaining.Select(static step => $"- {step}."));
    }

    private static string Section(string title, IEnumerable<string> lines) =>
        string.Concat(lines.Select(static line => $"  {line}\n")) is { Length: > 0 } text ? $"\n{title}\n{text}" : "";
}
