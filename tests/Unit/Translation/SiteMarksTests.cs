using System.Buffers;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;
using CsCheck;

namespace Cheops.Tests.Unit.Translation;

/// <summary>The mark of its site is taken out of what a client puts back, and nothing else.</summary>
public class SiteMarksTests
{
    private static readonly FieldPath Mark = FieldPath.Parse("a['x/s']")!;

    [Theory]
    [InlineData("""{"a":{"x/s":"S"},"b":1}""", """{"a":{},"b":1}""")]
    [InlineData("""{"a":{"x/s" : "S,T" , "c":"x/s"},"b":1}""", """{"a":{"c":"x/s"},"b":1}""")]
    [InlineData("{\"a\":{\n  \"c\": 1,\n  \"x/s\": \"S\"\n}}", """{"a":{"c":1}}""")]
    [InlineData("""{"a":{"x/s":"S","x/s":"T","d":"\"x/s\":\"S\""}}""", """{"a":{"d":"\"x/s\":\"S\""}}""")]
    [InlineData("""{"x/s":"S","labels":{"x/s":"S"},"a":{"b":{"x/s":"S"}}}""", """{"x/s":"S","labels":{"x/s":"S"},"a":{"b":{"x/s":"S"}}}""")]
    public void Only_the_mark_goes_however_the_body_is_cut(string body, string expected) => Gen.Int[0, 9].Array[0, 60].Sample(cuts =>
    {
        var (marks, output, at) = (new SiteMarks(Mark), new ArrayBufferWriter<byte>(), 0);
        var bytes = Encoding.UTF8.GetBytes(body);
        foreach (var cut in cuts.Append(bytes.Length))
        {
            var end = Math.Min(at + cut, bytes.Length);
            marks.Feed(bytes.AsSpan(at..end), output);
            at = end;
        }

        marks.Complete(output);
        Assert.Equal(bytes.Length, output.WrittenCount);
        Assert.True(
            JsonNode.DeepEquals(JsonNode.Parse(expected), JsonNode.Parse(output.WrittenSpan)), Encoding.UTF8.GetString(output.WrittenSpan));
    });

    [Theory]
    [InlineData("data:\n  file: |\n    {\"a\": {\"x/s\": \"S\"}}\n")]
    [InlineData("k8s\0\u0012\u0011{\"a\":{\"x/s\":\"S\"}}")]
    public void Text_in_a_body_that_is_not_JSON_stays(string body)
    {
        var (marks, output) = (new SiteMarks(Mark), new ArrayBufferWriter<byte>());
        foreach (var piece in Encoding.UTF8.GetBytes(body).Chunk(3)) marks.Feed(piece, output);
        marks.Complete(output);
        Assert.Equal(body, Encoding.UTF8.GetString(output.WrittenSpan));
    }
}
