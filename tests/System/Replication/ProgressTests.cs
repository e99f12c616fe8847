using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Replication;

/// <summary>Long commands on a pseudo-terminal, against services that stop where the test wants to see the line.</summary>
public sealed class ProgressTests
{
    private const string Image = "/v2/images/a";
    private const int Half = 512 * 1024;
    private const string Profile = """
        { "profile": "p", "services": { "images": { "resources": { "images": {
            "collection": "/v2/images", "id": "id", "idChosenBy": "client",
            "operations": { "upload": { "method": "PUT", "action": "/file" } } } } } } }
        """;

    private readonly TaskCompletionSource _mayRead = new();
    private readonly TaskCompletionSource _mayStore = new();

    [Fact]
    public async Task A_copy_shows_its_bytes_goes_on_after_an_interruption_and_is_done_when_the_service_has_it()
    {
        ConcurrentDictionary<string, string> here = new(), there = new();
        (here[Image], here[$"{Image}/file"]) = ("""{"id":"a"}""", new string('x', 2 * Half));
        await using Site first = new("Site1", Places.NewAddress()), second = new("Site2", Places.NewAddress());
        await using RestService original = await StartAsync(first, here), copy = await StartAsync(second, there);

        var line = (await first.CheopsAsync("invite", "Site2")).Succeeded().Output.TrimEnd('\n');
        var joined = (await second.CheopsAsync("join", "--wait", line)).Succeeded();
        Assert.Contains("Site2 has joined", joined.Output, StringComparison.Ordinal);
        Assert.Empty(joined.Error);
        await first.SeesAsync("Site2", "up");

        using (var interrupted = new OnTerminal(first, $"replicants add-site {Image} Site2 --wait"))
        {
            await interrupted.ShowsAsync("\rreading from the service: 512.0 KiB of 1.0 MiB (50%)");
            interrupted.Type('\x03');
            Assert.Equal(130, await interrupted.ExitCodeAsync());
            Assert.Matches(@"\r\e\[Kcheops replicants add-site: interrupted while reading .* The copy continues", interrupted.Text);
        }

        using var repeated = new OnTerminal(first, $"replicants add-site {Image} Site2 --wait");
        _mayRead.SetResult();
        await repeated.ShowsAsync("\rwaiting for Site2");
        Assert.DoesNotContain("is replicated", repeated.Text, StringComparison.Ordinal);
        _mayStore.SetResult();
        Assert.Equal(0, await repeated.ExitCodeAsync());
        Assert.EndsWith($"\r\e[K{Image} is replicated at Site1 & Site2\r\n", repeated.Text, StringComparison.Ordinal);
        Assert.Equal(here[$"{Image}/file"], there[$"{Image}/file"]);

        // Being a member is not enough for join --wait.
        await first.KillAsync();
        await second.SeesAsync("Site1", "down");
        var unlinked = await second.CheopsAsync("join", "--timeout", "2s", line);
        Assert.Equal((1, ""), (unlinked.ExitCode, unlinked.Output));
        Assert.Contains("2s", unlinked.Error, StringComparison.Ordinal);
    }

    private async Task<RestService> StartAsync(Site site, ConcurrentDictionary<string, string> items)
    {
        var service = new RestService(call => AnswerAsync(call, items), site.Address);
        site.Services.Add(new FrontedService("images", service.Url, 18000));
        site.Settings["CHEOPS_MESH_LISTEN"] = site.MeshAddress;
        await File.WriteAllTextAsync(site.Settings["CHEOPS_PROFILES"] = Path.Combine(site.Directory, "images.json"), Profile);
        await site.StartAsync();
        return service;
    }

    private async Task AnswerAsync(RestCall call, ConcurrentDictionary<string, string> items)
    {
        if (call.Method == "POST")
        {
            await call.AnswerJsonAsync(201, items[Image] = await call.BodyAsync());
        }
        else if (call.Method == "PUT")
        {
            var data = await call.BodyAsync();
            await _mayStore.Task;
            items[call.Target] = data;
            await call.AnswerAsync(200);
        }
        else if (!items.TryGetValue(call.Target, out var item) || call.Target == Image)
        {
            await call.AnswerJsonAsync(item is null ? 404 : 200, item ?? "{}");
        }
        else
        {
            await call.WriteAsync($"HTTP/1.1 200 OK\r\nContent-Length: {item.Length}\r\n\r\n{item[..Half]}");
            await _mayRead.Task;
            await call.WriteAsync(item[Half..]);
        }
    }

    private sealed class OnTerminal : IDisposable
    {
        private readonly Process _script;
        private readonly StringBuilder _text = new();
        private readonly Task _reading;

        // Tests that run in a shell's background would hand on that SIGINT is ignored.
        public OnTerminal(Site site, string arguments)
        {
            string[] words = ["-qec", $"exec env --default-signal=INT TERM=xterm COLUMNS=120 '{Places.Cheops}' {arguments}", "/dev/null"];
            var start = new ProcessStartInfo("script", words) { RedirectStandardOutput = true, RedirectStandardInput = true };
            Commands.SetEnvironment(start, site.Environment());
            _script = Process.Start(start)!;
            _reading = ReadAsync();
        }

        public string Text
        {
            get
            {
                lock (_text) return _text.ToString();
            }
        }

        public void Type(char key) => _script.StandardInput.Write(key);

        public Task ShowsAsync(string text) =>
            Wait.UntilAsync($"it shows '{text}'", () => Text.Contains(text, StringComparison.Ordinal), more: () => Text);

        public async Task<int> ExitCodeAsync()
        {
            await Wait.UntilAsync("it ends", () => _reading.IsCompleted && _script.HasExited, more: () => Text);
            return _script.ExitCode;
        }

        public void Dispose()
        {
            _script.Kill(entireProcessTree: true);
            _script.Dispose();
        }

        private async Task ReadAsync()
        {
            var buffer = new char[4096];
            while (await _script.StandardOutput.ReadAsync(buffer) is > 0 and var count)
            {
                lock (_text) _text.Append(buffer, 0, count);
            }
        }
    }
}
