using System.Collections.Immutable;
using Cheops.Agent.Applications;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Spread.Watches;

/// <summary>The resource of a watch event, as an element of the watched list.</summary>
/// <param name="site">The site that sent the event.</param>
/// <param name="isTable">Whether the event has its resource as a table's row.</param>
/// <param name="resource">The elements' kind; null for an unknown one.</param>
internal sealed class ListedEvent(string site, WatchEvent change, bool isTable, ResourceProfile? resource, ListProfile lists) : IListed
{
    private readonly ImmutableArray<string> _prefix = isTable ? [lists.Table!.Rows, FieldPath.Each, lists.Table.Resource] : [];

    /// <inheritdoc/>
    public string Site => site;

    /// <inheritdoc/>
    public string? Value(ImmutableArray<string> field, out bool isNumber) =>
        ElementFields.Read(change.Resource.Span, [.. _prefix, .. field], out isNumber);

    /// <inheritdoc/>
    public string? Id() =>
        !isTable ? ElementIds.Of(change.Resource.Span, resource, lists) : resource?.Id is { } id ? Value(id.Segments, out _) : null;
}
