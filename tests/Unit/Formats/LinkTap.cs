using System.Security.Cryptography;
using System.Text;
using Cheops.Agent.Mesh;
using Cheops.Agent.Transport;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Formats;

/// <summary>Records the requests that agents send each other, with their responses.</summary>
internal sealed class LinkTap(params string[] services)
{
    // Marks the streams that the test opens itself, which are not recorded.
    private const string OfTest = "192.0.2.2";

    private readonly List<(string Path, string Text)> _calls = [];

    /// <summary>A response in place of the callee's, by the request's path; null lets the callee respond.</summary>
    public Func<string, string?> Instead { get; set; } = static _ => null;

    public bool Has(string path) => _calls.Any(call => call.Path == path);

    /// <summary>The calls since the last time, or only those of some paths.</summary>
    public string[] Take(params string[] paths)
    {
        string[] taken = [.. _calls.Where(call => paths.Length == 0 || paths.Contains(call.Path)).Select(call => call.Text)];
        _calls.Clear();
        return taken;
    }

    public Channel Between(string from, string to, StreamOpening opening, Channel callee)
    {
        if (!services.Contains(opening.Service) || opening.ClientAddress == OfTest) return callee;
        var (caller, tapped) = MemoryTransport.Pair();
        _ = RelayAsync($"{from} to {to}", opening.Service, tapped, callee);
        return caller;
    }

    /// <summary>Sends a request as another agent would, and prints the response.</summary>
    public static async Task<string> SendAsync(
        IMesh from, string to, StreamOpening opening, string line, byte[] body, string headers = "") =>
        Show("< ", await SendRawAsync(from, to, opening, line, body, headers), ResponseLayout(opening.Service, line.Split(' ')[1]));

    /// <summary>The response to such a request; null when the stream ends without one.</summary>
    public static async Task<Asked?> SendRawAsync(
        IMesh from, string to, StreamOpening opening, string line, byte[] body, string headers = "")
    {
        await using var channel = from.OpenStream(to, opening with { ClientAddress = OfTest });
        if (body.Length > 0) headers += $"Content-Length: {body.Length}\r\n";
        var sending = TryWriteAsync(channel, [.. Wire.Raw($"{line} HTTP/1.1\r\nHost: {opening.Service}\r\n{headers}\r\n"), .. body]);
        var response = await RawHttp.ReadAsync(channel);
        channel.Abort();
        await sending;
        return response;
    }

