using System.Text.Json;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Everyday.Profiles;

/// <summary>One application under its built-in profile, and under the lines that <c>cheops profile try</c> finds for it.</summary>
public abstract class BuiltInProfileTests(EverydayServers servers, string service) : RepairTests(servers)
{
    private protected static string Program(string name) => Path.Combine(EverydayServers.Programs, "stores", "bin", name);

    private protected Task StartAsync() => StartAsync(service, service);

    /// <summary>Waits until both servers themselves show a value.</summary>
    private protected async Task BothShowAsync(string path, Func<Answer, string> read, string expected)
    {
        var last = "";
        await Wait.UntilAsync(
            $"both sites show {expected} at {path}",
            async () => (last = $"{await ReadAsync(1)} | {await ReadAsync(2)}") == $"{expected} | {expected}",
            TimeSpan.FromSeconds(30),
            () => $"{last}\n{Sites.Mesh.Logs()}");

        async Task<string> ReadAsync(int site) =>
            await Sites.DirectAsync(site, "GET", path) is { Status: 200 } item ? read(item) : "nothing";
    }

    private protected async Task<Answer> SendAsync(int site, string? scope, string method, string path, object? body = null)
    {
        var answer = await Sites.SendAsync(
            site, scope, method, path, body is null ? null : body as string ?? JsonSerializer.Serialize(body));
        Assert.True(answer.Status < 300, $"{method} {path}: {answer.Status}: {answer.Body}");
        return answer;
    }

    /// <summary>Makes a change at each site while the other site's agent is down.</summary>
    private protected async Task ApartAsync(Func<Task> atFirst, Func<Task> atSecond)
    {
        await AllIsWellAsync();
        await StopAsync(Sites.Mesh[2]);
        await atFirst();
        await StopAsync(Sites.Mesh[1]);
        await Sites.Mesh[2].StartAsync();
        await Sites.Mesh[2].ReadyAsync();
        await atSecond();
        await Sites.Mesh[1].StartAsync();
        await Sites.Mesh.LinkedAsync();

        // A change that a killed agent records at its next start counts as made then.
        static async Task StopAsync(Site site)
        {
            site.Agent.Signal(Daemon.SigTerm);
            await site.Agent.WaitAsync();
        }
    }

    private protected async Task AllIsWellAsync()
    {
        Ran? last = null;
        await Wait.UntilAsync("no finding", async () => (last = await ReplicantsAsync("check")).ExitCode == 0, more: () => last!.All);
    }

    /// <summary>
    /// Tries a script without a profile, and again with the lines of that run. The script has the agent in $A, and a name in $N.
    /// </summary>
    /// <returns>The profile of the first run.</returns>
    private protected async Task<string> SecondTryIsCleanAsync(string script)
    {
        await StartAsync(service, null);
        var file = Path.Combine(Sites.Mesh[1].Directory, "tried.json");
        var first = await TryAsync("a", "--save", file);
        Assert.True(first.ExitCode == 1 && first.Output.Contains("DIFFERENT: Site2", StringComparison.Ordinal), first.All);
        foreach (var site in Sites.Mesh.Sites)
        {
            await site.EndAsync();
            site.Settings["CHEOPS_PROFILES"] = file;
            await site.StartAsync();
        }

        await Sites.Mesh.LinkedAsync();
        var second = await TryAsync("b");
        Assert.True(second.ExitCode == 0 && second.Output.Contains("| equal", StringComparison.Ordinal), $"{first.All}\n{second.All}");
        return await File.ReadAllTextAsync(file);

        Task<Ran> TryAsync(string run, params string[] options) => Commands.RunAsync(
        [
            Places.Cheops,
            "profile", "try", "--scope", Both, .. options, "--",
            "env", $"A=http://{Sites.Agent(1).Authority}", $"N={Name}{run}", $"HOME={Sites.Mesh[1].Directory}", "bash", "-c", script,
        ],
        Sites.Mesh[1].Environment(),
        3 * Wait.Long);
    }
}
