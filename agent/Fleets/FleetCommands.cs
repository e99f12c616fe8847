using System.Text;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Fleets.State;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Fleets;

/// <summary>What a person does with fleets, at this site or through it.</summary>
internal sealed class FleetCommands(FleetSite site)
{
    private const int NeighbourWaitBeats = 10;

    /// <summary>How long after its start an agent's links may still be coming up.</summary>
    private const int LinksComeUpMs = 5_000;

    private readonly long _startedAt = site.Parts.Time.GetTimestamp();

    public FleetSite Site => site;

    public FleetChanges Changes => field ??= new(this);

    private FleetParts Parts => site.Parts;

    /// <summary>The fleet of a name. An admin site asks the others for one that it has not heard of yet.</summary>
    /// <exception cref="FleetException">There is none.</exception>
    public async Task<Fleet> RequireAsync(string name)
    {
        if (site.Find(name) is null && Parts.Trust.IsAdmin(Parts.Site)) await site.News.AskAdminsAsync();
        return Require(name);
    }

    /// <exception cref="FleetException">There is none.</exception>
    public Fleet Require(string name)
    {
        string[] known = [.. site.Living.Select(static fleet => fleet.Name)];
        return site.Find(name)
            ?? throw new FleetException(404, $"{Parts.Site} knows no fleet '{Printable.Line(name)}'{NearestName.Hint(name, known)}");
    }

    /// <summary>A fleet with its waves, if the author responds.</summary>
    public async Task<FleetInfo> DescribeAsync(Fleet fleet, FleetView view = FleetView.Summary)
    {
        var own = await FleetInfos.OfAsync(Parts, fleet, view);
        if (fleet.Head.Author == Parts.Site || !Parts.Trust.IsAdmin(Parts.Site)) return own;
        if (await AskAuthorAsync(fleet, proceeds: false, view) is { } told)
        {
            // A person may act here on what they are told.
            if (told.Stable != own.Stable) await site.News.AskAsync(fleet.Head.Author);
            return told;
        }

        if (!fleet.Head.IsDeleted) (own.State, own.Reason) = (FleetInfo.Unknown, fleet.WhyNoAuthor);
        return own;
    }

    /// <summary>A fleet as one site knows it. Unlike that site's report, it has the text of the site's service.</summary>
    /// <exception cref="FleetException">The site does not tell.</exception>
    public async Task<FleetInfo> DescribeAtAsync(Fleet fleet, string at)
    {
        if (at == Parts.Site) return FleetInfos.Here(Parts, fleet, withQuotes: true);
        RequireAdmin(fleet);
        if (!Parts.Trust.Members.Contains(at))
            throw new FleetException(
                404, $"no invited site is called '{Printable.Line(at)}'{NearestName.Hint(at, [.. Parts.Trust.Members])}");
        return Read<FleetInfo>(await Parts.Links.CallAsync(at, FleetCall.Here, new EntryWriter().Text(fleet.Name).Written))
            ?? throw new FleetException(
                503,
                $"{at} is down, lacks the fleet, needs an upgrade, or does not let {Parts.Site} change it. "
                + $"Run 'cheops fleets {fleet.Name}' there");
    }

    /// <inheritdoc cref="OverrideChange.List"/>
    public async Task<OverridesResponse> ListOverridesAsync(Fleet fleet)
    {
        if (fleet.Author is null) return OverrideChange.List(Parts, fleet, null);
        using var turn = await fleet.TakeTurnAsync();
        return OverrideChange.List(Parts, fleet, fleet.Author?.Snapshot());
    }

    /// <summary>Passes the open wave whatever its reports say, and ends any halt.</summary>
    /// <exception cref="FleetException">This site is no admin, the author does not respond, or corrections are held.</exception>
    public async Task<FleetInfo> ProceedAsync(Fleet fleet)
    {
        RequireAdmin(fleet);
        if (fleet.Head.IsDeleted) throw new FleetException(409, fleet.WhyNoAuthor);
        if (fleet.Head.Settings.IsPaused)
            throw new FleetException(409, $"the fleet {fleet.Name} is paused. Run 'cheops fleets resume {fleet.Name}' first");
        if (fleet.Head.Author != Parts.Site)
            return await AskAuthorAsync(fleet, proceeds: true) ?? throw new FleetException(503, fleet.WhyNoAuthor);

        using (await fleet.TakeTurnAsync())
        {
            var author = fleet.Author ?? throw new FleetException(409, fleet.WhyNoAuthor);

            // The newest edition may still be the thief's, although a person has corrected its resources.
            if (author.Head.Halt == Halt.Stolen) await author.SealNowAsync();
            if (!author.Head.IsStable) author.Publish(Rollout.Proceed(author.Head, author.Waves.Sites(author.Head), Parts.NowUnixMs));
        }

        Parts.Tell($"an administrator has let the fleet {fleet.Name} proceed");
        return FleetInfos.Of(Parts, fleet);
    }

