using System.Text.Json.Nodes;

namespace Cheops.Tests.Unit.Replication.Chains;

/// <summary>A write adds or removes an empty object or list. Either the shop gets it, or the client gets a warning.</summary>
public sealed class EmptyValueTests : StaffedChain
{
    [Theory]
    [InlineData("{'a':1}", "{'a':1,'tls':{}}", "spec.tls")]
    [InlineData("{'a':1,'tls':{}}", "{'a':1}", "spec.tls")]
    [InlineData("{'a':1}", "{'a':1,'allowed':[]}", "spec.allowed")]
    [InlineData("{'ca':{'secret':'x'}}", "{'selfSigned':{}}", "spec.selfSigned")]
    [InlineData("{'a':1,'tls':{}}", "{'a':1,'tls':null}", "spec.tls")]
    [InlineData("{'a':1}", "{'a':1,'tls':{'port':1,'options':{}}}", "spec.tls.options")]
    [InlineData("{'a':1}", "{'a':1,'podSelector':{}}", "spec.podSelector")]
    [InlineData("{'versions':[{'name':'v1'}]}", "{'versions':[{'name':'v1','status':{}}]}", "spec.versions[name=v1].status")]
    [InlineData("{'rules':[{'port':1}]}", "{'rules':[{'port':1,'tls':{}}]}", "spec.rules")]
    [InlineData("{'rules':[{'port':1}]}", "{'rules':[{'port':2,'tls':{}}]}", null)]
    [InlineData("{'a':1,'tls':{'port':1}}", "{'a':1,'tls':{}}", null)]
    [InlineData("{'a':1,'tls':{}}", "{'a':1,'tls':{'port':1}}", null)]
    [InlineData("{'a':1,'allowed':['x']}", "{'a':1,'allowed':[]}", null)]
    [InlineData("{'a':1,'versions':[{'name':'v1'}]}", "{'a':1,'versions':[]}", null)]
    [InlineData("{'a':1,'tls':{}}", "{'a':2,'tls':{}}", null)]
    public async Task An_empty_value_arrives_or_its_client_is_warned(string before, string after, string? field)
    {
        await OpenAsync(item: $"{{'name':'tea','spec':{before}}}");
        Assert.Equal(before, TeaAt(Shop, "spec"));
        var response = await AsAsync(Admin, "PUT", $"{{'name':'tea','spec':{after}}}");
        await SettledAsync();

        Assert.Equal(field is null, JsonNode.DeepEquals(At(Office).Things[Tea]["spec"], At(Shop).Things[Tea]["spec"]));
        if (field is null) Assert.DoesNotContain("do not get", response, StringComparison.Ordinal);
        else Assert.Contains($"do not get the change of {field},", response, StringComparison.Ordinal);

        MakeShops(Shop, OtherShop);
        await SettledAsync(OtherShop);
        Assert.Equal(after, TeaAt(OtherShop, "spec"));
    }

    [Fact]
    public async Task An_empty_value_that_the_service_has_added_is_no_cause_for_a_warning()
    {
        await OpenAsync();
        At(Office).Things[Tea]["tags"] = new JsonArray();
        Assert.DoesNotContain("do not get", await AsAsync(Admin, "PATCH", "{'price':6}"), StringComparison.Ordinal);
    }
}
