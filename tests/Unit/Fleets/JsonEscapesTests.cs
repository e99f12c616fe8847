using System.Text;
using Cheops.Agent.Translation.Json;

namespace Cheops.Tests.Unit.Fleets;

public sealed class JsonEscapesTests
{
    [Theory]
    [InlineData(""" "\u003Cp\u003E\u00E9\u0447\uD83D\uDE00" """, " \"<p>\u00E9\u0447\U0001F600\" ")]
    [InlineData(""" "\u0022\u005C" """, """ "\"\\" """)]
    [InlineData(""" "\\u003C\n\u0001\uD83Dx" """, """ "\\u003C\n\u0001\uD83Dx" """)]
    public void Only_needed_escapes_stay(string json, string shortened) =>
        Assert.Equal(shortened, Encoding.UTF8.GetString(JsonEscapes.Shorten(Encoding.UTF8.GetBytes(json)).Span));
}
