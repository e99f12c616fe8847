using Cheops.Tests.Twins.Kubernetes;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication.Runs;

/// <summary>Site2 is away while a user reads a job of three sites and goes on. Whether it waits later depends on what was shown.</summary>
public sealed class ShownRunTests : JobSites
{
    private const string Jobs = "/apis/batch/v1/namespaces/a/jobs", Migrate = $"{Jobs}/migrate", Complete = "\"Complete\"";

    [Fact]
    public async Task A_job_that_the_user_was_only_shown_unfinished_holds_up_no_change()
    {
        await FinishAtFirstAsync();
        Assert.DoesNotContain(Complete, await ReadAsync(), StringComparison.Ordinal);
        Assert.Equal("PATCH configmaps/web", await GoOnAsync());
    }

    [Fact]
    public async Task A_job_that_was_shown_complete_runs_first_although_another_site_needed_two_pods_for_it()
    {
        await FinishAtFirstAsync();
        Finish(Third, failedPods: 1);
        Assert.Contains(Complete, await ReadAsync(), StringComparison.Ordinal);
        await RunsFirstAsync();
    }

    // The service judges the token of such a read itself, so the agent does not know the user when it begins.
    [Fact]
    public async Task A_job_that_a_list_has_shown_unfinished_runs_first_once_a_read_of_its_path_has_shown_it_complete()
    {
        await FinishAtFirstAsync();
        Assert.DoesNotContain(Complete, await ReadAsync(), StringComparison.Ordinal);
        Finish(Third);
        Assert.Contains(Complete, await ReadAsync(Migrate), StringComparison.Ordinal);
        await RunsFirstAsync();
    }

    // As with a client that lists and watches at once.
    [Fact]
    public async Task A_job_that_was_shown_complete_runs_first_although_an_earlier_read_ends_later()
    {
        await FinishAtFirstAsync();
        var (taken, released) = (false, new TaskCompletionSource());
        Sites["Site3"].Services["kube"] = async asked =>
        {
            var answer = await Third.AnswerAsync(asked);
            if (taken || !asked.FirstLine.Contains(Migrate, StringComparison.Ordinal) || !IsOfUser(asked)) return answer;
            taken = true;
            await released.Task;
            return answer;
        };
        var slow = Sites["Site1"].AskAsync("kube", "GET", Jobs, $"Scope: {Scope}\r\n{Credential}");
        await Sites.UntilAsync("Site3 has read it unfinished", () => taken);

        Finish(Third);
        Assert.Contains(Complete, await ReadAsync(), StringComparison.Ordinal);
        released.SetResult();
        Assert.DoesNotContain(Complete, (await Sites.WithTimeAsync(slow)).Content, StringComparison.Ordinal);
        await RunsFirstAsync();
    }

    private static bool IsOfUser(Asked asked) => asked.Field("X-Remote-User")?.EndsWith("dev", StringComparison.Ordinal) == true;

    private static void Finish(FakeKubernetes cluster, int failedPods = 0) => cluster.Patch(
        $"{Migrate}/status", $$$"""{"status":{"failed":{{{failedPods}}},"conditions":[{"type":"Complete","status":"True"}]}}""");

    private async Task FinishAtFirstAsync()
    {
        foreach (var cluster in (FakeKubernetes[])[First, Second, Third]) cluster.Add($"{Namespaces}/a");
        (Scope, Credential) = ("Site1 & Site2 & Site3", "Authorization: Bearer dev\r\n");
        await CreateAsync(Maps, "web");
        await SettleAsync();
        TakeWritesOfSecond();
        CutSecond(true);
        await CreateAsync(Jobs, "migrate");
        await SettleAsync();
        Finish(First);
    }

    private async Task<string> ReadAsync(string path = Jobs) =>
        (await Sites.WithTimeAsync(Sites["Site1"].AskAsync("kube", "GET", path, $"Scope: {Scope}\r\n{Credential}"))).Content;

    // As Helm does after a hook. Returns what Site2 executes when it is back.
    private async Task<string> GoOnAsync()
    {
        await DeleteAsync(Migrate);
        await SetAsync(Web, "2");
        CutSecond(false);
        await SettleAsync();
        return TakeWritesOfSecond();
    }

    private async Task RunsFirstAsync()
    {
        Assert.Equal("POST jobs/migrate", await GoOnAsync());
        Finish(Second);
        await QuietAsync();
        Assert.Equal("2", Second[Web]!["data"]!["of"]!.ToString());
    }
}
