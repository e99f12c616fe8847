using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.Route;
using Cheops.Proto;
using Cheops.Proto.Scopes;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Formats;

namespace Cheops.Tests.Unit.Replication;

/// <summary>The write pipeline and the executor work over a protocol that is not Raft. Site1 numbers from 101, Site2 from 201.</summary>
public sealed class TrivialProtocolTests : RecordedSites
{
    private const string Orders = "/v1/orders";
    private const string All = "Site1 & Site2 & Site3";
    private const string Tea = """{"item":"tea"}""";
    private const string Coffee = """{"item":"coffee"}""";

    private readonly SharedOrder _order = new();

    protected override Task BeforeStartAsync()
    {
        Sites.Protocol = parts => new TrivialProtocol(_order, parts);
        return Task.CompletedTask;
    }

    private static string StatusOf(Asked response) => response.FirstLine.Split(' ')[1];

    private static string Member(Asked response, string name) => $"{JsonNode.Parse(response.Content)![name]}";

    /// <summary>A member of each object that a site's service holds, as <c>101=tea</c>; the sites are parted by bars.</summary>
    private string Held(string member = "item") => string.Join(" | ", Names.Select(site => string.Join(
        ' ', At(site).Objects.Values.Where(held => held.ContainsKey(member)).Select(held => $"{held["id"]}={held[member]}"))));

    [Fact]
    public async Task A_create_is_executed_at_the_sites_of_its_scope_and_its_client_gets_a_meta_id()
    {
        var response = await SendAsync("Site1", $"POST {Orders}", Tea, Both);

        Assert.Equal("101=tea | 201=tea | ", Held());
        var operation = Assert.Single(_order.Operations).View;
        Assert.Equal(("201", "tea", operation.Key.MetaId), (StatusOf(response), Member(response, "item"), Member(response, "id")));
        Assert.NotEqual("101", operation.Key.MetaId);
        Assert.Equal(operation.Id.ToString(), response.Field("Cheops-Operation"));
        Assert.Equal("Site1=applied; Site2=applied", response.Field("Cheops-Replicas"));
        Assert.All(Names, site => Assert.Null(Sites[site].Host));
    }

    [Fact]
    public async Task A_change_without_a_scope_at_another_site_reaches_each_replica_by_its_own_id()
    {
        var (order, _) = await CreateAsync(Orders, Tea, All);
        var response = await SendAsync("Site2", $"PUT {order}", Coffee);

        Assert.Equal("101=coffee | 201=coffee | 301=coffee", Held());
        Assert.Equal(("200", order), (StatusOf(response), $"{Orders}/{Member(response, "id")}"));
        Assert.Equal("Site1=applied; Site2=applied; Site3=applied", response.Field("Cheops-Replicas"));
        Assert.Equal("coffee", Member(await SendAsync("Site3", $"GET {order}"), "item"));
    }

    [Fact]
    public async Task A_part_goes_where_its_owner_is_and_refers_to_the_replica_of_each_site()
    {
        var (order, _) = await CreateAsync(Orders, Tea);
        var metaId = order[(Orders.Length + 1)..];
        var response = await SendAsync("Site1", "POST /v1/notes", $$"""{"order":{{metaId}}}""");

        Assert.Equal("102=101 | 202=201 | ", Held("order"));
        Assert.Equal(("201", metaId), (StatusOf(response), Member(response, "order")));
    }

    [Fact]
    public async Task A_refusal_of_the_deciding_site_goes_to_the_client_and_no_other_service_is_asked()
    {
        var (order, _) = await CreateAsync(Orders, Tea, All);
        At("Site1").Refuse("PUT", 422);
        var response = await SendAsync("Site1", $"PUT {order}", Coffee);

        Assert.Equal(("422", "not here"), (StatusOf(response), Member(response, "message")));
        Assert.Equal("Site1=refused; Site2=refused; Site3=refused", response.Field("Cheops-Replicas"));
        Assert.Equal("101=tea | 201=tea | 301=tea", Held());
        Assert.Equal(["Site1"], Names.Where(site => Sites[site].Log.Any(sent => sent.Asked.Content == Coffee)));
    }

