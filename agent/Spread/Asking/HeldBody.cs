using System.Buffers;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Interception;
using Cheops.Proto.Http;

namespace Cheops.Agent.Spread.Asking;

/// <summary>
/// A body whose beginning can be read more than once: to see what it is, or that it is whole, before anything relies on it.
/// </summary>
internal sealed class HeldBody(BodySource source) : BodySource
{
    private readonly ArrayBufferWriter<byte> _held = new();
    private int _given;
    private bool _holds;

    /// <summary>The end-to-end headers of its response.</summary>
    public ReadOnlyMemory<byte> Headers { get; private init; }

    /// <summary>Whether its site's agent has wrapped each element with a mark of its replicas.</summary>
    public bool IsMarked { get; private init; }

    /// <summary>The id of the element up to which the list is passed over; empty for none.</summary>
    public string BeginsAfter { get; set; } = "";

    /// <summary>The bytes that are held.</summary>
    public ReadOnlyMemory<byte> Held => _held.WrittenMemory;

    /// <summary>Whether the source was read to its end.</summary>
    public bool HasEnded { get; private set; }

    /// <inheritdoc/>
    public override BodyFraming Framing => BodyFraming.Chunked;

    /// <inheritdoc/>
    public override bool IsComplete => HasEnded && _given == _held.WrittenCount;

    /// <inheritdoc/>
    public override bool IsTouched => true;

    /// <summary>The body of a call's response, without its compression. Some services compress whatever a request accepts.</summary>
    /// <param name="source">Reads the call's body; null to read it directly.</param>
    public static HeldBody Of(Call call, BodySource? source = null)
    {
        source ??= new TimedBody(call);
        var headers = BufferedResponse.HeadersOf(call.Answer);
        if (GzipBody.IsGzip(HeaderLines.ValueOf(headers.Span, "Content-Encoding")))
        {
            source = new GzipBody(source);
            headers = HeaderLines.Where(headers.Span, static name => !name.Equals("Content-Encoding", StringComparison.OrdinalIgnoreCase));
        }

        return new HeldBody(source) { Headers = headers, IsMarked = ReplicaMarks.AreIn(call.Answer) };
    }

    /// <summary>A body that is at hand.</summary>
    public static HeldBody Of(ReadOnlyMemory<byte> bytes) => new(new MemoryBody(bytes));

    /// <summary>The headers with which the body is passed on to the client.</summary>
    public FieldLines HeadersToPass() => new FieldLines().AddEncoded(Headers.Span);

    /// <summary>A second body with the bytes that are held.</summary>
    public HeldBody Copy() => new(new MemoryBody(Held)) { Headers = Headers, IsMarked = IsMarked };

    /// <summary>The value of a header; empty when it is absent.</summary>
    public string Header(string name) => HeaderLines.ValueOf(Headers.Span, name);

    /// <summary>The values of all headers of a name.</summary>
    public IEnumerable<string> AllOf(string name) =>
        Encoding.Latin1.GetString(HeaderLines.Where(Headers.Span, one => one.Equals(name, StringComparison.OrdinalIgnoreCase)))
            .Split("\r\n", StringSplitOptions.RemoveEmptyEntries).Select(line => line[(name.Length + 1)..]);

    /// <summary>
    /// Begins again at the first byte. It must not be called again after a call with <paramref name="holds"/> false and a read.
    /// </summary>
    /// <param name="holds">Whether what is read next is held too.</param>
    public void Rewind(bool holds) => (_given, _holds) = (0, holds);

    /// <summary>Holds the body up to its end, or until there are <paramref name="size"/> bytes.</summary>
    /// <exception cref="IOException">The body broke off.</exception>
    public async Task FillAsync(int size)
    {
        while (!HasEnded && (_held.WrittenCount < size || source.IsComplete))
        {
            var piece = await source.ReadAsync();
            _held.Write(piece.Span);
            HasEnded = piece.IsEmpty;
        }
    }

    /// <inheritdoc/>
    public override async ValueTask<ReadOnlyMemory<byte>> ReadAsync()
    {
        if (_given == _held.WrittenCount && !HasEnded)
        {
            var piece = await source.ReadAsync();
            HasEnded = piece.IsEmpty;
            if (!_holds) return piece;
            _held.Write(piece.Span);
        }

        var rest = _held.WrittenMemory[_given..];
        _given = _held.WrittenCount;
        return rest;
    }
}
