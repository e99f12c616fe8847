using Cheops.Agent.Hosting;
using Cheops.Agent.Translation.Resources;

namespace Cheops.Tests.Unit.Profiles;

public sealed class ItemEndingTests
{
    [Theory]
    [InlineData("/v1/secret/data/db", "/v1/secret/metadata/db")]
    [InlineData("/v1/team/kv/data/shop/db%20one", "/v1/team/kv/metadata/shop/db%20one")]
    [InlineData("/v1/sys/policies/acl/till", "/v1/sys/policies/acl/till")]
    public void An_item_ends_at_another_path_only_where_its_own_deletion_keeps_it(string item, string target)
    {
        var ending = ItemEndings.Of(BuiltInProfiles.Find("vault")!.Services["vault"], item);
        Assert.Equal(("DELETE", target), (ending.Method, ending.Target));
    }
}
