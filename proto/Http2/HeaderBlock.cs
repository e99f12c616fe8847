using System.Buffers;
using System.Globalization;
using System.Text;
using Cheops.Proto.Http;

namespace Cheops.Proto.Http2;

/// <summary>
/// The fields of one received header block, as lines of HTTP/1.1. It is used again for block after block.
/// </summary>
/// <remarks>
/// Whatever could change how the lines are cut, or where the message ends, is malformed here (RFC 9113 8.2), and the framing is written
/// anew. All other rules are those of <see cref="HeadParser"/>, which reads the result as it reads any client's head.
/// White space at a value's ends is trimmed, where the RFC asks for a refusal: curl, Go, Node and gRPC send it.
/// </remarks>
internal sealed class HeaderBlock : IFieldSink
{
    private static readonly SearchValues<byte> NameBytes = SearchValues.Create("!#$%&'*+-.^_`|~0123456789abcdefghijklmnopqrstuvwxyz"u8);

    private readonly Range?[] _places = new Range?[(int)Pseudo.Status + 1];
    private ByteQueue _pseudo;
    private ByteQueue _lines;
    private ByteQueue _cookies;
    private ByteQueue _grpcStatus;
    private bool _isRequest;
    private bool _hasPseudo;
    private bool _hasRegular;
    private bool _hasGrpcType;

    private enum Pseudo
    {
        Method, Scheme, Authority, Path, Host, Status,
    }

    /// <summary>Why the block is malformed; null while it is not.</summary>
    public string? Malformed { get; private set; }

    /// <summary>The value of <c>content-length</c>; -1 for none.</summary>
    public long ContentLength { get; private set; }

    /// <summary>Whether it has <c>trailer</c>.</summary>
    public bool AnnouncesTrailers { get; private set; }

    /// <summary>Whether its <c>authorization</c> signs in a connection.</summary>
    public bool SignsIn { get; private set; }

    /// <summary>Whether it is the request of a gRPC call.</summary>
    public bool IsGrpc => _hasGrpcType && Method.SequenceEqual("POST"u8);

    /// <summary>Whether it has a method, and so is no trailer section.</summary>
    public bool HasMethod => Has(Pseudo.Method);

    public ReadOnlySpan<byte> Method => ValueOf(Pseudo.Method);

