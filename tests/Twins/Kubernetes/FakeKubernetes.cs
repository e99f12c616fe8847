using System.Text.Json.Nodes;

namespace Cheops.Tests.Twins.Kubernetes;

/// <summary>
/// The in-memory twin of a Kubernetes API server. It passes <c>KubernetesContract</c>, as the real one does. Agents reach it by
/// <see cref="SendAsync"/>, where hooks apply and writes are logged. The other members act past the agent, as the site's people do.
/// </summary>
/// <remarks>
/// It differs from the real server. It checks no schema, and keeps unknown fields. Of an object in protobuf it reads only the names. A
/// strategic patch and a server-side apply merge as a merge patch does, and <c>managedFields</c> holds only what a client writes there. A
/// watch ends after the events so far, and has no bookmarks. A deleted namespace is emptied at once. There is no other controller, and no
/// garbage collector: a test writes a status itself. Of the admission plugins it has those for namespaces and for a pod's service account.
/// The latter is off in the system tests' server, so the contract lacks it, as it lacks expired versions.
/// </remarks>
public sealed class FakeKubernetes
{
    public const string Namespaces = "/api/v1/namespaces";
    public const string Definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";

    private readonly Lock _gate = new();
    private readonly List<string> _writes = [];
    private readonly ObjectStore _store;
    private readonly ApiCatalog _catalog;
    private readonly ApiHandler _handler;

    /// <summary>Makes a cluster with the namespace <c>default</c>. Its uids derive from its name.</summary>
    public FakeKubernetes(string name, TimeProvider time, long firstRevision = 1)
    {
        _store = new(firstRevision);
        _catalog = new(_store);
        _handler = new(_store, _catalog, new ObjectWrites(_store, name, time));
        Add($"{Namespaces}/default");
    }

    /// <summary>Awaited before each request: delays or holds it, or acts first as a controller would.</summary>
    public Func<KubeRequest, Task>? BeforeRequest { get; set; }

    /// <summary>Refuses some requests; null while the server is healthy.</summary>
    public Fault? Fault { get; set; }

    /// <summary>The methods for which the OpenAPI document lists dry runs. Agents try no others. All, unless a test says so.</summary>
    public IReadOnlyCollection<string> DryRunMethods
    {
        get => _handler.DryRunMethods;
        set => _handler.DryRunMethods = value;
    }

    /// <summary>Versions of groups that it does not serve, such as <c>autoscaling/v2</c>.</summary>
    public ISet<string> DisabledVersions => _catalog.Disabled;

    /// <summary>Its objects as <c>configmaps/web</c>, in the order of their creation.</summary>
    public string[] Objects => Locked(() => _store.Keys.Select(key => $"{key.Resource.Split('.')[0]}/{key.Name}").ToArray());

    /// <summary>The object at a path; null when there is none.</summary>
    public JsonNode? this[string path] => Handle(new("GET", path)) is { Status: 200 } found ? found.Json : null;

    /// <summary>A CustomResourceDefinition of a namespaced kind without a schema, served in one version.</summary>
    public static string Definition(string group, string kind, string version)
    {
        var plural = $"{kind.ToLowerInvariant()}s";
        return $$"""
            {"apiVersion":"apiextensions.k8s.io/v1","kind":"CustomResourceDefinition","metadata":{"name":"{{plural}}.{{group}}"},
             "spec":{"group":"{{group}}","scope":"Namespaced","names":{"plural":"{{plural}}","kind":"{{kind}}"},
              "versions":[{"name":"{{version}}","served":true,"storage":true,
               "schema":{"openAPIV3Schema":{"type":"object","x-kubernetes-preserve-unknown-fields":true} } }]} }
            """;
    }

    public async Task<KubeResponse> SendAsync(KubeRequest request)
    {
        if (BeforeRequest is { } hook) await hook(request);
        if (Fault is { } fault && fault.Matches(request)) return StatusException.Of(fault.Status, fault.Message).Response;
        lock (_gate)
        {
            var response = _handler.Handle(request);
            if (!request.IsRead && response.Status < 300 && !request.IsDryRun) _writes.Add(Describe(request, response));
            return response;
        }
    }

    /// <summary>The writes that were sent and executed since the last call, such as <c>POST jobs/migrate</c>.</summary>
    public string[] TakeWrites()
    {
        lock (_gate)
        {
            string[] writes = [.. _writes];
            _writes.Clear();
            return writes;
        }
    }

    /// <summary>The names in a collection, in the order of its list.</summary>
    public string[] NamesIn(string collection) =>
        [.. Execute(new("GET", collection))["items"]!.AsArray().Select(item => item!.Meta("name"))];

    /// <summary>Each state that the object at a path has had, oldest first.</summary>
    public JsonNode[] HistoryOf(string path) => Locked(() =>
    {
        var address = _catalog.Resolve(path)!;
        var states = _store.After(0).Where(change => change.Key == address.Key).Select(change => change.After).OfType<JsonObject>();
        return states.Select(address.Show).ToArray<JsonNode>();
    });

    public JsonNode Create(string collection, string json) => Execute(new("POST", collection, json));

    /// <summary>Creates an object that has only its name.</summary>
    public JsonNode Add(string path)
    {
        var slash = path.LastIndexOf('/');
        return Create(path[..slash], $$$"""{"metadata":{"name":"{{{path[(slash + 1)..]}}}"}}""");
    }

    /// <summary>Applies a merge patch to an object, or to a subresource such as its <c>status</c>.</summary>
    public JsonNode Patch(string path, string json) => Execute(new("PATCH", path, json));

    /// <summary>Makes an object vanish, if it is there, whatever finalizers it has.</summary>
    public void Remove(string path)
    {
        if (this[path] is not { } item) return;
        Execute(new("DELETE", path));
        if (item["metadata"]!["finalizers"] is JsonArray { Count: > 0 }) Patch(path, """{"metadata":{"finalizers":null}}""");
    }

    /// <summary>Forgets the history, so that watches and pages from earlier versions get 410.</summary>
    public void Compact()
    {
        lock (_gate) _store.Compact();
    }

    private static string Describe(KubeRequest request, KubeResponse response)
    {
        var path = request.Method == "POST" ? $"{request.Path}/{response.Json.Meta("name")}" : request.Path;
        return $"{request.Method} {string.Join('/', path.Split('/')[^2..])}";
    }

    private JsonNode Execute(KubeRequest request)
    {
        var response = Handle(request);
        return response.Status < 300 ? response.Json : throw new InvalidOperationException($"{request}: {response.Body}");
    }

    private KubeResponse Handle(KubeRequest request) => Locked(() => _handler.Handle(request));

    private T Locked<T>(Func<T> read)
    {
        lock (_gate) return read();
    }
}
