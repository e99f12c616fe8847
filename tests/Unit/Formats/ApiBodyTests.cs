using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Cheops.Agent.Api;
using Cheops.Agent.Health;
using Cheops.Agent.Mesh;
using Cheops.Agent.Pinging;
using Cheops.Agent.Planning;
using Cheops.Agent.Progress;
using Cheops.Agent.Transport;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Membership;
using Cheops.Tests.Unit.Reference;
using Microsoft.Extensions.Time.Testing;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Formats;

/// <summary>The API's responses that need no replication: their members, and the layout and escaping that all responses share.</summary>
[InSimulatedTime]
public sealed class ApiBodyTests
{
    private const string Odd = "a \"b\" \\ <c> & 'd' + é 名 \U0001F375 \u001b\u007f\u2028\n";

    private static readonly DateTimeOffset Now = new(2026, 3, 1, 12, 0, 0, 120, TimeSpan.Zero);
    private static readonly ImmutableDictionary<string, string> None = [];

    private readonly FakeTimeProvider _time = new(Now);
    private readonly Transcript _golden = new();

    [Fact]
    public void Bodies_are_indented_and_escape_only_what_they_must()
    {
        var counts = new LinkCounts();
        counts.AddSent(7);
        var site = new SiteStatus
        {
            Name = "Site2",
            State = SiteState.Up,
            IsProven = false,
            Dissents = true,
            Reason = Odd,
            HeardAt = Now.AddSeconds(5),
            RoundTrip = TimeSpan.FromTicks(123_456),
            Counts = counts,
            ClockOffset = TimeSpan.FromMilliseconds(-0.01),
            RoundTripsFromThere = ImmutableDictionary<string, TimeSpan>.Empty.Add("b", TimeSpan.Zero).Add("B", TimeSpan.FromDays(9)),
            AwayFromThere = ["Site4", "Site3"],
            Services = None.Add(Odd, "").Add("Shop", "2"),
            EntryVersion = 1,
            Grant = new(None.Add("SHOP", "read")),
        };
        var status = new RecordedSites.FixedStatus("Site1", [site with { Name = "Site1", IsSelf = true, Services = None }, site]);
        var api = new AgentApi(status, _time, TimeSpan.FromSeconds(3));
        foreach (var path in (string[])[AgentApi.SitesPath, AgentApi.ReadyPath])
            _golden.Add(path, Encoding.UTF8.GetString(api.Answer(HttpMethod.Get, Wire.Raw(path)).Body.Span) + "(end)");
        _golden.Add("explanation", Explain("Site1 Site2").Json + "(end)");
        _golden.Check("api-layout");
    }

    [Fact]
    public void Scopes_are_explained()
    {
        string[] scopes =
        [
            "{glance: around(here, 10ms) && Site3, *: Site1 % Site2}", "deep(each(everywhere))", "fastest(here, Site2, Down)",
            "Site2 ; Down", "only(Down)", "Site9",
        ];
        foreach (var scope in scopes) _golden.Add(scope, string.Join(' ', Explain(scope).Json.Split('\n', StringSplitOptions.TrimEntries)));
        _golden.Check("api-explain");
    }

    [Fact]
    public async Task Status_and_incidents_are_listed()
    {
        var self = new SiteStatus { Name = "Site1", IsSelf = true, State = SiteState.Up };
        var vitals = new Vitals("Site1", Now, TimeSpan.FromSeconds(4)) { Readiness = new(true, ["shop"], false), Sites = [self] };
        var status = new StatusApi("Site1", "0.2.0", () => vitals);
        await RecordAsync(status, HttpMethod.Get, StatusApi.Path);

        var (book, member) = (new IncidentBook("", static _ => { }, _time), new MemberVitals("Site2"));
        book.Raise("log", "the log is damaged");
        member.Pending.Add(new(7), Now.AddSeconds(-1.5).ToUnixTimeMilliseconds());
        vitals = vitals with
        {
            Sites = [self, new() { Name = "Site2", State = SiteState.Down }],
            Incidents = book.All,
            Replication = new() { Members = [member] },
        };
        await RecordAsync(status, HttpMethod.Get, StatusApi.Path);
        await RecordAsync(new IncidentsApi("Site1", book), HttpMethod.Get, IncidentsApi.Path);
        await RecordAsync(new IncidentsApi("Site1", book), HttpMethod.Post, $"{IncidentsApi.Path}/dismiss");
        _golden.Check("api-status");
    }

