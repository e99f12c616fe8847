using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Planning;
using Cheops.Agent.Support;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Otherwise;

/// <summary>
/// Warns of a change that has ended with a 202 before it came to the site with its resource. Some services accept any change, and fail
/// only in its task.
/// </summary>
internal sealed class AcceptedChanges(string site, SiteClient siteClient)
{
    /// <summary>Most later sites that are asked.</summary>
    private const int AskedMax = 4;

    /// <summary>The warning; null for none.</summary>
    /// <param name="request">The change.</param>
    /// <param name="accepting">The location that has responded with 202.</param>
    /// <param name="later">The locations that were not tried.</param>
    public async Task<string?> WarningAsync(PlannedRequest request, Plan accepting, IEnumerable<Plan> later)
    {
        // A PUT or a POST may create what its site lacks.
        if (request.Exchange.Request.Method is not (HttpMethod.Delete or HttpMethod.Patch) || accepting is not SitePlan first) return null;

        // After a deletion, the accepting site no longer shows whether it had the resource.
        if (request.Exchange.Request.Method == HttpMethod.Patch && await HasAsync(request, first.Site) == true) return null;
        var others = later.OfType<SitePlan>().Select(static plan => plan.Site).ToArray();
        var shown = await Task.WhenAll(others.Select(async (other, at) => at < AskedMax ? await HasAsync(request, other) : null));
        var holder = Array.IndexOf(shown, true) is >= 0 and var sure ? sure : Array.IndexOf(shown, null);
        return holder < 0 ? null : WarningHeader.Of(
            site,
            $"{first.Site} has accepted the request (202), so it did not go on. {others[holder]} "
            + $"{(shown[holder] is null ? "may have" : "has")} a resource at this path, which is unchanged. "
            + $"To change that, use the scope {others[holder]}");
    }

    // Null when the site does not say.
    private async Task<bool?> HasAsync(PlannedRequest request, string at)
    {
        var question = new Question(request.Exchange.Target.ToArray()) { TimeMaxMs = Timeouts.ProbeMs };
        using var asked = new OwnedCall(await siteClient.AskAsync(request with { Kept = null }, at, question));
        return asked.Status is 0 or 429 or (>= 500 and not 501) ? null : asked.Status == 200;
    }
}
