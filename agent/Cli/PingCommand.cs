using System.Globalization;
using System.Text;
using System.Text.Json;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Pinging;
using Cheops.Proto;

namespace Cheops.Agent.Cli;

/// <summary><c>cheops ping</c>: the way to a site with its figures, or the step at which it fails.</summary>
internal static class PingCommand
{
    private static readonly Option NoRate = new("--no-rate", "", "measure no rate: some 20 kB pass in all");

    public static readonly Command Command = new()
    {
        Name = "ping",
        Summary = "try the link to a site: its way, round trip and rate, or the step that fails",
        Details = """
            The steps are: name, connection, TLS, packet size, agent. If one fails, the exit code is 1.
            Of a link through another site it also tells why there is no direct one.
            Rates cost 100 to 250 kB on a slow line, and 2 MB on a fast one.
            """,
        Positionals = [new("SITE", "the other site")],
        Options = [NoRate, CommonOptions.Output, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops ping Site2", "cheops ping Site2 --no-rate -o json"],
        Run = RunAsync,
    };

    private static async Task<int> RunAsync(Invocation invocation)
    {
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        var query = $"site={Uri.EscapeDataString(invocation.Positionals[0])}{(invocation.Has(NoRate) ? "&rate=0" : "")}";
        var reply = await client.PostAsync($"{PingApi.Path}?{query}", Bounds.PingTimeMaxMs);
        if (reply.Status != 200) return MembershipCommands.Failed(invocation, reply);
        try
        {
            using var document = JsonDocument.Parse(reply.Body);
            var isOk = document.RootElement.GetProperty("ok").GetBoolean();
            await invocation.Out.WriteAsync(invocation.WantsJson ? reply.Body : Lines(document.RootElement));
            return isOk ? ExitCode.Ok : ExitCode.Failed;
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            throw new ApiUnreachableException("what answers is no agent: it tells of no link", e);
        }
    }

    private static string Lines(JsonElement ping)
    {
        var text = new StringBuilder();
        Add("way", "way", static way => way.GetString());
        Add("not direct", "notDirect", Failure);
        Add("round trip", "roundTripMs", static ms => string.Create(CultureInfo.InvariantCulture, $"{ms.GetDouble():0.0} ms"));
        Add("sending", "sending", Rate);
        Add("receiving", "receiving", Rate);
        Add("used", "bytes", static bytes => bytes.GetInt64() > 0 ? $"{bytes.GetInt64() / 1000} kB" : null);
        Add("note", "note", static note => note.GetString());
        Add("fails at", "failed", Failure);
        return text.ToString();

        void Add(string label, string name, Func<JsonElement, string?> show)
        {
            if (ping.TryGetProperty(name, out var value) && show(value) is { } shown) text.Append(label.PadRight(12)).AppendLine(shown);
        }
    }

    private static string Failure(JsonElement failure) =>
        $"{failure.GetProperty("step").GetString()}: {failure.GetProperty("detail").GetString()}";

    private static string Rate(JsonElement rate)
    {
        var bits = rate.GetProperty("bitsPerSecond").GetInt64();
        var figure = bits < 1_000_000 ? $"{bits / 1000} kbit/s" : string.Create(CultureInfo.InvariantCulture, $"{bits / 1e6:0.0} Mbit/s");
        return rate.GetProperty("atLeast").GetBoolean() ? $"at least {figure}" : figure;
    }
}