    [Fact]
    public async Task A_long_command_shows_its_progress_and_then_its_response()
    {
        var (commands, work, transfers) = (new LongCommands("Site1", _time), new TaskCompletionSource<ApiAnswer>(), new Transfers());
        CommandProgress progress = null!;
        var request = new ApiRequest(HttpMethod.Post, "/", None.Add("async", "1"), MayChange: true);
        _golden.Add("accepted", RecordedSites.Shown(await commands.RunAsync(request, "repair", "/a", given =>
        {
            progress = given;
            return work.Task;
        })));
        await SimulatedTime.IdleAsync();
        var path = $"{LongCommands.Path}/{Now.ToUnixTimeMilliseconds():x}-1";
        await RecordAsync(commands, HttpMethod.Get, path);

        progress.Transfers = transfers;
        progress.Enter(Phase.Waiting, ["Site2"], static () => "the service said so");
        progress.Expect(3);
        progress.Watch("/a");
        using var transfer = transfers.Begin("/a", "Site2");
        transfer.BytesTotal = 9;
        await RecordAsync(commands, HttpMethod.Get, LongCommands.Path);
        (transfer.BytesDone, transfer.BytesTotal) = (4, 0);
        await RecordAsync(commands, HttpMethod.Get, LongCommands.Path, mayChange: false);

        progress.IsUnfinished = true;
        work.SetResult(ApiAnswer.Text(202, "{\"a\": 1}\n"));
        await SimulatedTime.IdleAsync();
        await RecordAsync(commands, HttpMethod.Get, path);
        await RecordAsync(commands, HttpMethod.Get, path, mayChange: false);
        _golden.Check("api-progress");
    }

    [Fact]
    public async Task A_ping_has_its_figures_or_its_failure()
    {
        await using var sites = new FewMembers("Site1", "Site2");
        var (mesh, tap) = (sites.Of("Site1"), new LinkTap(Echoes.LinkService));
        mesh.Between = (to, opening, channel) => tap.Between("Site1", to, opening, channel);
        using var deadlines = new Deadlines(mesh.Time);
        var status = new RecordedSites.FixedStatus("Site1", [new() { Name = "Site2", State = SiteState.Up, Through = "Site3" }]);
        var dialing = new Dialing([], Dials: false, null) { Trouble = "no server runs" };
        var api = new PingApi(status, new LinkMeter(mesh, deadlines, mesh.Time), _ => dialing);

        tap.Instead = static path => SimulatedSites.Answer(200, new string('x', int.Parse(path[1..], CultureInfo.InvariantCulture)));
        await RecordAsync(api, HttpMethod.Post, PingApi.Path, None.Add("site", "Site2"));
        tap.Instead = static _ => SimulatedSites.Answer(404, "");
        await RecordAsync(api, HttpMethod.Post, PingApi.Path, None.Add("site", "Site2"));
        sites.Away.Add("Site2");
        await RecordAsync(api, HttpMethod.Post, PingApi.Path, None.Add("site", "Site2"));
        _golden.Check("api-ping");
    }

    private ScopeExplanation Explain(string scope)
    {
        var planner = new Planner("Site1", ["glance"], EmptyReplicantIndex.Instance) { Fastest = new FastestOrders(_time) };
        var times = planner.Fastest.TimeOf("glance", "Site2");
        var begun = times.Begin();
        _time.Advance(TimeSpan.FromMilliseconds(30));
        times.End(begun, AttemptOutcome.Answered(200));
        ImmutableArray<SiteStatus> mesh =
        [
            Planning.Sites.Self("Site1", "glance"), Planning.Sites.Of("Site2", 3.25, "glance"), Planning.Sites.Of("Site3", 40, "glance"),
            Planning.Sites.Of("Down", 1, "glance") with { State = SiteState.Down, RoundTripAt = null },
        ];
        var explained = ScopeExplanation.Explain(scope, "glance", planner, mesh, Planning.Sites.Now);
        var response = new ApiAnswer(explained.IsPlanned ? 200 : 422, "application/json", Wire.Raw(explained.Json));
        ApiConformance.Checked(HttpMethod.Get, AgentApi.ExplainPath, response);
        return explained;
    }

    private async Task RecordAsync(
        IApiSection api, HttpMethod method, string path, ImmutableDictionary<string, string>? query = null, bool mayChange = true)
    {
        var response = ApiConformance.Checked(method, path, await api.AnswerAsync(new(method, path, query ?? None, mayChange)));
        _golden.Add($"{method} {path}{(mayChange ? "" : ", by any reader")}", RecordedSites.Shown(response));
    }
}
