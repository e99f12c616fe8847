using System.Net;
using System.Net.Sockets;
using System.Text;
using Cheops.Agent.Settings;
using Cheops.Agent.Support;
using Cheops.Agent.Transport;
using Cheops.Proto;
using Cheops.Proto.Http;

namespace Cheops.Agent.Cli.Core;

/// <summary>The agent was not reached, or what answered is none.</summary>
internal sealed class ApiUnreachableException(string message, Exception? inner = null) : IOException(message, inner)
{
    /// <summary>Whether a whole response has come, with a malformed body. Waiting does not mend that.</summary>
    public bool IsMalformed { get; init; }
}

/// <summary>Asks an agent's API: one request on a connection of its own.</summary>
internal sealed class ApiClient(HostPort address, TimeProvider time)
{
    private string UnreadSettings { get; init; } = "";

    private IPAddress? Listen { get; init; }

    private Func<string, string, Task<ApiReply>>? AskAgent { get; init; }

    // An agent that waits for this address cannot tell of it itself.
    private string AbsenceHint => Listen is not null && LocalAddress.IsAbsent(Listen)
        ? $"\n{Listen} of CHEOPS_API_LISTEN is not an address of this machine. The agent responds once it is: see 'ip address'"
        : "";

    /// <summary>Finds the agent to ask from <c>--api</c>, else from the settings.</summary>
    /// <returns>Null when there is a mistake, which <paramref name="mistake"/> tells.</returns>
    public static ApiClient? From(Invocation invocation, out string mistake)
    {
        mistake = "";
        if (invocation.Context.AskAgent is { } ask) return new ApiClient(new("127.0.0.1", 0), invocation.Context.Time) { AskAgent = ask };
        if (invocation.Value(CommonOptions.Api) is { } given)
        {
            var text = given.StartsWith("http://", StringComparison.Ordinal) ? given["http://".Length..].TrimEnd('/') : given;
            if (HostPort.TryParse(text, out var api) is not { } wrong) return new ApiClient(api, invocation.Context.Time);
            mistake = $"--api: {wrong}";
            return null;
        }

        // A user who may not read the installed settings may still use the API at its default address.
        if (SettingsLoader.Read(invocation, out mistake, out var unread) is not { } variables) return null;
        var listen = SettingsReader.ReadApiListen(variables, out var wrongSetting);
        if (wrongSetting is not null) mistake = wrongSetting.ToString();
        else if (listen is null) mistake = "CHEOPS_API_LISTEN is empty, so this site's agent has no API. Give --api HOST:PORT";
        if (listen is null || wrongSetting is not null) return null;
        var host = listen.Address.Equals(IPAddress.Any) ? "127.0.0.1"
            : listen.Address.Equals(IPAddress.IPv6Any) ? "::1" : listen.Address.ToString();
        return new ApiClient(new HostPort(host, listen.Port), invocation.Context.Time) { UnreadSettings = unread, Listen = listen.Address };
    }

    /// <summary>Asks.</summary>
    /// <exception cref="ApiUnreachableException">There was no answer within <see cref="Bounds.ApiTimeMaxMs"/>, or none in HTTP.</exception>
    public Task<ApiReply> GetAsync(string target, int? timeMaxMs = null) => SendAsync("GET", target, timeMaxMs ?? Timeouts.ApiMs);

    /// <summary>Has something changed.</summary>
    /// <param name="target">What, and how.</param>
    /// <param name="timeMaxMs">How long the answer may take, in milliseconds.</param>
    /// <exception cref="ApiUnreachableException">There was no answer within that time, or none in HTTP.</exception>
    /// <param name="body">What is sent with it.</param>
    public Task<ApiReply> PostAsync(string target, int timeMaxMs = Bounds.ApiTimeMaxMs, string body = "") =>
        SendAsync("POST", target, timeMaxMs + Bounds.LinkAllowanceMaxMs, body);

    private async Task<ApiReply> SendAsync(string method, string target, int timeMaxMs, string body = "")
    {
        if (AskAgent is not null) return await AskAgent(method, target);
        using var limit = new CancellationTokenSource(TimeSpan.FromMilliseconds(timeMaxMs), time);
        try
        {
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(address.Host, address.Port, limit.Token);
            await using var stream = new NetworkStream(socket);

            // By its address: whatever name it is known by here, the agent must see that it is meant.
            var request = $"{method} {target} HTTP/1.1\r\nHost: {AddressOf((IPEndPoint)socket.RemoteEndPoint!)}\r\n"
                + $"User-Agent: cheops\r\n{(body.Length > 0 ? $"Content-Length: {Encoding.UTF8.GetByteCount(body)}\r\n" : "")}"
                + $"Connection: close\r\n\r\n{body}";
            await stream.WriteAsync(Encoding.UTF8.GetBytes(request), limit.Token);
            return Read(await ReadToEndAsync(stream, limit.Token));
        }
        catch (OperationCanceledException e)
        {
            throw new ApiUnreachableException($"the agent at {address} did not respond within {timeMaxMs / 1000} s{AbsenceHint}", e);
        }
        catch (Exception e) when (e is SocketException or IOException and not ApiUnreachableException)
        {
            throw new ApiUnreachableException(
                $"no agent responds at {address} ({e.Message}). Start the agent, or give its address with --api or CHEOPS_API_LISTEN"
                + (UnreadSettings.Length > 0 ? $"\nThe installed settings may have another address. {UnreadSettings}" : "") + AbsenceHint,
                e);
        }
    }

    private static IPEndPoint AddressOf(IPEndPoint end) =>
        end.Address.IsIPv4MappedToIPv6 ? new IPEndPoint(end.Address.MapToIPv4(), end.Port) : end;

    private static async Task<ReadOnlyMemory<byte>> ReadToEndAsync(NetworkStream stream, CancellationToken cancellation)
    {
        using var all = new MemoryStream();
        var buffer = new byte[64 * 1024];
        while (await stream.ReadAsync(buffer, cancellation) is > 0 and var read)
        {
            all.Write(buffer, 0, read);
            if (all.Length > Bounds.ApiAnswerSizeMax) throw new IOException("the response is too large");
        }

        return all.ToArray();
    }

    private ApiReply Read(ReadOnlyMemory<byte> all)
    {
        var head = new ResponseHead { RequestMethod = Proto.Http.HttpMethod.Get };
        if (new HeadParser().Parse(all.Span, head, out var consumed, out _) != ParseStatus.Done)
            throw new ApiUnreachableException($"the server at {address} is not an agent: its response is not HTTP");
        var body = all[(int)consumed..];
        return head.Framing switch
        {
            BodyFraming.Length when body.Length < head.ContentLength =>
                throw new ApiUnreachableException($"the response from {address} is incomplete"),
            BodyFraming.Length => new ApiReply(head.Status, Encoding.UTF8.GetString(body.Span[..(int)head.ContentLength])),
            BodyFraming.Chunked =>
                throw new ApiUnreachableException($"the server at {address} is not an agent: its response is chunked"),
            _ => new ApiReply(head.Status, Encoding.UTF8.GetString(body.Span)),
        };
    }
}
