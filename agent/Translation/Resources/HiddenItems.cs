using System.Text.Json.Nodes;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Translation.Resources;

/// <summary>
/// Items that a DELETE has left without a value (<see cref="OperationProfile.Keeps"/>). Only a DELETE brings a replica to that state: a
/// PUT of it would make a new, empty value that reads cannot tell from none.
/// </summary>
internal static class HiddenItems
{
    /// <summary>Whether an item, in its written form, has no value.</summary>
    public static bool IsHidden(ResourceProfile kind, JsonObject item) =>
        kind.View is { ExistsIf: not null, Wrapper: { } wrapper } && JsonTree.At(item, wrapper.Segments) is null
        && kind.Operations.Any(static operation => operation.Keeps);

    public static MadeRequest Hiding(string path) => new("DELETE", path, default);
}
