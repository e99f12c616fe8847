using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>
/// Removes the fields that controllers have set in an object, as its <c>metadata.managedFields</c> record them. A field that an autoscaler
/// owns is no difference between sites.
/// </summary>
/// <remarks>
/// An entry names a program, and does not say whether a person ran it. So a manager counts as a controller by its name, or because it
/// writes the status, unless it has written most of the object. Any other manager counts as a person, whose values travel, except for an
/// injected authority.
/// Where no manager owns <c>replicas</c>, the checks ignore any number but 0. So an autoscaler that scales to 0 gives a finding while
/// another site has the manifest's number. Kubernetes 1.20 records no manager for a write through <c>/scale</c>. There an autoscaler's
/// number counts as drift if a user's request once set or defaulted it.
/// </remarks>
internal static class ManagedFields
{
    private const string LastApplied = "kubectl.kubernetes.io/last-applied-configuration";

    private const string Authority = "f:caBundle";
    private const string Replicas = "replicas";
    private const string Unnamed = "unknown";

    private static readonly JsonDocumentOptions Options = new() { MaxDepth = 128 };
    private static readonly string[] Tools =
        ["kubectl", "helm", "argocd", "kustomize", "flux", "fleet", "terraform", "hashicorp", "before-first-apply"];

    private static readonly string[] Controllers = ["controller", "manager", "inject", "operator", "scaler", "keda", "hpa"];

    // A manager is named after its executable. These have all of a cluster's controllers in one, and k3s names some PART@NODE.
    private static readonly string[] Distributions = ["k3s", "k3s-server", "kubelite", "rke2", "k0s", "microshift", "hyperkube"];

    // No manager owns what admission fills in from the cluster's default classes. Nor is one recorded for an autoscaler's write through
    // /scale, where the manifest has left the number out.
    private static readonly string[] Unowned = ["storageClassName", "ingressClassName", Replicas];

    /// <summary>
    /// The body without the fields that controllers may own in <paramref name="replica"/>; unchanged when the replica records none.
    /// </summary>
    public static ReadOnlyMemory<byte> Without(ReadOnlyMemory<byte> body, ReadOnlyMemory<byte> replica) =>
        Without(body, replica, isCertain: false);

    /// <summary>The replica without what its site has written. What a person has set through a subresource stays.</summary>
    public static ReadOnlyMemory<byte> WithoutSiteWritten(ReadOnlyMemory<byte> replica) => Without(replica, replica, isCertain: true);

    private static ReadOnlyMemory<byte> Without(ReadOnlyMemory<byte> body, ReadOnlyMemory<byte> replica, bool isCertain)
    {
        if (replica.Span.IndexOf("\"managedFields\""u8) < 0) return body;
        try
        {
            if (JsonNode.Parse(replica.Span, documentOptions: Options) is not JsonObject owned
                || owned["metadata"] is not JsonObject metadata || metadata["managedFields"] is not JsonArray list) return body;
            if (JsonNode.Parse(body.Span, documentOptions: Options) is not JsonObject root) return body;
            var entries = list.OfType<JsonObject>().Where(static entry => entry["fieldsV1"] is JsonObject).ToList();
            var author = AuthorOf(entries);
            foreach (var entry in entries)
            {
                var manager = TextOf(entry["manager"]);
                var isProgram = entry != author && !IsTool(manager);
                var isController = (!isCertain && IsOfController(entry)) || (isProgram && IsController(manager, entries));
                if (!isController && !isProgram) continue;
                var others = entries.FindAll(other => other != entry).ConvertAll(static other => other["fieldsV1"]);
                Remove(root, entry["fieldsV1"]!.AsObject(), others, null, isController);
            }

            foreach (var name in author is null ? [] : Unowned)
            {
                // A scale to 0 leaves no manager either, and no horizontal autoscaler goes there.
                if (UnownedIn(owned, name) is { } value && (isCertain || JsonTree.NumberIn(value) != 0))
                    (root["spec"] as JsonObject)?.Remove(name);
            }

            return Encoding.UTF8.GetBytes(root.ToJsonString());
        }
        catch (Exception e) when (e is JsonException or ArgumentException)
        {
            // A body is not JSON, or has a duplicate member.
            return body;
        }
    }

