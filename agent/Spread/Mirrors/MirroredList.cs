using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Translation.Ids;
using Cheops.Proto;
using Cheops.Proto.Http;

namespace Cheops.Agent.Spread.Mirrors;

/// <summary>
/// The mirrors of a site that is away, as a list in the form of another site's list of the same kind.
/// </summary>
/// <param name="texts">The resources, each as its service answers when it is asked for it.</param>
/// <param name="like">The other list, read up to its first element or its end.</param>
/// <param name="resource">What is known of them; null for conventions.</param>
internal sealed class MirroredList(
    IReadOnlyCollection<ReadOnlyMemory<byte>> texts, SiteList like, ResourceProfile? resource, ServiceProfile service) : BodySource
{
    private static readonly JsonDocumentOptions Deep = new() { MaxDepth = Bounds.JsonDepthMax };

    private bool _isRead;

    /// <inheritdoc/>
    public override BodyFraming Framing => BodyFraming.Chunked;

    /// <inheritdoc/>
    public override bool IsComplete => _isRead;

    /// <inheritdoc/>
    public override bool IsTouched => _isRead;

    /// <inheritdoc/>
    public override async ValueTask<ReadOnlyMemory<byte>> ReadAsync()
    {
        if (_isRead) return default;
        await like.PeekAsync();
        _isRead = true;
        var elements = new JsonArray([.. texts.Select(ElementOf)]);
        return Encoding.UTF8.GetBytes(like.Reader.IsBare
            ? elements.ToJsonString() : new JsonObject { [like.Reader.Name] = elements }.ToJsonString());
    }

    private JsonNode? ElementOf(ReadOnlyMemory<byte> text)
    {
        // What one resource has in a member of its own, elements have without it.
        var element = JsonNode.Parse(text.Span, documentOptions: Deep);
        if (element is JsonObject { Count: 1 } wrapped && wrapped.First().Value is JsonObject inner) element = inner.DeepClone();
        if (!like.IsTable) return element;
        using var frame = JsonDocument.Parse(like.Reader.Frame, Deep);
        var (table, id) = (service.Lists.Table!, ElementIds.Of(text.Span, resource, service.Lists));
        var cells = frame.RootElement.GetProperty(table.Columns).EnumerateArray()
            .Select(column => (JsonNode?)service.Rules.Status?.PlaceholderCell(column, id));
        return new JsonObject { [table.Cells] = new JsonArray([.. cells]), [table.Resource] = element };
    }
}
