using System.Buffers;
using System.Text;
using System.Text.Json;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>
/// Writes the events of several sites as one Kubernetes watch. Each names its sites, and has the version for all of them.
/// </summary>
internal sealed class KubernetesEventWriter(FieldPath? siteField, ListTable? table) : IEventWriter
{
    private static readonly JsonDocumentOptions Deep = new() { MaxDepth = Proto.Bounds.JsonDepthMax };

    // A site describes its columns only in its first table. This stream does the same, and again when a site has other columns.
    private readonly Dictionary<string, string> _columns = [];
    private string _shownColumns = "";

    /// <inheritdoc/>
    public void Write(string site, WatchEvent change, string sites, string version, IBufferWriter<byte> output)
    {
        output.Write("""{"type":"""u8);
        JsonText.Write(Encoding.UTF8.GetBytes(change.Type), output);
        output.Write(""","object":"""u8);
        var resource = OnOneLine(change.Resource);
        if (IsTable(change)) WriteTable(site, resource, sites, version, output);
        else WriteMarked(resource.Span, [], sites, version, output);
        output.Write("}\n"u8);
    }

    /// <inheritdoc/>
    public bool IsTable(WatchEvent change) => table is not null && ElementFields.Read(change.Resource.Span, ["kind"], out _) == "Table";

    /// <inheritdoc/>
    public void WriteBookmark(ReadOnlySpan<byte> sample, string version, bool endsState, IBufferWriter<byte> output)
    {
        output.Write("""{"type":"BOOKMARK","object":"""u8);
        KubernetesEvent.WriteStart(sample, output);
        output.Write(Encoding.UTF8.GetBytes($$""","metadata":{"resourceVersion":"{{version}}","creationTimestamp":null"""));
        if (endsState) output.Write(""","annotations":{"k8s.io/initial-events-end":"true"}"""u8);
        output.Write("}}}\n"u8);
    }

    /// <inheritdoc/>
    public void WriteExpired(string message, IBufferWriter<byte> output)
    {
        output.Write("""{"type":"ERROR","object":{"kind":"Status","apiVersion":"v1","metadata":{},"status":"Failure","message":"""u8);
        JsonText.Write(Encoding.UTF8.GetBytes(message), output);
        output.Write(""","reason":"Expired","code":410}}"""u8);
        output.Write("\n"u8);
    }

    // Some clients read a watch line by line, and the response to a read ends with a line break. JSON has none within its strings.
    private static ReadOnlyMemory<byte> OnOneLine(ReadOnlyMemory<byte> json) =>
        json.Span.Contains((byte)'\n') ? Array.FindAll(json.ToArray(), static one => one != '\n') : json;

    private void WriteTable(string site, ReadOnlyMemory<byte> resource, string sites, string version, IBufferWriter<byte> output)
    {
        using var document = JsonDocument.Parse(resource, Deep);
        var columns = ColumnsOf(site, document.RootElement);
        KubernetesEvent.WriteTableStart(resource.Span, table!, version, columns == _shownColumns ? "null" : columns, output);
        _shownColumns = columns;
        if (document.RootElement.TryGetProperty(table!.Rows, out var rows) && rows.ValueKind == JsonValueKind.Array)
        {
            foreach (var (index, row) in rows.EnumerateArray().Index())
            {
                if (index > 0) output.Write(","u8);
                var raw = Encoding.UTF8.GetBytes(row.GetRawText());
                var wider = new ArrayBufferWriter<byte>(raw.Length + 128);
                if (table.SiteColumn.Length > 0) ElementMark.Append(raw, table.Cells, sites, wider);
                else wider.Write(raw);
                WriteMarked(wider.WrittenSpan, [table.Resource], sites, version, output);
            }
        }

        output.Write("]}"u8);
    }

    private string ColumnsOf(string site, JsonElement resource)
    {
        if (!resource.TryGetProperty(table!.Columns, out var columns) || columns.ValueKind != JsonValueKind.Array)
            return _columns.GetValueOrDefault(site, _shownColumns);
        var texts = columns.EnumerateArray().Select(column => column.GetRawText());
        return _columns[site] = $"[{string.Join(',', table.SiteColumn.Length > 0 ? texts.Append(table.SiteColumn) : texts)}]";
    }

    private void WriteMarked(
        ReadOnlySpan<byte> element, ReadOnlySpan<string> prefix, string sites, string version, IBufferWriter<byte> output)
    {
        if (siteField is null)
        {
            ElementMark.Write(element, [.. prefix, .. ObjectMeta.ResourceVersion.Segments], version, output);
            return;
        }

        var marked = new ArrayBufferWriter<byte>(element.Length + version.Length + 64);
        ElementMark.Write(element, [.. prefix, .. ObjectMeta.ResourceVersion.Segments], version, marked);
        ElementMark.Write(marked.WrittenSpan, [.. prefix, .. siteField.Segments], sites, output);
    }
}
