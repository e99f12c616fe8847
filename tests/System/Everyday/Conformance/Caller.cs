using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Everyday.Conformance;

/// <summary>An error that ends a step: its status, or 0 for a response that broke off.</summary>
internal sealed class StepFailedException(int status) : Exception($"status {status}")
{
    public int Status { get; } = status;
}

/// <summary>Sends the requests of one step to one address with one scope, and keeps the responses.</summary>
internal sealed class Caller(Uri address, string? scope, (string Name, string Value)[] credential)
{
    private const int RequestsMax = 200;
    private readonly List<string> _transcript = [];

    public Uri Address => address;

    /// <summary>Whether it talks to a server itself, to prepare or to check a day.</summary>
    public bool IsDirect => scope is null;

    public List<Answer> Responses { get; } = [];

    public string Transcript => string.Join('\n', _transcript);

    /// <summary>The target in a response's <c>Link</c> to the next page; null for none.</summary>
    public static string? NextOf(Answer page) => page.Fields.GetValueOrDefault("Link", "").Split('<')
        .Where(link => link.Contains("rel=\"next\"", StringComparison.Ordinal))
        .Select(link => TargetOf(link[..link.IndexOf('>', StringComparison.Ordinal)])).FirstOrDefault();

    /// <summary>A URL without its scheme and host.</summary>
    public static string TargetOf(string url) => url[0] == '/' ? url : url[url.IndexOf('/', "https://".Length)..];

    public Task<Answer> GetAsync(string target) => SendAsync("GET", target);

    public Task<Answer> JsonAsync(string method, string target, object body) =>
        SendAsync(method, target, JsonSerializer.Serialize(body), "application/json");

    /// <exception cref="StepFailedException">The response is an error, or has broken off.</exception>
    public async Task<Answer> SendAsync(
        string method, string target, string? body = null, string? type = null, params (string Name, string Value)[] headers)
    {
        Assert.True(Responses.Count < RequestsMax, $"the pages do not end:\n{Transcript}");
        using var request = new HttpRequestMessage(new HttpMethod(method), $"http://{address.Authority}{target}");
        if (scope is not null) request.Headers.Add("Scope", scope);
        foreach (var (name, value) in credential.Concat(headers)) request.Headers.TryAddWithoutValidation(name, value);
        if (body is not null) request.Content = new ByteArrayContent(Encoding.UTF8.GetBytes(body));
        if (type is not null) request.Content!.Headers.Add("Content-Type", type);
        _transcript.Add($"    {method} {target} {Shorten(body)}");
        try
        {
            // No connection is used twice, since Radicale closes each without saying so.
            using var http = Client.New(TimeSpan.FromSeconds(90));
            using var response = await http.SendAsync(request);
            var all = response.Headers.NonValidated.Concat(response.Content.Headers.NonValidated)
                .ToDictionary(header => header.Key, header => header.Value.ToString(), StringComparer.OrdinalIgnoreCase);
            var answer = new Answer((int)response.StatusCode, Encoding.UTF8.GetString(await response.Content.ReadAsByteArrayAsync()), all);
            Responses.Add(answer);
            _transcript.Add($"      {answer.Status} {all.GetValueOrDefault("Warning")} {Shorten(answer.Body)}");
            return answer.Status < 300 ? answer : throw new StepFailedException(answer.Status);
        }
        catch (HttpRequestException e)
        {
            _transcript.Add($"      {e.Message}");
            throw new StepFailedException(0);
        }
    }

    /// <summary>A caller of the same address without this one's responses.</summary>
    public Caller Anew() => new(address, scope, credential);

    /// <summary>Runs an application's own client. Its requests pass this caller, which adds the scope and keeps the responses.</summary>
    /// <param name="line">The command for the address that the client is to use.</param>
    /// <returns>What the client has printed.</returns>
    /// <exception cref="StepFailedException">The client has failed.</exception>
    public async Task<string> RunClientAsync(Func<Uri, string[]> line)
    {
        var relayed = new ConcurrentQueue<Task>();
        await using var relay = new RestService(call =>
        {
            var task = RelayAsync(call);
            relayed.Enqueue(task);
            return task;
        });
        var ran = await Commands.RunAsync(
            line(new Uri(relay.Url)), new Dictionary<string, string> { ["NODE_PATH"] = EverydayServers.SearchClient }, 3 * Wait.Long);

        // A fault of the relay must not pass for a refusal.
        await Task.WhenAll(relayed);
        if (ran.ExitCode == 0) return ran.Output;
        _transcript.Add($"    {Shorten(ran.All)}");
        throw Failure();
    }

    /// <summary>The error that a client has ended with: the last response's status, or 422 for an error within a 2xx.</summary>
    public StepFailedException Failure()
    {
        Assert.True(Responses.Count > 0, $"the client has failed without a response:\n{Transcript}");
        return new(Responses[^1].Status < 300 ? 422 : Responses[^1].Status);
    }

    private async Task RelayAsync(RestCall call)
    {
        var body = await call.BodyAsync() is { Length: > 0 } sent ? sent : null;
        try
        {
            await SendAsync(
                call.Method, call.Target, body, body is not null && call.Head["Content-Type"] is [_, ..] type ? type : null);
        }
        catch (StepFailedException e) when (e.Status == 0)
        {
            call.Reset();
            return;
        }
        catch (StepFailedException)
        {
            // The client is to see the error itself.
        }

        var answer = Responses[^1];
        var passed = answer.Fields.Where(field => field.Key is "Content-Type" or "X-Influxdb-Version" or "X-Influxdb-Build");
        await call.AnswerAsync(answer.Status, answer.Body, [.. passed.Select(field => (field.Key, field.Value))]);
    }

    private static string Shorten(string? text) => (text is { Length: > 400 } ? text[..400] : text ?? "").ReplaceLineEndings(" ");
}
