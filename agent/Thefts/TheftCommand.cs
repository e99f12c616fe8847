using System.Security.Cryptography;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Fleets;
using Cheops.Agent.Mesh;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Thefts;

/// <summary>What a person asks of <see cref="TheftCommand"/>.</summary>
/// <param name="Site">The stolen site.</param>
/// <param name="Key">The beginning of its key, where several machines have had its name; else empty.</param>
/// <param name="Keep">As <see cref="KeepPatterns"/> reads it.</param>
/// <param name="Listing">The list that the person has read; empty for the present one.</param>
/// <param name="IsDryRun">Whether nothing is changed.</param>
internal sealed record TheftRequest(string Site, string Key, string Keep, string Listing, bool IsDryRun);

/// <summary>Shuts a stolen site out. Each step may be repeated, so the same command finishes an interrupted one.</summary>
internal sealed class TheftCommand(TheftParts parts, TheftCalls calls)
{
    private const int ListingsMax = 4;

    /// <summary>The thief may be a neighbour, and must not delay the command by responding slowly.</summary>
    private static readonly TimeSpan CatchUpTimeMax = TimeSpan.FromSeconds(5);

    private readonly Turns<string> _turns = new();
    private readonly Queue<KeyValuePair<string, TheftPlan?>> _listings = new();

    // The neighbours that the last catching up has missed. The command's second request does not catch up again.
    private string[] _unheard = [];

    /// <exception cref="FleetException">The request is refused, and has changed nothing.</exception>
    /// <exception cref="Membership.JoinException">The same, for a name that several machines have had.</exception>
    /// <exception cref="IOException">The disk fails.</exception>
    public async Task<TheftResponse> RunAsync(TheftRequest request)
    {
        using var turn = await _turns.TakeAsync("", CancellationToken.None);
        await CatchUpAsync(request);
        var plan = Plan(request);
        var (stolen, survey) = (plan?.Review.Site ?? request.Site, new TheftSurvey(parts, calls));
        var response = new TheftResponse
        {
            Site = stolen,
            DryRun = request.IsDryRun,
            Listing = request.IsDryRun ? Remember(plan) : "",
            Admissions = plan?.Admissions ?? [],
            Labels = plan?.Labels ?? [],
            Fleets = [.. FleetsToTake(plan).Select(static fleet => fleet.Name)],
        };
        if (!request.IsDryRun && plan is not null)
        {
            // The labels go first: a site that is kept must not be without them.
            if (parts.Trust.IsAdmin(parts.Site)) parts.Labels.Replace(plan.IsDistrusted, plan.IsKept);
            await parts.Members.ShutOutAsync(plan.Review, plan.Admitted);
        }

        string[] names = [stolen, .. plan?.Unlinked.Where(plan.Review.MayKeep).Select(static one => one.Site) ?? []];
        await survey.RunAsync(plan?.Review.Keys[0] ?? "", names, isDone: !request.IsDryRun);
        var troubles = request.IsDryRun ? [] : await FinishAsync(response, plan, survey);
        var remains = new TheftRemains(parts, stolen, plan, survey, [.. _unheard.Except(names)]);
        (response.Confirmed, response.Unconfirmed, response.Gaps) = ([.. survey.Confirmed], [.. survey.Unconfirmed], survey.Gaps);
        (response.Resources, response.Remaining) = (remains.Resources, [.. troubles, .. remains.Steps(response.Fleets)]);
        response.Done = !request.IsDryRun && response.Gaps.Length == 0 && troubles.Count == 0
            && response.Removal?.Groups.All(static one => one.Removed) != false;
        return response;
    }

    // After the removal, nothing that the stolen site has signed is accepted. The list and the take would lack its last edition.
    private async Task CatchUpAsync(TheftRequest request)
    {
        if (request.Listing.Length == 0 && parts.Fleets() is { } fleets) _unheard = await fleets.CatchUpAsync(CatchUpTimeMax);
    }

    // Null for a site of CHEOPS_PEERS, which has signed nothing.
    private TheftPlan? Plan(TheftRequest request)
    {
        var (name, patterns) = (request.Site, new KeepPatterns(request.Keep));
        if (name == parts.Site && request.Key.Length == 0)
            throw new FleetException(422, $"{name} cannot remove itself: run the command at another site");
        var review = parts.Members.ReviewTheft(name, request.Key);
        string[] known = [.. parts.Mesh.Sites.Select(static one => one.Name)];
        if (review is null && (request.Key.Length > 0 || !known.Contains(name)))
            throw new FleetException(422, request.Key.Length > 0
                ? $"the key prefix does not identify exactly one other machine that joined as {Printable.Line(name)}"
                : $"{Printable.Line(name)} is not a site of this mesh{NearestName.Hint(name, known)}");
        if (parts.Members.WhyNotRemover(name, request.Key, isStolen: true) is { } refusal) throw new FleetException(403, refusal);

        var seen = request.Listing.Length == 0 ? default : _listings.FirstOrDefault(one => one.Key == request.Listing);
        if (request.Listing.Length > 0 && seen.Key is null)
            throw new FleetException(409, "the list is outdated, and nothing was changed. Repeat the command");
        var plan = review is null ? null : new TheftPlan(review, parts.Labels, parts.Trust, patterns, seen.Value);
        return patterns.MistakeAmong([.. known, .. plan?.Labels.Select(static one => one.Site) ?? []]) is { } mistake
            ? throw new FleetException(422, $"nothing was changed. Of the sites to keep, {mistake}")
            : plan;
    }

    private string Remember(TheftPlan? plan)
    {
        var listing = RandomNumberGenerator.GetHexString(16, lowercase: true);
        _listings.Enqueue(new(listing, plan));
        if (_listings.Count > ListingsMax) _listings.Dequeue();
        return listing;
    }

    private IEnumerable<Fleet> FleetsToTake(TheftPlan? plan) => plan is null || !parts.Trust.IsAdmin(parts.Site)
        ? []
        : parts.Fleets()?.Site.Living.Where(fleet => plan.IsDistrusted(fleet.Head.Statement!.Signer)) ?? [];

    // Returns what has failed.
    private async Task<List<string>> FinishAsync(TheftResponse response, TheftPlan? plan, TheftSurvey survey)
    {
        // A new machine may have the name by now.
        var isReplaced = plan is not null && parts.Members.State?.Catalog.Called(response.Site).Any() == true;
        var removal = isReplaced ? null : parts.RemoveFromGroups(response.Site, plan is not null);
        var troubles = await Task.WhenAll(response.Fleets.Select(name => TakeAsync(name, survey)));
        response.Removal = removal is null ? null : await removal;
        return [.. troubles.OfType<string>()];
    }

    private async Task<string?> TakeAsync(string name, TheftSurvey survey)
    {
        try
        {
            var commands = parts.Fleets()!;
            var taken = await commands.TakeAsync(name);
            var fleet = commands.Require(name);
            foreach (var site in parts.Mesh.Sites.Where(one => !one.IsSelf && parts.Trust.IsProven(one.Name) && fleet.Matches(one.Name)))
            {
                if (site.Grant.Of(fleet.Head.Service) != Access.Write)
                    survey.NoteGap(site.Name, $"it keeps the stolen edition of {name}, since its CHEOPS_ALLOW bars {parts.Site}");
            }

            return taken.Unavailable == 0 ? null : $"No site has given the newest edition of the fleet {name}. Apply its resources again";
        }
        catch (IOException e)
        {
            return $"The fleet {name} is not taken: {e.Message}. Run 'cheops fleets take {name}'";
        }
    }
}
