using Cheops.Agent.Calls;
using Cheops.Proto.Problems;
using Cheops.Store.Bodies;

namespace Cheops.Agent.Otherwise;

/// <summary>What <em>otherwise</em> can fail in, with what each location did.</summary>
internal static class OtherwiseProblems
{
    public static Problem BodyNotKept(BodyStoreException error, bool retrySafe, string trail) => new()
    {
        Kind = "body-not-kept",
        Title = "The request's body could not be stored",
        Status = 507,
        Detail = $"the scope's next alternative was not tried, because the body could not be stored for a retry: {error.Message}",
        Stage = Stage.Forward,
        RetrySafe = retrySafe,
        Members = [("plan", trail)],
    };

    /// <param name="retrySafe">Whether no location can have executed the request.</param>
    /// <param name="trail">What each location did.</param>
    /// <param name="reasons">Why the first locations were not reached.</param>
    public static Problem NoneReached(bool retrySafe, string trail, IEnumerable<string> reasons) =>
        (retrySafe ? NoneReached(reasons) : CallProblems.Lost()) with { Members = [("plan", trail)] };

    private static Problem NoneReached(IEnumerable<string> reasons) => new()
    {
        Kind = "no-location-reached",
        Title = "No site of the scope responds",
        Status = 503,
        Detail = string.Join(". ", ["every alternative of the scope has failed", .. reasons, "Run 'cheops status' to see what is down"]),
        Stage = Stage.Forward,
        RetrySafe = true,
    };
}
