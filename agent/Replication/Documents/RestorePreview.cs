using Cheops.Agent.Translation.Documents;

namespace Cheops.Agent.Replication.Documents;

/// <summary>What the restore of a conflict would do.</summary>
/// <param name="Present">The resource as it is; null when no values are written into it.</param>
/// <param name="Values">The values that would be written.</param>
internal sealed record RestorePreview(Document? Present = null, List<Field>? Values = null)
{
    /// <summary>What no values say; null for nothing.</summary>
    public string? Note { get; init; }

    public static RestorePreview Unknown(string reason) => new() { Note = $"may remove anything, since {reason}" };
}
