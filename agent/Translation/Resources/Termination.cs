using System.Text.Json;
using Cheops.Agent.Applications;

namespace Cheops.Agent.Translation.Resources;

/// <summary>Recognizes resources that were deleted but are not gone yet.</summary>
public static class Termination
{
    private static readonly JsonDocumentOptions Options = new() { MaxDepth = 128 };

    /// <summary>Whether a representation shows a terminating resource.</summary>
    public static bool IsTerminating(IResourceRules rules, ReadOnlyMemory<byte> body) => Test(body, root =>
        rules.IsTerminating(root)

        // Some services wrap a resource in a member named for its kind.
        || (root.EnumerateObject().Take(2).ToArray() is [{ Value.ValueKind: JsonValueKind.Object } only]
            && rules.IsTerminating(only.Value)));

    /// <summary>Whether the response to a DELETE states that the resource is gone.</summary>
    public static bool IsGone(IResourceRules rules, ReadOnlyMemory<byte> response) => Test(response, rules.ConfirmsDeletion);

    private static bool Test(ReadOnlyMemory<byte> body, Func<JsonElement, bool> holds)
    {
        try
        {
            using var document = JsonDocument.Parse(body, Options);
            return document.RootElement.ValueKind == JsonValueKind.Object && holds(document.RootElement);
        }
        catch (JsonException)
        {
            return false;
        }
    }
}
