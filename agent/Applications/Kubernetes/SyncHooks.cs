using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>The resources that Argo CD makes anew at each sync. It treats the hooks of a chart that it renders in the same way.</summary>
internal static class SyncHooks
{
    // Argo CD removes it from a finished hook. No site's hook could be deleted that has missed that write.
    private const string Finalizer = "argocd.argoproj.io/hook-finalizer";

    private static readonly string[] Phases = ["presync", "sync", "postsync"];

    /// <inheritdoc cref="ReleaseRole.SyncHook"/>
    public static string? NameOf(JsonObject resource)
    {
        // A test of a release runs no migration.
        var events = ListIn("helm.sh/hook");
        if (!ListIn("argocd.argoproj.io/hook").Any(static phase => Phases.Contains(phase, StringComparer.OrdinalIgnoreCase))
            && (!events.Any(HelmReleases.IsOfInstall) || events.Any(static one => one.StartsWith("test", StringComparison.Ordinal))))
        {
            return null;
        }

        // A hook of several phases runs once in each, under the name GENERATENAME+REVISION-PHASE-TIME.
        var (name, stem) = (Said("name"), Said("generateName"));
        return stem.Length == 0 ? name : name.Split('-') is [.., var last, _] && Phases.Contains(last) ? $"{stem}*{last}" : $"{stem}*";

        string Said(params string[] path) => JsonTree.TextOf(JsonTree.At(resource, ["metadata", .. path]));

        string[] ListIn(string annotation) =>
            Said("annotations", annotation).Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
    }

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
}
