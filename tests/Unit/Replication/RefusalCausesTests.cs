using System.Text;
using Cheops.Agent.Hosting;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Execution.Ordering;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Tests.Unit.Replication;

public sealed class RefusalCausesTests
{
    private const string Network = "0b0c7c3e-5d0e-4f0a-9d55-3c1f6f1f2a10";

    private readonly ReplicationContext _context = ExecutionBench.ContextOf("Site1", ProfileLoader.Combine([], out _), TimeProvider.System);
    private readonly List<string> _read = [];

    [Fact]
    public async Task A_predecessor_that_the_request_names_is_found_without_reading_any() =>
        Assert.Equal((Network, 0), (await FindAsync(readMax: 9, Earlier("a"), Earlier(Network)), _read.Count));

    [Fact]
    public async Task A_predecessor_that_uses_the_same_resource_is_found_by_its_request() =>
        Assert.Equal("b", await FindAsync(readMax: 9, Earlier("a"), Earlier("b", uses: Network)));

    [Fact]
    public async Task A_refusal_counts_beside_unrelated_predecessors() =>
        Assert.Null(await FindAsync(readMax: 2, Earlier("a"), Earlier("b")));

    [Fact]
    public async Task A_predecessor_that_is_not_read_may_be_the_cause()
    {
        Assert.Equal("b", await FindAsync(readMax: 1, Earlier("a"), Earlier("b")));
        Assert.Equal(["a"], _read);
        Assert.Equal("a", await FindAsync(readMax: 9, Earlier("a") with { ReadRequestAsync = () => throw new IOException("dropped") }));
    }

    private async Task<string?> FindAsync(int readMax, params Predecessor[] predecessors)
    {
        var (refused, refusal) = (_context.Decode(Create("refused", Network)), new BufferedResponse(400, default, default));
        return (await RefusalCauses.FindAsync(_context, refused, refusal, [.. predecessors], readMax))?.Key.MetaId;
    }

    private Predecessor Earlier(string id, string uses = "") => new(new(Create(id, uses), 1, "Site2", ["Site1", "Site2"]), () =>
    {
        _read.Add(id);
        return new(Create(id, uses));
    });

    private static Operation Create(string id, string uses) => new Operation
    {
        Id = new(1),
        Kind = OperationKind.Create,
        Origin = "Site2",
        Replicant = new("shop", "/things", id),
        Resource = "resources",
        Method = "PUT",
        Target = $"/things/{id}",
    }.WithBody(Encoding.ASCII.GetBytes($$"""{"uses":"{{uses}}"}"""));
}
