using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Cheops.Proto;

namespace Cheops.Agent.Mesh.Nats;

/// <summary>
/// A nats-server that is once shown a certificate with another name forgets which name it wants of that site. Since 2.10 it then
/// refuses the right certificate too, until it is started again. That interrupts all links, so it waits until the right one is there.
/// </summary>
/// <param name="shows">Whether what answers at an address shows a certificate with a name.</param>
internal sealed class ForgottenNames(Func<IPEndPoint, string, Task<bool>> shows)
{
    /// <summary>The least time between two restarts: one site that shows now this and now that must not keep the others away.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromMinutes(1);

    private const int InfoLengthMax = 64 * 1024;

    private readonly ConcurrentDictionary<(string Site, IPEndPoint Address), bool> _refused = new();
    private TimeSpan? _restartedAt;

    /// <summary>The server has compared a site's certificate with its address, and refused it.</summary>
    public void Note(string site, IPEndPoint address) => _refused[(site, address)] = true;

    /// <summary>Whether a site that was refused since the last call would be taken by a server that is started anew.</summary>
    /// <param name="now">The time since some moment that stays the same.</param>
    public async Task<bool> NeedRestartAsync(TimeSpan now)
    {
        var refused = _refused.Keys.ToArray();
        _refused.Clear();
        if (refused.Length == 0 || now - _restartedAt < Pause) return false;
        var answers = await Task.WhenAll(refused.Select(one => shows(one.Address, MeshTls.NameOf(one.Site, bulk: false))));
        if (!answers.Contains(true)) return false;
        _restartedAt = now;
        return true;
    }

    /// <summary>Whether a leaf port shows a certificate with a name. Who has signed it, is for the server to judge.</summary>
    public static async Task<bool> ShowsAsync(IPEndPoint address, string name)
    {
        var isShown = false;
        using var end = new CancellationTokenSource(Bounds.JoinConnectTimeMaxMs);
        using var socket = new TcpClient(address.AddressFamily);
        try
        {
            await using var stream = await OffloadingStream.ConnectAsync(
                socket.Client, address.Address.ToString(), address.Port, end.Token);

            // One line comes in the clear, and nothing behind it.
            var info = new byte[InfoLengthMax];
            for (var length = 0; length == 0 || info[length - 1] != '\n';)
            {
                if (await stream.ReadAsync(info.AsMemory(length), end.Token) is not (> 0 and var read)) return false;
                length += read;
            }

            await using var tls = new SslStream(stream);
            var options = new SslClientAuthenticationOptions
            {
                TargetHost = name,
                CertificateChainPolicy = new() { DisableCertificateDownloads = true, RevocationMode = X509RevocationMode.NoCheck },
                RemoteCertificateValidationCallback = (_, shown, _, _) =>
                {
                    isShown = shown is X509Certificate2 certificate && certificate.MatchesHostname(name, allowCommonName: false);
                    return false;
                },
            };
            await tls.AuthenticateAsClientAsync(options, end.Token);
        }
        catch (Exception e) when (e is AuthenticationException or IOException or SocketException or OperationCanceledException
            or CryptographicException or ArgumentException)
        {
            // The handshake is broken off in any case: the certificate is all that is wanted.
        }

        return isShown;
    }
}
