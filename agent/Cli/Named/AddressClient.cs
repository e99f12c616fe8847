using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Cheops.Agent.Calls;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Text;
using Cheops.Agent.Transport;
using Cheops.Proto;
using Cheops.Proto.Http;

namespace Cheops.Agent.Cli.Named;

/// <summary>How a server's certificate is checked.</summary>
/// <param name="Authorities">Who must have signed it; null for the system's authorities.</param>
internal sealed record ServerTrust(X509Certificate2Collection? Authorities)
{
    /// <summary>The name that the certificate must have; null for the host's.</summary>
    public string? Name { get; init; }

    /// <summary>Whether any certificate will do.</summary>
    public bool IsBlind { get; init; }

    /// <summary>The authorities of a text in PEM.</summary>
    /// <exception cref="IOException">It holds none.</exception>
    public static X509Certificate2Collection AuthoritiesIn(string pem, string place)
    {
        var authorities = new X509Certificate2Collection();
        try
        {
            authorities.ImportFromPem(pem);
        }
        catch (System.Security.Cryptography.CryptographicException e)
        {
            throw new IOException($"{place}: {e.Message}", e);
        }

        return authorities.Count > 0 ? authorities : throw new IOException($"{place} holds no certificate (PEM)");
    }
}

/// <summary>Asks addresses that stand in a client's settings: one GET that says nothing of the user, on a connection of its own.</summary>
internal sealed class AddressClient(TimeProvider time) : IDisposable
{
    private static readonly CallLimits Limits = new(Bounds.ApiAnswerSizeMax, Timeouts.ApiMs);

    private readonly Deadlines _deadlines = new(time);

    /// <summary>Sends the request, and keeps the answer's body.</summary>
    /// <exception cref="IOException">There was no answer.</exception>
    public async Task<ReadOnlyMemory<byte>> AskAsync(string url, ServerTrust trust)
    {
        if (!Uri.TryCreate(url, UriKind.Absolute, out var uri) || uri.Scheme is not ("http" or "https") || uri.Host.Length == 0
            || uri.UserInfo.Length > 0)
            throw new IOException($"'{Shown.Of(url)}' is not a URL such as https://site1:16443");
        var host = uri.IdnHost.Trim('[', ']');
        using var limit = new CancellationTokenSource(TimeSpan.FromMilliseconds(Timeouts.ApiMs), time);
        try
        {
            await using var connection = new UpstreamConnection(
                await DialAsync(host, uri.Port, uri.Scheme == "https" ? trust : null, limit.Token), _deadlines);
            var fields = new FieldLines().Add("Host"u8, HostPort.Print(host, uri.Port)).Add("Accept"u8, "application/json"u8)
                .Add("User-Agent"u8, "cheops"u8).Add("Connection"u8, "close"u8);
            return (await connection.AskAsync(new OwnRequest("GET", uri.PathAndQuery, fields), Limits)).Body;
        }
        catch (OperationCanceledException e)
        {
            throw new IOException($"{HostPort.Print(host, uri.Port)} did not respond within {Timeouts.ApiMs / 1000} s", e);
        }
    }

    public void Dispose() => _deadlines.Dispose();

    private static async ValueTask<Channel> DialAsync(string host, int port, ServerTrust? trust, CancellationToken cancellation)
    {
        var transport = await TcpDialer.ConnectAsync(host, port, cancellation);
        if (trust is null) return new BufferedChannel(transport);
        var options = TlsOptions.ForClient(trust.Name ?? host, trust.Authorities, own: null);
        if (trust.IsBlind) Blind(options);
        return new BufferedChannel(await TlsTransport.DialAsync(transport, options, cancellation));
    }

    [System.Diagnostics.CodeAnalysis.SuppressMessage(
        "Security", "CA5359", Justification = "The user's own settings say so, for all clients that read them.")]
    private static void Blind(SslClientAuthenticationOptions options) =>
        options.RemoteCertificateValidationCallback = static (_, _, _, _) => true;
}
