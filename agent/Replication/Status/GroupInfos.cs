using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Health;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Status;

/// <summary>Makes the API's records of groups. Every word here is public, and scripts read it.</summary>
internal static class GroupInfos
{
    public static GroupInfo Of(GroupView group, List<MemberVitals> members, DateTimeOffset now) => new()
    {
        Id = group.Id.ToString(),
        Sites = [.. group.Sites],
        Operator = Merges(group) ? "&~" : null,
        Witness = group.Witness,
        Leader = group.Leader,
        Awake = group.IsAwake,
        Generation = group.Generation,
        Term = group.Term,
        LastIndex = group.LastIndex,
        CommitIndex = group.CommitIndex,
        AppliedIndex = group.AppliedIndex,
        OpenOperations = group.OpenOperations,
        DivergedOperations = group.DivergedOperations,
        Problem = Omitted.IfEmpty(group.Problem),
        UnsealedBy = group.Unsealed is [] ? null : group.Unsealed,
        Members = members.ToDictionary(static member => member.Site, member => new GroupMemberInfo
        {
            Role = RoleOf(group, member.Site),
            PendingOperations = member.Pending.Count,
            FailedOperations = member.Failed.Count,
            InDoubtOperations = member.InDoubt.Count,
            GivenUpOperations = member.GivenUp.Count,
            OldestSeconds = member.Pending.AgeSeconds(now),
            LagEntries = member.LagEntries,
        }),
    };

    public static SiteRemovalResponse OfRemoval(string site, SiteRemovalReport report, bool isForGood) => new()
    {
        Site = site,
        Done = report.IsDone,
        ForGood = isForGood,
        Groups = report.Groups.Select(static group =>
            new GroupRemovalInfo { Sites = [.. group.Sites], Removed = group.IsDone, Reason = Omitted.IfEmpty(group.Reason) }),
        WithoutAnswer = report.Unreachable.Select(static failure => new UnaskedSiteInfo { Site = failure.Site, Reason = failure.Reason }),
    };

    private static bool Merges(GroupView group) => group.Operator == (byte)ReplicationOperator.Mergeable;

    private static string RoleOf(GroupView group, string site) =>
        Merges(group) ? "peer"
        : site == group.Witness ? "witness"
        : site == group.Leader ? "leader"
        : "follower";
}
