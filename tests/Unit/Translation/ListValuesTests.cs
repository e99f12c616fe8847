using System.Text;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Json;
using Cheops.Tests.Unit.Profiles;

namespace Cheops.Tests.Unit.Translation;

/// <summary>Site-specific members of the elements of a list <c>l</c>. Texts have single quotes for double ones.</summary>
public class ListValuesTests
{
    private const string One = "11111111-1111-4111-8111-111111111111", Two = "22222222-2222-4222-8222-222222222222";
    private const string Profile = """{"profile":"p","services":{"app":{"resources":{"things":{"collection":"/things"}}}}}""";

    [Theory]
    [InlineData("l[].id", "{'id':'A'}", "{'id':'A'}", "{'id':'A'}")]
    [InlineData("l[].id", "{'id':7}", "{'id':7}", "{'id':7}")]
    [InlineData("l[].host", "{'host':'a','by':'','on':true}", "{'host':'a','by':'','on':true}", "{'host':'a','by':'','on':true}")]
    [InlineData("l[].deviceID", "{'deviceID':'A','name':'a'}", "{'deviceID':'A','name':'a'}", "{'deviceID':'A','name':'a'}")]
    [InlineData("l[].peer.id", "{'peer':{'id':'A'}}", "{'peer':{'id':'A'}}", "{'peer':{'id':'A'}}")]
    [InlineData("l[].m[].id", "{'name':'a','m':[{'id':'A'}]}", "{'name':'a','m':[{'id':'A'}]}", "{'name':'a','m':[{'id':'A'}]}")]
    [InlineData("l[].id l[].seen", "{'id':'A','seen':5}", "{'id':'A'}", "{'id':'A'}")]
    [InlineData("l[].id", $"{{'id':'{One}','to':'x'}}", $"{{'id':'{One}','to':'x'}}", "{'to':'x'}")]
    [InlineData("l[].id", "{'id':7,'to':'x'}", "{'to':'x'}", "{'to':'x'}")]
    [InlineData("l[].shelf", "{'name':'a','shelf':'B'}", "{'name':'a'}", "{'name':'a'}")]
    [InlineData("l[].id l[].tags[]", "{'id':'A','tags':['x']}", "{'id':'A','tags':[]}", "{'id':'A','tags':[]}")]
    public void A_new_element_keeps_what_it_needs(string fields, string sent, string ofClient, string ofReplica)
    {
        var body = Bytes($"{{'room':1,'l':[{sent}]}}");
        Assert.Equal(ofClient, ListIn(RequestBodies.WithoutSiteSpecific(Kind($"{fields} room"), "", body)));
        Assert.Equal(ofReplica, ListIn(RequestBodies.WithoutSiteSpecific(Kind($"{fields} room"), "", body, ValueSource.Replica)));
    }

    [Theory]
    [InlineData("A 1", "A 1 B", "A 2", "A 2 B")]
    [InlineData("A 1", "B 1 A", "2 A", "B 2 A")]
    [InlineData("A 1", "B 1", "A 2", "B 2")]
    [InlineData("A 1", "1", "A 2", "2")]
    [InlineData("A 1", "A", "A 2", "A")]
    [InlineData("A B 1", "A B 1", "A 2", "A B 1")]
    [InlineData(null, "B 1", "A 2", "B 1")]
    public void Only_the_origins_own_element_becomes_the_sites_own(string? before, string sent, string own, string expected)
    {
        foreach (var rest in (string[])["", ",'mode':'rw'"])
        {
            Assert.Equal(Elements(expected), Fit(Kind("l[].id"), before is null ? null : Elements(before), Elements(sent), Elements(own)));

            string Elements(string ids) => string.Join(',', ids.Split(' ').Select(id => $"{{'id':'d{id}'{rest}}}"));
        }
    }

    [Theory]
    [InlineData("{'id':1,'to':'a'},{'id':2,'to':'b'}", "{'id':2,'to':'b'}", "{'id':2,'to':'a'},{'id':3,'to':'b'}", "{'id':3,'to':'b'}")]
    [InlineData("{'id':1,'to':'a'}", "{'to':'n'},{'id':1,'to':'b'}", "{'id':2,'to':'a'}", "{'to':'n'},{'id':2,'to':'b'}")]
    [InlineData($"{{'id':'{One}','to':'a'}}", $"{{'id':'{One}','to':'b'}}", $"{{'id':'{Two}','to':'a'}}", $"{{'id':'{Two}','to':'b'}}")]
    public void An_id_that_each_service_gives_stays_with_its_element(string before, string sent, string own, string expected) =>
        Assert.Equal(expected, Fit(Kind("l[].id"), before, sent, own));

    [Fact]
    public void A_port_keeps_its_sites_node_port_unless_the_client_chooses_one()
    {
        var services = BuiltInProfiles.Find("kubernetes")!.Services["kube"].Resources["services"];
        var before = Ports("{'port':80,'nodePort':30001},{'port':81,'nodePort':30002}");
        var shown = SiteFields.ValuesInLists(services, before).Select(static value => value.Mark).ToHashSet();
        var fitted = SiteFields.Fit(
            services,
            Ports("{'port':79,'nodePort':32000},{'port':81,'nodePort':30002}"),
            Ports("{'port':80,'nodePort':30002},{'port':81,'nodePort':31002}"),
            new(IsClients: true, shown));
        Assert.Equal(Ports("{'port':79,'nodePort':32000},{'port':81,'nodePort':31002}"), fitted!.Value.ToArray());

        static byte[] Ports(string ports) => Bytes($"{{'spec':{{'ports':[{ports}]}}}}");
    }

    private static ResourceProfile Kind(string fields) => ProfileReaderTests.Read(Profile).Services["app"].Resources["things"] with
    {
        SiteSpecific = [.. fields.Split(' ').Select(static field => FieldPath.Parse(field)!)],
    };

    private static string Fit(ResourceProfile kind, string? before, string sent, string own)
    {
        var shown = before is null ? null : SiteFields.ValuesInLists(kind, Of(before)).Select(static value => value.Mark).ToHashSet();
        return ListIn(SiteFields.Fit(kind, Of(sent), Of(own), new(IsClients: true, shown))!.Value);

        static byte[] Of(string elements) => Bytes($"{{'l':[{elements}]}}");
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text.Replace('\'', '"'));

    private static string ListIn(ReadOnlyMemory<byte> body) => Encoding.UTF8.GetString(body.Span).Replace('"', '\'')["{'l':[".Length..^2];
}