    /// <summary>At an admin site, gets the neighbours' labels and heads, and the newest editions that they have.</summary>
    /// <remarks>All are asked at once, whatever their last heartbeat said. One that has just failed would delay the others.</remarks>
    /// <returns>The neighbours that have failed, or have not finished within the time.</returns>
    public async Task<string[]> CatchUpAsync(TimeSpan timeMax)
    {
        if (!Parts.Trust.IsAdmin(Parts.Site)) return [];
        var asked = Parts.Links.Neighbours.ToDictionary(static one => one.Name, one => TryCatchUpWithAsync(one.Name));
        await Task.WhenAll(asked.Values).OrCancelled(timeMax, Parts.Time, Parts.Closing).Ended();
        var missed = asked.Where(static one => one.Value is not { IsCompletedSuccessfully: true, Result: true });
        return [.. missed.Select(static one => one.Key).Order(StringComparer.Ordinal)];
    }

    /// <summary>Makes this site the author, from the newest edition that it can get.</summary>
    /// <exception cref="FleetException">This site is no admin, or knows no such fleet.</exception>
    public async Task<FleetTakenResponse> TakeAsync(string name)
    {
        // An agent that has just started may not have heard its neighbours yet.
        for (var left = NeighbourWaitBeats; left > 0 && !Parts.Links.Neighbours.Any(static one => one.Digest != 0); left--)
            await Task.Delay(TimeSpan.FromMilliseconds(Bounds.HeartbeatMs), Parts.Time, Parts.Closing);
        await site.News.AskAllAsync(int.MaxValue);
        await site.News.AskAdminsAsync();

        // The link to the author, or to the admin that can confirm the fleet, may still be coming up.
        for (var left = NeighbourWaitBeats; left > 0 && (site.IsUnproven(name) || await IsAuthorAwaitedAsync(name)); left--)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(Bounds.HeartbeatMs), Parts.Time, Parts.Closing);
            await site.News.AskAdminsAsync();
        }

        var fleet = Require(name);
        RequireAdmin(fleet);
        var (former, isAuthor) = (fleet.Head, fleet.Author is not null);
        if (former.IsDeleted) throw new FleetException(409, $"{fleet.WhyNoAuthor}. A write with its name and labels creates a new one");
        await fleet.Ending.RequireCompleteAsync();
        if (!isAuthor) await LeadAsync(fleet);
        await fleet.Follower.Chore.RunNowAsync();
        return new()
        {
            Fleet = FleetInfos.Of(Parts, fleet),
            FormerAuthor = isAuthor ? "" : former.Author,
            Unavailable = former.Newest == fleet.Head.Newest ? 0 : former.Newest.Number,
            NotHonouredBy = [.. Parts.Trust.Dissenting.Where(fleet.Matches)],
        };
    }

    /// <summary>Repairs a site's fleets, or those of one service there, and notes what stays wrong.</summary>
    /// <returns>Each fleet that the site follows.</returns>
    public async Task<FleetInfo[]> RepairAsync(string at, string service, List<string> problems)
    {
        if (!FleetsAt(at, service).Any()) return [];
        var request = new EntryWriter().Text(service).Written;
        var repaired = at == Parts.Site ? await RepairHereAsync(service)
            : Read<FleetsResponse>(await Parts.Links.CallAsync(at, FleetCall.Repair, request))?.Fleets;
        if (repaired is null)
            problems.Add(
                $"{at} has not reported on its fleets. Its agent is slow, needs an upgrade, or lacks {Parts.Site} in CHEOPS_ADMINS");
        problems.AddRange(
            from fleet in repaired ?? []
            where fleet.Here?.State is "failed" or "differs"
            select $"the fleet {fleet.Name} still fails or differs at {at}: see 'cheops fleets {fleet.Name}'");
        return repaired ?? [];
    }

    /// <summary>Repairs this site's fleets, or those of one service.</summary>
    public async Task<FleetInfo[]> RepairHereAsync(string service)
    {
        List<Fleet> own = [.. FleetsAt(Parts.Site, service)];
        foreach (var fleet in own) await fleet.Follower.RepairAsync();

        FleetInfo[] repaired = [.. own.Select(fleet => FleetInfos.Here(Parts, fleet))];
        foreach (var (fleet, info) in own.Zip(repaired))
        {
            // No repair writes a field that no user has set.
            if (fleet.Follower.Progress.State == FollowState.Ready && await fleet.Follower.Drift.CheckWholeAsync() is { } left)
                info.Here?.Detail = left;
        }

        return repaired;
    }

    /// <summary>Compares this site's resources of its fleets, or of those of one service, with their editions.</summary>
    /// <returns>How many there are, and what is wrong; null for nothing.</returns>
    public async Task<(int Count, string? Finding)> CheckHereAsync(string service)
    {
        var (count, finding) = (0, (string?)null);
        foreach (var fleet in FleetsAt(Parts.Site, service).Where(fleet => !Parts.Links.Lacks(Parts.Site, fleet.Head.Service)))
        {
            fleet.Follower.Drift.SuspectAll();
            await fleet.Follower.Chore.RunNowAsync();
            var wrong = fleet.Follower.Progress.State == FollowState.Ready
                ? await fleet.Follower.Drift.CheckWholeAsync()
                : $"{Parts.Site} does not have all of the fleet {fleet.Name}: see 'cheops fleets {fleet.Name}'";
            if (wrong is null) count += fleet.Follower.Drift.Comparable.Count();
            finding ??= wrong;
        }

        return (count, finding);
    }

    /// <summary>The fleets whose resources a site has, by what is known here.</summary>
    public IEnumerable<Fleet> FleetsAt(string at, string service) =>
        site.Living.Where(
            fleet => (fleet.Matches(at) || fleet.Head.Author == at) && (service.Length == 0 || fleet.Head.Service == service));

    private static T? Read<T>(ReadOnlyMemory<byte>? response)
        where T : ApiBody => response is { } json ? ApiJson.TryRead<T>(Encoding.UTF8.GetString(json.Span)) : null;

    private async Task<bool> TryCatchUpWithAsync(string neighbour)
    {
        try
        {
            if (await site.News.AskAsync(neighbour) == NewsExchange.Outcome.NoResponse) return false;
            foreach (var fleet in site.All.ToArray()) await fleet.Transfer.FetchAsync(fleet.Head.Newest.Root);
            return true;
        }
        catch (IOException e)
        {
            Parts.Warn($"this site has not got the newest editions of {neighbour}: {e.Message}");
            return false;
        }
    }

    /// <exception cref="FleetException">This site is no admin.</exception>
    public void RequireAdmin(Fleet fleet)
    {
        if (!Parts.Trust.IsAdmin(Parts.Site))
            throw new FleetException(
                403, $"{Parts.Site} is not an admin site (CHEOPS_ADMINS). The author of the fleet {fleet.Name} is {fleet.Head.Author}");
    }

    private async Task<FleetInfo?> AskAuthorAsync(Fleet fleet, bool proceeds, FleetView view = FleetView.Summary)
    {
        var request = new EntryWriter().Text(fleet.Name).Byte(proceeds ? (byte)1 : (byte)0).Byte((byte)view).Written;
        var told = Read<FleetInfo>(await Parts.Links.CallAsync(fleet.Head.Author, FleetCall.Status, request));
        foreach (var one in told?.Sites ?? []) one.Detail = Quotes.Withheld(Report.Marked(one.Detail));
        told?.Here = FleetInfos.Here(Parts, fleet).Here;
        return told;
    }

    // The first neighbour that is up may lack the author's last head.
    private async Task<bool> IsAuthorAwaitedAsync(string name) => !Parts.HasPassed(_startedAt, LinksComeUpMs)
        && site.Find(name)?.Head.Author is { } author && author != Parts.Site
        && await site.News.AskAsync(author) == NewsExchange.Outcome.NoResponse;

    private async Task LeadAsync(Fleet fleet)
    {
        while (true)
        {
            var head = fleet.Head;
            foreach (var edition in new[] { head.Newest, head.Stable }) await fleet.Transfer.FetchAsync(edition.Root, mayOpenLink: true);
            using var turn = await fleet.TakeTurnAsync();
            if (head != fleet.Head) continue;
            if (head.IsDeleted || fleet.Ending.IsDue) throw new FleetException(409, $"the fleet {head.Name} has just been deleted");

            var whole =
                new[] { head.Newest, fleet.Follower.Progress.Edition, head.Stable }.Where(one => fleet.Editions.Find(one.Root) is not null);
            var newest = whole.Aggregate(default(EditionName), static (best, one) => best.IsNone || one.IsAfter(best) ? one : best);
            var stable = head.Stable.IsAfter(newest) ? newest : fleet.Editions.Find(head.Stable.Root) is null ? default : head.Stable;

            // A thief decides by itself which edition is stable. No site begins one of its editions before a person has seen it.
            var isStolen = fleet.IsStolen || head.Halt == Halt.Stolen;
            if (isStolen) stable = default;
            var epoch = new Epoch(head.Epoch.Count + 1, (Parts.NowUnixMs << 16) | (Parts.Random() & 0xFFFF));
            fleet.Lead(head with
            {
                Author = Parts.Site,
                Epoch = epoch.AfterThefts(Parts.Trust.Distrust.Stolen.Count),
                Number = 0,
                Round = 0,
                Admitted = [],
                Replacements = 0,
                Newest = newest,
                Stable = stable,
                Wave = newest == head.Newest && !isStolen ? head.Wave : 0,
                Halt = newest == stable ? Halt.None : isStolen ? Halt.Stolen : Halt.Taken,
            });
            Parts.Warn($"this site has taken the fleet {head.Name} from {head.Author}");
            return;
        }
    }
}
