using Cheops.Agent.Fleets.State;

namespace Cheops.Tests.Unit.Fleets;

/// <summary>What a refused secret of the release till keeps from a site.</summary>
public sealed class HeldBackTests
{
    private static readonly Entry Secret = Of("secret", "till");
    private static readonly Entry Old = Of("old");

    private readonly HeldBack _held = new(
        entry => entry.Release, id => id == Secret.Id ? new(Secret with { Needs = [Old.Id] }, HoldingState.Written) : null);

    public HeldBackTests() => _held.Refuse(Secret);

    [Fact]
    public void Its_dependents_and_its_release_wait_and_so_do_theirs()
    {
        Entry[] later = [Of("price"), Of("web", needs: "secret"), Of("route", needs: "web"), Of("service", "till"), Of("other", "shelf")];

        Assert.Equal(
            ["web", "route", "service"], later.Where(one => _held.Holds(new(FollowStepKind.Write, one))).Select(one => one.Address));
        Assert.Equal(3, _held.Waiting);
    }

    [Fact]
    public void What_its_former_state_still_needs_is_not_deleted() =>
        Assert.Equal((true, false), (_held.Holds(new(FollowStepKind.Delete, Old)), _held.Holds(new(FollowStepKind.Delete, Of("price")))));

    [Theory]
    [InlineData("till", false)]
    [InlineData("", true)]
    public void A_job_that_is_held_back_stops_later_writes_unless_only_its_release_waits_for_it(string release, bool stops)
    {
        var wait = new FollowStep(FollowStepKind.AwaitRun, Of("job", release, needs: "secret"));

        Assert.Equal((true, stops), (_held.Holds(wait), _held.Stops(wait)));
    }

    private static Entry Of(string address, string release = "", string? needs = null) => new(address, default, EntryMarks.None)
    {
        Id = Entry.NameOf(address),
        Release = release,
        Needs = needs is null ? [] : [Entry.NameOf(needs)],
    };
}
