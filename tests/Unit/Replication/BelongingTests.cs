using System.Text;
using Cheops.Agent.Identity;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Proto.Operations;

namespace Cheops.Tests.Unit.Replication;

/// <summary>What a site makes or reads for its operator stays the owner's: the site works in the project to which it belongs.</summary>
public sealed class BelongingTests
{
    private const string Profile = """
        { "profile": "p", "services": { "cinder": { "resources": {
            "volumes": { "collection": "/v3/{project}/volumes", "id": "volume.id" },
            "servers": { "collection": "/v2.1/servers", "id": "server.id", "project": "server.tenant_id" },
            "networks": { "collection": "/v2.0/networks", "id": "network.id" } } } } }
        """;

    [Theory]
    [InlineData(OperationKind.Move, "volumes", "/v3/p1/volumes", "", "own-for-p1")]
    [InlineData(OperationKind.Create, "servers", "/v2.1/servers", """{"server":{"tenant_id":"p2"}}""", "own-for-p2")]
    [InlineData(OperationKind.Create, "servers", "/v2.1/servers", """{"server":{"tenant_id":null}}""", "own")]
    [InlineData(OperationKind.Create, "servers", "/v2.1/servers", "<server/>", "own")]
    [InlineData(OperationKind.Delete, "servers", "/v2.1/servers", "", "own")]
    [InlineData(OperationKind.Create, "networks", "/v2.0/networks", """{"network":{"tenant_id":"p2"}}""", "own")]
    public async Task The_site_acts_in_the_project_of_the_owner(
        OperationKind kind, string resource, string collection, string body, string token)
    {
        var service = new Guarded();
        using var bench = new ExecutionBench(Profile, service, new Projects());
        var operation = new Operation
        {
            Id = new OperationId(1),
            Kind = kind,
            Origin = "Site1",
            Replicant = new ReplicantKey("cinder", collection, "v"),
            Resource = resource,
            Method = "POST",
            Target = collection,
            Headers = "Host: cinder\r\n"u8.ToArray(),
            Body = Encoding.UTF8.GetBytes(body),
        };
        var reply = await bench.Calls.SendAsync(
            new(operation, bench.Profiles),
            mayFallBack: true,
            caller => Task.FromResult((
                new InstanceRequest("cinder", "POST", Encoding.ASCII.GetBytes(collection), caller.Headers), (IAsyncDisposable?)null)),
            default);
        Assert.Equal(201, reply.Response!.Status);
        Assert.Equal($"X-Auth-Token: {token}\r\n", service.Taken);
    }

    private sealed class Guarded : IReplicaService
    {
        public string Taken { get; private set; } = "";

        public Task<ServiceReply> SendAsync(InstanceRequest send, CancellationToken cancellation)
        {
            Taken = Encoding.ASCII.GetString(send.Headers.Span);
            return Task.FromResult(
                new ServiceReply(ReplyKind.Responded, new BufferedResponse(Taken.Length == 0 ? 401 : 201, default, default), ""));
        }

        public Task<ServiceReply> ReadAsync(
            InstanceRequest send, Func<ReadOnlyMemory<byte>, ValueTask> take, CancellationToken cancellation) =>
            SendAsync(send, cancellation);
    }

    private sealed class Projects : IServiceCredentials
    {
        public bool Has(string service) => true;

        public string WhyNone(string service) => "";

        public bool KnowsUsers(string service) => true;

        public ValueTask<ReadOnlyMemory<byte>> GetAsync(string service, ReadOnlyMemory<byte> refused, CancellationToken cancellation) =>
            new("X-Auth-Token: own\r\n"u8.ToArray());

        public ValueTask<ReadOnlyMemory<byte>> GetForAsync(string service, string project, CancellationToken cancellation) =>
            new(Encoding.ASCII.GetBytes($"X-Auth-Token: own-for-{project}\r\n"));
    }
}
