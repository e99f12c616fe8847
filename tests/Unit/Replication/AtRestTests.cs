using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Consensus.State;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Tests.Unit.Replication;

/// <summary>A following site, whose service accepts what it is asked and finishes later.</summary>
public sealed class AtRestTests : IDisposable
{
    private const string Profile = """
        { "profile": "p", "services": { "shop": { "resources": {
            "machines": { "collection": "/v1/machines", "naturalKey": "name", "names": "shared", "rest": { "status": "status",
              "values": "READY", "failed": "BROKEN", "reason": "why" } } } } } }
        """;

    private readonly Shop _shop = new();
    private readonly ExecutionBench _bench;

    public AtRestTests() => _bench = new ExecutionBench(Profile, _shop);

    public void Dispose() => _bench.Dispose();

    private ExecutionJob Create(bool mayBeExecuted = false) => _bench.TaskOf(
        new Operation
        {
            Id = new OperationId(1),
            Kind = OperationKind.Create,
            RetrySafety = RetrySafety.VerifyByLookup,
            Origin = "Site2",
            Replicant = new ReplicantKey("shop", "/v1/machines", "1099511627777"),
            Resource = "machines",
            Method = "POST",
            Target = "/v1/machines",
            HasBody = true,
            Body = """{"name":"a"}"""u8.ToArray(),
            Headers = "Content-Type: application/json\r\n"u8.ToArray(),
        },
        decides: false, mayBeExecuted);

    [Fact]
    public async Task Has_carried_it_out_when_the_service_is_done()
    {
        var (task, waits) = (Create(), "");
        _bench.OnWaiting = why => waits = why;
        var course = _bench.Begin(task);
        Assert.Null((await _bench.TryAsync(task, course)).Outcome);
        Assert.Contains("MAKING", waits, StringComparison.Ordinal);
        Assert.Null((await _bench.TryAsync(task, course)).Outcome);
        _shop.Status = "READY";
        var done = (await _bench.TryAsync(task, course)).Outcome!;
        Assert.Equal((OutcomeKind.Done, "1003", 1), (done.Kind, done.Result.LocalId, _shop.Made));
    }

    [Fact]
    public async Task Knows_what_was_accepted_before_the_agent_ended()
    {
        await _bench.TryAsync(Create(), _bench.Begin(Create()));
        var again = Create(mayBeExecuted: true);
        var course = _bench.Begin(again);
        Assert.Null((await _bench.TryAsync(again, course)).Outcome);
        _shop.Status = "READY";
        var done = (await _bench.TryAsync(again, course)).Outcome!;
        Assert.Equal((OutcomeKind.Done, "1003", 1), (done.Kind, done.Result.LocalId, _shop.Made));
    }

    // Its answer is an error, and what is there is found: that does not say that the service is done with it.
    [Fact]
    public async Task Waits_for_what_was_made_although_the_service_answered_with_an_error()
    {
        _shop.FailsAfterMaking = true;
        var task = Create();
        var course = _bench.Begin(task);
        for (var tries = 0; tries < 4; tries++) Assert.Null((await _bench.TryAsync(task, course)).Outcome);
        _shop.Status = "READY";
        var done = (await _bench.TryAsync(task, course)).Outcome!;
        Assert.Equal((OutcomeKind.Done, "1003", 1), (done.Kind, done.Result.LocalId, _shop.Made));
    }

    [Fact]
    public async Task Does_not_hold_up_a_deletion()
    {
        var task = Create();
        _bench.IsDeletionQueued = true;
        Assert.Equal(OutcomeKind.Done, (await _bench.CarryOutAsync(task)).Kind);
    }

