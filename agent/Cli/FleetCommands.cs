using System.Collections.Immutable;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Fleets;
using Cheops.Proto;

namespace Cheops.Agent.Cli;

/// <summary><c>cheops fleets</c>, its commands, and <c>cheops sites label</c>.</summary>
internal static class FleetCommands
{
    private const int PollMs = 1_000;

    /// <summary>How often in a row a roll-out must be seen to stand still. A report or a write may be on its way.</summary>
    private const int StillLooksMax = 3;

    /// <summary>How long a take may fetch and write an edition.</summary>
    private const int TakeTimeMaxMs = 600_000;

    public static readonly Positional Name = new("NAME", "the fleet");

    public static readonly ImmutableArray<Option> Common = [CommonOptions.Output, CommonOptions.Api, CommonOptions.EnvFile];

    private static readonly Option All = new("--all", "", "show every site, and the history of the last 200 editions") { Short = "-a" };

    private static readonly Option Wait = new("--wait", "", "wait until the newest edition is stable, or its roll-out stands still");

    private static readonly Option Timeout = new("--timeout", "TIME", "with --wait: give up after this time, such as 30m");

    private static readonly Option Site = new("--site", "SITE", "show that site's state, with its service's text");

    public static readonly Command List = new()
    {
        Name = "fleets",
        Summary = "list the fleets, or show how far one has rolled out",
        Details = """
            With NAME, an admin site also shows the waves, and counts their sites by state:
              ready      The site has applied the newest edition, its workloads run, and its Jobs have
                         succeeded.
              working    The site is applying the edition.
              failed     The site's service refuses the edition, the site has worked for 10 minutes, or a workload
                         is no longer available. The site retries by itself.
              differs    A resource was changed or lost at the site. Run 'cheops replicants repair --site SITE'.
              waiting    The site is up, and waits for its wave, its turn or its window, or is pinned.
              down       Neither the author nor its neighbours hear the site.

            With --wait, the exit code is 0 when the newest edition is stable, or a deletion is complete. It is 1
            when the roll-out stops, no site matches, or the time is up.
            """,
        Positionals = [Name with { IsOptional = true }],
        Options = [Wait, Timeout, Site, All, .. Common],
        Examples = ["cheops fleets", "cheops fleets till --wait"],
        Run = ShowAsync,
    };

    public static readonly Command Proceed = new()
    {
        Name = "fleets proceed",
        Summary = "let a fleet's roll-out pass its open wave, and end any halt",
        Details = """
            The wave passes without its soak, even if its sites have failed. The command also releases an edition
            that is halted before its first wave. Run it at an admin site.
            """,
        Positionals = [Name],
        Options = Common,
        Examples = ["cheops fleets proceed till"],
        Run = static invocation => PostAsync<FleetInfo>(invocation, "proceed", static fleet => (FleetScreen.Of(fleet), true)),
    };

    public static readonly Command Take = new()
    {
        Name = "fleets take",
        Summary = "make this admin site the author of a fleet whose author is lost",
        Details = """
            This site continues from the newest edition that it can get. It writes that edition into its own
            service, without the Jobs of hooks. No site goes back to an earlier edition.

            An edition that was not stable stays halted until 'cheops fleets proceed' or the next write. After
            a theft, no write ends the halt. Writes that the edition lacks become conflicts at the admin sites
            that have them. The former author stops when it learns of the new one.

            A backup has no editions, so keep a second admin site. The exit code is 1 if this site's service
            refuses the edition.
            """,
        Positionals = [Name],
        Options = Common,
        Examples = ["cheops fleets take till"],
        Run = static invocation =>
            PostAsync<FleetTakenResponse>(invocation, "take", static taken => (FleetScreen.Of(taken), taken.Fleet.Here?.State != "failed")),
    };

    public static readonly Command Label = new()
    {
        Name = "sites label",
        Summary = "give sites labels, by which fleets and sites(…) choose them",
        Details = """
            Run it at an admin site (CHEOPS_ADMINS), since labels decide which sites get a fleet's Secrets. The
            labelled sites may be down.
              - KEY= removes a label. The site's other labels stay.
              - wave=1 to wave=9 order a fleet's roll-out. All other sites are the last wave.
              - A site that no longer matches a fleet keeps the fleet's resources.
            """,
        Positionals = [new("SITE… KEY=VALUE,…", "the sites, and then the labels") { IsRepeated = true }],
        Options = Common,
        Examples = ["cheops sites label shop-0001 shop-0002 wave=1", "cheops sites label shop-0002 region=north,wave="],
        Run = LabelAsync,
    };

    public static string PathOf(Invocation invocation) => $"{FleetsApi.FleetsPath}/{Uri.EscapeDataString(invocation.Positionals[0])}";

