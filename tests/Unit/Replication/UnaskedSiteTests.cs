using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication;

/// <summary>A site that the preflight has not reached keeps its own resource.</summary>
public sealed class UnaskedSiteTests : TwoClusters
{
    [Fact]
    public async Task A_create_by_put_spares_a_resource_that_has_none_of_its_fields()
    {
        var (isMade, puts) = (false, 0);
        Sites["Site1"].Services["shop"] = asked => Answer((isMade |= IsPut(asked)) ? 200 : 404, """{"v":1}""");
        Sites["Site2"].Services["shop"] = asked =>
        {
            if (IsPut(asked)) puts++;
            return Answer(isMade ? 200 : 503, """{"precious":1}""");
        };
        var created = await Sites.WithTimeAsync(Sites["Site1"].AskAsync("shop", "PUT", "/notes/mine", Both + Json, """{"v":1}"""));
        Assert.Equal(("Site1=applied; Site2=failed", 0), (created.Field("Cheops-Replicas"), puts));

        static bool IsPut(Asked asked) => asked.FirstLine.StartsWith("PUT", StringComparison.Ordinal);
        static Task<string?> Answer(int status, string body) => Task.FromResult<string?>(SimulatedSites.Answer(status, body, Json));
    }
}
