using System.Reflection;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Transport;
using Cheops.Tests.Unit.Architecture;

namespace Cheops.Tests.Unit.Formats;

/// <summary>What the client and the server derive from a declaration, for each call that the product declares.</summary>
public sealed class DeclaredCallTests : RecordedSites
{
    private readonly List<StreamOpening> _openings = [];
    private readonly List<string> _handled = [];

    internal static AgentCall[] All { get; } =
    [
        .. Product.AgentTypes.SelectMany(type => type.GetFields(BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic))
            .Where(member => (member.FieldType.GetElementType() ?? member.FieldType).IsAssignableTo(typeof(AgentCall)))
            .SelectMany(member => member.GetValue(null) as AgentCall[] ?? [(AgentCall)member.GetValue(null)!])
            .OrderBy(call => $"{call.Endpoint.Name} {call.Path}", StringComparer.Ordinal),
    ];

    // A call that loses its right or its feature, or a new one that leaves its right to its server, shows in this file.
    [Fact]
    public void The_limits_features_and_rights_are_as_recorded()
    {
        foreach (var calls in All.GroupBy(call => call.Endpoint))
            Golden.Add($"{calls.Key.Name}, requests of {calls.Key.RequestSizeMax} bytes", calls.Select(Describe));
        Golden.Check("calls-declared");

        static string Describe(AgentCall call)
        {
            var right = ((Delegate)call.GetType().GetProperty("Right")!.GetValue(call)!).Method;
            string?[] traits =
            [
                $"{call.Limits.SizeMax} bytes in {call.Limits.TimeMaxMs} ms",
                right.DeclaringType == typeof(CallRights) ? right.Name : "declared right",
                call.Feature is { } feature ? $"needs {feature}" : null,
                call.GetType().GetProperty("Discloses")!.GetValue(call) is null ? null : "only among writers",
                call.OnlyIfUp ? "only if up" : null,
                call.TimeoutCoversLink ? "link in time" : null,
                call.Compresses ? "compressed" : null,
                call.ServesAnyPath ? "any path" : null,
            ];
            return $"{call.Method} {call.Path}: {string.Join(", ", traits.OfType<string>())}";
        }
    }

    [Fact]
    public void A_name_has_one_endpoint_and_a_path_has_one_call()
    {
        Assert.Distinct(All.Select(call => call.Endpoint).Distinct().Select(endpoint => endpoint.Name));
        Assert.Distinct(All.Select(call => $"{call.Endpoint.Name} {call.Path}"));
        Assert.Distinct(All.Where(call => call.ServesAnyPath).Select(call => call.Endpoint.Name));
        Assert.All(All, call => Assert.StartsWith("cheops.", call.Endpoint.Name, StringComparison.Ordinal));
    }

    [Fact]
    public async Task An_oversized_request_and_an_unknown_path_reach_no_handler()
    {
        foreach (var call in All)
        {
            var endpoint = call.Endpoint;
            Serve(call, new(200));
            Assert.Equal(CallOutcome.Succeeded, (await SendAsync(call)).Outcome);
            Assert.Equal([call.Path], _handled);

            _handled.Clear();
            if (endpoint.RequestSizeMax > 0)
            {
                var sending = LinkTap.SendRawAsync(
                    Sites["Site1"], "Site2", new() { Service = endpoint.Name }, $"POST {call.Path}", new byte[endpoint.RequestSizeMax + 1]);
                Assert.Equal($"{endpoint.Oversized.Status}", (await Sites.WithTimeAsync(sending))?.FirstLine.Split(' ')[1] ?? "0");
            }

            if (!call.ServesAnyPath) Assert.Equal(endpoint.UnknownPath.Status, (await SendAsync(call, "/other")).Status);
            Assert.Empty(_handled);
        }
    }

