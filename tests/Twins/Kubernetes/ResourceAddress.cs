using System.Text.Json.Nodes;

namespace Cheops.Tests.Twins.Kubernetes;

/// <summary>What a path names: a collection, an object, or its subresource. The parts that it lacks are empty.</summary>
internal sealed record ResourceAddress(ResourceType Type, string Version, string Namespace, string Name = "", string Subresource = "")
{
    public ObjectKey Key => new(Type.FullName, Namespace, Name);

    public string ApiVersion => Type.ApiVersion(Version);

    public static ResourceAddress Of(ResourceType type, string space, string name) => new(type, type.Versions[0], space, name);

    /// <summary>Whether an object is in this collection, which may be that of all namespaces.</summary>
    public bool Contains(ObjectKey key) => key.Resource == Type.FullName && (Namespace.Length == 0 || key.Namespace == Namespace);

    /// <summary>A copy of a stored object, with its kind and the version of this address.</summary>
    public JsonObject Show(JsonObject stored)
    {
        var shown = stored.Copy();
        shown.Insert(0, "kind", Type.Kind);
        shown.Insert(1, "apiVersion", ApiVersion);
        return shown;
    }

    public override string ToString() => $"{Type.FullName} \"{Name}\"";
}
