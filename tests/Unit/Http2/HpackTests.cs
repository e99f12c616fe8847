using System.Text;
using Cheops.Proto.Http2;
using CsCheck;

namespace Cheops.Tests.Unit.Http2;

public sealed class HpackTests
{
    // Around the sizes at which a length takes another byte.
    private static readonly Gen<int> Sizes = Gen.OneOf(Gen.Int[0, 300], Gen.Int[16_400, 16_600]);

    private sealed class Lines : List<string>, IFieldSink
    {
        public void Add(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value) =>
            Add($"{Encoding.Latin1.GetString(name)}: {Encoding.Latin1.GetString(value)}");
    }

    private static Lines Decode(HpackDecoder decoder, string hex)
    {
        var lines = new Lines();
        decoder.Decode(Convert.FromHexString(hex), lines);
        return lines;
    }

    // RFC 7541 C.3 and C.4.
    [Theory]
    [InlineData(
        "828684410f7777772e6578616d706c652e636f6d", "828684be58086e6f2d6361636865",
        "828785bf400a637573746f6d2d6b65790c637573746f6d2d76616c7565")]
    [InlineData("828684418cf1e3c2e5f23a6ba0ab90f4ff", "828684be5886a8eb10649cbf", "828785bf408825a849e95ba97d7f8925a849e95bb8e8b4bf")]
    public void The_requests_of_the_RFC_are_decoded(string first, string second, string third)
    {
        var decoder = new HpackDecoder();
        string[] root = [":method: GET", ":scheme: http", ":path: /", ":authority: www.example.com"];
        Assert.Equal(root, Decode(decoder, first));
        Assert.Equal([.. root, "cache-control: no-cache"], Decode(decoder, second));
        Assert.Equal([root[0], ":scheme: https", ":path: /index.html", root[3], "custom-key: custom-value"], Decode(decoder, third));
    }

    [Theory]
    [InlineData("80")] // index 0
    [InlineData("be")] // beyond the tables
    [InlineData("3fe21f")] // a table of 4,097 bytes
    [InlineData("8220")] // a new size after a field
    [InlineData("400161016220be")]
    [InlineData("ffffffffffff7f")]
    [InlineData("ff")]
    [InlineData("000161")]
    [InlineData("0001610562")]
    [InlineData("0001618118")] // padding with zeros
    [InlineData("000161821fff")] // padding of over seven bits
    [InlineData("00016184ffffffff")] // EOS
    public void An_invalid_block_ends_the_connection(string hex) => Assert.Equal(
        Http2Error.CompressionError, Assert.Throws<ConnectionErrorException>(() => Decode(new HpackDecoder(), hex)).Error);

    [Fact]
    public void The_dynamic_table_has_the_newest_fields_that_fit() =>
        Gen.Select(Gen.Int[0, 9], Gen.OneOf(Gen.Int[0, 3], Gen.Int[0, 4_096])).List[1, 300].Sample(steps =>
        {
            var (table, model, capacity) = (new HpackTable(), new List<int>(), HpackTable.SizeMax);
            foreach (var (kind, size) in steps)
            {
                if (kind == 0) table.Resize(capacity = HpackTable.SizeMax - size);
                else table.Add("n"u8, new byte[size]);
                if (kind != 0) model.Insert(0, size);
                while (model.Sum(one => one + 33) > capacity) model.RemoveAt(model.Count - 1);
                Assert.Equal(model, Enumerable.Range(62, model.Count).Select(index => table.At(index).Value.Length));
            }

            Assert.Throws<ConnectionErrorException>(() => table.At(62 + model.Count));
        });

    [Fact]
    public void What_is_encoded_is_decoded_with_names_in_lower_case() =>
        Gen.Select(Gen.String[Gen.Char.AlphaNumeric, 1, 200], Sizes).List[0, 5].Sample(fields =>
        {
            var (block, lines) = (default(ByteQueue), new Lines());
            foreach (var (name, size) in fields) HpackEncoder.Write(ref block, Encoding.ASCII.GetBytes(name), new byte[size]);
            new HpackDecoder().Decode(block.Span, lines);
            Assert.Equal(fields.Select(field => $"{field.Item1.ToLowerInvariant()}: {new string('\0', field.Item2)}"), lines);
        });
}
