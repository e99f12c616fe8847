using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Baselines;

namespace Cheops.Agent.Replication.Watching;

/// <summary>The parts that only actions change, such as a repository's branches. No repair can write them.</summary>
internal static class UnwritableParts
{
    public static IEnumerable<PartProfile> Of(ResourceProfile? kind) =>
        (kind?.Copy.Parts ?? []).Where(static part => part is { Resource: "", Add.IsEmpty: true });

    /// <summary>What to do about a finding in such parts alone; null for any other.</summary>
    public static string? AdviceOn(ResourceProfile? kind, Finding finding) =>
        finding is { HasCulprit: false, Missing.IsEmpty: true } ? AdviceOn(kind, finding.Fields) : null;

    /// <summary>What to do about a difference in such parts alone; null for any other.</summary>
    /// <param name="kind">The kind of resource.</param>
    /// <param name="fields">The names of what differs, with commas.</param>
    public static string? AdviceOn(ResourceProfile? kind, string fields) =>
        fields.Split(", ").Except(Of(kind).Select(static part => part.Name)).Any()
            ? null
            : "No repair can write that: change it at the site that is wrong with the application's own client, bypassing the agent";
}