    [Fact]
    public async Task Tells_that_it_failed_and_what_it_made_and_takes_it_once_it_is_mended()
    {
        _shop.Status = "BROKEN";
        var failed = await _bench.CarryOutAsync(Create());
        Assert.Equal(
            (OutcomeKind.Refused, "1003", $"BROKEN: {Quotes.Of("no room")}"), (failed.Kind, failed.Result.LocalId, failed.Result.Excerpt));

        // The group knows what was made, so that a deletion reaches it.
        var create = Create();
        var state = new GroupState("Site1", ExecutionBench.Sites);
        var effects = new List<Effect>();
        state.Apply(1, new ProposedEntry(create.Operation), effects);
        state.Apply(2, new OutcomeEntry(create.Operation.Id, "Site2", Decision.Accepted, "", new ServiceResult(202, "7", "")), effects);
        state.Apply(3, new AppliedEntry(create.Operation.Id, "Site1", failed.SiteResult, failed.Result), effects);
        var made = Assert.Single(effects.OfType<ReplicaCreated>());
        Assert.Equal(("Site1", "1003"), (made.Site, made.LocalId));

        _shop.Status = "READY";
        var known = ExecutionBench.ReplicantOf(create.Operation, "") with
        {
            CreatedBy = create.View.Makes,
            LocalIds = ImmutableSortedDictionary<string, string>.Empty.Add("Site1", "1003"),
        };
        var mended = await _bench.CarryOutAsync(create with { Replicant = known });
        Assert.Equal((OutcomeKind.Done, "1003", 1), (mended.Kind, mended.Result.LocalId, _shop.Made));
    }

    // Cinder says 400.
    [Theory]
    [InlineData(409, false)]
    [InlineData(400, false)]
    [InlineData(409, true)]
    public async Task Asks_again_what_was_refused_while_something_else_was_under_way(int status, bool failsFirstRead)
    {
        var create = Create();
        var stop = create.Operation with
        {
            Kind = OperationKind.Update,
            RetrySafety = RetrySafety.Idempotent,
            Method = "PUT",
            Target = "/v1/machines/1099511627777",
            Replicant = create.Operation.Replicant,
        };
        var task = _bench.TaskOf(stop, decides: false, mayBeExecuted: false);
        var course = _bench.Begin(task);
        (_shop.Refuses, _shop.FailsReadsAfterRefusal) = (status, failsFirstRead);
        Assert.Null((await _bench.TryAsync(task, course)).Outcome);
        _shop.FailsReadsAfterRefusal = false;
        _bench.Time.Advance(TimeSpan.FromMilliseconds(2 * Bounds.FollowRefusedMs));
        Assert.Null((await _bench.TryAsync(task, course)).Outcome);
        _shop.Status = "READY";
        Assert.Equal(OutcomeKind.Refused, (await _bench.TryAsync(task, course)).Outcome!.Kind);
    }

    /// <summary>Makes machines, and takes its time.</summary>
    private sealed class Shop : IReplicaService
    {
        private bool _hasRefused;

        public int Made { get; private set; }

        public bool FailsReadsAfterRefusal { get; set; }

        public string Status { get; set; } = "MAKING";

        public int Refuses { get; set; }

        public bool FailsAfterMaking { get; set; }

        public Task<ServiceReply> ReadAsync(
            InstanceRequest send, Func<ReadOnlyMemory<byte>, ValueTask> take, CancellationToken cancellation) =>
            throw new NotSupportedException();

        public Task<ServiceReply> SendAsync(InstanceRequest send, CancellationToken cancellation)
        {
            var isList = Encoding.ASCII.GetString(send.Target.Span) == "/v1/machines";
            var (status, body) = (send.Method, isList) switch
            {
                ("GET", _) when FailsReadsAfterRefusal && _hasRefused => (500, "{}"),
                ("GET", true) => (200, FailsAfterMaking && Made > 0 ? """{"machines":[{"id":1003,"name":"a"}]}""" : """{"machines":[]}"""),
                ("GET", false) => (200, $$"""{"id":1003,"name":"a","status":"{{Status}}","why":"no room"}"""),
                _ when Refuses > 0 => (Refuses, "{}"),
                _ when FailsAfterMaking => (500, "{}"),
                _ => (202, """{"id":1003}"""),
            };
            if (send.Method == "POST") Made++;
            _hasRefused |= status == Refuses;
            return Task.FromResult(
                new ServiceReply(ReplyKind.Responded, new BufferedResponse(status, default, Encoding.UTF8.GetBytes(body)), ""));
        }
    }
}
