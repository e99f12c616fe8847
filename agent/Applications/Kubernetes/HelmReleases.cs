using System.Globalization;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>Helm keeps each revision of a release in a Secret or a ConfigMap, as one compressed value.</summary>
internal static class HelmReleases
{
    private const string Prefix = "sh.helm.release.v1.";

    /// <summary>Names the release, and the commands that end a conflict in one of its revisions; null for any other path.</summary>
    public static string? AdviseOnConflict(string itemPath)
    {
        if (itemPath.Split('/') is not [.., "namespaces", var space, "secrets" or "configmaps", var name]) return null;
        var end = name.LastIndexOf(".v", StringComparison.Ordinal);
        if (!name.StartsWith(Prefix, StringComparison.Ordinal) || end <= Prefix.Length) return null;
        var (release, revision) = (name[Prefix.Length..end], name[(end + 2)..]);
        return $"sites have changed the Helm release {release} independently (revision {revision}), so its objects may mix their versions. "
            + $"Run 'helm rollback {release} REVISION -n {space}' or an upgrade with the release's scope, then dismiss the conflict";
    }

    /// <summary>Tells Helm's records and hooks. A hook does not name its release.</summary>
    public static ReleaseRole RoleOf(string itemPath, JsonObject resource)
    {
        if (itemPath.Split('/') is [.., "namespaces", var space, "secrets" or "configmaps", var name]
            && name.StartsWith(Prefix, StringComparison.Ordinal) && Said("labels", "owner") == "helm"
            && int.TryParse(Said("labels", "version"), NumberStyles.None, CultureInfo.InvariantCulture, out var revision))
        {
            return new() { Release = $"{space}/{Said("labels", "name")}", Revision = revision, State = StateOf(Said("labels", "status")) };
        }

        var events = Said("annotations", "helm.sh/hook").Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        var isHook = Array.Exists(
            events, static one => one.ToUpperInvariant().Split('-') is ["PRE" or "POST", "INSTALL" or "UPGRADE" or "ROLLBACK"]);
        return new() { IsHook = isHook, IsOtherHook = events.Length > 0 && !isHook };

        string Said(string map, string key) => JsonTree.TextOf(JsonTree.At(resource, ["metadata", map, key]));
    }

    private static ReleaseState StateOf(string status) => status switch
    {
        "deployed" => ReleaseState.Deployed,
        "superseded" => ReleaseState.Superseded,
        "uninstalling" => ReleaseState.Uninstalling,
        "uninstalled" => ReleaseState.Uninstalled,
        _ => status.StartsWith("pending-", StringComparison.Ordinal) ? ReleaseState.Pending : ReleaseState.Failed,
    };
}
