using System.Globalization;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Cheops.Agent.Transport;
using Cheops.Proto;

namespace Cheops.Agent.Mesh.Nats;

/// <summary>Why another site's leaf port gave no answer.</summary>
internal enum LeafFailure
{
    /// <summary>Nobody answers at the address.</summary>
    NotReached,
    /// <summary>The connection broke off before anything was decided.</summary>
    BrokenOff,
    /// <summary>What answers is no leaf port with TLS.</summary>
    WrongPort,
    /// <summary>It is another site's.</summary>
    WrongSite,
    /// <summary>It does not take the certificate.</summary>
    Refused,
    /// <summary>The server is there, its agent is not.</summary>
    NoAgent,
}

/// <summary>A call at another site's leaf port failed.</summary>
internal sealed class LeafException(LeafFailure failure, string detail, Exception? inner = null) : IOException(detail, inner)
{
    /// <summary>What happened.</summary>
    public LeafFailure Failure { get; } = failure;

    /// <summary>Whether a server that restarts fails so: it resets its connections, refuses new ones, then waits for its agent.</summary>
    public bool IsTransient => Failure is LeafFailure.BrokenOff or LeafFailure.NoAgent
        || (Failure == LeafFailure.NotReached && InnerException is IOException)
        || InnerException is SocketException { SocketErrorCode: SocketError.ConnectionRefused or SocketError.ConnectionReset };
}

/// <summary>
/// Asks the agent behind another site's nats-server, as a leaf node that speaks the protocol by hand: a newcomer has no server
/// that it could ask through, and each way to fail must be told in words of its own.
/// </summary>
internal sealed class LeafCall : IAsyncDisposable
{
    private const int LineLengthMax = 64 * 1024;

    private readonly TcpClient _socket;
    private readonly string _address;
    private Stream _stream;
    private byte[] _buffer = new byte[16 * 1024];
    private int _start;
    private int _end;
    private TimeSpan _patience;

    private LeafCall(TcpClient socket, Stream stream, string address) => (_socket, _stream, _address) = (socket, stream, address);

    /// <summary>Connects.</summary>
    /// <param name="host">The host.</param>
    /// <param name="port">The port.</param>
    /// <param name="certificate">What is shown, with its key.</param>
    /// <param name="isSite">Whether an authority is that of the site that is meant.</param>
    /// <param name="cancellation">Ends the waiting.</param>
    /// <exception cref="LeafException">It failed.</exception>
    public static async Task<LeafCall> ConnectAsync(
        string host, int port, X509Certificate2 certificate, Func<X509Certificate2, bool> isSite, CancellationToken cancellation)
    {
        // An address where nobody is costs little; a machine that is there may be busy.
        using var reached = new CancellationTokenSource(TimeSpan.FromMilliseconds(Bounds.JoinConnectTimeMaxMs));
        using var answered = new CancellationTokenSource(TimeSpan.FromMilliseconds(Bounds.JoinAnswerTimeMaxMs));
        using var connecting = CancellationTokenSource.CreateLinkedTokenSource(reached.Token, cancellation);
        using var opening = CancellationTokenSource.CreateLinkedTokenSource(answered.Token, cancellation);
        var socket = new TcpClient { NoDelay = true };
        var address = HostPort.Print(host, port);
        try
        {
            var call = new LeafCall(socket, await OffloadingStream.ConnectAsync(socket.Client, host, port, connecting.Token), address);
            var begun = TimeProvider.System.GetTimestamp();
            await call.OpenAsync(certificate, isSite, opening.Token);

            // That took three round trips. The agent there may ask other sites, over the same line, before it answers.
            call._patience = TimeSpan.FromMilliseconds(Bounds.JoinAnswerTimeMaxMs) + (3 * TimeProvider.System.GetElapsedTime(begun));
            return call;
        }
        catch (Exception e)
        {
            socket.Dispose();
            if (e is LeafException) throw;
            if (e is OperationCanceledException or SocketException or IOException)
                throw new LeafException(
                    LeafFailure.NotReached, $"{address}: {(e is OperationCanceledException ? "timed out" : e.Message)}", e);
            throw;
        }
    }

