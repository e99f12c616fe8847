using System.Buffers;
using System.Text;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>An event of a Kubernetes watch: <c>ADDED</c>, <c>MODIFIED</c>, <c>DELETED</c>, <c>BOOKMARK</c> or <c>ERROR</c>.</summary>
internal sealed record KubernetesEvent(string Type, ReadOnlyMemory<byte> Resource) : WatchEvent(Type, Resource)
{
    private const int Gone = 410;

    /// <inheritdoc/>
    public override WatchEventKind Kind => Type switch
    {
        "DELETED" => WatchEventKind.Deleted,
        "BOOKMARK" => WatchEventKind.Bookmark,
        "ERROR" => ElementFields.NumberAt(Resource.Span, ["code"]) == Gone ? WatchEventKind.Expired : WatchEventKind.Error,
        _ => WatchEventKind.Changed,
    };

    /// <inheritdoc/>
    public override long? Version => ElementFields.NumberAt(Resource.Span, ObjectMeta.ResourceVersion.Segments.AsSpan());

    /// <summary>
    /// Opens an object with the kind and API version of <paramref name="sample"/>, which is an object or a list of that kind.
    /// </summary>
    public static void WriteStart(ReadOnlySpan<byte> sample, IBufferWriter<byte> output)
    {
        var kind = ElementFields.Read(sample, ["kind"], out _) ?? "";
        output.Write("""{"kind":"""u8);
        JsonText.Write(Encoding.UTF8.GetBytes(kind.EndsWith("List", StringComparison.Ordinal) ? kind[..^4] : kind), output);
        output.Write(""","apiVersion":"""u8);
        JsonText.Write(Encoding.UTF8.GetBytes(ElementFields.Read(sample, ["apiVersion"], out _) ?? ""), output);
    }

    /// <summary>Opens a table with a version and the JSON of its columns, up to its first row.</summary>
    public static void WriteTableStart(
        ReadOnlySpan<byte> sample, ListTable table, string version, string columns, IBufferWriter<byte> output)
    {
        WriteStart(sample, output);
        output.Write(Encoding.UTF8.GetBytes(
            $$""","metadata":{"resourceVersion":"{{version}}"},"{{table.Columns}}":{{columns}},"{{table.Rows}}":["""));
    }
}
