using System.Buffers;
using System.Text;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Proto;
using Cheops.Proto.Http;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Requests.Links;

/// <summary>The links of the response to one request with a prefix. Many services make theirs without <c>X-Forwarded-Prefix</c>.</summary>
/// <remarks>
/// A body with a length of at most 256 KiB is read first. Any other body that may be a list is decoded and sent in chunks. So such a
/// request accepts no coding but gzip.
/// </remarks>
internal sealed class ResponseLinks : IResponseLinks
{
    // They speak of the bytes that the service has sent.
    private static readonly byte[][] OfTheBytes =
    [
        [.. "Content-Encoding"u8], [.. "Content-MD5"u8], [.. "Digest"u8], [.. "Content-Digest"u8], [.. "Repr-Digest"u8],
        [.. "Accept-Ranges"u8],
    ];

    private readonly Exchange _exchange;
    private readonly ListProfile _lists;
    private readonly string _prefix;
    private readonly bool _isList;

    /// <summary>For a request whose prefix has been taken off.</summary>
    public ResponseLinks(Exchange exchange, ServiceProfile profile, string prefix)
    {
        (_exchange, _lists, _prefix) = (exchange, profile.Lists, prefix);

        // A list that goes on by tokens or paths has no absolute URL of a page.
        if (exchange.Request.Method != HttpMethod.Get || _lists.Next is { IsMarker: false } or { IsPath: true }) return;
        var kind = profile.KindOf(exchange.Path);
        _isList = kind == ReadKind.List;
        ReadsBody = kind is ReadKind.List or ReadKind.Unknown || exchange.MatchIn(profile).Kind == PathKind.Action;
    }

    /// <inheritdoc/>
    public bool ReadsBody { get; }

    private LinkPrefix Rule => field ??= RuleOf(_exchange, _prefix);

    /// <inheritdoc/>
    public void EditHead(int status, ResponseHead? head, HeadEdits edits)
    {
        if (head is not null) TakeLinks(head, edits);
        var written = edits.Added.Written;
        if (written.IndexOf((byte)'/') < 0) return;
        var lines = Encoding.Latin1.GetString(written).Split("\r\n");
        var hasChanged = false;
        for (var i = 0; i < lines.Length; i++)
        {
            if (lines[i].Split(':', 2) is not [var name, var rest]) continue;
            var value = rest.Trim(' ', '\t');
            var edited = name.ToLowerInvariant() switch
            {
                "location" when status is >= 300 and < 400 => Rule.Redirect(value),
                "location" or "content-location" => Rule.Absolute(value, out _),
                "link" => Rule.InLinkHeader(value),
                _ => null,
            };
            if (edited is not null) (lines[i], hasChanged) = ($"{name}: {edited}", true);
        }

        if (!hasChanged) return;
        edits.Added.Clear();
        edits.Added.AddEncoded(Encoding.Latin1.GetBytes(string.Join("\r\n", lines)));
    }

    /// <inheritdoc/>
    public async ValueTask<BodySource> EditAsync(ResponseHead head, BodySource body, HeadEdits edits)
    {
        var coding = ValueOf(head, "content-encoding"u8);
        var isGzip = GzipBody.IsGzip(coding);
        if (body.Framing == BodyFraming.None || (coding is not ("" or "identity") && !isGzip)
            || !MayBeList(head.Status, ValueOf(head, "content-type"u8), ValueOf(head, "content-disposition"u8))) return body;

        // A small body without such links keeps its bytes, length and digests. One without a length may be a stream, and is not awaited.
        if (body.Framing == BodyFraming.Length && head.ContentLength <= Bounds.BodyMemorySizeMax)
        {
            ReadOnlyMemory<byte> bytes;
            try
            {
                bytes = await body.ReadAllAsync(Bounds.BodyMemorySizeMax);
            }
            catch (IOException e)
            {
                return new FailedBody(e);
            }

            body = new MemoryBody(bytes);
            if (!await MayChangeAsync(bytes, isGzip)) return body;
        }

        edits.Removed |= KnownField.ContentLength.Bit();
        edits.RemovedNames.AddRange(OfTheBytes);
        return new Prefixed(isGzip ? new GzipBody(body) : body, NewFilter());
    }

