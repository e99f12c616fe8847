using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>The resources that Argo CD makes anew at each sync. It treats the hooks of a chart that it renders in the same way.</summary>
internal static class SyncHooks
{
    private const string OfArgo = "argocd.argoproj.io/hook", OfHelm = "helm.sh/hook";

    // Argo CD removes it from a finished hook. No site's hook could be deleted that has missed that write.
    private const string Finalizer = "argocd.argoproj.io/hook-finalizer";

    private static readonly string[] Phases = ["presync", "sync", "postsync"];

    /// <inheritdoc cref="ReleaseRole.SyncHook"/>
    public static string? NameOf(JsonObject resource)
    {
        // A test of a release runs no migration.
        var events = ListIn(resource, OfHelm);
        if (!ListIn(resource, OfArgo).Any(static phase => Phases.Contains(phase, StringComparer.OrdinalIgnoreCase))
            && (!events.Any(HelmReleases.IsOfInstall) || events.Any(static one => one.StartsWith("test", StringComparison.Ordinal))))
        {
            return null;
        }

        return Said(resource, "generateName") is { Length: > 0 } stem ? $"{stem}*{PhaseInName(resource)}" : Said(resource, "name");
    }

    /// <inheritdoc cref="ReleaseRole.RunsFirst"/>
    public static bool RunsFirst(JsonObject resource) =>
        PhaseInName(resource) is { } phase ? phase == Phases[0]
        : ListIn(resource, OfArgo) is [_, ..] phases ? phases.All(static one => one.Equals(Phases[0], StringComparison.OrdinalIgnoreCase))
        : ListIn(resource, OfHelm) is var events && events.Any(static one => one is "pre-upgrade" or "pre-rollback")
            && !events.Any(static one => one is "post-upgrade" or "post-rollback");

    /// <inheritdoc cref="IResourceRules.RemoveToolState"/>
    public static bool RemoveFinalizer(JsonObject resource)
    {
        if (resource["metadata"] is not JsonObject metadata || metadata["finalizers"] is not JsonArray finalizers
            || finalizers.RemoveAll(static one => JsonTree.TextOf(one) == Finalizer) == 0)
        {
            return false;
        }

        if (finalizers.Count == 0) metadata.Remove("finalizers");
        return true;
    }

    // A hook of several phases runs once in each, under the name GENERATENAME+REVISION-PHASE-TIME.
    private static string? PhaseInName(JsonObject resource) =>
        Said(resource, "generateName").Length > 0 && Said(resource, "name").Split('-') is [.., var phase, _] && Phases.Contains(phase)
            ? phase
            : null;

    private static string Said(JsonObject resource, params string[] path) => JsonTree.TextOf(JsonTree.At(resource, ["metadata", .. path]));

    private static string[] ListIn(JsonObject resource, string annotation) =>
        Said(resource, "annotations", annotation).Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
}
