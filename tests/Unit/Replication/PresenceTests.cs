using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Proto.Operations;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Changes of a replicant at a site where something has its name: whose that is, and what is sent to the service.</summary>
public sealed class PresenceTests : IDisposable
{
    private const string Profile = """
        { "profile": "p", "services": { "kube": { "resources": {
            "maps": { "collection": "/maps", "id": "metadata.name", "idChosenBy": "client", "sameness": "metadata.uid",
              "createdAt": "metadata.creationTimestamp",
                      "guard": "metadata.uid", "deletionGuard": "preconditions.uid" },
            "keys": { "collection": "/keys", "id": "name", "idChosenBy": "client", "sameness": "print", "createdAt": "made" } } } } }
        """;

    private readonly NamedThing _thing = new();
    private readonly ExecutionBench _bench;

    public PresenceTests() => _bench = new ExecutionBench(Profile, _thing);

    public void Dispose() => _bench.Dispose();

    private static Operation Change(string resource, string method, string body, OperationKind kind = OperationKind.Update) => new()
    {
        Id = new OperationId(1),
        Kind = method == "DELETE" ? OperationKind.Delete : kind,
        RetrySafety = RetrySafety.Idempotent,
        Origin = "Site1",
        Replicant = new ReplicantKey("kube", $"/{resource}", "web"),
        Resource = resource,
        Method = method,
        Target = $"/{resource}/web",
        Headers = body.Length > 0 ? Encoding.ASCII.GetBytes("Content-Type: application/merge-patch+json\r\n") : default,
        HasBody = body.Length > 0,
        Body = Encoding.ASCII.GetBytes(body),
        BodySize = body.Length,
        AtUnixMs = DateTimeOffset.Parse("2026-05-01T08:00:00Z", null).ToUnixTimeMilliseconds(),
    };

    private ExecutionJob TaskOf(Operation operation, bool decides, string sameness) =>
        _bench.TaskOf(operation, decides, mayBeExecuted: false) with
        {
            Replicant = ExecutionBench.ReplicantOf(operation, sameness) with { CreatedUnixMs = operation.AtUnixMs },
        };

    [Theory]
    [InlineData("PATCH", true)]
    [InlineData("PATCH", false)]
    [InlineData("DELETE", true)]
    [InlineData("DELETE", false)]
    public async Task Where_a_site_has_no_replica_nothing_is_sent_to_what_has_its_name(string method, bool decides)
    {
        var operation = Change("maps", method, method == "DELETE" ? "" : """{"data":{}}""");
        var task = TaskOf(operation, decides, "u1");
        var verdict = await _bench.CarryOutAsync(task with
        {
            Replicant = task.Replicant! with { LocalIds = ImmutableSortedDictionary<string, string>.Empty.Add("Site2", "web") },
        });
        Assert.Equal((OutcomeKind.Absent, ServiceResult.NoReplica, SiteResult.Skipped, Decision.NotExecuted),
            (verdict.Kind, verdict.Result.Status, verdict.SiteResult, verdict.Decision));
        Assert.Empty(_thing.Asked);
    }

    [Theory]
    [InlineData("PATCH", """{"data":{"a":"b"}}""", "metadata", true)]
    [InlineData("DELETE", "", "preconditions", true)]
    [InlineData("DELETE", """{"kind":"DeleteOptions","propagationPolicy":"Orphan"}""", "preconditions", true)]
    [InlineData("PATCH", """{"data":{"a":"b"}}""", "metadata", false)]
    [InlineData("DELETE", "", "preconditions", false)]
    public async Task A_change_says_of_which_replica_it_is_and_leaves_another_thing_alone(
        string method, string body, string place, bool isSame)
    {
        if (!isSame) _thing.Uid = "another";
        var verdict = await _bench.CarryOutAsync(TaskOf(Change("maps", method, body), decides: false, "u1"));
        Assert.Equal(isSame ? OutcomeKind.Done : OutcomeKind.Absent, verdict.Kind);
        Assert.Equal(isSame ? 1 : 0, _thing.Changes);
        Assert.Equal("u1", JsonNode.Parse(_thing.Asked[0].Body)![place]!["uid"]!.ToString());
        Assert.Equal(isSame ? 1 : 2, _thing.Asked.Count);
    }

    // Many clients send a DELETE with Content-Length: 0.
    [Theory]
    [InlineData("", true)]
    [InlineData("Content-Type: application/json\r\n", false)]
    [InlineData("content-type: application/x-www-form-urlencoded\r\nAccept: */*\r\n", false)]
    public async Task A_delete_with_an_empty_body_says_of_which_replica_it_is(string headers, bool decides)
    {
        var operation = Change("maps", "DELETE", "") with { HasBody = true, Headers = Encoding.ASCII.GetBytes(headers) };
        Assert.Equal(OutcomeKind.Done, (await _bench.CarryOutAsync(TaskOf(operation, decides, "u1"))).Kind);
        Assert.Equal("u1", JsonNode.Parse(Assert.Single(_thing.Asked).Body)!["preconditions"]!["uid"]!.ToString());
        Assert.Equal("application/json", _thing.ContentType);
    }

