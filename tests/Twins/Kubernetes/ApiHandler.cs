using System.Text.Json.Nodes;

namespace Cheops.Tests.Twins.Kubernetes;

/// <summary>Routes a request by its path and method, and makes the response.</summary>
internal sealed class ApiHandler(ObjectStore store, ApiCatalog catalog, ObjectWrites writes)
{
    public IReadOnlyCollection<string> DryRunMethods { get; set; } = ["POST", "PUT", "PATCH", "DELETE"];

    public KubeResponse Handle(KubeRequest request)
    {
        try
        {
            if (catalog.Resolve(request.Path) is not { } address) return HandleOther(request.Path);
            var response = address.Name.Length > 0 ? HandleObject(address, request) : HandleCollection(address, request);
            if (!request.IsRead) writes.FinishDeletions();
            return response;
        }
        catch (StatusException refusal)
        {
            return refusal.Response;
        }
    }

    private KubeResponse HandleOther(string path) => path.Split('/') switch
    {
        ["", "readyz"] => KubeResponse.Text(200, "ok"),
        ["", "openapi", "v2"] => KubeResponse.Of(200, catalog.DescribeDryRuns(DryRunMethods)),
        ["", "apis", var name] when catalog.DescribeGroup(name) is { } group => KubeResponse.Of(200, group),
        _ => KubeResponse.Text(404, "404 page not found\n"),
    };

    private KubeResponse HandleCollection(ResourceAddress collection, KubeRequest request) => request.Method switch
    {
        "GET" when request.IsWatch => KubeResponse.Of(200, Watches.Read(store, collection, request)),
        "GET" => KubeResponse.Of(200, Lists.Read(store, collection, request)),
        "POST" => Create(collection, RequestBodies.ObjectOf(request), request),
        "DELETE" => DeleteCollection(collection, request),
        _ => throw NotAllowed(),
    };

    private KubeResponse HandleObject(ResourceAddress address, KubeRequest request)
    {
        if (store.Find(address.Key) is not { } stored)
        {
            var isApply = request is { Method: "PATCH", ContentType: KubeRequest.ApplyPatch } && address.Subresource.Length == 0;
            return isApply ? CreateByApply(address, request) : throw StatusException.NotFound(address);
        }

        return request.Method switch
        {
            "GET" => KubeResponse.Of(200, Subresources.Read(address, stored)),
            "PUT" => Replace(address, stored, request),
            "PATCH" => Update(address, stored, RequestBodies.Patched(request, address.Type, Subresources.Read(address, stored)), request),
            "DELETE" when address.Subresource.Length == 0 => Delete(address, stored, request),
            _ => throw NotAllowed(),
        };
    }

    private KubeResponse Create(ResourceAddress address, JsonObject sent, KubeRequest request) =>
        KubeResponse.Of(201, address.Show(writes.Create(address, sent, request.IsDryRun)));

    // A manifest with a uid means an object that exists, and creates no other.
    private KubeResponse CreateByApply(ResourceAddress address, KubeRequest request)
    {
        var manifest = RequestBodies.ManifestOf(request);
        if (manifest.Meta("uid") is not { Length: > 0 } uid) return Create(address, manifest, request);
        throw StatusException.Conflict(address, $"uid mismatch: the provided object specified UID {uid}, and no existing object was found");
    }

    private KubeResponse Replace(ResourceAddress address, JsonObject stored, KubeRequest request)
    {
        var sent = RequestBodies.ObjectOf(request);
        Admission.CheckReplace(address, stored, sent);
        return Update(address, stored, sent, request);
    }

    private KubeResponse Update(ResourceAddress address, JsonObject stored, JsonObject sent, KubeRequest request) =>
        KubeResponse.Of(200, Subresources.Read(address, writes.Update(address, stored, sent, request.IsDryRun)));

    private KubeResponse Delete(ResourceAddress address, JsonObject stored, KubeRequest request)
    {
        Admission.CheckDelete(address, stored, request.Body.Length > 0 ? RequestBodies.ObjectOf(request)["preconditions"] : null);
        var last = writes.Delete(address.Key, request.IsDryRun);
        var showsObject = last.IsDeleting() || address.Type.Has(Traits.ReturnsDeleted);
        return KubeResponse.Of(200, showsObject ? address.Show(last) : StatusException.Success(address, last.Meta("uid")));
    }

    private KubeResponse DeleteCollection(ResourceAddress collection, KubeRequest request)
    {
        var revision = store.Revision;
        var selected = Lists.Select(store, revision, collection, new Selector(request)).ToArray();
        foreach (var (key, _) in selected) writes.Delete(key, request.IsDryRun);
        return KubeResponse.Of(200, Lists.ListOf(collection, Lists.MetadataAt(revision), selected.Select(one => one.Item)));
    }

    private static StatusException NotAllowed() =>
        StatusException.Of(405, "the server does not allow this method on the requested resource");
}
