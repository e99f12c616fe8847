using System.Text;
using Cheops.Agent.Translation.Changes;

namespace Cheops.Tests.Unit.Translation;

public sealed class ValueReaderTests
{
    private const string Encoded = "application/x-www-form-urlencoded", Multipart = "multipart/form-data";
    private const string Patch = "application/json-patch+json", Part = "--b\r\nContent-Disposition: form-data; name=";

    [Theory]
    [InlineData(Encoded, "a=1&b%5Bc%5D=2,3&d[0][id]=4&e[]=5&f=&&g", "a=1 b.c=2 b.c=3 d[].id=4 e[]=5")]
    [InlineData(Encoded, "a=LONG&b=1", "b=1")]
    [InlineData(Multipart, $"preamble\r\n{Part}\"a\"\r\nContent-Type: text/plain\r\n\r\n1\r\n{Part}b[c]\r\n\r\n2\r\n--b--", "a=1 b.c=2")]
    [InlineData(Multipart, $"{Part}\"f\"; filename=\"x\"\r\n\r\n1\r\n{Part}\"a\"\r\n\r\n2\r\n--b--\r\n", "a=2")]
    [InlineData(Multipart, $"{Part}\"a\"\r\n\r\n1\r\n--c\r\n{Part}\"b\"\r\n\r\nLONG\r\n{Part}\"c\"\r\n\r\n3\r\n--b--\r\n", "c=3")]
    [InlineData(Patch, """[{"path":"/a","value":1},{"value":{"c":[2]},"op":"add","path":"/b/0"},{"value":3}]""", "a=1 b[].c[]=2")]
    [InlineData("application/json", """{"a":1,"b":{"c":["2",1.5,"LONG"]},"d":"3"}""", "a=1 b.c[]=2 d=3")]
    public void A_body_gives_the_same_values_however_it_is_cut(string type, string body, string expected)
    {
        var bytes = Encoding.UTF8.GetBytes(body.Replace("LONG", new string('7', 20_000), StringComparison.Ordinal));
        foreach (var size in (int[])[1, 2, 3, 7, 64, bytes.Length])
        {
            var found = new List<string>();
            var reader = new ValueReader(type, value =>
            {
                found.Add($"{value.Field}={value.Value}");
                return false;
            });
            foreach (var piece in bytes.Chunk(size)) reader.Feed(piece);
            reader.Complete();
            Assert.Equal(expected, string.Join(' ', found));
        }
    }
}
