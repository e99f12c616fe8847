using System.Globalization;
using System.Text.Json.Nodes;

namespace Cheops.Tests.Twins.Kubernetes;

/// <summary>Watches of a collection. Each ends after the events so far, as a server may, and its client asks again.</summary>
internal static class Watches
{
    public static IEnumerable<JsonObject> Read(ObjectStore store, ResourceAddress collection, KubeRequest request)
    {
        var (selector, version) = (new Selector(request), request.Query("resourceVersion"));
        if (version is "" or "0")
            return Lists.Select(store, store.Revision, collection, selector).Select(one => Event("ADDED", collection.Show(one.Item)));
        if (!long.TryParse(version, CultureInfo.InvariantCulture, out var revision))
            throw StatusException.Of(500, $"resourceVersion: Invalid value: \"{version}\"");
        if (revision < store.Oldest)
            return [Event("ERROR", StatusException.Of(410, $"too old resource version: {revision} ({store.Oldest})").Status)];
        return store.After(revision).Where(change => collection.Contains(change.Key))
            .Select(change => EventOf(change, collection, selector)).OfType<JsonObject>();
    }

    // An object that enters the selection is added, and one that leaves it is deleted.
    private static JsonObject? EventOf(StoreChange change, ResourceAddress collection, Selector selector)
    {
        var wasSelected = change.Before is { } before && selector.Matches(before);
        if (change.After is { } after && selector.Matches(after)) return Event(wasSelected ? "MODIFIED" : "ADDED", collection.Show(after));
        if (!wasSelected) return null;
        var last = collection.Show(change.Before!);
        last.Metadata()["resourceVersion"] = change.Revision.ToString(CultureInfo.InvariantCulture);
        return Event("DELETED", last);
    }

    private static JsonObject Event(string type, JsonObject item) => new() { ["type"] = type, ["object"] = item };
}
