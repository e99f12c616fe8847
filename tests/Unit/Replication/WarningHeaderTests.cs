using Cheops.Agent.Calls.Headers;

namespace Cheops.Tests.Unit.Replication;

public sealed class WarningHeaderTests
{
    [Theory]
    [InlineData(512, false)]
    [InlineData(513, true)]
    public void A_long_text_is_cut(int length, bool isCut)
    {
        var text = WarningHeader.Of("Site1", new string('a', length))["299 Site1 \"".Length..^1];
        Assert.Equal((512, isCut), (text.Length, text.EndsWith("...", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void What_is_escaped_counts_and_stays_whole(int before)
    {
        var text = WarningHeader.Of("Site1", new string('a', before) + new string('"', 300))["299 Site1 \"".Length..^1];
        Assert.True(text.Length is > 506 and <= 512, text);
        Assert.Equal(text.Count(static c => c == '"'), text.Count(static c => c == '\\'));
    }
}
