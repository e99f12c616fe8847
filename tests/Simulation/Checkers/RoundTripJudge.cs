using System.Globalization;

namespace Cheops.Tests.Simulation.Checkers;

/// <summary>Whether a lone change, on lines that only delay, reaches all sites within the round trips that the manual names.</summary>
public static class RoundTripJudge
{
    /// <summary>What is wrong; null when nothing is.</summary>
    /// <param name="roundTrips">How long the client has waited.</param>
    /// <param name="voters">Of the group.</param>
    /// <param name="isAtLeader">Whether the change has entered at the leader.</param>
    /// <param name="replicas">What the answer says of the sites; null for nothing.</param>
    public static string? Judge(double roundTrips, int voters, bool isAtLeader, string? replicas)
    {
        var limit = voters <= 3 ? (isAtLeader ? 2.4 : 3.4) : (isAtLeader ? 3.4 : 5.4);
        var what = $"a change at {(isAtLeader ? "the leader" : "a follower")} of {voters} voters";
        if (replicas is null || replicas.Contains("pending", StringComparison.Ordinal)) return $"{what} is answered with '{replicas}'";
        return roundTrips <= limit ? null : string.Create(CultureInfo.InvariantCulture, $"{what} takes {roundTrips:0.00}, not {limit}");
    }
}
