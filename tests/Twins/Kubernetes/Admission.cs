using System.Text.Json.Nodes;

namespace Cheops.Tests.Twins.Kubernetes;

/// <summary>The checks that a write must pass. Each throws its <see cref="StatusException"/>. No schema is checked.</summary>
internal static class Admission
{
    public static void CheckCreate(ObjectStore store, ResourceAddress address, JsonObject sent)
    {
        CheckNames(address, sent);
        if (address.Type.Has(Traits.Namespaced)) CheckNamespace(store, address);
        if (address.Type == ResourceType.Pods) CheckServiceAccount(store, address, sent);
        if (address.Name.Length == 0) throw StatusException.Invalid(address, "metadata.name: Required value");
        if (sent.Meta("resourceVersion").Length > 0)
            throw StatusException.Of(500, "resourceVersion should not be set on objects to be created");
        if (store.Find(address.Key) is { } existing) throw StatusException.AlreadyExists(address, existing.IsDeleting());
    }

    /// <summary>The checks that only a PUT gets. Its uid is a precondition, and a custom kind has no unconditional update.</summary>
    public static void CheckReplace(ResourceAddress address, JsonObject stored, JsonObject sent)
    {
        CheckPrecondition(address, "UID", sent.Meta("uid"), stored.Meta("uid"));
        if (address.Type.Has(Traits.Custom) && sent.Meta("resourceVersion").Length == 0)
            throw StatusException.Invalid(address, "metadata.resourceVersion: Invalid value: 0: must be specified for an update");
    }

    public static void CheckUpdate(ResourceAddress address, JsonObject stored, JsonObject sent)
    {
        CheckNames(address, sent);
        if (Differs(sent.Meta("resourceVersion"), stored.Meta("resourceVersion")))
        {
            throw StatusException.Conflict(
                address, "the object has been modified; please apply your changes to the latest version and try again");
        }

        if (Differs(sent.Meta("uid"), stored.Meta("uid")))
            throw StatusException.Invalid(address, $"metadata.uid: Invalid value: \"{sent.Meta("uid")}\": field is immutable");
    }

    public static void CheckDelete(ResourceAddress address, JsonObject stored, JsonNode? preconditions)
    {
        CheckPrecondition(address, "UID", $"{preconditions?["uid"]}", stored.Meta("uid"));
        CheckPrecondition(address, "ResourceVersion", $"{preconditions?["resourceVersion"]}", stored.Meta("resourceVersion"));
    }

    private static bool Differs(string sent, string actual) => sent.Length > 0 && sent != actual;

    private static void CheckPrecondition(ResourceAddress address, string field, string sent, string actual)
    {
        if (!Differs(sent, actual)) return;
        throw StatusException.Conflict(address, $"Precondition failed: {field} in precondition: {sent}, {field} in object meta: {actual}");
    }

    private static void CheckNames(ResourceAddress address, JsonObject sent)
    {
        if (sent.Meta("name") != address.Name)
            throw StatusException.Of(400, $"the name of the object ({sent.Meta("name")}) does not match the name on the URL");
        if (address.Type.Has(Traits.Namespaced) && Differs(sent.Meta("namespace"), address.Namespace))
            throw StatusException.Of(400, "the namespace of the provided object does not match the namespace sent on the request");
    }

    private static void CheckNamespace(ObjectStore store, ResourceAddress address)
    {
        var space = ResourceAddress.Of(ResourceType.Namespaces, "", address.Namespace);
        if (!(store.Find(space.Key) ?? throw StatusException.NotFound(space)).IsDeleting()) return;
        throw StatusException.Forbidden(address, $"unable to create new content in namespace {space.Name} because it is being terminated");
    }

    // A pod that names no account has the default one, which a controller makes in each namespace.
    private static void CheckServiceAccount(ObjectStore store, ResourceAddress address, JsonObject pod)
    {
        if ((string?)pod["spec"]?["serviceAccountName"] is not { } name) return;
        var account = ResourceAddress.Of(ResourceType.ServiceAccounts, address.Namespace, name);
        if (store.Find(account.Key) is not null) return;
        throw StatusException.Forbidden(
            address, $"error looking up service account {address.Namespace}/{name}: serviceaccount \"{name}\" not found");
    }
}
