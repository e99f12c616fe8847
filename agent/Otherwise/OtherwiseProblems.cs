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

    public static Problem NoneReached(bool retrySafe, string trail) =>
        (retrySafe ? NoneReached() : CallProblems.Lost()) with { Members = [("plan", trail)] };

    private static Problem NoneReached() => new()
    {
        Kind = "no-location-reached",
        Title = "No site of the scope responds",
        Status = 503,
        Detail = "every alternative of the scope was tried. Run 'cheops status' to see which sites are down",
        Stage = Stage.Forward,
        RetrySafe = true,
    };
}
