using Cheops.Agent.Applications.Kubernetes;
using static Cheops.Tests.Unit.Translation.KubernetesBodies;

namespace Cheops.Tests.Unit.Applications.Kubernetes;

public sealed class ProtobufComparisonTests
{
    private static readonly byte[] Sent = Pod([.. Field(5, ""), .. Field(8, "")], "web:1", policy: "");

    [Theory]
    [InlineData("web:1", true)]
    [InlineData("web:2", false)]
    public void A_stored_object_agrees_if_the_server_has_only_filled_in_values(string image, bool agrees) =>
        Assert.Equal(agrees, ProtobufComparison.Agrees(Pod([.. Field(5, "uid"), .. Field(8, [8, 100])], image, "Always"), Sent));

    [Fact]
    public void The_creation_time_is_read_from_the_metadata()
    {
        Assert.Equal(DateTimeOffset.FromUnixTimeSeconds(100), ProtobufComparison.CreatedAt(Pod(Field(8, [8, 100]), "web:1", "")));
        Assert.Null(ProtobufComparison.CreatedAt(Sent));
    }

    private static byte[] Pod(byte[] metadata, string image, string policy)
    {
        byte[] spec = Field(2, [.. Field(1, "web"), .. Field(2, image), .. Field(14, policy)]);
        return [.. "k8s\0"u8, .. Field(1, Field(2, "Pod")), .. Field(2, [.. Field(1, [.. Field(1, "p"), .. metadata]), .. Field(2, spec)])];
    }
}