    private static async Task<int> ShowAsync(Invocation invocation)
    {
        var (isNamed, waits) = (invocation.Positionals is [{ Length: > 0 }], invocation.Has(Wait) || invocation.Has(Timeout));
        var seconds = invocation.Value(Timeout) is { } time ? MembershipCommands.SecondsOf(time) : int.MaxValue;
        if (seconds is null) return invocation.Fail(ExitCode.Mistake, "--timeout: expected a number and s, m, h or d, such as 30m");
        if (waits && !isNamed) return invocation.Fail(ExitCode.Mistake, "--wait needs the name of a fleet");
        var query = QueryOf(invocation);
        if (query.Length > 0 && (waits || !isNamed))
            return invocation.Fail(
                ExitCode.Mistake, $"{(invocation.Has(Site) ? "--site" : "--all")} needs the name of a fleet, and excludes --wait");
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);

        var reply = waits
            ? await AwaitAsync(invocation, client, seconds.Value)
            : await client.GetAsync(isNamed ? PathOf(invocation) + query : FleetsApi.FleetsPath);
        if (reply.Status != 200) return invocation.Fail(ExitCode.Failed, reply.Reason());
        await invocation.Out.WriteAsync(
            invocation.WantsJson ? reply.Body : isNamed ? FleetScreen.Of(reply.Read<FleetInfo>())
                : FleetScreen.Of(reply.Read<FleetsResponse>()));
        return waits && !HasArrived(reply.Read<FleetInfo>()) ? ExitCode.Failed : ExitCode.Ok;
    }

    private static string QueryOf(Invocation invocation) =>
        invocation.Value(Site) is { } site ? $"?site={Uri.EscapeDataString(site)}" : invocation.Has(All) ? "?view=all" : "";

    // An edition without a site is stable at once, and has arrived nowhere. An author of an earlier release does not count its sites.
    private static bool HasArrived(FleetInfo fleet) =>
        fleet.State == FleetInfo.Deleted || (fleet.State == FleetInfo.IsStable && (fleet.SiteCount ?? fleet.Waves?.Length) != 0);

    private static bool IsMoving(FleetInfo fleet) => fleet.State is FleetInfo.Writing or FleetInfo.Rolling
        || (fleet.State == FleetInfo.Deleting
            && (fleet.Here?.State == "working" || fleet.Waves?.Any(static wave => wave.NotHeard > wave.Down) == true));

    private static async Task<ApiReply> AwaitAsync(Invocation invocation, ApiClient client, int seconds)
    {
        var (time, told) = (invocation.Context.Time, "");
        for (var (begun, still) = (time.GetTimestamp(), 0); ; await Task.Delay(TimeSpan.FromMilliseconds(PollMs), time))
        {
            var reply = await client.GetAsync($"{PathOf(invocation)}?view=polled");
            if (reply.Status != 200 || time.GetElapsedTime(begun).TotalSeconds >= seconds) return reply;
            var fleet = reply.Read<FleetInfo>();
            still = IsMoving(fleet) ? 0 : still + 1;
            if (fleet.State is FleetInfo.IsStable or FleetInfo.Deleted || still >= StillLooksMax) return reply;
            if (FleetScreen.ProgressOf(fleet) is var line && line != told) await invocation.Error.WriteLineAsync(told = line);
        }
    }

    private static async Task<int> PostAsync<T>(Invocation invocation, string verb, Func<T, (string Text, bool IsDone)> describe)
        where T : ApiBody
    {
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        var reply = await client.PostAsync($"{PathOf(invocation)}/{verb}", TakeTimeMaxMs);
        if (reply.Status != 200) return invocation.Fail(ExitCode.Failed, reply.Reason());
        var (text, isDone) = describe(reply.Read<T>());
        await invocation.Out.WriteAsync(invocation.WantsJson ? reply.Body : text);
        return isDone ? ExitCode.Ok : ExitCode.Failed;
    }

    private static async Task<int> LabelAsync(Invocation invocation)
    {
        var words = invocation.Positionals.ToLookup(static word => word.Contains('=', StringComparison.Ordinal));
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        var target = $"{FleetsApi.LabelsPath}?labels={Uri.EscapeDataString(string.Join(',', words[true]))}";
        var reply = await client.PostAsync(target, Bounds.OperationWaitMaxMs, string.Join(' ', words[false]));
        if (reply.Status != 200) return MembershipCommands.Failed(invocation, reply);

        var labelled = reply.Read<LabelsResponse>();
        var lines = labelled.Sites.Select(static site => $"{site.Key}: {(site.Value.Length > 0 ? site.Value : "no labels")}\n");
        await invocation.Out.WriteAsync(invocation.WantsJson ? reply.Body : string.Concat(lines));
        if (labelled.NotHonouredBy.Length > 0)
            await invocation.Error.WriteLineAsync(
                $"the labels do not count at {FleetScreen.Some(labelled.NotHonouredBy)}, where CHEOPS_ADMINS lacks this site");
        return ExitCode.Ok;
    }
}
