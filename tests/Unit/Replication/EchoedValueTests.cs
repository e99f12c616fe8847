using System.Text;
using Cheops.Tests.Unit.Formats;
using static Cheops.Tests.Unit.Replication.EchoedValues;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Services repeat values in their errors, under each operator. Only the writer and an administrator get to see them.</summary>
public sealed class EchoedValueTests : RecordedSites
{
    private const string Deployment1 = $"{Deployments}/web";
    private const string Change = $$$"""{"spec":{"password":"{{{Secret}}}"}}""";

    private readonly ReplicatedRequestsTests.OwnCredential _own = new();

    protected override Task BeforeStartAsync()
    {
        foreach (var site in Names) Sites[site].Credentials = _own;
        return Task.CompletedTask;
    }

    [Theory]
    [InlineData("&", "Site2", 422)]
    [InlineData("&", "Site2", 403)]
    [InlineData("&", "Site2", 500)]
    [InlineData("&", "Site1", 422)]
    [InlineData("&&", "Site2", 409)]
    [InlineData("&~", "Site2", 422)]
    [InlineData("&~", "Site2", 500)]
    [InlineData("%", "Site2", 422)]
    [InlineData("%", "Site1", 422)]
    public async Task No_output_for_others_has_a_value_that_a_service_repeats(string symbol, string refusing, int status)
    {
        var scope = $"Site1 {symbol} Site2";
        await CreateAsync(Deployments, Deployment(4), scope);
        Echo(refusing, status);

        await SendAsync("Site1", $"PATCH {Deployment1}?note={Secret}", Change);
        var create = $$$"""{"metadata":{"name":"db"},"spec":{"replicas":2,"of":"{{{Secret}}}"}}""";
        await SendAsync("Site1", $"POST {Deployments}", create, scope);
        await Sites.PassAsync(40_000);
        foreach (var command in (string[])["repair", "divide?weights=Site1=3,Site2=1", "sites?remove=Site2&replica=delete"])
        {
            await ApiAsync("Site1", Command(Deployment1, command));
            await AssertNoneAsync();
        }
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task Another_users_warning_and_the_log_of_a_move_have_no_text_of_a_service(string symbol)
    {
        await CreateAsync(Maps, Map("web"), $"Site1 {symbol} Site2");
        Echo("Site2", 422);
        await SendAsync("Site1", $"PATCH {Web}", Map("web", Secret));
        await Sites.PassAsync(40_000);
        AssertShownIn(await ReadAsync("Site2", "operations?all=1", mayChange: true));

        At("Site2").Recover();
        AssertNoneIn((await SendAsync("Site1", $"PATCH {Web}", """{"data":{"more":"x"}}""", headers: "X-Person: bob\r\n")).Warnings);

        await CreateAsync(Maps, Map("db"), $"Site1 {symbol} Site2");
        Echo("Site2", 422);
        var removal = await ApiAsync("Site1", Command($"{Maps}/db", "sites?remove=Site2&replica=delete"));
        AssertShownIn(Encoding.UTF8.GetString(removal.Body.Span));
        await AssertNoneAsync();
    }

    private void Echo(string site, int status) => At(site).Instead = asked => asked.FirstLine.StartsWith("GET", StringComparison.Ordinal)
        ? null
        : Task.FromResult<string?>(PlainService.Response(status, Refusal));

    private async Task<string> ReadAsync(string site, string route, bool mayChange) =>
        Encoding.UTF8.GetString((await ApiAsync(site, $"GET {route}", mayChange)).Body.Span);

    private async Task AssertNoneAsync()
    {
        string[] routes = ["operations?all=1", "replicants", $"replicants/{Uri.EscapeDataString(Deployment1)}", "groups", "conflicts"];
        foreach (var site in Names)
        {
            AssertNoneAt(Sites[site], Sites.Time);
            foreach (var route in routes) AssertNoneIn(await ReadAsync(site, route, mayChange: false));
        }
    }
}
