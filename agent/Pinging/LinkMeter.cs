using System.Security.Cryptography;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Support;
using Cheops.Agent.Transport;
using Cheops.Proto;

namespace Cheops.Agent.Pinging;

/// <summary>How fast one body has passed.</summary>
/// <param name="BitsPerSecond">The rate.</param>
/// <param name="IsLeast">Whether the line was not seen to be full.</param>
internal sealed record LinkRate(long BitsPerSecond, bool IsLeast);

/// <summary>What was measured on a link, as far as it came.</summary>
internal sealed class LinkFigures
{
    /// <summary>Null when the agent there has not answered at all.</summary>
    public TimeSpan? RoundTrip { get; set; }

    public LinkRate? Sending { get; set; }

    public LinkRate? Receiving { get; set; }

    /// <summary>Bytes of the bodies in both directions.</summary>
    public long Bytes { get; set; }

    /// <summary>What was not measured, and why; null for nothing.</summary>
    public string? Note { get; set; }

    public PingFailure? Failure { get; set; }
}

/// <summary>Measures a link by calls of <see cref="Echoes"/>, which go the way that requests go.</summary>
/// <remarks>
/// Three empty calls give the round trip, and one of 9 KiB each way tries full packets. The measurement ends at 512 KiB or 4 s at the
/// latest, and the rate is then a lower bound.
/// </remarks>
internal sealed class LinkMeter(IMesh mesh, Deadlines deadlines, TimeProvider time)
{
    /// <summary>Bytes that need packets of full size, also with jumbo frames.</summary>
    private const int PingPacketsSize = 9 * 1024;

    /// <summary>A body tells the rate of a line only if it took this long, and three round trips.</summary>
    private const int PingBodyTimeMs = 250;

    private const int RoundTrips = 3;

    // Fills two packets, and fits into the target of any release.
    private const int Padding = 3000;

    private static readonly TimeSpan Jitter = TimeSpan.FromMilliseconds(10);

    private readonly AgentClient _client = new(mesh, deadlines);

    public async Task<LinkFigures> MeasureAsync(string site, bool withRates)
    {
        var figures = new LinkFigures();
        var step = PingStep.Agent;
        try
        {
            // An earlier release answers that it has no such service, which takes a round trip as well.
            var echoes = false;
            for (var turn = 0; turn < RoundTrips; turn++)
            {
                var begun = time.GetTimestamp();
                echoes = (await SendAsync(site, new(0))).Status == 200;
                if (time.GetElapsedTime(begun) is var took && !(figures.RoundTrip < took)) figures.RoundTrip = took;
            }

            step = PingStep.PacketSize;
            if (!echoes)
            {
                await SendAsync(site, new(0, Query: $"?{RandomNumberGenerator.GetHexString(Padding)}"));
                figures.Bytes += Padding;
                figures.Note = $"the rate and large packets from {site} are not tested: its version is too old. Upgrade {site}";
            }
            else if (!await EchoAsync(site, figures, PingPacketsSize, PingPacketsSize))
            {
                figures.Note = $"the rate and large packets from {site} are not tested: CHEOPS_ALLOW there gives this site no access";
            }
            else if (withRates)
            {
                step = PingStep.Connection;
                figures.Sending = await RateAsync(site, figures, sends: true);
                figures.Receiving = await RateAsync(site, figures, sends: false);
            }
        }
        catch (IOException e)
        {
            figures.Failure = new PingFailure(step, step switch
            {
                PingStep.PacketSize => $"small messages pass, but large ones fail ({e.Message}). If this lasts, {PingFailure.MtuRemedy}",
                PingStep.Connection => $"{site} responds, but a large body breaks off: {e.Message}",
                _ => e.Message,
            });
        }

        return figures;
    }

    // Bodies double until the line, and no window that still grows, decides how long one takes. So a slow line pays for few bytes.
    private async Task<LinkRate> RateAsync(string site, LinkFigures figures, bool sends)
    {
        var roundTrip = figures.RoundTrip!.Value;
        var before = 0L;
        for (var size = Bounds.PingBodySizeMax / 32; ; size *= 2)
        {
            var took = TimeSpan.Zero;
            var body = PassAsync();
            var isQueued = await IsQueuedAsync(site, body, roundTrip);
            await body;
            var isLong = took >= TimeSpan.FromMilliseconds(PingBodyTimeMs) + (3 * roundTrip);
            var rate = BitsPerSecond(size, took - roundTrip);
            if (isQueued && isLong && rate < 1.5 * before) return new LinkRate(rate, IsLeast: false);
            if (size >= Bounds.PingBodySizeMax || took >= TimeSpan.FromMilliseconds(Bounds.PingStepTimeMaxMs))
                return new LinkRate(BitsPerSecond(size, took), IsLeast: true);
            before = rate;

            async Task PassAsync()
            {
                var begun = time.GetTimestamp();
                if (!await EchoAsync(site, figures, sends ? size : 0, sends ? 0 : size)) throw new IOException($"{site} refuses the test");
                took = time.GetElapsedTime(begun);
            }
        }
    }

    // On a long way a small window is as slow as a narrow line. But only a full line delays the empty calls beside the body.
    private async Task<bool> IsQueuedAsync(string site, Task body, TimeSpan roundTrip)
    {
        var (calls, late) = (0, 0);
        while (!await body.EndsWithinAsync(TimeSpan.FromMilliseconds(PingBodyTimeMs), time))
        {
            var begun = time.GetTimestamp();
            await SendAsync(site, new(0));
            calls++;
            if (time.GetElapsedTime(begun) > (1.1 * roundTrip) + Jitter) late++;
        }

        return late > 0 && 2 * late >= calls;
    }

    // A refusal takes a round trip too, so it is no failure here.
    private async Task<BufferedResponse> SendAsync(string site, EchoRequest request) =>
        (await _client.SendAsync(site, Echoes.Echo.With(request))).ThrowIfLost().Response!;

    private static long BitsPerSecond(int size, TimeSpan took) => (long)(8.0 * size / Math.Max(1e-6, took.TotalSeconds));

    // False when it is not allowed. The bytes are random, so that compression gains nothing.
    private async Task<bool> EchoAsync(string site, LinkFigures figures, int sent, int wanted)
    {
        figures.Bytes += sent;
        var answer = await SendAsync(site, new(wanted, RandomNumberGenerator.GetBytes(sent)));
        figures.Bytes += answer.Body.Length;
        if (answer.Status == 403) return false;
        return answer.Status == 200 && answer.Body.Length == wanted
            ? true
            : throw new IOException($"{site} responded with {answer.Status}");
    }
}
