using Cheops.Tests.Twins.Kubernetes;

namespace Cheops.Tests.Unit.Replication;

/// <summary>ConfigMaps of the namespace <c>a</c>, whose value <c>of</c> tells who wrote last. The extensions act past the agent.</summary>
internal static class ConfigMaps
{
    public const string Path = "/api/v1/namespaces/a/configmaps";

    public static string Object(string name, string of, string metadata = "") =>
        $$$"""{"metadata":{"name":"{{{name}}}"{{{metadata}}}},"data":{"of":"{{{of}}}"}}""";

    public static string? Of(this FakeKubernetes cluster, string name, string field = "of") =>
        (string?)cluster[$"{Path}/{name}"]?["data"]?[field];

    public static void Change(this FakeKubernetes cluster, string name, string of) => cluster.Patch($"{Path}/{name}", Object(name, of));

    /// <summary>Creates one, in place of any that has its name.</summary>
    public static void Replace(this FakeKubernetes cluster, string name, string of)
    {
        cluster.Remove($"{Path}/{name}");
        cluster.Create(Path, Object(name, of));
    }
}
