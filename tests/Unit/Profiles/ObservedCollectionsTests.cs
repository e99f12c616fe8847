using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Agent.Profiles.Observed;

namespace Cheops.Tests.Unit.Profiles;

/// <summary>When <c>cheops profile try</c> says that the sites' collections have not changed alike.</summary>
public class ObservedCollectionsTests
{
    [Theory]
    [InlineData("[1,2]", 2L)]
    [InlineData("{'results':[1,2],'next':null}", 2L)]
    [InlineData("{'results':[1,2],'total':30,'next':'/a?page=2'}", 30L)]
    [InlineData("{'results':[1,2],'next':'/a?page=2'}", null)]
    [InlineData("{'items':[1],'metadata':{'continue':'x'}}", null)]
    [InlineData("{'uid':'a','actions':[1]}", null)]
    [InlineData("{'a':[1],'b':[2]}", null)]
    [InlineData("null", null)]
    public void Only_a_whole_list_or_a_total_gives_a_size(string body, long? count) => Assert.Equal(
        count, ObservedCollections.SizeOf("A", new(200, Encoding.UTF8.GetBytes(body.Replace('\'', '"'))), ListProfile.Conventions).Count);

    [Theory]
    [InlineData(null, null)]
    [InlineData(40L, 40L)]
    public void A_page_by_its_headers_has_the_size_that_they_state(long? total, long? count) => Assert.Equal(
        count,
        ObservedCollections.SizeOf("A", new(200, "[1]"u8.ToArray()) { HasNextPage = true, Total = total }, ListProfile.Conventions).Count);

    [Theory]
    [InlineData(2L, 6L, null)]
    [InlineData(0L, 5L, "/keys has lost 1 element at A, but kept its size at B")]
    [InlineData(2L, 7L, "/keys has gained 1 element at A, but gained 2 elements at B")]
    [InlineData(1L, null, "/keys has kept its size at A, but no readable size at B")]
    public void Sites_with_resources_of_their_own_must_gain_and_lose_the_same(long? first, long? second, string? unlike)
    {
        var collections = new ObservedCollections();
        collections.Watch("/keys", Sizes(1, 5));
        Assert.Equal(unlike, collections.UnlikeChange("/keys", Sizes(first, second)));
    }

    [Fact]
    public void A_collection_may_vanish_with_its_container_at_all_sites_but_not_at_one()
    {
        var collections = new ObservedCollections();
        collections.Watch("/keys", Sizes(1, 5));
        Assert.Null(collections.UnlikeChange("/keys", [new("A", 0, IsMissing: true), new("B", 0, IsMissing: true)]));
        Assert.NotNull(collections.UnlikeChange("/keys", [new("A", 0, IsMissing: true), new("B", 5)]));
    }

    private static ImmutableArray<CollectionSize> Sizes(long? first, long? second) => [new("A", first), new("B", second)];
}
