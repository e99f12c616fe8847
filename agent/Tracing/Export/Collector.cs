using System.Globalization;
using System.IO.Compression;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Interception;
using Cheops.Agent.Settings;
using Cheops.Agent.Support;
using Cheops.Agent.Transport;
using Cheops.Proto;
using Cheops.Proto.Http;

namespace Cheops.Agent.Tracing.Export;

/// <summary>How one attempt to export a batch has ended.</summary>
/// <param name="Failure">Why spans are not exported, for the log; empty when all are.</param>
internal sealed record ExportResult(string Failure)
{
    /// <summary>Whether the collector has taken the batch, but for <see cref="Rejected"/> of its spans.</summary>
    public bool IsDelivered { get; init; }

    public long Rejected { get; init; }

    public bool MayRetry { get; init; }

    /// <summary>The pause that the collector has asked for.</summary>
    public TimeSpan RetryAfter { get; init; }
}

/// <summary>Posts batches by OTLP/HTTP. No message quotes the collector, whose response may repeat a secret header.</summary>
internal sealed class Collector(TraceSettings settings, OtlpEncoder encoder, UpstreamPool pool, string version, TimeProvider time)
{
    /// <summary>Bytes of a collector's response.</summary>
    private const int TraceResponseSizeMax = 1024 * 1024;

    /// <summary>The request that exports a batch.</summary>
    public OwnRequest RequestOf(List<TraceSpan> batch)
    {
        var given = Encoding.ASCII.GetBytes(settings.Headers);
        var headers = new FieldLines();
        if (HeaderLines.ValueOf(given, "Host").Length == 0) headers.Add("Host"u8, HostOf(settings.Collector));
        if (HeaderLines.ValueOf(given, "User-Agent").Length == 0) headers.Add("User-Agent"u8, $"cheops/{version}");
        headers.AddEncoded(given).Add("Content-Type"u8, encoder.MediaType);
        var body = encoder.Encode(batch);
        if (!settings.IsCompressed) return new("POST", settings.Target, headers) { Content = body };

        using var compressed = new MemoryStream();
        using (var gzip = new GZipStream(compressed, CompressionMode.Compress, leaveOpen: true)) gzip.Write(body.Span);
        return new("POST", settings.Target, headers.Add("Content-Encoding"u8, "gzip"u8)) { Content = compressed.ToArray() };
    }

    /// <summary>Makes one attempt, which ends within <paramref name="timeoutMs"/> whatever the collector does.</summary>
    /// <exception cref="OperationCanceledException"><paramref name="cancellation"/> has ended it.</exception>
    public async Task<ExportResult> SendAsync(OwnRequest request, int timeoutMs, CancellationToken cancellation)
    {
        using var deadline = new DeadlineScope(timeoutMs, time, cancellation);
        var asking = AskAsync(request, deadline.Token);
        await asking.OrCancelled(deadline.Token).IgnoringErrors();
        if (asking.IsCompletedSuccessfully) return Judge(await asking);
        cancellation.ThrowIfCancellationRequested();
        var error = deadline.Token.IsCancellationRequested ? null : asking.Exception?.InnerException;
        return new(error?.Message ?? $"no response within {timeoutMs} ms") { MayRetry = true };
    }

    // Some proxies route by the host's name, and know none with the scheme's usual port.
    private static string HostOf(UpstreamAddress address)
    {
        var authority = HostPort.Print(address.Host, address.Port);
        return address.Port == (address.Tls ? 443 : 80) ? authority[..authority.LastIndexOf(':')] : authority;
    }

    private async Task<BufferedResponse> AskAsync(OwnRequest request, CancellationToken cancellation)
    {
        // A connection that presents the client certificate is of the pool's second kind.
        var hasCertificate = settings.Tls.CertificateFile is not null;
        var connection = await pool.AcquireAsync(hasCertificate);
        try
        {
            BufferedResponse response;
            using (cancellation.UnsafeRegister(static connection => ((UpstreamConnection)connection!).Abort(), connection))
            {
                cancellation.ThrowIfCancellationRequested();
                response = await connection.AskAsync(request, new CallLimits(TraceResponseSizeMax, Bounds.ResponseTimeMaxMs));
            }

            pool.Release(connection, hasCertificate);
            return response;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            await connection.CloseAsync();
            throw;
        }
    }

    private ExportResult Judge(BufferedResponse response)
    {
        if (response.Status is >= 200 and < 300)
        {
            // A web page in the collector's place takes anything.
            if (HeaderLines.MediaType(response.Header("Content-Type")) == "text/html")
                return new("the response is a web page; check the endpoint's port and path");
            var rejected = Math.Max(0, encoder.RejectedIn(response.Body));
            return new(rejected > 0 ? $"the collector has refused {rejected} span{(rejected == 1 ? "" : "s")}: see its log" : "")
            {
                IsDelivered = true,
                Rejected = rejected,
            };
        }

        var advice = response.Status switch
        {
            401 or 403 => $"; check {TraceSettingsReader.General}HEADERS",
            404 or 405 or (>= 300 and < 400) => "; check the endpoint's port and path",
            413 => "; lower OTEL_BSP_MAX_EXPORT_BATCH_SIZE",
            415 => $"; check {TraceSettingsReader.General}PROTOCOL and _COMPRESSION",
            _ => "",
        };
        return new($"the collector responds with {response.Status}{advice}")
        {
            MayRetry = response.Status is 429 or 502 or 503 or 504,
            RetryAfter = PauseIn(response.Header("Retry-After")),
        };
    }

    private TimeSpan PauseIn(string retryAfter) =>
        int.TryParse(retryAfter, NumberStyles.None, CultureInfo.InvariantCulture, out var seconds) ? TimeSpan.FromSeconds(seconds)
        : DateTimeOffset.TryParse(retryAfter, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var date)
            ? date - time.GetUtcNow()
        : TimeSpan.Zero;
}
