using System.Buffers;
using System.Text;
using Cheops.Agent.Applications.Kubernetes;

namespace Cheops.Tests.Unit.Applications.Kubernetes;

public sealed class KubernetesEventWriterTests
{
    [Theory]
    [InlineData("{\"metadata\":{\"resourceVersion\":\"1\"}}\n")]
    [InlineData("{\n\"metadata\":{\n\"resourceVersion\":\"1\"\n}\n}")]
    public void An_event_is_one_line_whatever_line_breaks_its_object_was_read_with(string resource)
    {
        var (change, output) = (new KubernetesEvent("MODIFIED", Encoding.UTF8.GetBytes(resource)), new ArrayBufferWriter<byte>());
        new KubernetesEventWriter(siteField: null, table: null).Write("Site1", change, "Site1", "7", output);
        Assert.Equal(
            """{"type":"MODIFIED","object":{"metadata":{"resourceVersion":"7"}}}""" + "\n", Encoding.UTF8.GetString(output.WrittenSpan));
    }
}
