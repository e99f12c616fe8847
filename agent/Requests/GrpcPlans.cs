using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;

namespace Cheops.Agent.Requests;

/// <summary>
/// What a gRPC call may be planned as: one site, or the first of several that works. Its path names no resource, and the agent cannot read
/// its messages, so it could not check, merge or repair what several sites do.
/// </summary>
internal static class GrpcPlans
{
    /// <summary>Marks a call whose method only reads. Each site goes by its own profile.</summary>
    public static void Classify(Exchange exchange, ServiceProfile profile)
    {
        if (exchange.Grpc is not null && profile.Grpc.IsRead(exchange.Target)) exchange.Request.CountAsGrpcRead();
    }

    /// <summary>Refuses any other plan, also for a call that a proxy has turned into HTTP/1.1.</summary>
    public static Planned Fit(in Planned planned, Exchange exchange) =>
        planned.Plan is null or SitePlan || !exchange.Request.HasGrpcType
        || (planned.Plan is FirstPlan first && first.Alternatives.All(static one => one is SitePlan))
            ? planned
            : new Planned(null, null, RequestProblems.GrpcAtSeveral(planned.Plan));
}
