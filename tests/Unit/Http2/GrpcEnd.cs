using System.Globalization;
using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Transport;
using Cheops.Agent.Transport.Http2;
using Cheops.Proto.Http;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Http2;

/// <summary>A client's or a service's end of a gRPC call. It notes all that comes, unless it is deaf.</summary>
internal sealed class GrpcEnd
{
    private const string Type = "content-type: application/grpc\r\n", Chunked = "Transfer-Encoding: chunked\r\n\r\n";

    private readonly Channel _channel;
    private readonly StringBuilder _text = new();
    private bool _hasHead;

    private GrpcEnd(Channel channel, bool isDeaf)
    {
        _channel = channel;
        channel.WhenReset(() => IsReset = true);
        if (!isDeaf) _ = ListenAsync();
    }

    public bool IsReset { get; private set; }

    public bool HasHead => Text.Contains("\r\n\r\n", StringComparison.Ordinal);

    public bool IsEnded => HasHead && (Message.Field("Transfer-Encoding") is null || Parts.IsEnded);

    /// <summary>The data that has come.</summary>
    public string Data => HasHead ? Parts.Data : "";

    /// <summary>The name of a request's method.</summary>
    public string Method => Message.FirstLine.Split(' ')[1].Split('/')[^1];

    /// <summary>The code of a response that has ended.</summary>
    public GrpcCode? Code => IsEnded && this["grpc-status"] is { } code ? (GrpcCode)int.Parse(code, CultureInfo.InvariantCulture) : null;

    /// <summary>A header, or else a trailer.</summary>
    public string? this[string name] => Message.Field(name) ?? new Asked($"\r\n{Parts.Trailers}", "").Field(name);

    private string Text => _text.ToString();

    private Asked Message => Text.Split("\r\n\r\n", 2) is [var head, var body] ? new(head, body) : new("", "");

    private (string Data, string Trailers, bool IsEnded) Parts
    {
        get
        {
            var (chunks, data) = (new ChunkedDecoder(takesPadding: false) { IsOfGrpc = true }, new StringBuilder());
            for (ReadOnlySpan<byte> rest = Encoding.Latin1.GetBytes(Message.Body); ;)
            {
                var step = chunks.Step(rest, out var taken, out var start, out var length, out _);
                if (step != ChunkedStep.Data)
                    return (data.ToString(), Encoding.Latin1.GetString(chunks.Trailers), step == ChunkedStep.Done);
                data.Append(Encoding.Latin1.GetString(rest.Slice(start, length)));
                rest = rest[taken..];
            }
        }
    }

    /// <summary>Begins a call on a client's connection.</summary>
    public static GrpcEnd Call(Http2Connection client, string method, string fields, bool isDeaf = false)
    {
        var call = new GrpcEnd(client.TryOpen(isSecure: false)!, isDeaf) { _hasHead = true };
        _ = call.WriteAsync($"POST /shop.Shop/{method} HTTP/1.1\r\nHost: shop\r\n{Type}te: trailers\r\n{fields}{Chunked}");
        return call;
    }

    public static GrpcEnd Serve(Http2Transport stream, bool isDeaf) => new(new BufferedChannel(stream), isDeaf);

    /// <summary>Sends a message, and a response's head before the first.</summary>
    public Task SayAsync(string message) => WriteAsync($"{Head()}{message.Length:x}\r\n{message}\r\n");

    public Task SendHeadAsync() => WriteAsync(Head());

    public Task EndRequestAsync() => WriteAsync("0\r\n\r\n");

    /// <summary>Ends a response; with one frame if nothing of it was sent.</summary>
    public Task EndAsync(GrpcCode code, string trailers = "") => WriteAsync(_hasHead
        ? $"0\r\ngrpc-status: {(int)code}\r\n{trailers}\r\n"
        : $"HTTP/1.1 200 OK\r\n{Type}grpc-status: {(int)code}\r\n{trailers}Content-Length: 0\r\n\r\n");

    public void Reset() => _channel.Abort();

    public void Refuse() => ((Http2Transport)((BufferedChannel)_channel).Transport).Refuse();

    private string Head() => _hasHead == (_hasHead = true) ? "" : $"HTTP/1.1 200 OK\r\n{Type}{Chunked}";

    private async Task WriteAsync(string text)
    {
        try
        {
            await _channel.Output.WriteAsync(Encoding.Latin1.GetBytes(text));
        }
        catch (IOException)
        {
            // The other end has ended the call, which a test sees in what has come.
        }
    }

    private async Task ListenAsync()
    {
        try
        {
            while (true)
            {
                var read = await _channel.Input.ReadAsync();
                _text.Append(Encoding.Latin1.GetString(read.Buffer.FirstSpan));
                _channel.Input.AdvanceTo(read.Buffer.End);
            }
        }
        catch (IOException)
        {
            IsReset |= !IsEnded;
        }
    }
}

/// <summary>A service of gRPC whose calls the test ends.</summary>
internal sealed class GrpcService(Deadlines deadlines)
{
    public List<GrpcEnd> Calls { get; } = [];

    public List<Http2Connection> Connections { get; } = [];

    /// <summary>Whether it reads nothing of new calls.</summary>
    public bool IsDeaf { get; set; }

    public bool IsStopped { get; private set; }

    public Channel Connect()
    {
        if (IsStopped) throw new IOException("the connection was refused");
        var (ours, theirs) = MemoryTransport.Pair();
        Connections.Add(new Http2Connection(theirs, deadlines, stream => Calls.Add(GrpcEnd.Serve(stream, IsDeaf))));
        _ = Connections[^1].RunAsync();
        return ours;
    }

    public void Crash(bool staysDown)
    {
        IsStopped = staysDown;
        foreach (var connection in Connections) connection.Break("the service has crashed");
    }
}

internal sealed class AnySlots : IStreamSlots
{
    public int Taken { get; private set; }

    public bool TryTake() => ++Taken > 0;

    public void GiveBack() => Taken--;
}
