using System.Globalization;
using System.Text;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Pinging;

namespace Cheops.Agent.Cli;

/// <summary><c>cheops ping</c>: the way to a site with its figures, or the step at which it fails.</summary>
internal static class PingCommand
{
    /// <summary>How long the command waits for all steps.</summary>
    private const int PingTimeMaxMs = 180_000;

    private static readonly Option NoRate = new("--no-rate", "", "do not measure the rates; the test then transfers about 20 kB");

    public static readonly Command Command = new()
    {
        Name = "ping",
        Summary = "test the link to a site: its route, round trip and rate, or the step that fails",
        Details = """
            If a step fails, the exit code is 1:
              name         The site's host name does not resolve. Check DNS.
              connection   The mesh port does not respond. Check the other site's agent, the address and the
                           firewalls.
              TLS          One site refuses the other's certificate. Run 'cheops check' at both sites, and
                           compare their clocks.
              packet size  Full-size packets are dropped. Check ICMP filters, MSS clamping and the MTU of
                           tunnels.
              agent        The other agent does not respond, or one site does not admit the other. Run
                           'cheops sites' there, and read its log.

            For a link through another site, "not direct" names the step at which a direct link fails. Only one
            site of a pair dials, so the command may ask you to run it at the other site.

            Measuring the rates transfers 100 to 250 kB on a slow line, and about 2 MB on a fast one.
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
        var reply = await client.PostAsync($"{PingApi.Path}?{query}", PingTimeMaxMs);
        if (reply.Status != 200) return MembershipCommands.Failed(invocation, reply);
        var ping = reply.Read<PingResponse>("the server is not an agent: it reports no link");
        await invocation.Out.WriteAsync(invocation.WantsJson ? reply.Body : Lines(ping));
        return ping.Ok ? ExitCode.Ok : ExitCode.Failed;
    }

    private static string Lines(PingResponse ping)
    {
        var text = new StringBuilder();
        Add("way", ping.Way);
        Add("not direct", Failure(ping.NotDirect));
        Add("round trip", ping.RoundTripMs is { } ms ? string.Create(CultureInfo.InvariantCulture, $"{ms:0.0} ms") : null);
        Add("sending", Rate(ping.Sending));
        Add("receiving", Rate(ping.Receiving));
        Add("used", ping.Bytes > 0 ? $"{ping.Bytes / 1000} kB" : null);
        Add("note", ping.Note);
        Add("fails at", Failure(ping.Failed));
        return text.ToString();

        void Add(string label, string? value)
        {
            if (value is not null) text.Append(label.PadRight(12)).AppendLine(value);
        }
    }

    private static string? Failure(PingFailureInfo? failure) => failure is null ? null : $"{failure.Step}: {failure.Detail}";

    private static string? Rate(RateInfo? rate)
    {
        if (rate is not { BitsPerSecond: var bits }) return null;
        var figure = bits < 1_000_000 ? $"{bits / 1000} kbit/s" : string.Create(CultureInfo.InvariantCulture, $"{bits / 1e6:0.0} Mbit/s");
        return rate.AtLeast ? $"at least {figure}" : figure;
    }
}
