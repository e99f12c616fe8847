using System.IO.Compression;
using System.Text;
using Cheops.Agent.Hosting;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Transport;
using Cheops.Agent.Transport.Compression;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Transport;

public sealed class CompressionTests
{
    private const string Chunked = "HTTP/1.1 200 OK\r\nX-Mark: in-the-head\r\nTransfer-Encoding: chunked\r\n\r\n";

    private static readonly string List = string.Concat(Enumerable.Range(0, 2000).Select(Element));

    private readonly FakeTimeProvider _time = new();

    private static string Element(int number) =>
        $$$"""{"kind":"Pod","metadata":{"name":"web-{{{number}}}","namespace":"shop"},"secretName":"a","secret":{},"nextPageToken":"b"},""";

    private static string Chunk(string text) => $"{text.Length:x}\r\n{text}\r\n";

    private static string Head(int size, string headers = "") => $"HTTP/1.1 200 OK\r\n{headers}Content-Length: {size}\r\n\r\n";

    private static string Noise(int size, int seed = 1)
    {
        var bytes = new byte[size];
        new Random(seed).NextBytes(bytes);
        return Encoding.Latin1.GetString(bytes);
    }

    // Each send must be readable before the next one is made.
    private async Task<string> WireOfAsync(params string[] sends)
    {
        using var wire = new Wire();
        using var transport = new CompressedTransport(wire, new CompressionBudget(_time));
        foreach (var send in sends)
        {
            await transport.SendAsync(Encoding.Latin1.GetBytes(send));
            Assert.Equal(send, await ReadAsync(transport));
        }

        return Encoding.Latin1.GetString([.. wire.Bytes]);
    }

    private async Task<string> DecodeAsync(string bytes)
    {
        using var wire = new Wire();
        wire.Bytes.AddRange(Encoding.Latin1.GetBytes(bytes));
        using var transport = new CompressedTransport(wire, new CompressionBudget(_time));
        return await ReadAsync(transport);
    }

    private static async Task<string> ReadAsync(CompressedTransport transport)
    {
        var (text, buffer) = (new StringBuilder(), new byte[5000]);
        for (int count; (count = await transport.ReceiveAsync(buffer)) > 0;) text.Append(Encoding.Latin1.GetString(buffer, 0, count));
        return text.ToString();
    }

