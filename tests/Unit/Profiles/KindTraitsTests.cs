namespace Cheops.Tests.Unit.Profiles;

/// <summary>A user's own profile gets Kubernetes' traits by its guards, and by nothing else.</summary>
public sealed class KindTraitsTests
{
    [Theory]
    [InlineData("", false, false)]
    [InlineData(""", "guard": "uid" """, true, false)]
    [InlineData(""", "deletionGuard": "uid" """, false, true)]
    public void Each_guard_implies_its_own_traits(string guard, bool ofChanges, bool ofDeletions)
    {
        var traits = ProfileReaderTests.Read($$"""
            { "profile": "p", "services": { "s": { "resources": { "k": { "collection": "/k", "sameness": "uid" {{guard}} } } } } }
            """).Services["s"].Resources["k"].Traits;
        bool[] implied =
        [
            traits.NamesAllSiteFields, traits.EchoesWrites, traits.RecordsWriters, traits.HasVersionInBody, traits.TakesPatches,
            traits.RefusesRevival, traits.ActionsHaveItemFields, traits.MayBeServedLate,
        ];
        Assert.All(implied, trait => Assert.Equal(ofChanges, trait));
        Assert.Equal(ofDeletions, traits.DeletesWithBodies);
    }
}