    private async Task OpenAsync(X509Certificate2 certificate, Func<X509Certificate2, bool> isSite, CancellationToken cancellation)
    {
        var info = await ReadLineAsync(cancellation);
        if (!info.StartsWith("INFO ", StringComparison.Ordinal) || !info.Contains("\"leafnode_urls\"", StringComparison.Ordinal)
            || !info.Contains("\"tls_required\":true", StringComparison.Ordinal))
            throw new LeafException(LeafFailure.WrongPort, $"{_address}: this is not a mesh port");
        var isOther = false;
        var tls = new SslStream(_stream, leaveInnerStreamOpen: false);
        _stream = tls;
        try
        {
            await tls.AuthenticateAsClientAsync(
                new SslClientAuthenticationOptions
                {
                    TargetHost = "cheops.internal",
                    ClientCertificateContext = SslStreamCertificateContext.Create(certificate, null, offline: true),
                    RemoteCertificateValidationCallback = (_, shown, chain, _) =>
                        !(isOther = shown is null || !IsOf(shown, chain!, isSite)),
                },
                cancellation);
        }
        catch (IOException e)
        {
            throw new LeafException(LeafFailure.BrokenOff, $"{_address}: {e.Message}", e);
        }
        catch (AuthenticationException e)
        {
            throw isOther
                ? new LeafException(LeafFailure.WrongSite, $"{_address}: another site listens there", e)
                : new LeafException(LeafFailure.Refused, $"{_address}: {e.GetBaseException().Message}", e);
        }

        // An account takes a server of one name but once. TLS 1.3 tells that a certificate is refused only after the handshake.
        try
        {
            await SendAsync($"CONNECT {{\"name\":\"cheops-asks-{Guid.NewGuid():N}\",\"headers\":true}}\r\nPING\r\n", default, cancellation);
            for (var isHeard = false; ;)
            {
                var line = await ReadLineAsync(cancellation);
                isHeard |= line.StartsWith("LS+ ask.", StringComparison.Ordinal);
                if (line.StartsWith("-ERR", StringComparison.Ordinal))
                    throw new LeafException(LeafFailure.Refused, $"{_address}: {line[4..].Trim()}");
                if (line != "PONG") continue;
                if (isHeard) return;
                throw new LeafException(LeafFailure.NoAgent, $"{_address}: nats-server responds, but the agent does not");
            }
        }
        catch (IOException e) when (e is not LeafException)
        {
            // What TLS itself has to tell is no error of the socket.
            var isRefused = e.InnerException is not (null or SocketException);
            throw new LeafException(
                isRefused ? LeafFailure.Refused : LeafFailure.BrokenOff, $"{_address}: {e.InnerException?.Message ?? e.Message}", e);
        }
    }

    // The authority is sent with the certificate, and known by its key alone. The clock of a newcomer may be wrong: what is dated is not
    // looked at.
    private static bool IsOf(X509Certificate shown, X509Chain sent, Func<X509Certificate2, bool> isSite)
    {
        using var certificate = X509CertificateLoader.LoadCertificate(shown.GetRawCertData());
        foreach (var authority in sent.ChainPolicy.ExtraStore.Concat(sent.ChainElements.Select(one => one.Certificate)).Where(isSite))
        {
            using var chain = new X509Chain();
            chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
            chain.ChainPolicy.CustomTrustStore.Add(authority);
            chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
            chain.ChainPolicy.DisableCertificateDownloads = true;
            chain.ChainPolicy.VerificationFlags = X509VerificationFlags.IgnoreNotTimeValid;
            chain.ChainPolicy.ApplicationPolicy.Add(new System.Security.Cryptography.Oid("1.3.6.1.5.5.7.3.1"));
            if (chain.Build(certificate)) return true;
        }

        return false;
    }