    [Fact]
    public async Task An_agent_without_the_feature_is_not_called()
    {
        Sites.Old.Add("Site2");
        foreach (var call in All)
        {
            Serve(call, new(200));
            Assert.Equal(call.Feature is null ? CallOutcome.Succeeded : CallOutcome.TooOld, (await SendAsync(call)).Outcome);
            Assert.Equal(call.Feature is null, WasOpened(call));
        }
    }

    [Fact]
    public async Task A_site_that_is_down_gives_a_result_and_no_exception()
    {
        Sites.Down.Add("Site2");
        foreach (var call in All)
        {
            Serve(call, new(200));
            var result = await SendAsync(call);
            Assert.Equal(call.OnlyIfUp ? CallOutcome.Down : CallOutcome.Lost, result.Outcome);
            Assert.Equal(!call.OnlyIfUp, WasOpened(call));
            Assert.Equal("Site2 is down", Assert.ThrowsAny<IOException>(result.ValueOrThrow).Message);
        }
    }

    [Theory]
    [InlineData("Site1", "*:Site2=read")]
    [InlineData("Site2", "*:Site1=read")]
    public async Task A_request_with_data_is_sent_only_between_writers(string site, string rules)
    {
        var call = All.First(one => one.Endpoint.Name == "cheops.looks");
        Serve(call, new(200));
        Sites[site].Policy = SitePolicy.ReadRules(rules);
        var result = await SendAsync(call, discloses: "kube");
        Assert.Equal(CallOutcome.NotAllowed, result.Outcome);
        Assert.Contains($"CHEOPS_ALLOW at {site}", result.Reason, StringComparison.Ordinal);
        Assert.False(WasOpened(call));
    }

    [Theory]
    [InlineData(200, "x", "Malformed", "the response of Site2 is malformed")]
    [InlineData(404, "", "Refused", "Site2 responded with 404")]
    [InlineData(409, "why", "Refused", "Site2 responded with 409: why")]
    public async Task A_response_that_is_no_success_gives_a_reason(int status, string body, string outcome, string reason)
    {
        Serve(All[0], AgentResponse.Text(status, body));
        var result = await SendAsync(All[0]);
        Assert.Equal((outcome, status), ($"{result.ThrowIfLost().Outcome}", result.Status));
        Assert.Equal(reason, Assert.Throws<IOException>(result.ValueOrThrow).Message);
    }

    private bool WasOpened(AgentCall call) => _openings.Exists(opening => opening.Service == call.Endpoint.Name);

    private void Serve(AgentCall call, AgentResponse response)
    {
        _handled.Clear();
        _openings.Clear();
        Sites["Site1"].Opening = (_, opening) => _openings.Add(opening);
        var route = new CallRoute(call, (_, target, _) =>
        {
            _handled.Add(target);
            return Task.FromResult(response);
        });
        Sites["Site2"].HandleBy(_ => new OneRoute(route, Sites["Site2"]));
    }

    // Sends an empty body, and takes only an empty one as a valid response.
    private async Task<CallResult<NoContent>> SendAsync(AgentCall call, string? target = null, string? discloses = null)
    {
        using var deadlines = new Deadlines(Sites.Time);
        var outgoing = new OutgoingCall<NoContent>(call, new(static (writer, _) => writer, static (ref _) => NoContent.Value))
        {
            Target = target ?? call.Path,
            Body = default,
            Limits = call.Limits,
            Discloses = discloses is not null,
            DisclosedService = discloses,
        };
        return await Sites.WithTimeAsync(new AgentClient(Sites["Site1"], deadlines).SendAsync("Site2", outgoing));
    }

    private sealed class OneRoute(CallRoute route, IMesh mesh) : AgentServer(route.Call.Endpoint, mesh), IExchangeHandler
    {
        // The sites go on with their own calls meanwhile.
        public ValueTask HandleAsync(Exchange exchange) =>
            exchange.Origin.Service == Name ? ServeAsync(exchange) : exchange.RespondAsync(404, "", default);

        protected override CallRoute[] Routes() => [route];
    }
}