    [Theory]
    [InlineData("f1", true)]
    [InlineData("f2", false)]
    public async Task Where_the_request_has_no_place_for_it_it_is_looked_just_before(string print, bool isSame)
    {
        _thing.Print = print;
        var verdict = await _bench.CarryOutAsync(TaskOf(Change("keys", "PATCH", """{"a":1}"""), decides: false, "f1"));
        Assert.Equal((isSame ? OutcomeKind.Done : OutcomeKind.Absent, isSame ? 1 : 0), (verdict.Kind, _thing.Changes));
    }

    // Of a replicant that an older agent has made, nothing is known but its name and when it was made.
    [Theory]
    [InlineData("2026-05-01T08:00:01Z", false, OutcomeKind.Done)]
    [InlineData("2026-05-01T08:00:01Z", true, OutcomeKind.Done)]
    [InlineData("2024-05-01T08:00:00Z", false, OutcomeKind.InDoubt)]
    [InlineData("2024-05-01T08:00:00Z", true, OutcomeKind.Refused)]
    [InlineData("", false, OutcomeKind.InDoubt)]
    public async Task What_is_known_by_nothing_is_the_replica_unless_it_is_older_than_that(string made, bool decides, object kind)
    {
        _thing.Made = made;
        var task = TaskOf(Change("maps", "PATCH", """{"a":1}"""), decides, "");
        var verdict = await _bench.CarryOutAsync(task);
        Assert.Equal((kind, kind is OutcomeKind.Done ? 1 : 0), (verdict.Kind, _thing.Changes));
        Assert.Equal(kind is OutcomeKind.Done ? "u1" : null, _bench.RememberedIdentity);

        // A person says that it is.
        if (kind is OutcomeKind.InDoubt)
            Assert.Equal(OutcomeKind.Done, (await _bench.CarryOutAsync(task with { IsConfirmed = true })).Kind);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task What_is_to_be_made_by_a_PUT_replaces_nothing_that_another_site_has(bool isThere)
    {
        _thing.IsThere = isThere;
        var verdict = await _bench.CarryOutAsync(_bench.TaskOf(
            Change("keys", "PUT", """{"name":"web","print":"new"}""", OperationKind.Create), decides: false, mayBeExecuted: false));
        Assert.Equal((isThere ? OutcomeKind.Refused : OutcomeKind.Done, isThere ? 0 : 1), (verdict.Kind, _thing.Changes));
    }

    [Theory]
    [InlineData("2024-05-01T08:00:00Z", false)]
    [InlineData("2026-05-01T08:00:01Z", true)]
    public async Task A_lost_create_is_not_taken_for_carried_out_where_something_older_has_its_name(string made, bool isIts)
    {
        _thing.Made = made;
        var create = Change("maps", "POST", """{"metadata":{"name":"web"}}""", OperationKind.Create) with
        {
            Target = "/maps",
            RetrySafety = RetrySafety.VerifyByLookup,
        };
        _bench.Time.SetUtcNow(DateTimeOffset.FromUnixTimeMilliseconds(create.AtUnixMs));
        var verdict = await _bench.CarryOutAsync(_bench.TaskOf(create, decides: true, mayBeExecuted: true));
        Assert.Equal(isIts ? OutcomeKind.Done : OutcomeKind.Refused, verdict.Kind);
        Assert.Equal(isIts ? "u1" : "", verdict.Result.Identity);
    }

    /// <summary>One thing of the name that all ask for; it refuses changes that are about another.</summary>
    private sealed class NamedThing : IReplicaService
    {
        public string Uid { get; set; } = "u1";

        public string Print { get; set; } = "f1";

        public string Made { get; set; } = "2026-05-01T08:00:00Z";

        public bool IsThere { get; set; } = true;

        public int Changes { get; private set; }

        public List<(string Method, string Body)> Asked { get; } = [];

        public string ContentType { get; private set; } = "";

        public async Task<ServiceReply> SendAsync(InstanceRequest send, CancellationToken cancellation)
        {
            var body = send.Body is null ? "" : Encoding.UTF8.GetString((await send.Body.ReadAsync()).Span);
            Asked.Add((send.Method, body));
            ContentType = HeaderLines.ValueOf(send.Headers.Span, "Content-Type");
            var said = body.Length > 0 ? JsonNode.Parse(body)! : null;
            if (send.Method == "POST") return Answered(409, "{}");
            if (!IsThere && send.Method != "PUT") return Answered(404, "{}");
            if ((said?["metadata"]?["uid"] ?? said?["preconditions"]?["uid"]) is { } uid && uid.ToString() != Uid)
                return Answered(422, """{"message":"field is immutable"}""");
            if (send.Method != "GET") Changes++;
            var made = Made.Length > 0 ? $",\"creationTimestamp\":\"{Made}\"" : "";
            return Answered(200, $$$"""{"name":"web","print":"{{{Print}}}","metadata":{"name":"web","uid":"{{{Uid}}}"{{{made}}}}}""");
        }

        public Task<ServiceReply> ReadAsync(
            InstanceRequest send, Func<ReadOnlyMemory<byte>, ValueTask> take, CancellationToken cancellation) =>
            throw new NotSupportedException();

        private static ServiceReply Answered(int status, string body) =>
            new(ReplyKind.Responded, new BufferedResponse(status, default, Encoding.ASCII.GetBytes(body)), "");
    }
}
