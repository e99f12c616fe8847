using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Replication.Runs;

/// <summary>What a resource says of the release that has made it, such as Helm's.</summary>
/// <param name="Names">The release's names. A label need not agree with an annotation.</param>
/// <param name="Container">The container that the release is in; null when the resource does not say it.</param>
/// <param name="IsHook">Whether some release has made the resource for its runs.</param>
internal sealed record Release(string[] Names, string? Container, bool IsHook)
{
    /// <summary>The kind of container whose profile says how releases mark their resources; null for none.</summary>
    public static ResourceProfile? KindIn(ServiceProfile profile) =>
        profile.Containers.FirstOrDefault(static kind => !kind.ReleasedBy.IsEmpty);

    /// <summary>Reads a representation in JSON.</summary>
    public static Release Of(ResourceProfile container, ReadOnlyMemory<byte> body) => new(
        [.. container.ReleasedBy.Select(field => JsonFields.Read(field, body.Span)).OfType<string>()],
        container.NamedBy is { } named ? JsonFields.Read(named, body.Span) : null,
        RequestMarks.AnyIn(container, container.HookIf, body));

    /// <summary>Whether a run may be of the same release. Where one of the two lacks the name, any release's mark will do.</summary>
    public bool MayHaveMade(Run run, string containerOfRun) => (Container is null || Container == containerOfRun)
        && (Names.Length > 0 && run.ReleaseNames.Length > 0 ? Names.Intersect(run.ReleaseNames).Any() : Container is not null || IsHook);
}
