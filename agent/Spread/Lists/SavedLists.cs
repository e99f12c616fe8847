using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Requests;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Spread.Responding;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Problems;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Spread.Lists;

/// <summary>
/// Refuses a write that saves a joined list back to its path, and would so give one site the elements of another. A read cannot show
/// that a bare array is a document. The write does.
/// </summary>
/// <param name="next">Examines what passes; null for nothing.</param>
/// <remarks>It knows the lists that this agent has joined since its start, and reads the first 4 MiB of a body.</remarks>
internal sealed class SavedLists(IWriteGuard? next) : IWriteGuard
{
    /// <summary>Most paths whose last joined list is kept.</summary>
    private const int ListsKeptMax = 128;

    /// <summary>How long an editor may stay open.</summary>
    private const int ListKeptHours = 24;

    private ExpiringMap<string, ListOrigins>? _joined;

    /// <summary>Notes the list that a request gets.</summary>
    public void Note(in PlannedRequest request, ListOrigins origins)
    {
        var (lifetime, time) = (TimeSpan.FromHours(ListKeptHours), request.Exchange.Deadlines.Time);
        if (_joined is null) Interlocked.CompareExchange(ref _joined, new(ListsKeptMax, lifetime, time), null);
        _joined.Set(KeyOf(request), origins);
    }

    /// <inheritdoc/>
    public bool MayApply(in PlannedRequest request, Plan plan) => Find(request, plan) is not null || next?.MayApply(request, plan) == true;

    /// <inheritdoc/>
    public async ValueTask<(Plan Plan, Problem? Refusal)> CheckAsync(PlannedRequest request, Plan plan)
    {
        var origins = Find(request, plan);
        if (origins is not null && await RefusalAsync(request, plan, origins) is { } refusal) return (plan, refusal);

        // Without a joined list, only the next guard can have asked for this check.
        return next is not null && (origins is null || next.MayApply(request, plan))
            ? await next.CheckAsync(request, plan)
            : (plan, null);
    }

    private static string KeyOf(in PlannedRequest request) => $"{request.Service} {PathOf(request).TrimEnd('/')}";

    private static string PathOf(in PlannedRequest request) => Encoding.ASCII.GetString(request.Exchange.Path);

    private ListOrigins? Find(in PlannedRequest request, Plan plan) =>
        _joined is { MayHaveAny: true } && plan is not FleetPlan && MaySave(request.Exchange) && _joined.Find(KeyOf(request)) is { } origins
        && request.Profile.KindOf(request.Exchange.Path) != ReadKind.OfEverySite ? origins : null;

    private static bool MaySave(Exchange exchange) => exchange is
    {
        Origin.Link: null, Request: { Method: HttpMethod.Post or HttpMethod.Put or HttpMethod.Patch, Framing: not BodyFraming.None },
    };

    private static async Task<Problem?> RefusalAsync(PlannedRequest request, Plan plan, ListOrigins origins)
    {
        ReadOnlyMemory<byte> body;
        try
        {
            body = await request.Exchange.PeekBodyAsync(Bounds.ListAheadSizeMax);
        }
        catch (HttpRefusalException e)
        {
            return Problems.Refused(e.Refusal);
        }
        catch (IOException e)
        {
            request.Exchange.NoteClientGone();
            return SpreadProblems.Broken(e.Message);
        }

        if (await origins.SitesWithAllOfAsync(body) is not { } having) return null;

        // One site's list may be copied to the sites that a scope names. Without a scope, or with several sites as one place, the client
        // has chosen none.
        var isChosen = plan is SitePlan or AllPlan && request.NamesSites;
        if (isChosen ? having.Length > 0 : having.Contains(Composition.SitesOf(plan)[0])) return null;
        return SpreadProblems.SavesJoinedList(
            $"the body has the joined list of {string.Join(" and ", origins.Sites)}, and saving it would give one site the elements of "
            + $"another. Nothing was changed. Read it again from one site. To copy that site's list, give the write a scope. "
            + DocumentSigns.AdviceFor(PathOf(request)));
    }
}