    /// <summary>Tells whether a manager has a field's last name, or all of an object above it. A server's default has neither.</summary>
    /// <returns>Null for an object without managers.</returns>
    public static Predicate<string>? FindWritten(JsonObject resource)
    {
        var (named, whole) = (new HashSet<string>(StringComparer.Ordinal), new HashSet<string>(StringComparer.Ordinal));
        foreach (var entry in AllEntries(resource)) Add(entry["fieldsV1"] as JsonObject);

        // A person's scale to 0 leaves no manager.
        if (UnownedIn(resource, Replicas) is { } replicas && JsonTree.NumberIn(replicas) == 0) named.Add($"f:{Replicas}");
        return named.Count == 0 ? null : path => FieldPointer.Segments(path).Where(static one => one is not ['~', 'k' or 'o' or 'e', ..])
            .Select(static one => $"f:{FieldPointer.Unescape(one)}").ToList() is [.., var last] names
            && (named.Contains(last) || names.Exists(whole.Contains));

        void Add(JsonObject? fields)
        {
            foreach (var (name, below) in fields ?? [])
            {
                named.Add(name);
                if (below is JsonObject { Count: 0 }) whole.Add(name);
                Add(below as JsonObject);
            }
        }
    }

    /// <summary>Whether an object has managers beside those of its status, and all are controllers.</summary>
    public static bool AreOfControllers(ReadOnlyMemory<byte> resource) =>
        AllEntries(JsonTree.TryParse(resource.Span)).FindAll(static entry => TextOf(entry["subresource"]) != "status") is [_, ..] writers
        && writers.TrueForAll(static entry => IsController(TextOf(entry["manager"])));

    /// <summary>A copy with the entries of the original's people. Without them, an apply would neither own nor remove a field.</summary>
    public static byte[]? AddTo(ReadOnlyMemory<byte> copy, ReadOnlyMemory<byte> original)
    {
        if (JsonTree.TryParse(original.Span) is not JsonObject source || AllEntries(source).Count == 0) return null;
        if (JsonTree.TryParse(copy.Span) is not JsonObject root || root["metadata"] is not JsonObject metadata) return null;
        metadata["managedFields"] = EntriesOf(source, ofSite: false);

        // A person may have scaled it too. If it was an autoscaler, the new site's own will correct the number.
        if (UnownedIn(source, Replicas) is { } replicas && root["spec"] is JsonObject spec) spec[Replicas] ??= replicas.DeepClone();
        return Encoding.UTF8.GetBytes(root.ToJsonString());
    }

    /// <summary>A create gives all fields to its sender, whatever its body says. A patch of the entries alone is taken as it is.</summary>
    public static byte[]? PatchFor(JsonNode? copy, ReadOnlyMemory<byte> replica)
    {
        var (entries, actual) = (EntriesOf(copy, ofSite: false), JsonTree.TryParse(replica.Span));
        if (entries.Count == 0 || (actual as JsonObject)?["metadata"] is not JsonObject metadata) return null;
        foreach (var entry in EntriesOf(actual, ofSite: true)) entries.Add(entry!.DeepClone());

        // One empty entry clears the record, and is invalid beside others.
        if (entries.Count > 1) entries.RemoveAll(static entry => entry is JsonObject { Count: 0 });
        var patch = new JsonObject { ["resourceVersion"] = metadata["resourceVersion"]?.DeepClone(), ["managedFields"] = entries };
        if (LastAppliedOf(copy) is { } applied && applied != LastAppliedOf(actual))
            patch["annotations"] = new JsonObject { [LastApplied] = applied };
        return Encoding.UTF8.GetBytes(new JsonObject { ["metadata"] = patch }.ToJsonString());
    }

    /// <summary>Whether a replica has the managers of a copy, with their fields, and no others but its site's.</summary>
    public static bool HasWritersOf(JsonNode? copy, ReadOnlyMemory<byte> replica)
    {
        var actual = JsonTree.TryParse(replica.Span);
        return Told(copy).SetEquals(Told(actual)) && (LastAppliedOf(copy) is not { } applied || applied == LastAppliedOf(actual));

        static HashSet<string> Told(JsonNode? resource) =>
        [
            .. EntriesOf(resource, ofSite: false).OfType<JsonObject>().Where(static entry => entry.Count > 0)
                .Select(static entry => $"{entry["manager"]} {entry["operation"]} {entry["fieldsV1"]?.ToJsonString()}"),
        ];
    }

    /// <summary>
    /// An object with the entries that a JSON Patch sets, as kubectl and Flux do when they take over from other managers.
    /// </summary>
    public static JsonObject? SetBy(ReadOnlyMemory<byte> patch)
    {
        if (patch.Span.IndexOf("managedFields"u8) < 0 || JsonTree.TryParse(patch.Span) is not JsonArray steps) return null;
        var last = steps.OfType<JsonObject>()
            .LastOrDefault(static step => TextOf(step["path"]) == "/metadata/managedFields" && TextOf(step["op"]) != "test");
        return last?["value"] is JsonArray entries
            ? new() { ["metadata"] = new JsonObject { ["managedFields"] = entries.DeepClone() } }
            : null;
    }

