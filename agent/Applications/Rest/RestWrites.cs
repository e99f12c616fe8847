using System.Text.Json;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Applications.Rest;

/// <summary>Predicts how a conventional REST service treats a change, and guesses the meaning of its errors from their words.</summary>
internal sealed class RestWrites : IWriteRules
{
    // The words by which many services say that a quota is used up, or a value is taken.
    private static readonly string[] CapacityWords = ["quota", "exceed", "already", "in use", "allocated", "exhausted", "too many"];

    /// <summary>
    /// Compares as for a merge patch (RFC 7396): objects by member, where null also matches an absent one, and lists as a whole.
    /// </summary>
    public bool Covers(string mediaType, JsonElement resource, JsonElement sent)
    {
        if (resource.ValueKind != sent.ValueKind) return false;
        return sent.ValueKind switch
        {
            JsonValueKind.Object => sent.EnumerateObject().All(member => resource.TryGetProperty(member.Name, out var value)
                ? Covers(mediaType, value, member.Value)
                : member.Value.ValueKind == JsonValueKind.Null),
            JsonValueKind.Array => resource.GetArrayLength() == sent.GetArrayLength()
                && resource.EnumerateArray().Zip(sent.EnumerateArray()).All(pair => Covers(mediaType, pair.First, pair.Second)),
            _ => JsonElements.AreSame(resource, sent),
        };
    }

    /// <inheritdoc/>
    public bool ResetsOmittedFields(string contentType) => false;

    /// <inheritdoc/>
    public byte[]? DeleteBody(FieldPath guard, string target, string identity) => null;

    /// <inheritdoc/>
    public string? DryRunOptionIgnoredInQuery => null;

    /// <inheritdoc/>
    public bool IsAlreadyExists(string errorBody) => false;

    /// <inheritdoc/>
    public bool MayLackCapacity(string errorBody, bool isNamedByClient)
    {
        // A name that a client chooses is taken only by the resource that has it, so no other operation frees it.
        if (isNamedByClient && errorBody.Contains("already exists", StringComparison.OrdinalIgnoreCase)) return false;
        return CapacityWords.Any(word => errorBody.Contains(word, StringComparison.OrdinalIgnoreCase));
    }

    /// <inheritdoc/>
    public bool LacksRole(string errorBody) => false;

    /// <inheritdoc/>
    public string? RolesProbe => null;
}
