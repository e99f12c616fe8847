using Cheops.Agent.Fleets;
using Cheops.Agent.Fleets.State;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>The errors of requests about fleets.</summary>
internal static class FleetProblems
{
    public static Problem Refused(int status, string detail) => new()
    {
        Kind = "fleet-refused",
        Title = status >= 500 ? "The fleet cannot be changed now" : "The request does not fit the fleet",
        Status = status,
        Detail = detail,
        Stage = Stage.Plan,
        RetrySafe = true,
    };

    public static Problem TooLarge(string excess) =>
        Refused(413, $"{excess}, and a fleet's resource has at most {Edition.DocumentSizeMax} bytes. Split the resource, or use '&'");

    public static Problem NotItsScope(string what, Fleet fleet) => Refused(
        409,
        $"{what} belongs to the fleet {fleet.Name}. Change it with the scope fleet({fleet.Name}) at {fleet.Head.Author}, "
        + $"or give sites other values with 'cheops fleets override {fleet.Name}' or only(SITE)");

    public static Problem NotRecorded(string site, string fleet, StepResult result) => new()
    {
        Kind = "executed-at-one-site",
        Title = "The request was executed here, and may not reach the other sites",
        Status = result.State == StepState.Waiting ? 502 : 422,
        Detail = result.State == StepState.Waiting
            ? $"{site} has executed the request, and will add the result to the fleet {fleet} once it can be read: {result.Detail}"
            : $"{site} has executed the request, but the result is not in the fleet {fleet}: {result.Detail}",
        Stage = Stage.Plan,
        RetrySafe = false,
    };
}
