using System.Buffers;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;
using CsCheck;

namespace Cheops.Tests.Unit.Translation;

/// <summary>The mark of its site is taken out of what a client puts back, and nothing else.</summary>
public class SiteMarksTests
{
    [Theory]
    [InlineData("""{"a":{"x/s":"S"},"b":1}""", """{"a":{},"b":1}""")]
    [InlineData("""{"a":{"x/s" : "S,T" , "c":"x/s"},"b":1}""", """{"a":{"c":"x/s"},"b":1}""")]
    [InlineData("{\n  \"c\": 1,\n  \"x/s\": \"S\"\n}", """{"c":1}""")]
    [InlineData("""[{"c":1,"x/s":"S","d":2},{"x/s":"S","x/s":"T","d":"\"x/s\":\"S\""}]""", """[{"c":1,"d":2},{"d":"\"x/s\":\"S\""}]""")]
    [InlineData("""{"x/s":null,"c":["x/s","x/s"],"d":{"x/s":{"e":1}}}""", """{"x/s":null,"c":["x/s","x/s"],"d":{"x/s":{"e":1}}}""")]
    public void Only_the_mark_goes_however_the_body_is_cut(string body, string expected) => Gen.Int[0, 9].Array[0, 60].Sample(cuts =>
    {
        var (marks, output, at) = (new SiteMarks("x/s"), new ArrayBufferWriter<byte>(), 0);
        var bytes = Encoding.UTF8.GetBytes(body);
        foreach (var cut in cuts.Append(bytes.Length))
        {
            var end = Math.Min(at + cut, bytes.Length);
            marks.Feed(bytes.AsSpan(at..end), output);
            at = end;
        }

        marks.Complete(output);
        Assert.Equal(bytes.Length, output.WrittenCount);
        Assert.True(JsonNode.DeepEquals(JsonNode.Parse(expected), JsonNode.Parse(output.WrittenSpan)), Encoding.UTF8.GetString(output.WrittenSpan));
    });
}
