using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Replication.Checking;
using Cheops.Proto;

namespace Cheops.Tests.Unit.Replication.Checking;

/// <summary>The words of a body do not depend on the pieces in which it arrives.</summary>
public sealed class BodyWordsTests
{
    [Theory]
    [InlineData("\uFEFF {\"ids\": [7, \"a b:c\", \"x\\\"y\\\\\"]}", "ids|7|a b:c|x\"y\\")]
    [InlineData("[\"bad \\q\", \"cut", "bad \\q|cut")]
    [InlineData("<Key id=\"a\">b &amp; c&apos;s</Key>", "Key id=|a|b & c's|/Key")]
    [InlineData("<Key id='a'>it's</Key>", "Key id=|a|it's|/Key")]
    [InlineData("a=1&b=two+%26+3", "a|1|b|two & 3")]
    public void Words_end_where_their_format_says(string body, string words) =>
        Assert.Equal(words, string.Join('|', WordsOf(body, new Random(1))));

    [Fact]
    public void A_word_that_is_too_long_for_an_id_is_left_out() =>
        Assert.Equal(["b"], WordsOf($"[\"{new string('a', Bounds.LocalIdSizeMax + 1)}\",\"b\"]", new Random(1)));

    [Fact]
    public void Every_string_of_a_document_is_found_in_any_pieces()
    {
        foreach (var seed in TestSeed.All())
        {
            var chance = new Random(seed);
            var texts = Enumerable.Range(0, 100).Select(_ => chance.GetString("ab /\\\"<,:{é\n", chance.Next(1, 12))).ToList();
            var body = new JsonArray([.. texts.Select(static text => JsonValue.Create(text))]).ToJsonString();
            Assert.True(texts.SequenceEqual(WordsOf(body, chance)), TestSeed.Advice(seed));
        }
    }

    private static List<string> WordsOf(string body, Random chance)
    {
        var found = new List<string>();
        var words = new BodyWords(found.Add);
        for (var rest = Encoding.UTF8.GetBytes(body).AsSpan(); !rest.IsEmpty;)
        {
            var size = Math.Min(rest.Length, chance.Next(1, 9));
            words.Add(rest[..size]);
            rest = rest[size..];
        }

        words.EndWord();
        return found;
    }
}
