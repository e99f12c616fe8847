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
        if (RecordAt(itemPath) is not var (space, release, revision)) return null;
        return $"sites have changed the Helm release {release} independently (revision {revision}), so its objects may mix their versions. "
            + $"Run 'helm rollback {release} REVISION -n {space}' or an upgrade with the release's scope, then dismiss the conflict";
    }

    /// <inheritdoc cref="IResourceRules.ReleaseOfRecord"/>
    public static string? ReleaseAt(string itemPath) => RecordAt(itemPath) is var (space, release, _) ? $"{space}/{release}" : null;

    /// <summary>Whether a hook's event is one of an install, an upgrade or a rollback.</summary>
    public static bool IsOfInstall(string hook) =>
        hook.ToUpperInvariant().Split('-') is ["PRE" or "POST", "INSTALL" or "UPGRADE" or "ROLLBACK"];

    /// <summary>Tells Helm's records and hooks. A hook does not name its release.</summary>
    public static ReleaseRole RoleOf(string itemPath, JsonObject resource)
    {
        if (itemPath.Split('/') is [.., "namespaces", var space, "secrets" or "configmaps", var name]
            && name.StartsWith(Prefix, StringComparison.Ordinal) && Said("labels", "owner") == "helm"
            && int.TryParse(Said("labels", "version"), NumberStyles.None, CultureInfo.InvariantCulture, out var revision))
        {
            return new()
            {
                Release = $"{space}/{Said("labels", "name")}",
                Revision = revision,
                State = StateOf(Said("labels", "status")),
                IsRollback = Said("labels", "status") == "pending-rollback",
            };
        }

        var events = Said("annotations", "helm.sh/hook").Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        var (isHook, release) = (Array.Exists(events, IsOfInstall), Said("annotations", "meta.helm.sh/release-name"));
        return new()
        {
            IsHook = isHook,
            IsOtherHook = events.Length > 0 && !isHook,
            MemberOf = release.Length > 0 ? $"{Said("annotations", "meta.helm.sh/release-namespace")}/{release}" : null,
        };

        string Said(string map, string key) => JsonTree.TextOf(JsonTree.At(resource, ["metadata", map, key]));
    }

    private static (string Space, string Release, string Revision)? RecordAt(string itemPath) =>
        itemPath.Split('/') is [.., "namespaces", var space, "secrets" or "configmaps", var name]
        && name.StartsWith(Prefix, StringComparison.Ordinal) && name.LastIndexOf(".v", StringComparison.Ordinal) is var end
        && end > Prefix.Length
            ? (space, name[Prefix.Length..end], name[(end + 2)..])
            : null;

    private static ReleaseState StateOf(string status) => status switch
    {
        "deployed" => ReleaseState.Deployed,
        "superseded" => ReleaseState.Superseded,
        "uninstalling" => ReleaseState.Uninstalling,
        "uninstalled" => ReleaseState.Uninstalled,
        _ => status.StartsWith("pending-", StringComparison.Ordinal) ? ReleaseState.Pending : ReleaseState.Failed,
    };
}
