using Cheops.Agent.Spread.Asking;

namespace Cheops.Tests.Unit.Spread.Asking;

public sealed class ReplicaStatesTests
{
    [Fact]
    public void Each_site_has_its_own_state()
    {
        var states = ReplicaStates.Parse("Site1=applied; Site10=pending(3); Site2=missing; Site3=not-allowed");
        Assert.Equal(["Site1", "Site10", "Site2", "Site3"], states.Sites.ToArray());
        Assert.Equal(["Site10"], states.Sites.Where(site => states.Is(site, ReportedState.Pending | ReportedState.Behind)));
        Assert.Equal(["Site2"], states.Sites.Where(site => states.Is(site, ReportedState.Missing)));
    }

    [Fact]
    public void What_several_agents_report_all_holds()
    {
        var states = ReplicaStates.Parse("Site1=applied; Site2=behind").With(ReplicaStates.Parse("; Site2=failed; Site1=removed"));
        Assert.True(states.Is("Site2", ReportedState.Behind) && states.Is("Site2", ReportedState.Failed));
        Assert.True(states.Is("Site1", ReportedState.Removed));
        Assert.False(states.Is("Site1", ReportedState.Failed));
    }

    [Fact]
    public void An_empty_header_names_no_site() => Assert.True(ReplicaStates.Parse("").IsEmpty);
}
