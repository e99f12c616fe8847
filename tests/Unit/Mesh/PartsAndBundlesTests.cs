using Cheops.Agent.Mesh.Protocol;
using Cheops.Proto;
using Cheops.Proto.Links;

namespace Cheops.Tests.Unit.Mesh;

public sealed class PartsAndBundlesTests
{
    [Theory]
    [InlineData("01000000AA" + "00000000" + "02000000BBCC", "AA,,BBCC")]
    [InlineData("01000000AA" + "0200", "AA")]
    [InlineData("01000000AA" + "02000000BB", "AA")]
    [InlineData("FFFFFFFFAA", "")]
    public void A_bundle_is_read_as_far_as_it_is_whole(string bytes, string expected)
    {
        List<string> frames = [];
        ReadOnlyMemory<byte> rest = Convert.FromHexString(bytes);
        while (Bundle.TryTake(ref rest, out var frame)) frames.Add(Convert.ToHexString(frame.Span));
        Assert.Equal(expected, string.Join(',', frames));
    }

    [Fact]
    public void Parts_out_of_place_or_beyond_the_bounds_are_refused()
    {
        var parts = new PartAssembly();
        var (first, last) = (new Frame { Kind = FrameKind.Part }, new Frame { Kind = FrameKind.Message, Flags = FrameFlags.LastPart });
        Assert.False(Takes(last, 1));
        Assert.False(Takes(first with { Offset = 10 }, 1));
        Assert.True(Takes(first, 10));
        Assert.False(Takes(first with { Offset = 11 }, 1));
        Assert.False(Takes(first with { Offset = 10 }, Bounds.OpenPayloadSizeMax - 9));
        Assert.False(Takes(last, Bounds.FramePayloadSizeMax - 9));
        Assert.True(Takes(last, Bounds.FramePayloadSizeMax - 10));
        Assert.False(Takes(last, 1));

        bool Takes(Frame frame, int size)
        {
            ReadOnlySpan<byte> payload = new byte[size];
            return parts.TryTake(frame, ref payload);
        }
    }
}