    public static string Show(string mark, Asked? message, Func<Layouts, Layouts>? layout = null)
    {
        if (message is null) return $"{mark}nothing: the stream ends";
        var body = Encoding.Latin1.GetBytes(message.Content);
        var isBinary = !message.FirstLine.StartsWith("HTTP/", StringComparison.Ordinal)
            || message.Field("Content-Type") == "application/octet-stream";
        var text = body.Length == 0 ? ""
            : layout is not null && isBinary ? Layouts.Show(body, layout)
            : body.Length > 4096 ? $"{body.Length} bytes with the SHA-256 {Convert.ToHexStringLower(SHA256.HashData(body))}"
            : Encoding.UTF8.GetString(body);
        var head = body.Length == 0 ? message.Head
            : message.Head.Replace($"Content-Length: {body.Length}", "Content-Length: <length>", StringComparison.Ordinal);
        return string.Join('\n', $"{head}\n{text}".Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries).Select(line => mark + line));
    }

    private async Task RelayAsync(string between, string service, Channel caller, Channel callee)
    {
        await using var callerEnd = caller;
        await using var calleeEnd = callee;
        if (await RawHttp.ReadAsync(caller) is not { } request) return;
        var path = request.FirstLine.Split(' ')[1];
        var given = Instead(path)?.Split("\r\n\r\n", 2);
        if (given is null) await TryWriteAsync(callee, BytesOf(request));
        var response = given is null ? await RawHttp.ReadAsync(callee) : new Asked(given[0], given[1]);
        var shown = Show("> ", request, RequestLayout(service, path)) + "\n" + Show("< ", response, ResponseLayout(service, path));
        _calls.Add((path, $"{between}, {service}\n{shown}"));
        if (response is null) return;
        await TryWriteAsync(caller, BytesOf(response));

        // Closing first would reset the stream before the caller has read the response.
        await RawHttp.ReadAsync(caller);
    }

    private static byte[] BytesOf(Asked message) => Encoding.Latin1.GetBytes($"{message.Head}\r\n\r\n{message.Body}");

    private static async Task TryWriteAsync(Channel channel, byte[] bytes)
    {
        try
        {
            await channel.Output.WriteAsync(bytes);
        }
        catch (IOException)
        {
            // The other end has responded early, or has given up.
        }
    }

    private static Func<Layouts, Layouts>? RequestLayout(string service, string path) => (service, path) switch
    {
        ("cheops.looks", "/content") => body => body.Byte("mark").Nested("head", head => head.Entry()).Text("content"),
        ("cheops.trials" or "cheops.looks", _) => body => body.Entry(),
        ("cheops.moves", "/where") => body => body.Id("group").Texts("former").Int("hops").Key(),
        ("cheops.moves", "/found") => body => body.Texts("sites"),
        ("cheops.known", "/thing") => body => body.Byte("version").Text("site").Text("service").Text("path").Texts("others")
            .Line().Long("changed").Long("heard").Byte("isEnding").Text("readers").Text("text"),
        ("cheops.members", "/news") => News,
        ("cheops.members", "/catalog") => Catalog,
        ("cheops.members", "/certificates") => body => body.Opaque("by").Opaque("siteEntry").IfMore(Deeds),
        ("cheops.members", "/leave") => body => body.OpaqueRest("deed"),
        ("cheops.members", "/invite") => body => body.Text("site").Long("lifeMs").Byte("again"),
        ("cheops.members", "/reach") => body => Certificates(body).Texts("addresses"),
        ("cheops.members", "/succession" or "/succeeded") => body => body.OpaqueRest("siteEntry"),
        _ => null,
    };

    private static Func<Layouts, Layouts>? ResponseLayout(string service, string path) => (service, path) switch
    {
        ("cheops.trials", _) => body => body.Int("status").Text("message").Byte("exists"),
        ("cheops.looks", "/content") => body =>
            body.Byte("kind").Byte("isReplica").Text("localId").Text("sameness").Text("detail").Byte("isGone"),
        ("cheops.looks", _) => body => body.Byte("kind").Byte("isReplica").Text("localId").Text("sameness").Text("detail"),
        ("cheops.moves", _) => body => body.Byte("fate").Texts("sites").Text("detail"),
        ("cheops.members", "/news") => News,
        ("cheops.members", "/catalog") => Catalog,
        ("cheops.members", "/certificates" or "/succession") => Certificates,
        ("cheops.members", "/invite") => body => body.Byte("isTaken", out var isTaken).OpaqueIf(isTaken == 1, "lineOrReason"),
        ("cheops.members", "/reach") => body => body.Texts("reached"),
        _ => null,
    };

    private static Layouts News(Layouts body) => Catalog(
        body.Byte("version").Varying("digest").Byte("flags").Opaque("parts").Opaque("which").Opaque("known").Opaque("lacks").Line())
        .Varying("time").IfMore(more => Deeds(more.Varying("wholeDigest")));

    private static Layouts Deeds(Layouts body) => body.Many("deeds", one => one.Opaque("deed"));

    private static Layouts Catalog(Layouts body) => body
        .Many("removed", one => one.Opaque("key").Text("site").Text("by").Varying("at")).Many("entries", one => one.Opaque("siteEntry"));

    private static Layouts Certificates(Layouts body) => body.Opaque("by").Opaque("control").Opaque("bulk");
}
