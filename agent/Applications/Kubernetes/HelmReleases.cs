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
        return $"sites have changed the Helm release {release} apart (revision {revision}), so its objects may mix their versions. "
            + $"Run 'helm rollback {release} REVISION -n {space}' or an upgrade with the release's scope, then dismiss the conflict";
    }
}
