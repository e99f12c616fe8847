using System.Buffers;
using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Translation.Json;

namespace Cheops.Tests.Unit.Spread.Pages;

/// <summary>A list whose elements are in an inner object of its response.</summary>
public class NestedListTests
{
    [Theory]
    [InlineData("""{"a":1,"data":{"x":2,"keys":["a","b"],"y":3},"z":4}""", """{"a":1,"data":{"keys":["a","b"],"x":2,"y":3},"z":4}""")]
    [InlineData("""{"data":{"keys":null}}""", """{"data":{"keys":[]}}""")]
    [InlineData("""{"data":{"keys":["a"],"key_info":{"a":1},"revision":7}}""", """{"data":{"keys":["a"]}}""")]
    [InlineData("""{"data":{"x":{"keys":[0]},"keys":["a"]}}""", """{"data":{"keys":["a"],"x":{"keys":[0]}}}""")]
    [InlineData("""{"data.keys":["a"],"z":4}""", """{"data.keys":["a"],"z":4}""")]
    [InlineData("""{"data":{"keys":["a"]},"data":1}""", """{"data":{"keys":["a"]}}""")]
    public void It_is_written_again_from_any_split_without_what_holds_for_one_site(string response, string written)
    {
        var lists = ListProfile.Conventions with { Elements = ["data.keys"], OfOneSite = [FieldPath.Parse("data.key_info")!] };
        for (var size = 1; size <= response.Length; size++)
        {
            var (reader, writer, output) = (new AnswerReader(lists.Elements), new FrameWriter(lists, true), new ArrayBufferWriter<byte>());
            var count = 0;
            foreach (var piece in Encoding.UTF8.GetBytes(response).Chunk(size))
            {
                for (var at = 0; reader.TryNext(piece, ref at); count++)
                {
                    if (count == 0) writer.Begin(reader.Frame, reader.Name, null, output);
                    else output.Write(","u8);
                    output.Write(reader.Element.Span);
                }
            }

            if (count == 0) writer.Begin(reader.Frame, reader.Name, null, output);
            writer.End(reader.Frame, [], output);
            Assert.Equal(written, Encoding.UTF8.GetString(output.WrittenSpan));
        }
    }

    [Theory]
    [InlineData("""{"data":[{"keys":[1]}]}""")]
    [InlineData("""{"keys":[1],"other":{"keys":[1]}}""")]
    [InlineData("""{"data":{"keys":{"a":[1]}}}""")]
    public void No_other_array_passes_for_it(string response)
    {
        var (reader, at) = (new AnswerReader(["data.keys"]), 0);
        Assert.False(reader.TryNext(Encoding.UTF8.GetBytes(response), ref at) || reader.IsList);
    }
}
