using System.Buffers;
using System.Numerics;
using System.Text;
using Cheops.Agent.Applications.Kubernetes;
using Cheops.Agent.Translation.Resources;
using CsCheck;

namespace Cheops.Tests.Unit.Spread.Watching;

/// <summary>The version that stands for several sites, and what becomes of it where it is put back.</summary>
public class VersionTests
{
    private static readonly string Joint = JointVersion.None.With("Site1", new SiteVersion(Shown.All, 204)).With("Site2", new SiteVersion(Shown.All, 77)).ToString();

    [Fact]
    public void It_is_one_number_that_grows_with_each_of_its_own()
    {
        Assert.Equal(65, Joint.Length);
        Assert.Equal(BigInteger.Parse(Joint, System.Globalization.CultureInfo.InvariantCulture).ToString(System.Globalization.CultureInfo.InvariantCulture), Joint);
        var read = JointVersion.Read(Joint)!;
        Assert.Equal((new SiteVersion(Shown.All, 204), new SiteVersion(Shown.All, 77), null), (read.Of("Site1"), read.Of("Site2"), read.Of("Site3")));
        Assert.True(read.IsOf(["Site2", "Site1"]));
        Assert.False(read.IsOf(["Site1"]) || read.IsOf(["Site1", "Site3"]));
        foreach (var site in (string[])["Site1", "Site2"])
            Assert.True(string.CompareOrdinal(read.With(site, read.Of(site)!.Value with { Number = 205 }).ToString(), Joint) > 0);
    }

    [Theory]
    [InlineData("")]
    [InlineData("0")]
    [InlineData("204")]
    [InlineData("111111111111111111111111111111111111111")]
    public void Nothing_else_is_one(string text) => Assert.Null(JointVersion.Read(text));

    [Theory]
    [InlineData("{\"a\":\"12\",\"metadata\":{\"resourceVersion\":\"%\"},\"b\":3}", "{\"a\":\"12\",\"metadata\":{\"resourceVersion\":\"77\"_},\"b\":3}")]
    [InlineData("resourceVersion: '%'\nname: x\n", "resourceVersion: '77'_\nname: x\n")]
    [InlineData("{\"note\":\"\\\"%\\\"\", \"n\":%}", "{\"note\":\"\\\"%\\\"\", \"n\":%}")]
    public void Where_it_is_put_back_the_site_gets_its_own(string body, string expected)
    {
        body = body.Replace("%", Joint, StringComparison.Ordinal);
        expected = expected.Replace("%", Joint, StringComparison.Ordinal).Replace("_", new string(' ', Joint.Length - 2), StringComparison.Ordinal);
        Gen.Int[1, 80].Array[0, 8].Sample(cuts => Assert.Equal(expected, Encoding.UTF8.GetString(Edit(Encoding.UTF8.GetBytes(body), cuts))));
    }

    [Fact]
    public void In_protobuf_it_keeps_its_length_too()
    {
        // Metadata with a resourceVersion (6), and after it a generation (7), whose tag looks like a digit.
        foreach (var sites in (int[])[1, 2, 5])
        {
            var joint = Enumerable.Range(1, sites).Aggregate(JointVersion.None, (version, i) => version.With($"Site{i}", new SiteVersion(Shown.All, 100 + i))).ToString();
            byte[] length = joint.Length > 127 ? [(byte)(joint.Length & 0x7F | 0x80), (byte)(joint.Length >> 7)] : [(byte)joint.Length];
            byte[] metadata = [0x0A, 3, .. "web"u8, 0x32, .. length, .. Encoding.ASCII.GetBytes(joint), 0x38, 0x31];
            Gen.Int[1, 80].Array[0, 8].Sample(cuts =>
            {
                var edited = Edit(metadata, cuts);
                Assert.Equal(metadata.Length, edited.Length);
                Assert.Equal([0x0A, 3, .. "web"u8, 0x32, 3, .. "101"u8], edited[..10]);
                var filled = (edited[12] & 0x7F) | (edited[13] << 7);
                Assert.Equal(2047 << 3 | 2, (edited[10] & 0x7F) | (edited[11] << 7));
                Assert.Equal([0x38, 0x31], edited[(14 + filled)..]);
            });
        }
    }

    private static byte[] Edit(byte[] body, int[] cuts)
    {
        var output = new ArrayBufferWriter<byte>();
        var versions = new OwnVersions(site: body.AsSpan().IndexOf("web"u8) == 2 ? "Site1" : "Site2");
        var at = 0;
        foreach (var cut in cuts.Append(body.Length))
        {
            var end = Math.Min(at + cut, body.Length);
            versions.Feed(body.AsSpan(at..end), output);
            at = end;
        }

        versions.Complete(output);
        return output.WrittenSpan.ToArray();
    }
}
