using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Api;
using Cheops.Agent.Fleets;
using Cheops.Tests.Unit.Collaboration;
using static Cheops.Tests.Unit.Replication.EchoedValues;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication.Chains;

/// <summary>A shop's service refuses a fleet's resource, and repeats its values.</summary>
public sealed class EchoedFleetValueTests : SimulatedChain
{
    [Theory]
    [InlineData("POST", "/v1/items", 201)]
    [InlineData("PATCH", Tea, 200)]
    public async Task A_refusal_is_told_by_its_status_reason_and_fields_and_its_text_only_on_demand(string method, string path, int status)
    {
        await StartAsync("'items':{'collection':'/v1/items','id':'name','idChosenBy':'client'}");
        MakeShops(Shop);
        await WriteAsync(201, "POST", "/v1/items", "{'name':'tea','password':'old'}");
        await RolledOutAsync();
        var shelf = Sites[Shop].Services["shop"];
        Sites[Shop].Services["shop"] = asked => asked.Content.Contains(Secret, StringComparison.Ordinal)
            ? Task.FromResult<string?>(SimulatedSites.Answer(422, Refusal, "Content-Type: application/json\r\n"))
            : shelf(asked);

        await WriteAsync(status, method, path, $"{{{(method == "POST" ? "'name':'db'," : "")}'password':'{Secret}'}}");
        await UntilFleetAsync(Office, "the shop has failed", static fleet => fleet.Sites?.Any(one => one.State == "failed") == true);

        const string Reason = "responded with 422 (Invalid, about password): [withheld]";
        var reported = await AskAsync(Office, mayChange: true);
        Assert.Contains(Reason, reported, StringComparison.Ordinal);
        Assert.Contains(Reason, LogOf(Sites[Shop]), StringComparison.Ordinal);
        var sent = Encoding.UTF8.GetString(Sites[Shop].Fleets!.Files($"{Convert.ToHexStringLower("till"u8)}.d").Read("reported"));
        Assert.Contains(Reason, sent, StringComparison.Ordinal);
        foreach (var site in (string[])[Office, Shop])
        {
            AssertNoneAt(Sites[site], Sites.Time);
            AssertNoneIn(await AskAsync(site, mayChange: false) + await AskAsync(site, mayChange: false, at: Shop));
            AssertNoneIn(await AskAsync(site, mayChange: true));
            AssertShownIn(await AskAsync(site, mayChange: true, at: Shop));
        }

        // Neither a site that is no admin, nor its agent.
        Assert.Contains("not an admin site", await AskAsync(OtherShop, mayChange: true, at: Shop), StringComparison.Ordinal);
        var name = new Cheops.Proto.Operations.EntryWriter().Text("till").Written;
        Assert.Null(await Sites.WithTimeAsync(Sites[OtherShop].Replication!.Fleets.Site.Parts.Links.CallAsync(Shop, FleetCall.Here, name)));
    }

    private async Task<string> AskAsync(string site, bool mayChange, string at = "")
    {
        var api = new FleetsApi(Sites[site].Fleets!.Trust, Sites[site].Fleets!.Labels, () => Sites[site].Replication!.Fleets.Commands);
        var query = ImmutableDictionary<string, string>.Empty.Add("site", at);
        var request = new ApiRequest(HttpMethod.Get, $"{FleetsApi.FleetsPath}/till", query, mayChange);
        return Encoding.UTF8.GetString((await Sites.WithTimeAsync(api.AnswerAsync(request).AsTask())).Body.Span);
    }
}
