using Cheops.Agent.Calls;

namespace Cheops.Tests.Unit.Replication;

public sealed class WarningHeaderTests
{
    [Theory]
    [InlineData(256, false)]
    [InlineData(257, true)]
    public void A_long_text_is_cut(int length, bool isCut)
    {
        var text = WarningHeader.Of("Site1", new string('a', length))["299 Site1 \"".Length..^1];
        Assert.Equal((256, isCut), (text.Length, text.EndsWith("...", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void What_is_escaped_counts_and_stays_whole(int before)
    {
        var text = WarningHeader.Of("Site1", new string('a', before) + new string('"', 300))["299 Site1 \"".Length..^1];
        Assert.True(text.Length is > 250 and <= 256, text);
        Assert.Equal(text.Count(static c => c == '"'), text.Count(static c => c == '\\'));
    }
}