    /// <summary>Asks, and waits for the answer: for as long as more of it arrives.</summary>
    /// <param name="what">What is asked, a word.</param>
    /// <param name="question">What comes with it.</param>
    /// <param name="cancellation">Ends the waiting.</param>
    /// <exception cref="LeafException">There was no answer.</exception>
    public async Task<ReadOnlyMemory<byte>> AskAsync(string what, ReadOnlyMemory<byte> question, CancellationToken cancellation)
    {
        // All holders of an invitation are in one account, so only a subject that no other one listens on keeps their responses apart.
        var token = $"q{Guid.NewGuid():N}";
        var answer = $"answer.{token}";
        using var silence = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        silence.CancelAfter(_patience);
        cancellation = silence.Token;
        try
        {
            await SendAsync($"LS+ {answer}\r\n", default, cancellation);
            var head = string.Create(CultureInfo.InvariantCulture, $"LMSG ask.{what}.{token} {question.Length}\r\n");
            await SendAsync(head, question, cancellation);
            while (true)
            {
                var line = await ReadLineAsync(cancellation);
                if (line.StartsWith("-ERR", StringComparison.Ordinal))
                    throw new LeafException(LeafFailure.Refused, $"{_address}: {line[4..].Trim()}");
                if (!line.StartsWith("LMSG ", StringComparison.Ordinal)) continue;
                var words = line.Split(' ');
                if (!int.TryParse(words[^1], NumberStyles.None, CultureInfo.InvariantCulture, out var size) || size > 2 * 1024 * 1024)
                    throw new IOException("the response is not a NATS message");
                var payload = await ReadAsync(size, silence);
                if (words[1] == answer) return payload;
            }
        }
        catch (Exception e) when (e is OperationCanceledException or IOException and not LeafException)
        {
            throw new LeafException(LeafFailure.NoAgent, $"{_address}: {(e is OperationCanceledException ? "timed out" : e.Message)}", e);
        }
    }

    private async Task SendAsync(string line, ReadOnlyMemory<byte> payload, CancellationToken cancellation)
    {
        byte[] message = payload.IsEmpty && !line.StartsWith("LMSG", StringComparison.Ordinal)
            ? Encoding.ASCII.GetBytes(line)
            : [.. Encoding.ASCII.GetBytes(line), .. payload.Span, .. "\r\n"u8];
        await _stream.WriteAsync(message, cancellation);
        await _stream.FlushAsync(cancellation);
    }

    // Answers the server's pings on the way.
    private async Task<string> ReadLineAsync(CancellationToken cancellation)
    {
        while (true)
        {
            var length = _buffer.AsSpan(_start, _end - _start).IndexOf("\r\n"u8);
            if (length < 0)
            {
                if (_end - _start > LineLengthMax) throw new IOException("the response is not in the NATS protocol");
                await FillAsync(cancellation);
                continue;
            }

            var line = Encoding.UTF8.GetString(_buffer, _start, length).TrimEnd();
            _start += length + 2;
            if (line != "PING") return line;
            await SendAsync("PONG\r\n", default, cancellation);
        }
    }

    private async Task<ReadOnlyMemory<byte>> ReadAsync(int size, CancellationTokenSource silence)
    {
        while (_end - _start < size + 2)
        {
            // The server's pings wait behind a long message, and it hangs up unless they are answered.
            await SendAsync("PONG\r\n", default, silence.Token);
            await FillAsync(silence.Token);
            silence.CancelAfter(_patience);
        }

        var payload = _buffer.AsSpan(_start, size).ToArray();
        _start += size + 2;
        return payload;
    }

    private async Task FillAsync(CancellationToken cancellation)
    {
        if (_start > 0)
        {
            _buffer.AsSpan(_start, _end - _start).CopyTo(_buffer);
            (_start, _end) = (0, _end - _start);
        }

        if (_end == _buffer.Length) Array.Resize(ref _buffer, 2 * _buffer.Length);
        var read = await _stream.ReadAsync(_buffer.AsMemory(_end), cancellation);
        if (read == 0) throw new IOException("the connection was closed");
        _end += read;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stream.DisposeAsync();
        _socket.Dispose();
    }
}
