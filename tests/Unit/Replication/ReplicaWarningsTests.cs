using System.Text;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Warnings that any client can read, whatever a service has answered.</summary>
public sealed class ReplicaWarningsTests
{
    [Theory]
    [InlineData("web at Site2: done", "299 - \"web at Site2: done\"")]
    [InlineData("namespaces \"a\\b\" not found", "299 - \"namespaces \\\"a\\\\b\\\" not found\"")]
    [InlineData("two\r\nWarning: lines\u0000\u0085 \t", "299 - \"two Warning: lines\"")]
    [InlineData("Zürich", "299 - \"Zürich\"")]
    public void A_text_is_quoted_and_has_no_control_characters(string text, string value) =>
        Assert.Equal(value, Encoding.UTF8.GetString(WarningHeader.Unattributed(text)));

    [Theory]
    [InlineData("x")]
    [InlineData("\"")]
    [InlineData("x\"")]
    [InlineData("😀")]
    [InlineData("x😀")]
    public void A_long_text_is_cut_between_characters(string piece)
    {
        var value = new UTF8Encoding(false, true).GetString(WarningHeader.Unattributed(string.Concat(Enumerable.Repeat(piece, 1000))));
        var text = value["299 - \"".Length..^1];
        Assert.InRange(text.Length, WarningHeader.WarningLengthMax - 2, WarningHeader.WarningLengthMax);
        Assert.Equal(0, (text.Length - text.TrimEnd('\\').Length) % 2);
        Assert.EndsWith("\"", value, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(
        """{"kind":"Status","metadata":{},"message":"namespaces \"a\" not found","reason":"NotFound"}""", "namespaces \"a\" not found")]
    [InlineData("""{"kind":"Status","message":"cut behind it","reas""", "cut behind it")]
    [InlineData("""{"badRequest": {"code": 400, "message": "Invalid imageRef"}}""", "Invalid imageRef")]
    [InlineData("""{"message":{"more":1},"error":"x"}""", """{"message":{"more":1},"error":"x"}""")]
    [InlineData("""{"kind":"Status","message": "Pod \"p\" is inval""", "Pod \"p\" is inval")]
    [InlineData("""{"message":"cut in an escape \u00""", "cut in an escape ")]
    [InlineData("""{"message":"cut in a pair \ud83d\ude""", "cut in a pair ")]
    [InlineData("""{"message":""", """{"message":""")]
    [InlineData("<html>no</html>", "<html>no</html>")]
    [InlineData("", "")]
    public void The_message_of_an_answer_is_found(string answer, string message) =>
        Assert.Equal(Quotes.Of(message), ResponseText.MessageIn(answer));
}