    [Fact]
    public async Task A_list_shrinks_and_its_heads_and_trailers_stay_plain()
    {
        var hints = $"HTTP/1.1 103 Early Hints\r\nLink: {new string('a', 900)}\r\n\r\n";
        var end = $"0\r\nX-Trailer: {new string('b', 900)}\r\n\r\n";
        var wire = await WireOfAsync(hints, Chunked + Chunk(List) + end);
        Assert.InRange(wire.Length, 1, List.Length / 10);
        Assert.All([hints, Chunked, end], plain => Assert.Contains(plain, wire, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Small_events_are_sent_at_once_and_shrink_by_those_before()
    {
        var wire = await WireOfAsync([Chunked, .. Enumerable.Range(0, 2000).Select(number => Chunk(Element(number)))]);
        Assert.InRange(wire.Length, 1, List.Length / 5);
    }

    [Theory]
    [InlineData("Content-Encoding: br")]
    [InlineData("content-type: Text/HTML; charset=utf-8")]
    [InlineData("Content-Type: application/x-www-form-urlencoded")]
    [InlineData("Cache-Control: private, no-store")]
    [InlineData("Set-Cookie: a=b")]
    [InlineData("Upgrade: websocket")]
    public async Task A_header_keeps_a_body_plain(string header)
    {
        var message = Head(List.Length, $"{header}\r\n") + List;
        Assert.Equal($"\u0002\0\0\0{message}", await WireOfAsync(message));
    }

    [Fact]
    public void Whatever_a_link_stream_can_do_is_passed_on()
    {
        var (stream, compressed) = (typeof(Agent.Mesh.Protocol.LinkStream), typeof(CompressedTransport));
        Assert.Empty(stream.GetInterfaces().Except(compressed.GetInterfaces()));
        Assert.All(
            stream.GetMethods().Where(method => method.IsVirtual && method.DeclaringType == stream),
            method => Assert.Equal(compressed, compressed.GetMethod(method.Name)?.DeclaringType));
    }

    [Fact]
    public async Task A_small_body_stays_plain() =>
        Assert.EndsWith(List[..500], await WireOfAsync(Head(500) + List[..500]), StringComparison.Ordinal);

    [Fact]
    public async Task A_password_in_a_pods_environment_is_not_recognized()
    {
        var pod = $$"""{{List[..1000]}}"env":[{"name":"PASSWORD","value":"hunter2"}]{{List}}""";
        Assert.InRange((await WireOfAsync(Head(pod.Length), pod)).Length, 0, pod.Length / 5);
    }

    [Theory]
    [InlineData("\"password\":\"")]
    [InlineData("\"adminPass\" : \"")]
    [InlineData("\\\"access_token\\\":\\\"")]
    [InlineData("-----BEGIN RSA PRIVATE KEY-----")]
    public async Task A_credential_and_all_after_it_stay_plain_wherever_the_body_is_cut(string sign)
    {
        var (before, after) = (List[..1000], $"hunter2{List[..1000]}");
        for (var cut = 0; cut <= sign.Length; cut++)
        {
            var wire = await WireOfAsync(Head(9000), before + sign[..cut], sign[cut..] + after, before);
            Assert.EndsWith(after + before, wire, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task What_does_not_shrink_is_seldom_tried_and_text_after_it_is_found()
    {
        var (noise, text) = (Noise(1_000_000), string.Concat(Enumerable.Repeat(List, 10)));
        var wire = await WireOfAsync(Head(noise.Length + text.Length), noise, text);
        Assert.Contains(noise[600_000..], wire, StringComparison.Ordinal);
        Assert.InRange(wire.Length, 1, noise.Length + (text.Length / 2));
    }

    [Fact]
    public void The_time_for_compressing_runs_out_and_comes_back()
    {
        var budget = new CompressionBudget(_time);
        _time.Advance(TimeSpan.FromHours(1));
        var begun = budget.Now;
        _time.Advance(TimeSpan.FromSeconds(1));
        budget.Spend(begun);
        Assert.True(budget.IsSpent);
        _time.Advance(TimeSpan.FromSeconds(4));
        Assert.False(budget.IsSpent);
    }

    [Fact]
    public async Task A_slow_codec_leaves_bytes_plain()
    {
        _time.AutoAdvanceAmount = TimeSpan.FromSeconds(1);
        Assert.EndsWith(List[70_000..], await WireOfAsync(Head(List.Length), List), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Any_mixture_in_any_pieces_arrives_as_it_was_sent()
    {
        for (var seed = 0; seed < 60; seed++)
        {
            var chance = new Random(seed);
            int Size() => 1 + chance.Next(1 << chance.Next(4, 18));
            var body = string.Concat(Enumerable.Range(0, 20).Select(at => Chunk(chance.Next(4) == 0 ? Noise(Size(), at) : List[..Size()])));
            List<string> sends = [seed % 2 == 0 ? Chunked : Head(body.Length)];
            for (var at = 0; at < body.Length; at += sends[^1].Length) sends.Add(body.Substring(at, Math.Min(Size(), body.Length - at)));
            await WireOfAsync([.. sends]);
        }
    }

    [Fact]
    public async Task A_stream_that_ends_within_a_block_is_an_error()
    {
        var wire = await WireOfAsync(Head(3000), List[..3000]);
        for (var cut = 4 + Head(3000).Length + 1; cut < wire.Length; cut++)
            await Assert.ThrowsAnyAsync<IOException>(() => DecodeAsync(wire[..cut]));
    }

    // The second block is one reference into the first.
    [Fact]
    public async Task The_format_is_read_as_it_is_described() => Assert.Equal(
        "hi abcabc!",
        await DecodeAsync(Encoding.Latin1.GetString(Convert.FromHexString(
            "00030000686920" + "010a00000200010300fcff616263" + "010500000200032200" + "0200000021"))));

    [Theory]
    [InlineData("03000000")]
    [InlineData("00000000")]
    [InlineData("01ffffff")]
    [InlineData("01030000000007")]
    [InlineData("010500000200032200")]
    [InlineData("010a00000300010300fcff616263")]
    public Task A_malformed_record_is_an_error(string hex) =>
        Assert.ThrowsAsync<IOException>(() => DecodeAsync(Encoding.Latin1.GetString(Convert.FromHexString(hex))));

    [Fact]
    public void A_block_is_not_inflated_beyond_its_size()
    {
        using var bytes = new MemoryStream();
        using (var deflater = new DeflateStream(bytes, CompressionLevel.Optimal)) deflater.Write(new byte[10_000_000]);
        Assert.Throws<IOException>(() => new BlockCodec().Inflate(bytes.ToArray(), new byte[65536]));
    }

    [Theory]
    [InlineData("kubernetes", "kube", "/api/v1/namespaces/a/pods?watch=1", false)]
    [InlineData("kubernetes", "kube", "/apis/rbac.authorization.k8s.io/v1/clusterroles", false)]
    [InlineData("kubernetes", "kube", "/api/v1/%73ecrets", true)]
    [InlineData("kubernetes", "kube", "/api/v1/namespaces/a/serviceaccounts/b/token", true)]
    [InlineData("kubernetes", "kube", "/apis/authentication.k8s.io/v1/tokenreviews", true)]
    [InlineData("openstack", "keystone", "/v3/auth/tokens", true)]
    [InlineData("openstack", "nova", "/v2.1/os-keypairs", true)]
    [InlineData("openstack", "cinder", "/v3/p/attachments/7", true)]
    [InlineData("rest", "*", "/api/Login.json", true)]
    [InlineData("rest", "*", "/api/authors?pageToken=7", false)]
    public void Paths_tell_of_credentials(string profile, string service, string target, bool mayHold) =>
        Assert.Equal(mayHold, BuiltInProfiles.Find(profile)!.Services[service].MayHoldCredentials(Encoding.ASCII.GetBytes(target)));

    [Theory]
    [InlineData(7, 100.0, true)]
    [InlineData(7, null, true)]
    [InlineData(7, 0.5, false)]
    [InlineData(6, 100.0, false)]
    public void Near_sites_and_earlier_agents_get_plain_streams(byte version, double? ms, bool gains) =>
        Assert.Equal(gains, (Planning.Sites.Of("Site2", ms) with { EntryVersion = version }).GainsByCompression());

    // Receives what was sent to it, in small pieces.
    private sealed class Wire : ByteTransport
    {
        private int _read;

        public List<byte> Bytes { get; } = [];

        public override ValueTask<int> ReceiveAsync(Memory<byte> buffer)
        {
            var count = Math.Min(Math.Min(buffer.Length, Bytes.Count - _read), _read % 3 == 0 ? 1 : 1400);
            Bytes.GetRange(_read, count).CopyTo(buffer.Span);
            _read += count;
            return new(count);
        }

        public override ValueTask SendAsync(ReadOnlyMemory<byte> data)
        {
            Bytes.AddRange(data.Span);
            return default;
        }

        public override ValueTask EndSendAsync() => default;

        public override void Abort() => Bytes.Clear();

        protected override void Dispose(bool disposing) => Abort();
    }
}
