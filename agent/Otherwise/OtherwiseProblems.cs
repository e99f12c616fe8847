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
        Title = "The request's body could not be kept",
        Status = 507,
        Detail = $"the next location was not tried, since the body could not be kept to be sent again: {error.Message}",
        Stage = Stage.Forward,
        RetrySafe = retrySafe,
        Members = [("plan", trail)],
    };

    public static Problem NoneReached(bool retrySafe, string trail) =>
        (retrySafe ? NoneReached() : CallProblems.Lost()) with { Members = [("plan", trail)] };

    private static Problem NoneReached() => new()
    {
        Kind = "no-location-reached",
        Title = "No location was reached",
        Status = 503,
        Detail = "every location of the scope was tried, and none was reached",
        Stage = Stage.Forward,
        RetrySafe = true,
    };
}
