using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Model;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Which site does the work that several could do.</summary>
public sealed class ResponsibleSiteTests
{
    [Theory]
    [InlineData(true, "Site1")]
    [InlineData(false, "Site2")]
    public void The_second_of_two_holders_divides_only_when_the_leading_witness_misses_the_first_too(bool isHeard, string responsible)
    {
        var witness = new SiteStatus
        {
            Name = "Site3",
            State = SiteState.Up,
            RoundTripsFromThere = ImmutableDictionary<string, TimeSpan>.Empty.Add("Site1", TimeSpan.Zero).Add("Site2", TimeSpan.Zero),
            AwayFromThere = isHeard ? [] : ["Site1"],
        };
        ImmutableArray<SiteStatus> atSite2 =
            [new() { Name = "Site1", State = SiteState.Down }, new() { Name = "Site2", State = SiteState.Up, IsSelf = true }, witness];
        Assert.Equal(responsible, ResponsibleSite.ForDivision(atSite2, "Site3", ["Site1", "Site2"]));
    }
}
