using System.Text.Json.Nodes;

namespace Cheops.Tests.Twins.Kubernetes;

/// <summary>The kinds that a server has now: resolves paths, and describes the kinds to clients.</summary>
internal sealed class ApiCatalog(ObjectStore store)
{
    /// <summary>Versions of groups that are switched off, such as <c>autoscaling/v2</c>.</summary>
    public HashSet<string> Disabled { get; } = [];

    private IEnumerable<(ResourceType Type, string Version)> Served =>
        from type in ResourceType.BuiltIn.Concat(store.All(ResourceType.Definitions).Select(ResourceType.DefinedBy).OfType<ResourceType>())
        from version in type.Versions
        where !Disabled.Contains(type.ApiVersion(version))
        select (type, version);

    /// <summary>What a path names; null when it is no path of a served kind.</summary>
    public ResourceAddress? Resolve(string path) => path.Split('/').Select(Uri.UnescapeDataString).ToArray() switch
    {
        ["", "api", var version, .. var rest] => Resolve("", version, rest),
        ["", "apis", var group, var version, .. var rest] => Resolve(group, version, rest),
        _ => null,
    };

    /// <summary>The versions of a group; null when none is served.</summary>
    public JsonObject? DescribeGroup(string group)
    {
        var versions = Served.Where(one => one.Type.Group == group).Select(one => one.Version).Distinct()
            .Select(version => new JsonObject { ["groupVersion"] = $"{group}/{version}", ["version"] = version }).ToArray();
        if (versions.Length == 0) return null;
        return new()
        {
            ["kind"] = "APIGroup",
            ["apiVersion"] = "v1",
            ["name"] = group,
            ["versions"] = new JsonArray(versions),
            ["preferredVersion"] = versions[0].DeepClone(),
        };
    }

    /// <summary>As much of the OpenAPI document as says which requests take the parameter <c>dryRun</c>.</summary>
    public JsonObject DescribeDryRuns(IReadOnlyCollection<string> methods)
    {
        var paths = new JsonObject();
        foreach (var (type, version) in Served)
        {
            var space = type.Has(Traits.Namespaced) ? "namespaces/{namespace}/" : "";
            var collection = $"/{(type.Group.Length > 0 ? "apis" : "api")}/{type.ApiVersion(version)}/{space}{type.Plural}";
            paths[collection] = Operations(methods.Intersect(["POST"]));
            paths[collection + "/{name}"] = Operations(methods.Except(["POST"]));
        }

        return new() { ["swagger"] = "2.0", ["paths"] = paths };
    }

    private static JsonObject Operations(IEnumerable<string> methods) => new(
        methods.Select(method => KeyValuePair.Create(
            method.ToLowerInvariant(), JsonNode.Parse("""{"parameters":[{"name":"dryRun","in":"query"}]}"""))));

    private ResourceAddress? Resolve(string group, string version, string[] segments)
    {
        var (space, rest) = segments is ["namespaces", var named, not "status", ..] ? (named, segments[2..]) : ("", segments);
        var plural = rest.FirstOrDefault();
        var type = Served.FirstOrDefault(one => (one.Type.Group, one.Version, one.Type.Plural) == (group, version, plural)).Type;
        if (type is null) return null;
        var address = new ResourceAddress(type, version, space, rest.ElementAtOrDefault(1) ?? "", string.Join('/', rest.Skip(2)));
        return FitsScope(address) && Subresources.Exists(address) ? address : null;
    }

    // Without a namespace, a namespaced kind has only the collection of all namespaces.
    private static bool FitsScope(ResourceAddress address) =>
        address.Type.Has(Traits.Namespaced) ? address.Namespace.Length > 0 || address.Name.Length == 0 : address.Namespace.Length == 0;
}