    // A client-side apply removes the fields that this has and its manifest lacks.
    private static string? LastAppliedOf(JsonNode? resource) =>
        (((resource as JsonObject)?["metadata"] as JsonObject)?["annotations"] as JsonObject)?[LastApplied]?.ToString();

    private static List<JsonObject> AllEntries(JsonNode? resource) =>
        [.. (((resource as JsonObject)?["metadata"] as JsonObject)?["managedFields"] as JsonArray ?? []).OfType<JsonObject>()];

    private static JsonArray EntriesOf(JsonNode? resource, bool ofSite) => new([.. AllEntries(resource)
        .Where(entry => ofSite == (TextOf(entry["subresource"]) == "status" || IsController(TextOf(entry["manager"]))))
        .Select(static entry => entry.DeepClone())]);

    // A number without a manager tells something only in a workload, whose template has one.
    private static JsonNode? UnownedIn(JsonObject resource, string name) =>
        IsOwned(resource, name) || (name == Replicas && !IsOwned(resource, "template")) ? null : (resource["spec"] as JsonObject)?[name];

    private static bool IsOwned(JsonObject resource, string name) => AllEntries(resource)
        .Exists(entry => ((entry["fieldsV1"] as JsonObject)?["f:spec"] as JsonObject)?.ContainsKey($"f:{name}") == true);

    private static bool IsTool(string manager) => Array.Exists(Tools, tool => manager.StartsWith(tool, StringComparison.OrdinalIgnoreCase));

    private static bool IsController(string manager) => !IsTool(manager) && (manager.StartsWith("kube-", StringComparison.Ordinal)
        || IsOfDistribution(manager) || Array.Exists(Controllers, word => manager.Contains(word, StringComparison.OrdinalIgnoreCase)));

    // Whatever its name, a program that reports an object's status is its controller.
    private static bool IsController(string manager, List<JsonObject> entries) => IsController(manager)
        || (manager != Unnamed && entries.Exists(entry => TextOf(entry["manager"]) == manager && TextOf(entry["subresource"]) == "status"));

    private static bool IsOfDistribution(string manager) => manager.StartsWith("deploy@", StringComparison.Ordinal)
        || Distributions.Contains(manager.Split('@')[0].Replace("-supervisor", "", StringComparison.Ordinal));

    private static bool IsOfController(JsonObject entry) =>
        (TextOf(entry["subresource"]) is { Length: > 0 } subresource && !(subresource == "scale" && IsTool(TextOf(entry["manager"]))))
        || TextOf(entry["manager"]).StartsWith("kube-", StringComparison.Ordinal);

    private static JsonObject? AuthorOf(List<JsonObject> entries)
    {
        JsonObject? author = null;
        var most = 0;
        foreach (var entry in entries)
        {
            // Servers before 1.22 record no subresource, and have a controller's status and its other fields in one entry.
            var size = entry["fieldsV1"]!.ToJsonString().Length - (entry["fieldsV1"]!["f:status"]?.ToJsonString().Length ?? 0);
            if (TextOf(entry["subresource"]).Length == 0 && size > most) (author, most) = (entry, size);
        }

        return author;
    }

    private static string TextOf(JsonNode? node) => node is JsonValue value && value.TryGetValue<string>(out var text) ? text : "";

    // 'f:' names a member, 'k:' an element of a list by its key, and 'v:' one by its value. An empty object stands for the field itself.
    private static void Remove(JsonNode? node, JsonObject fields, List<JsonNode?> others, JsonObject? key, bool isAll)
    {
        foreach (var (name, below) in fields)
        {
            if (below is not JsonObject inner || name.Length < 2) continue;
            var shared = others.ConvertAll(other => (other as JsonObject)?[name]);
            if (node is JsonObject owner && name.StartsWith("f:", StringComparison.Ordinal))
            {
                if (inner.Count > 0) Remove(owner[name[2..]], inner, shared, null, isAll);
                else if ((isAll || name == Authority) && key?.ContainsKey(name[2..]) != true) owner.Remove(name[2..]);
            }
            else if (node is JsonArray list && name[0] is 'k' or 'v' && JsonNode.Parse(name[2..]) is { } wanted)
            {
                var element = list.FirstOrDefault(candidate => name[0] == 'k' && wanted is JsonObject members
                    ? candidate is JsonObject && members.All(one => JsonNode.DeepEquals(candidate[one.Key], one.Value))
                    : JsonNode.DeepEquals(candidate, wanted));
                if (element is null) continue;

                // A manager that applies one member of an element is listed for the element too.
                if (isAll && (name[0] == 'v' || inner.ContainsKey(".")) && shared.TrueForAll(static other => other is null))
                    list.Remove(element);
                else Remove(element, inner, shared, wanted as JsonObject, isAll);
            }
        }
    }
}
