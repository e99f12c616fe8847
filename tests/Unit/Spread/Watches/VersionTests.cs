using System.Buffers;
using System.Numerics;
using System.Text;
using Cheops.Agent.Applications.Kubernetes;
using Cheops.Agent.Translation.Resources;
using CsCheck;

namespace Cheops.Tests.Unit.Spread.Watches;

/// <summary>The version that stands for several sites, and what becomes of it where it is put back.</summary>
public class VersionTests
{
    private static readonly string Joint =
        JointVersion.None.With("Site1", new SiteVersion(Shown.All, 204)).With("Site2", new SiteVersion(Shown.All, 77)).ToString();

    [Fact]
    public void It_is_one_number_that_grows_with_each_of_its_own()
    {
        Assert.Equal(65, Joint.Length);
        Assert.Equal(BigInteger.Parse(Joint, System.Globalization.CultureInfo.InvariantCulture)
            .ToString(System.Globalization.CultureInfo.InvariantCulture), Joint);
        var read = JointVersion.Read(Joint)!;
        Assert.Equal((new SiteVersion(Shown.All, 204), new SiteVersion(Shown.All, 77), null),
            (read.Of("Site1"), read.Of("Site2"), read.Of("Site3")));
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

    // '%' is a version in its own field, and '#' the same digits as a user's value.
    [Theory]
    [InlineData("""{"a":"#","metadata":{"resourceVersion":"%","labels":{"resourceVersion":"#"}},"n":#}""")]
    [InlineData("""{"data":{"metadata":{"resourceVersion":"#"},"file":"resourceVersion: '#'"},"resourceVersion":"#"}""")]
    [InlineData("""{"kind":"DeleteOptions","preconditions":{"uid":"#","resourceVersion":"%"}}""")]
    [InlineData("""{"kind":"Eviction","deleteOptions":{"preconditions":{"resourceVersion":"%"}}}""")]
    [InlineData("""[{"value":"%","op":"test","path":"/metadata/resourceVersion"},{"op":"add","path":"/data/a","value":"#"}]""")]
    [InlineData("""[{"op":"replace","path":"/metadata","value":{"name":"#","resourceVersion":"%"}},{"op":"remove","path":"/metadata"}]""")]
    [InlineData("data:\n  é😀: '#'\n  file: |\n    metadata:\n      resourceVersion: '#'\nmetadata:\n  resourceVersion: '%'\n  name: x\n")]
    [InlineData("\uFEFF---\r\nmetadata: {resourceVersion: \"%\", name: \"#\"}\r\n")]
    [InlineData("{metadata: {resourceVersion: '%'}, data: {a: '#'}}")]
    [InlineData("resourceVersion: '#'\n\"neither: [")]
    public void In_its_own_field_alone_the_site_gets_its_own(string body)
    {
        var gap = new string(' ', Joint.Length - 2);
        body = body.Replace("#", Joint, StringComparison.Ordinal);
        var expected = body.Replace("%\"", $"77\"{gap}", StringComparison.Ordinal).Replace("%'", $"77'{gap}", StringComparison.Ordinal);
        var sent = Encoding.UTF8.GetBytes(body.Replace("%", Joint, StringComparison.Ordinal));
        Gen.Int[1, 80].Array[0, 8].Sample(cuts => Assert.Equal(expected, Encoding.UTF8.GetString(Edit(sent, cuts, "Site2"))), iter: 10);
    }

    [Theory]
    [InlineData("ConfigMap", new[] { 1, 6 }, true)]
    [InlineData("ConfigMap", new[] { 2, 2 }, false)]
    [InlineData("ConfigMap", new[] { 1, 12, 2 }, false)]
    [InlineData("DeleteOptions", new[] { 2, 2 }, true)]
    [InlineData("Eviction", new[] { 2, 2, 2 }, true)]
    public void In_protobuf_it_keeps_its_length_too(string kind, int[] path, bool isVersion)
    {
        foreach (var sites in (int[])[1, 2, 5, 256])
        {
            var joint = Enumerable.Range(1, sites)
                .Aggregate(JointVersion.None, (version, i) => version.With($"Site{i}", new SiteVersion(Shown.All, 100 + i)));
            var field = Field(path[^1], Encoding.ASCII.GetBytes(joint.ToString()));
            var filled = field.Length - 9;
            byte[] own = [.. Field(path[^1], [.. "101"u8]), 0xFA, 0x7F, (byte)(filled | 0x80), (byte)(filled >> 7), .. new byte[filled]];
            Assert.Equal(Object(isVersion ? own : field), Edit(Object(field), [3, 50], "Site1"));
        }

        // The tag of the field that follows looks like a digit.
        byte[] Object(byte[] field) =>
        [
            .. "k8s\0"u8, .. Field(1, Field(2, Encoding.ASCII.GetBytes(kind))),
            .. Field(2, Enumerable.Reverse(path[..^1]).Aggregate((byte[])[.. field, 0x38, 0x31], (inner, number) => Field(number, inner))),
        ];

        static byte[] Field(int number, byte[] content) => content.Length > 127
            ? [(byte)(number << 3 | 2), (byte)(content.Length | 0x80), (byte)(content.Length >> 7), .. content]
            : [(byte)(number << 3 | 2), (byte)content.Length, .. content];
    }

    [Fact]
    public void A_body_that_is_larger_than_any_object_passes_as_it_is()
    {
        var body = Encoding.UTF8.GetBytes($$"""{"metadata":{"resourceVersion":"{{Joint}}"},"a":"{{new string('a', 3 << 20)}}"}""");
        Assert.True(body.AsSpan().SequenceEqual(Edit(body, [100, 3 << 20], "Site1")));
    }

    [Fact]
    public void In_a_query_it_is_the_value_of_its_own_parameter()
    {
        var format = new KubernetesWatch();
        Assert.True(format.NamesJointVersion(Encoding.ASCII.GetBytes($"/pods?labelSelector=resourceVersion=1&resourceVersion={Joint}")));
        Assert.False(format.NamesJointVersion(Encoding.ASCII.GetBytes($"/pods?labelSelector=resourceVersion={Joint}")));
    }

    private static byte[] Edit(byte[] body, int[] cuts, string site)
    {
        var output = new ArrayBufferWriter<byte>();
        var versions = new OwnVersions(site);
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
