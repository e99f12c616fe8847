using Cheops.Agent.Identity;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Support;
using Cheops.Agent.Transport;
using Cheops.Proto;
using Cheops.Tests.Twins.Kubernetes;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication;

/// <summary>How long the client of a replicated change waits when a service hangs.</summary>
[InSimulatedTime]
public sealed class ClientWaitTests : IAsyncLifetime
{
    // The sites agree on a few entries meanwhile.
    private const int AgreeingMs = 500;

    private readonly SimulatedSites _sites = new("Site1", "Site2", "Site3");
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private readonly TaskCompletionSource _released = new();
    private readonly Dictionary<string, FakeKubernetes> _clusters = [];
    private CredentialSeal _seal = null!;

    public async Task InitializeAsync()
    {
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        foreach (var name in (string[])["Site1", "Site2"]) (_clusters[name] = _sites.StartKubernetes(name, "a")).DryRunMethods = [];
        await _sites.ReplicateAsync(1, _seal);
        Assert.Contains(" 201 ", (await CreateAsync("first")).Answer.FirstLine, StringComparison.Ordinal);
    }

    public async Task DisposeAsync()
    {
        _released.SetResult();
        await _sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    [Fact]
    public async Task At_the_deciding_site_it_learns_its_operation_when_the_bound_is_over()
    {
        HangAt("Site1");
        var (answer, waitedMs) = await CreateAsync("second");
        Assert.Contains(" 504 ", answer.FirstLine, StringComparison.Ordinal);
        Assert.Contains("operation-undecided", answer.Body, StringComparison.Ordinal);
        Assert.InRange(waitedMs, Bounds.OperationWaitMaxMs, Bounds.OperationWaitMaxMs + AgreeingMs);
    }

    [Fact]
    public async Task Other_changes_pass_one_whose_response_comes_after_the_bound_and_that_response_counts()
    {
        var response = new TaskCompletionSource();
        _sites["Site1"].Services["kube"] = async asked =>
        {
            var answer = await _clusters["Site1"].AnswerAsync(asked);
            if (asked.Content.Contains("\"late\"", StringComparison.Ordinal)) await response.Task;
            return answer;
        };
        Assert.Contains(" 504 ", (await CreateAsync("late")).Answer.FirstLine, StringComparison.Ordinal);

        // Site1's service counts as failing after so long a wait, so Site2 decides.
        var (passing, _) = await CreateAsync("passes");
        Assert.Equal((201, "Site2"), (PairOfSites.StatusOf(passing), passing.Field("Cheops-Site")));
        await _sites.PassAsync(30_000);
        Assert.Equal(["POST pods/first", "POST pods/passes"], _clusters["Site2"].TakeWrites());

        response.SetResult();
        await _sites.PassAsync(AgreeingMs);
        Assert.Equal(["POST pods/late"], _clusters["Site2"].TakeWrites());
        Assert.Equal(["POST pods/first", "POST pods/late", "POST pods/passes"], _clusters["Site1"].TakeWrites());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_create_whose_connection_breaks_after_the_bound_counts_only_if_it_was_executed(bool isExecuted)
    {
        var broken = new TaskCompletionSource();
        _sites["Site1"].Services["kube"] = async asked =>
        {
            if (!asked.Content.Contains("\"lost\"", StringComparison.Ordinal) || broken.Task.IsCompleted)
                return await _clusters["Site1"].AnswerAsync(asked);
            if (isExecuted) await _clusters["Site1"].AnswerAsync(asked);
            await broken.Task;
            return null;
        };
        (await CreateAsync("lost")).Answer.AssertProblem("operation-undecided");
        await _sites.PassAsync(30_000);
        Assert.Equal(["POST pods/first"], _clusters["Site2"].TakeWrites());

        broken.SetResult();
        await _sites.UntilAsync(
            "it is finished", () => _sites["Site1"].Replication!.Groups.All(group => group.Read(state => state.OpenCount == 0)));
        Assert.Equal(isExecuted ? ["POST pods/lost"] : [], _clusters["Site2"].TakeWrites());
        Assert.Equal(isExecuted ? ["POST pods/first", "POST pods/lost"] : ["POST pods/first"], _clusters["Site1"].TakeWrites());
    }

    [Fact]
    public async Task A_read_tells_how_many_changes_a_hanging_site_lacks()
    {
        const string First = "/api/v1/namespaces/a/pods/first", Merge = "Content-Type: application/merge-patch+json\r\n";
        HangAt("Site2");
        for (var count = 1; count <= 2; count++)
        {
            var labels = $$$$"""{"metadata":{"labels":{"count":"{{{{count}}}}"}}}""";
            await _sites.WithTimeAsync(_sites["Site1"].AskAsync("kube", "PATCH", First, Merge, labels));
            var read = await _sites.WithTimeAsync(_sites["Site1"].AskAsync("kube", "GET", First));
            Assert.Equal($"Site1=applied; Site2=pending({count})", read.Field("Cheops-Replicas"));
        }
    }

    [Fact]
    public async Task At_another_site_it_is_answered_after_the_short_wait_for_others()
    {
        HangAt("Site2");
        var (answer, waitedMs) = await CreateAsync("second");
        Assert.Contains(" 201 ", answer.FirstLine, StringComparison.Ordinal);
        Assert.Equal("Site1=applied; Site2=pending", answer.Field("Cheops-Replicas"));
        Assert.InRange(waitedMs, Bounds.ReplicaWaitMaxMs, Bounds.ReplicaWaitMaxMs + AgreeingMs);
    }

    [Fact]
    public async Task A_preflight_without_a_response_delays_a_create_by_its_bound()
    {
        _sites["Site1"].Between = static (_, opening, channel) =>
            opening.Service == PreflightCalls.Endpoint.Name ? MemoryTransport.Pair().Client : channel;
        var (answer, waitedMs) = await CreateAsync("second");
        Assert.Equal("Site1=applied; Site2=applied", answer.Field("Cheops-Replicas"));
        Assert.InRange(waitedMs, Bounds.PreflightTimeMaxMs, Bounds.PreflightTimeMaxMs + (2 * Bounds.DeadlineSweepMs) + AgreeingMs);
    }

    [Fact]
    public async Task A_site_that_does_not_say_whether_a_name_is_free_delays_a_create_by_the_bound()
    {
        _sites["Site1"].Between = static (_, opening, channel) => opening.Service == "kube" ? MemoryTransport.Pair().Client : channel;
        var (answer, waitedMs) = await CreateAsync("second", "Site1 + Site2");
        Assert.Contains(" 201 ", answer.FirstLine, StringComparison.Ordinal);
        Assert.InRange(waitedMs, Timeouts.NameAskedTimeMaxMs, Timeouts.NameAskedTimeMaxMs + (2 * Bounds.DeadlineSweepMs) + AgreeingMs);
    }

    private async Task<(Asked Answer, double WaitedMs)> CreateAsync(string name, string scope = "Site1 & Site2")
    {
        var headers = $"Scope: {scope}\r\nContent-Type: application/json\r\n";
        var begun = _sites.Time.GetTimestamp();
        var asking = _sites["Site1"].AskAsync(
            "kube", "POST", "/api/v1/namespaces/a/pods", headers, $$$"""{"metadata":{"name":"{{{name}}}"}}""");
        return (await _sites.WithTimeAsync(asking), _sites.Time.GetElapsedTime(begun).TotalMilliseconds);
    }

    private void HangAt(string site) => _clusters[site].BeforeRequest = request => request.IsRead ? Task.CompletedTask : _released.Task;
}
