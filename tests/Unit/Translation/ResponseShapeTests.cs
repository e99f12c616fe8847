using System.Text;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Translation.Json;
using Cheops.Proto.Operations;

namespace Cheops.Tests.Unit.Translation;

/// <summary>Two responses have one shape unless their members, their types or their failures differ.</summary>
public sealed class ResponseShapeTests
{
    [Theory]
    [InlineData("{'id':1,'took':3,'name':'a'}", "{'name':'b','id':'x7','took':0}")]
    [InlineData("{'rows':[]}", "{'rows':[{'a':'x'},{'a':'y'}]}")]
    [InlineData("{'rows':[{'a':'x'}]}", "{'rows':[{'a':'x'},{'a':'y','note':'z'}]}")]
    [InlineData("{'results':[{'n':0}]}", "{'results':[{'n':0,'series':[{'name':'t','values':[[1,'a']]}]}]}")]
    [InlineData("{'values':[[1,null]]}", "{'values':[{'a':'b'},'c']}")]
    [InlineData("{'header':{'at':'x'}}", "{'header':{'at':'y'},'deleted':3,'more':true}")]
    [InlineData("{'next':null,'last':null}", "{'next':'abc','last':{'name':'x'}}")]
    [InlineData("{'nodes':{'a1':{'name':'x'}}}", "{'nodes':{'b-2':{'name':'y'},'c3':{'name':'z'}}}")]
    [InlineData("{'error':null,'errors':[],'failed':0}", "{'error':'','errors':false}")]
    [InlineData("{'errors':['a']}", "{'errors':['b',{'c':'d'}]}")]
    [InlineData("{'results':[{'error':'a'}]}", "{'results':[{'error':'a'},{'error':'b'}]}")]
    [InlineData("{'jobs':[{'status':'done'}]}", "{'jobs':[{'status':'failed'}]}")]
    [InlineData("{'status':'ok','changed':true}", "{'status':'queued','changed':false}")]
    [InlineData("{'n':0}\n{'n':1}", "{'n':0}")]
    [InlineData("OK 12", "stored")]
    [InlineData("", "a,b\n1,2")]
    [InlineData("", "{}")]
    [InlineData("<r><errors/></r>", "<r><errors></errors><error>0</error></r>")]
    public void Values_ids_counts_and_lengths_are_no_difference(string one, string other)
    {
        Assert.Equal("", Compare(one, other));
        Assert.Equal("", Compare(other, one));
    }

    [Theory]
    [InlineData("{'results':[{'n':0}]}", "{'results':[{'n':0,'error':'x'}]}", "failure")]
    [InlineData("{'results':[]}", "{'results':[{'error':'x'}]}", "failure")]
    [InlineData("{'results':[{},{'error':'x'}]}", "{'results':[{'error':'x'},{}]}", "failure")]
    [InlineData("{'results':[{},{'error':'x'}]}", "{'results':[{'error':'x'},{'error':'x'}]}", "failure")]
    [InlineData("{'data':null,'errors':[]}", "{'data':null,'errors':[{'message':'x'}]}", "failure")]
    [InlineData("{'error':null}", "{'error':{'code':1}}", "failure")]
    [InlineData("{'errors':false}", "{'errors':true}", "failure")]
    [InlineData("{'error_code':0}", "{'error_code':40}", "failure")]
    [InlineData("{'ok':true}", "{'ok':false}", "failure")]
    [InlineData("[{'status':'ok'}]", "[{'status':'error'}]", "failure")]
    [InlineData("{'n':0}\n{'n':1}", "{'n':0}\n{'n':1,'error':'x'}", "failure")]
    [InlineData("", "{'error':'x'}", "failure")]
    [InlineData("OK", "ERROR: no such table", "failure")]
    [InlineData("<r><done/></r>", "<r><s:Fault><code>1</code></s:Fault></r>", "failure")]
    [InlineData("{'n':0}", "{'n':0,'meldung':'keine Datenbank'}", "members")]
    [InlineData("[{'n':0},{'n':1}]", "[{'n':0},{'n':1,'meldung':'x'}]", "members")]
    [InlineData("{'rows':[]}", "{'code':42}", "members")]
    [InlineData("{'value':{'a':1}}", "{'value':'no'}", "members")]
    [InlineData("", "{'message':'no such table'}", "members")]
    [InlineData("{'n':0}", "<html>sign in</html>", "members")]
    public void Failures_members_and_types_are(string one, string other, string expected)
    {
        Assert.Equal(expected, Compare(one, other));
        Assert.Equal(expected, Compare(other, one));
    }

    [Fact]
    public void A_response_with_many_members_fits_into_an_entry_and_keeps_its_failure()
    {
        var names = Enumerable.Range(0, 600).Select(static at => $"'{(char)('a' + (at / 26))}{(char)('a' + (at % 26))}':'x'").ToList();
        var (forward, backward) = (string.Join(',', names), string.Join(',', Enumerable.Reverse(names)));
        Assert.InRange(ShapeOf($"{{{forward},'error':'x'}}").Encode().Length, 1, OutcomeEntry.EffectSizeMax);
        Assert.Equal("", Compare($"{{{forward}}}", $"{{{backward}}}"));
        Assert.Equal("failure", Compare($"{{{forward}}}", $"{{{forward},'error':'x'}}"));
    }

    [Fact]
    public void A_shape_and_an_effect_are_not_taken_for_each_other()
    {
        Assert.Null(OperationEffect.Decode(ShapeOf("{'n':0}").Encode()));
        Assert.Null(ResponseShape.Decode(new OperationEffect([]).Encode()));
        Assert.Null(ResponseShape.Decode(ShapeOf("{'n':0}").Encode().AsMemory(..^1)));
    }

    [Fact]
    public void Agents_of_all_versions_write_a_shape_alike() =>
        Assert.Equal(
            "020003C59D1C810000000002000001009C6BD2A5C59D1C8129000001000D1A9C959C6BD2A51002000100",
            Convert.ToHexString(ShapeOf("[{'error':'x'}]").Encode()));

    private static ResponseShape ShapeOf(string body) => ShapeReader.Of(Encoding.UTF8.GetBytes(body.Replace('\'', '"')));

    private static string Compare(string here, string there)
    {
        var (own, sent) = (ShapeOf(here), ResponseShape.Decode(ShapeOf(there).Encode())!);
        return own.FailsOtherwiseThan(sent) ? "failure" : own.HasOtherMembersThan(sent) ? "members" : "";
    }
}