    /// <inheritdoc/>
    public BodySource Edit(int status, FieldLines headers, BodySource body)
    {
        var isList = MayBeList(status, Value("Content-Type"), Value("Content-Disposition")) && Value("Content-Encoding").Length == 0;
        return isList ? new Prefixed(body, NewFilter()) : body;

        string Value(string name) => HeaderLines.ValueOf(headers.Written, name);
    }

    private bool MayBeList(int status, string type, string disposition) =>
        ReadsBody && status == 200 && disposition.Length == 0 && HeaderLines.MediaType(type).EndsWith("json", StringComparison.Ordinal);

    private ListLinks NewFilter() => new(Rule, _isList, _lists.Next?.Field);

    private async ValueTask<bool> MayChangeAsync(ReadOnlyMemory<byte> bytes, bool isGzip)
    {
        var filter = NewFilter();
        var trial = new Prefixed(isGzip ? new GzipBody(new MemoryBody(bytes)) : new MemoryBody(bytes), filter);
        try
        {
            // A socket's thread must not decode without a bound.
            for (var size = 0; size <= Bounds.BodyMemorySizeMax && !filter.HasChanged;)
            {
                var piece = await trial.ReadAsync();
                if (piece.IsEmpty) return false;
                size += piece.Length;
            }

            return true;
        }
        catch (IOException)
        {
            // It is not what its encoding says, and the client is to see that itself.
            return false;
        }
    }

    // The head's own links become edits, where those of other editors are, too.
    private static void TakeLinks(ResponseHead head, HeadEdits edits)
    {
        var before = edits.RemovedNames.ToArray();
        foreach (ref readonly var line in head.Fields)
        {
            var name = head.Name(line);
            var isLink = line.Known == KnownField.Location
                ? (edits.Removed & KnownField.Location.Bit()) == 0
                : Ascii.EqualsIgnoreCase(name, "link"u8) || Ascii.EqualsIgnoreCase(name, "content-location"u8);
            foreach (var removed in before) isLink &= !Ascii.EqualsIgnoreCase(name, removed);
            if (!isLink || head.ConnectionNames(name)) continue;
            edits.RemovedNames.Add(name.ToArray());
            edits.Added.Add(name, head.Value(line));
        }
    }

    private static string ValueOf(MessageHead head, ReadOnlySpan<byte> name) =>
        head.TryGet(name, out var line) ? Encoding.Latin1.GetString(head.Value(line)) : "";

    private static LinkPrefix RuleOf(Exchange exchange, string prefix)
    {
        var address = new FieldLines();
        ForwardedFields.AddAddress(exchange, address, prefix);
        var (scheme, host, port) = (Told("X-Forwarded-Proto"), Told("X-Forwarded-Host"), Told("X-Forwarded-Port"));
        var outer = HeaderLines.ValueOf(address.Written, "X-Forwarded-Prefix")[..^prefix.Length];
        address.Clear();
        var (own, reached) = (exchange.Origin.Scheme, exchange.Origin.Reached);
        if (reached is { Address.IsIPv4MappedToIPv6: true }) reached = new(reached.Address.MapToIPv4(), reached.Port);
        var hasPort = host.LastIndexOf(':') > host.LastIndexOf(']');
        var withPort = hasPort || port.Length == 0 ? host : $"{host}:{port}";
        var named = Encoding.Latin1.GetString(exchange.Request.Authority);
        return new LinkPrefix
        {
            Prefix = prefix,
            Path = Encoding.Latin1.GetString(exchange.Path),
            Public = [LinkPrefix.AuthorityOf(scheme, host), LinkPrefix.AuthorityOf(scheme, withPort), host.ToLowerInvariant()],
            Inner = [LinkPrefix.AuthorityOf(own, named), LinkPrefix.AuthorityOf(own, reached?.ToString() ?? named)],
            Outer = outer,
        };

        string Told(string name) => HeaderLines.ValueOf(address.Written, name).Split(',')[0].Trim();
    }

    private sealed class Prefixed(BodySource body, ListLinks filter) : ChangedBody(body)
    {
        public override BodyFraming Framing => BodyFraming.Chunked;

        protected override void Feed(ReadOnlySpan<byte> piece, IBufferWriter<byte> output) => filter.Feed(piece, output);

        protected override void Complete(IBufferWriter<byte> output) => filter.Complete(output);
    }
}