    [Fact]
    public async Task A_refusal_of_a_following_site_is_a_warning_for_the_client_and_a_line_in_that_sites_log()
    {
        var (order, _) = await CreateAsync(Orders, Tea, All);
        At("Site3").Refuse("PUT", 422);
        var response = await SendAsync("Site1", $"PUT {order}", Coffee);

        Assert.Equal(("200", "Site1=applied; Site2=applied; Site3=failed"), (StatusOf(response), response.Field("Cheops-Replicas")));
        Assert.Contains("at Site3: refused there (422): not here", response.Field("Warning"), StringComparison.Ordinal);
        Assert.Equal("101=coffee | 201=coffee | 301=tea", Held());
        Assert.Contains("has failed. The service responded with 422", Assert.Single(Sites["Site3"].Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_deletion_deletes_every_replica_and_nothing_else()
    {
        var (order, _) = await CreateAsync(Orders, Tea, All);
        await CreateAsync(Orders, Coffee);
        var response = await SendAsync("Site3", $"DELETE {order}");

        Assert.Equal(("200", "Site1=applied; Site2=applied; Site3=applied"), (StatusOf(response), response.Field("Cheops-Replicas")));
        Assert.Equal("102=coffee | 202=coffee | ", Held());
        Assert.Equal("404", StatusOf(await SendAsync("Site1", $"GET {order}")));
    }

    [Fact]
    public async Task A_follower_whose_service_is_down_holds_up_no_client_and_catches_up_in_order()
    {
        Sites["Site3"].Services.Remove("shop");
        var (order, _) = await CreateAsync(Orders, Tea, All);
        var response = await SendAsync("Site2", $"PUT {order}", Coffee);
        await Sites.PassAsync(5000);

        Assert.Equal(("200", "Site1=applied; Site2=applied; Site3=pending"), (StatusOf(response), response.Field("Cheops-Replicas")));
        Assert.Contains("at Site3: waits", response.Field("Warning"), StringComparison.Ordinal);
        Assert.Equal("101=coffee | 201=coffee | ", Held());

        Sites["Site3"].Services["shop"] = At("Site3").RespondAsync;
        await Sites.UntilAsync("Site3 has caught up", () => _order.Operations.All(operation => operation.View.IsFinished));
        Assert.Equal("101=coffee | 201=coffee | 301=coffee", Held());
        Assert.Equal([Tea, Coffee], Sites["Site3"].Log.Select(sent => sent.Asked.Content).Where(body => body.Length > 0));
    }

    [Fact]
    public async Task A_write_whose_deciding_service_is_down_is_executed_nowhere()
    {
        Sites["Site1"].Services.Remove("shop");
        var response = await SendAsync("Site1", $"POST {Orders}", Tea, All);

        Assert.Equal(("503", "urn:cheops:problem:not-executed"), (StatusOf(response), Member(response, "type")));
        Assert.Equal(" |  | ", Held());
    }

    [Fact]
    public async Task A_policy_changes_the_operation_for_all_sites_and_the_response_for_the_client()
    {
        UseLedgerPolicyAt("Site1");
        var response = await SendAsync("Site1", $"POST {Orders}", Tea, Both);

        Assert.Equal("101=TEA | 201=TEA | ", Held());
        Assert.Equal(("201", "TEA", "1"), (StatusOf(response), Member(response, "item"), Member(response, "position")));
        Assert.Equal(" |  | ", Held("position"));
    }

    [Fact]
    public async Task A_policy_refuses_a_write_before_it_is_ordered()
    {
        UseLedgerPolicyAt("Site1");
        var (order, _) = await CreateAsync(Orders, Tea);
        var response = await SendAsync("Site1", $"DELETE {order}");

        Assert.Equal(("422", LedgerPolicy.NoDeletions), (StatusOf(response), Member(response, "detail")));
        Assert.Equal("101=TEA | 201=TEA | ", Held());
        Assert.Single(_order.Operations);
    }

    [Theory]
    [InlineData("Site1", "applied")]
    [InlineData("Site2", "pending")]
    public async Task A_policy_says_how_long_the_response_waits_for_a_slow_site(string site, string stateAtSite3)
    {
        UseLedgerPolicyAt("Site1");
        Sites["Site3"].Services["shop"] = async request =>
        {
            await Task.Delay(TimeSpan.FromMilliseconds(2 * Bounds.ReplicaWaitMaxMs), Sites.Time);
            return At("Site3").Execute(request);
        };
        var response = await SendAsync(site, $"POST {Orders}", Tea, All);

        Assert.Equal($"Site1=applied; Site2=applied; Site3={stateAtSite3}", response.Field("Cheops-Replicas"));
        await Sites.UntilAsync("Site3 has followed", () => _order.Operations[0].View.IsFinished);
    }

    // SiteReplication takes no policies from outside, and the planner lets no further operator through. So the policy takes the place of
    // that of &.
    private void UseLedgerPolicyAt(string site)
    {
        var replication = Sites[site].Replication!;
        ref var parts = ref WritePartsOf(replication);
        parts = parts with { Policies = new OperatorPolicies(new LedgerPolicy(replication.Protocol)) };
        Sites[site].ComposeHandler();
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_writes")]
    private static extern ref WriteParts WritePartsOf(SiteReplication replication);

    /// <summary>Refuses deletions, writes items in capitals, waits long for all sites, and tells the client its write's position.</summary>
    private sealed class LedgerPolicy(IReplicationProtocol protocol) : OperatorPolicy(ReplicationOperator.Eventual, protocol)
    {
        public const string NoDeletions = "a ledger forgets nothing";

        public override int? ReplicaWaitMs => 10 * Bounds.ReplicaWaitMaxMs;

        public override IWriteStep Rules { get; } = new WriteInCapitals();

        public override WritePhases PhasesFrom(WritePhases common) => common.Before<ForwardToMember>(new RefuseDeletions());

        public override BufferedResponse Present(BufferedResponse response, Submission submission)
        {
            var body = JsonNode.Parse(response.Body.Span)!;
            body["position"] = submission.Operation.Position;
            return response with { Body = Encoding.UTF8.GetBytes(body.ToJsonString()) };
        }
    }

    private sealed class RefuseDeletions : IWriteStep
    {
        public bool AppliesTo(WriteContext write) => write.Request.Exchange.Request.Method == Proto.Http.HttpMethod.Delete;

        public ValueTask<WriteOutcome?> RunAsync(WriteContext write) => new(ReplicationProblems.NotReplicable(LedgerPolicy.NoDeletions));
    }

    private sealed class WriteInCapitals : IWriteStep
    {
        public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
        {
            var body = JsonNode.Parse(write.Operation.Body.Span)!;
            body["item"] = $"{body["item"]}".ToUpperInvariant();
            write.Operation = write.Operation.WithBody(Encoding.UTF8.GetBytes(body.ToJsonString()));
            return default;
        }
    }
}
