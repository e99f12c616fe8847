using Cheops.Agent.Fleets.State;
using Cheops.Proto.Operations;
using Cheops.Store;

namespace Cheops.Agent.Fleets;

/// <summary>Whether this site has completed the deletion of a fleet. Until then it begins no edition of a new fleet of that name.</summary>
internal sealed class FleetEnding(FleetParts parts, Fleet fleet, SmallFiles files)
{
    private const string FileName = "generation";

    // The generation that the holdings, the progress and the history belong to.
    private long _generation = new EntryReader(files.Read(FileName)).Number();

    /// <summary>The generation also goes back, if an admin site takes the fleet without having heard of its deletion.</summary>
    public bool IsDue => Volatile.Read(ref _generation) != fleet.Head.Generation;

    /// <summary>Whether this start of the agent has completed a deletion of a fleet that the site followed.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>The steps that delete this site's resources, newest first, or leave them to the site.</summary>
    public List<FollowStep> Steps(Head head)
    {
        var follows = fleet.Follower.Progress.State != FollowState.NotHeard;
        var removes = !fleet.IsStolen && head.End?.RemovesAt(parts.Site, parts.Labels.Of(parts.Site), _generation, follows) == true;
        return
        [
            .. fleet.Holdings.All.OrderByDescending(static held => held.Entry.Created)
                .Select(held => removes ? FollowPlan.EndOf(held) : new(FollowStepKind.Release, held.Entry)),
        ];
    }

    /// <summary>Forgets the former fleet, of which the site holds nothing any more. The caller has the fleet's turn.</summary>
    public void Complete(Head head, bool hasFollowed)
    {
        fleet.LostWrites.Clear();
        fleet.History.Clear();
        files.Write(FileName, new EntryWriter().Number(head.Generation).Written.Span);
        HasEnded |= hasFollowed;
        Volatile.Write(ref _generation, head.Generation);
        fleet.Review();
    }

    /// <summary>Has the deletion completed before this site leads a fleet of the name.</summary>
    /// <exception cref="FleetException">It cannot be completed now.</exception>
    public async Task RequireCompleteAsync()
    {
        if (IsDue) await fleet.Follower.Chore.RunNowAsync();
        if (IsDue)
        {
            throw new FleetException(
                503, $"{parts.Site} is still removing the resources of the deleted fleet {fleet.Name}. See 'cheops fleets {fleet.Name}'");
        }
    }
}
