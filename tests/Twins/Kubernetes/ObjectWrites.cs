using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;

namespace Cheops.Tests.Twins.Kubernetes;

/// <summary>The life of an object: what a create, an update and a deletion make of it. A dry run does all but store it.</summary>
internal sealed class ObjectWrites(ObjectStore store, string cluster, TimeProvider time)
{
    private static readonly string[] ServerMetadata = ["uid", "resourceVersion", "generation", "creationTimestamp", "deletionTimestamp"];

    private int _uids;

    private string Now => time.GetUtcNow().ToString("yyyy-MM-ddTHH:mm:ssZ", CultureInfo.InvariantCulture);

    public JsonObject Create(ResourceAddress collection, JsonObject sent, bool isDryRun)
    {
        var (item, uid) = (sent.Copy(), NewUid());
        if (item.Meta("name").Length == 0 && item.Meta("generateName") is { Length: > 0 } prefix)
            item.Metadata()["name"] = prefix + uid[..5];
        var address = collection.Name.Length > 0 ? collection : collection with { Name = item.Meta("name") };
        Admission.CheckCreate(store, address, item);
        Normalize(address, item, serverMetadata: new() { ["uid"] = uid, ["creationTimestamp"] = Now });
        if (address.Type.Has(Traits.Generation)) item.Metadata()["generation"] = 1;
        if (address.Type.Has(Traits.Status)) item["status"] = new JsonObject();
        return isDryRun ? item : store.Put(address.Key, item);
    }

    /// <summary>Writes a client's document. An update that changes nothing makes no revision.</summary>
    public JsonObject Update(ResourceAddress address, JsonObject stored, JsonObject sent, bool isDryRun)
    {
        Admission.CheckUpdate(address, stored, sent);
        var item = Subresources.Write(address, stored, sent);
        Normalize(address, item, stored.Metadata());
        if (address.Type.Has(Traits.Generation) && !JsonNode.DeepEquals(SpecOf(item), SpecOf(stored)))
            item.Metadata()["generation"] = (int)stored.Metadata()["generation"]! + 1;
        if (isDryRun || JsonNode.DeepEquals(item, stored)) return item;
        if (item.IsDeleting() && !IsHeld(address.Key, item)) store.Remove(address.Key);
        else store.Put(address.Key, item);
        return item;
    }

    /// <summary>Removes an object, or marks it while finalizers or its contents hold it. Returns its last state.</summary>
    public JsonObject Delete(ObjectKey key, bool isDryRun)
    {
        var item = store.Find(key)!.Copy();
        if (!IsHeld(key, item))
        {
            if (!isDryRun) store.Remove(key);
            return item;
        }

        if (item.IsDeleting()) return item;
        item.Metadata()["deletionTimestamp"] = Now;
        return isDryRun ? item : store.Put(key, item);
    }

    /// <summary>
    /// Does at once what controllers do for a namespace or a definition that is being deleted: deletes its contents, and removes it when
    /// they are gone.
    /// </summary>
    public void FinishDeletions()
    {
        foreach (var container in store.Keys.Where(key => IsContainer(key) && store.Find(key)!.IsDeleting()))
        {
            foreach (var key in ContentsOf(container)) Delete(key, isDryRun: false);
            if (ContentsOf(container).Length == 0 && !store.Find(container)!.HasFinalizers()) store.Remove(container);
        }
    }

    private static bool IsContainer(ObjectKey key) =>
        key.Resource == ResourceType.Namespaces.FullName || key.Resource == ResourceType.Definitions.FullName;

    private static bool IsHeld(ObjectKey key, JsonObject item) => item.HasFinalizers() || IsContainer(key);

    // Gives an object the form in which it is stored: without its kind, with defaults, and with the server's own metadata.
    private static void Normalize(ResourceAddress address, JsonObject item, JsonObject serverMetadata)
    {
        item.Remove("kind");
        item.Remove("apiVersion");
        if (address.Namespace.Length > 0) item.Metadata()["namespace"] = address.Namespace;
        foreach (var member in ServerMetadata) item.Metadata().Take(member, serverMetadata);
        if (address.Type.Has(Traits.Scale)) (item["spec"] ??= new JsonObject())["replicas"] ??= 1;
    }

    private static JsonObject SpecOf(JsonObject item)
    {
        var spec = item.Copy();
        spec.Remove("metadata");
        spec.Remove("status");
        return spec;
    }

    private ObjectKey[] ContentsOf(ObjectKey container)
    {
        var isNamespace = container.Resource == ResourceType.Namespaces.FullName;
        return [.. store.Keys.Where(key => container.Name == (isNamespace ? key.Namespace : key.Resource))];
    }

    // The same in each run, and never that of another cluster.
    private string NewUid() => new Guid(SHA256.HashData(Encoding.UTF8.GetBytes($"{cluster} {++_uids}")).AsSpan(0, 16)).ToString();
}