    /// <summary>A response's status; 0 for none, or an invalid one.</summary>
    public int Status => ValueOf(Pseudo.Status) is [>= (byte)'1' and <= (byte)'9', _, _] digits
        && int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var status) ? status : 0;

    /// <summary>The value of a response's <c>grpc-status</c>, which is not among its lines; empty for none.</summary>
    public ReadOnlySpan<byte> GrpcStatus => _grpcStatus.Span;

    /// <summary>Whether it is larger than a head may be. The fields from there on are dropped, and the head's parser refuses it.</summary>
    public bool IsTooLarge => _lines.Length + _cookies.Length > Bounds.HeadSizeMax;

    /// <summary>About how many bytes its head has.</summary>
    public int Size => _pseudo.Length + _lines.Length + _cookies.Length;

    /// <summary>Forgets the last block, and gives its buffers back.</summary>
    public void Reset(bool isRequest)
    {
        Array.Clear(_places);
        _pseudo.Clear();
        _lines.Clear();
        _cookies.Clear();
        _grpcStatus.Clear();
        (_isRequest, Malformed, ContentLength) = (isRequest, null, -1);
        _hasPseudo = _hasRegular = _hasGrpcType = AnnouncesTrailers = SignsIn = false;
    }

    public void Add(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        if (Malformed is not null) return;
        if (name.SequenceEqual("content-type"u8)) _hasGrpcType = Grpc.IsType(value);
        if (IsTooLarge) return;
        Malformed = value.ContainsAny((byte)0, (byte)'\r', (byte)'\n') ? "a header's value has CR, LF or NUL"
            : name is [(byte)':', ..] ? AddPseudo(name, value)
            : name.IsEmpty || name.ContainsAnyExcept(NameBytes) ? "a header's name is not a token in lower case"
            : AddRegular(name, value.Trim(" \t"u8));
    }

    /// <summary>Whether a field belongs to one connection of HTTP/1.1, and must not be in HTTP/2 (RFC 9113 8.2.2).</summary>
    public static bool IsOfConnection(KnownField field) =>
        field is KnownField.Connection or KnownField.KeepAlive or KnownField.ProxyConnection or KnownField.TransferEncoding
            or KnownField.Upgrade;

    /// <summary>Why the block is not a request's head; null when it is one.</summary>
    public string? WhyNoRequest() => Malformed
        ?? (Method.IsEmpty || Method.ContainsAnyExcept(MessageHead.TokenBytes) ? ":method is missing, or not a token"
            : Has(Pseudo.Host) && Has(Pseudo.Authority) && !Ascii.EqualsIgnoreCase(ValueOf(Pseudo.Host), Authority)
                ? "host and :authority differ"
            : HasBlank(Authority) ? ":authority has white space"
            : WhyNoTarget());

    /// <summary>Why the block is not a trailer section; null when it is one.</summary>
    public string? WhyNoTrailers() => Malformed ?? (_hasPseudo ? "a trailer section has a pseudo-header" : null);

    /// <summary>Whether <see cref="WriteFields"/> writes anything.</summary>
    public bool HasFields => _lines.Length + _cookies.Length > 0;

    /// <summary>Writes a request's first line and its fields, but none that frames the body.</summary>
    public void WriteRequest(ref ByteQueue text)
    {
        text.Write(Method);
        text.Write(" "u8);
        text.Write(IsConnect ? Authority : ValueOf(Pseudo.Path));
        text.Write(" HTTP/1.1\r\n"u8);
        text.WriteLine("Host"u8, Authority);
        WriteFields(ref text);
    }

    /// <summary>Writes the fields.</summary>
    public void WriteFields(ref ByteQueue text)
    {
        text.Write(_lines.Span);
        if (_cookies.Length > 0) text.WriteLine("cookie"u8, _cookies.Span);
    }

    private bool IsConnect => Method.SequenceEqual("CONNECT"u8);

    private ReadOnlySpan<byte> Authority => ValueOf(Has(Pseudo.Authority) ? Pseudo.Authority : Pseudo.Host);

    private bool Has(Pseudo field) => _places[(int)field] is not null;

    private ReadOnlySpan<byte> ValueOf(Pseudo field) => _places[(int)field] is { } place ? _pseudo.Span[place] : default;

    private static bool HasBlank(ReadOnlySpan<byte> text) => text.ContainsAnyInRange((byte)0, (byte)' ');

    // A path in absolute form would name another host to the service.
    private string? WhyNoTarget()
    {
        var path = ValueOf(Pseudo.Path);
        if (IsConnect) return Has(Pseudo.Path) || Has(Pseudo.Scheme) || Authority.IsEmpty ? "CONNECT takes only :authority" : null;
        return ValueOf(Pseudo.Scheme).IsEmpty ? ":scheme is missing"
            : path is not ([(byte)'/', ..] or [(byte)'*']) || HasBlank(path) ? ":path is missing, or not a path"
            : null;
    }

    private string? AddPseudo(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        Pseudo? field = !_isRequest ? name.SequenceEqual(":status"u8) ? Pseudo.Status : null
            : name.SequenceEqual(":method"u8) ? Pseudo.Method
            : name.SequenceEqual(":scheme"u8) ? Pseudo.Scheme
            : name.SequenceEqual(":path"u8) ? Pseudo.Path
            : name.SequenceEqual(":authority"u8) ? Pseudo.Authority
            : null;
        _hasPseudo = true;
        return field is not null && !_hasRegular && TrySet(field.Value, value) ? null : "a pseudo-header is unknown, repeated or too late";
    }

    private bool TrySet(Pseudo field, ReadOnlySpan<byte> value)
    {
        if (Has(field)) return false;
        _places[(int)field] = _pseudo.Length..(_pseudo.Length + value.Length);
        _pseudo.Write(value);
        return true;
    }

    private string? AddRegular(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        _hasRegular = true;
        var known = KnownFields.Resolve(name);
        if (IsOfConnection(known)) return "a header belongs to a connection of HTTP/1.1";
        if (known == KnownField.ContentLength) return NoteLength(value);
        if (_isRequest) return AddOfRequest(known, name, value);

        // Nobody is believed on their word, in trailers neither.
        if (name.SequenceEqual("grpc-status"u8)) _grpcStatus.Write(_grpcStatus.Length == 0 ? value : default);
        else if (known is not (KnownField.Cheops or KnownField.TE)) _lines.WriteLine(name, value);
        return null;
    }

    private string? AddOfRequest(KnownField known, ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        switch (known)
        {
            case KnownField.Host:
                return TrySet(Pseudo.Host, value) ? null : "host is repeated";
            case KnownField.TE when !Ascii.EqualsIgnoreCase(value, "trailers"u8):
                return "te is not 'trailers'";
            case KnownField.Cookie:
                // HTTP/1.1 has one line for all (RFC 9113 8.2.3).
                if (_cookies.Length > 0 && !value.IsEmpty) _cookies.Write("; "u8);
                _cookies.Write(value);
                return null;
        }

        AnnouncesTrailers |= known == KnownField.Trailer;
        SignsIn |= known == KnownField.Authorization && ConnectionSignIn.IsBy(value);
        _lines.WriteLine(name, value);
        return null;
    }

    private string? NoteLength(ReadOnlySpan<byte> value)
    {
        if (ContentLength >= 0 || !long.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var length))
            return "content-length is not one decimal number";
        ContentLength = length;
        return null;
    }
}
