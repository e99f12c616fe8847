using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Changes;
using Cheops.Proto;
using CsCheck;

namespace Cheops.Tests.Unit.Translation;

public sealed class MarkReaderTests
{
    private static readonly ImmutableArray<RequestMark> Marks = BuiltInProfiles.Find(
        "kubernetes")!.Services["kube"].Resources["secrets"].StaysHere;

    private static bool IsMarked(byte[] body, int piece)
    {
        var reader = new MarkReader(KnownApplications.Catalog.DefaultRules, Marks);
        for (var at = 0; at < body.Length; at += piece) reader.Feed(body.AsSpan(at, Math.Min(piece, body.Length - at)));
        return reader.HasAny;
    }

    private static byte[] Secret(int size, int labels, string type, bool? isControlled)
    {
        var owners = isControlled is { } flag ? $$"""{"uid":"1"},{"controller":{{(flag ? "true" : "false")}} }""" : """{"uid":"1"}""";
        var named = string.Join(",", Enumerable.Range(0, labels).Select(i => $"\"{i}\":\"b\""));
        return Encoding.UTF8.GetBytes($$"""{"data":{"a":"{{new string('x', size)}}"},"type":"{{type}}","metadata":{"labels":{ {{named}} }"""
            + $$""","ownerReferences":[{{owners}}] } }""");
    }

    private static byte[] Protobuf(int size, int labels, string type, bool? isControlled)
    {
        byte[] metadata =
        [
            .. Enumerable.Range(0, labels)
                .SelectMany(i => KubernetesBodies.Field(11, [.. KubernetesBodies.Field(1, $"{i}"), .. KubernetesBodies.Field(2, "b")])),
            .. KubernetesBodies.Field(12, KubernetesBodies.Field(2, new string('x', size))),
            .. KubernetesBodies.Field(13, KubernetesBodies.Field(4, "1")),
            .. isControlled is { } flag ? KubernetesBodies.Field(13, [0x30, flag ? (byte)1 : (byte)0]) : [],
        ];
        byte[] raw =
        [
            .. KubernetesBodies.Field(1, metadata), .. KubernetesBodies.Field(2, new string('y', size)), .. KubernetesBodies.Field(3, type),
        ];
        return [.. "k8s\0"u8, .. KubernetesBodies.Field(1, KubernetesBodies.Field(2, "Secret")), .. KubernetesBodies.Field(2, raw)];
    }

    [Fact]
    public void A_mark_is_found_wherever_it_stands_and_however_the_body_comes() =>
        Gen.Select(Gen.Int[0, 40], Gen.Int[0, 5], Gen.Bool.Select(isToken => isToken ? "kubernetes.io/service-account-token" : "Opaque"),
            Gen.Int[0, 2].Select(one => one == 0 ? (bool?)null : one == 1), Gen.Int[1, 60])
            .Sample((size, labels, type, isControlled, piece) =>
            {
                var isMarked = type != "Opaque" || isControlled == true;
                Assert.Equal(isMarked, IsMarked(Secret(size, labels, type, isControlled), piece));
                Assert.Equal(isMarked, IsMarked(Protobuf(size, labels, type, isControlled), piece));
            }, iter: 2_000);

    [Theory]
    [InlineData(null, false)]
    [InlineData(true, true)]
    public void A_large_body_is_read_as_a_small_one(bool? isControlled, bool isMarked)
    {
        const int Size = 2 * Bounds.BodyMemorySizeMax;
        Assert.Equal(isMarked, IsMarked(Secret(Size, 1, "Opaque", isControlled), 4096));
        Assert.Equal(isMarked, IsMarked(Protobuf(Size, 1, "Opaque", isControlled), 4096));
    }

    [Fact]
    public void Whatever_comes_is_survived() =>
        Gen.Select(Gen.Byte.Array[0, 60], Gen.Int[0, 80], Gen.Int[1, 20]).Sample((noise, at, piece) =>
        {
            foreach (var body in (byte[][])[Secret(3, 1, "a", true), Protobuf(3, 1, "a", true)])
                IsMarked([.. body.Take(at), .. noise, .. body.Skip(at)], piece);
        }, iter: 5_000);
}
