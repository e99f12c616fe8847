using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication;

/// <summary>
/// One repository of a container registry. Its uploads have a state that only this registry takes, it refuses a manifest whose parts are
/// missing, and it shows a manifest only to a client that accepts its type.
/// </summary>
internal sealed class SimulatedRegistry(string site)
{
    public const string Repository = "/v2/shop/edge/web";
    public const string ManifestType = "application/vnd.oci.image.manifest.v1+json";

    private readonly Lock _gate = new();
    private readonly Dictionary<string, string> _uploads = [];
    private int _begun;

    /// <summary>The bytes at each path below the repository, such as <c>blobs/sha256:…</c> or <c>manifests/latest</c>.</summary>
    public Dictionary<string, string> Stored { get; } = [];

    public bool IsReadOnly { get; set; }

    /// <summary>Whether the response to the next PUT is lost.</summary>
    public bool LosesResponse { get; set; }

    public int Uploaded { get; private set; }

    public static string DigestOf(string bytes) => "sha256:" + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(bytes)));

    public Task<string?> AnswerAsync(Asked asked)
    {
        lock (_gate)
        {
            var answer = Answer(asked);
            if (!LosesResponse || !asked.FirstLine.StartsWith("PUT", StringComparison.Ordinal)) return Task.FromResult<string?>(answer);
            LosesResponse = false;
            return Task.FromResult<string?>(null);
        }
    }

    private string Answer(Asked asked)
    {
        var (method, target) = (asked.FirstLine.Split(' ')[0], Uri.UnescapeDataString(asked.FirstLine.Split(' ')[1]));
        var path = target.Split('?')[0][(Repository.Length + 1)..];
        var query = target.Split('?', '&').Skip(1).ToDictionary(one => one.Split('=')[0], one => one.Split('=')[1]);
        var isManifest = path.StartsWith("manifests/", StringComparison.Ordinal);
        if (method is "GET" or "HEAD")
        {
            var isShown = !isManifest || asked.Field("Accept")?.Contains(ManifestType, StringComparison.Ordinal) == true;
            var type = isManifest ? $"Content-Type: {ManifestType}\r\n" : "";
            return isShown && Stored.TryGetValue(path, out var bytes)
                ? SimulatedSites.Answer(200, method == "GET" ? bytes : "", $"{type}Docker-Content-Digest: {DigestOf(bytes)}\r\n")
                : SimulatedSites.Answer(404, "");
        }

        if (IsReadOnly) return SimulatedSites.Answer(405, "read-only");
        if (path.StartsWith("blobs/uploads/", StringComparison.Ordinal)) return Upload(method, path, query, asked.Content);
        if (method == "PUT") return asked.Field("Content-Type") == ManifestType ? Put(path, asked.Content) : SimulatedSites.Answer(400, "");
        if (!path.Contains("sha256:", StringComparison.Ordinal)) return SimulatedSites.Answer(400, "only a digest is deleted");
        if (!Stored.TryGetValue(path, out var deleted)) return SimulatedSites.Answer(404, "");
        foreach (var name in Stored.Where(one => one.Value == deleted).Select(one => one.Key).ToArray()) Stored.Remove(name);
        return SimulatedSites.Answer(202, "");
    }

    private string Upload(string method, string path, Dictionary<string, string> query, string content)
    {
        if (method == "POST") _uploads[path += $"00000000-0000-4000-800{site[^1]}-{++_begun:d12}"] = "";
        else if (!_uploads.ContainsKey(path) || query.GetValueOrDefault("_state") != StateOf(path)) return SimulatedSites.Answer(404, "");
        _uploads[path] += content;
        if (method is "POST" or "PATCH")
            return SimulatedSites.Answer(202, "", $"Location: http://registry.test{Repository}/{path}?_state={StateOf(path)}\r\n");
        _uploads.Remove(path, out var bytes);
        if (method == "DELETE") return SimulatedSites.Answer(204, "");
        if (query["digest"] != DigestOf(bytes!)) return SimulatedSites.Answer(400, "wrong digest");
        Stored[$"blobs/{query["digest"]}"] = bytes!;
        Uploaded++;
        return SimulatedSites.Answer(201, "", $"Location: http://registry.test{Repository}/blobs/{query["digest"]}\r\n");
    }

    private string StateOf(string upload) => $"signed-by-{site}-at-{_uploads[upload].Length}";

    private string Put(string path, string manifest)
    {
        var document = JsonNode.Parse(manifest)!;
        foreach (var (member, collection) in ((string, string)[])[("layers", "blobs"), ("manifests", "manifests")])
        {
            foreach (var digest in (document[member]?.AsArray() ?? []).Select(part => part!["digest"]!.ToString()))
            {
                if (!Stored.ContainsKey($"{collection}/{digest}")) return SimulatedSites.Answer(400, $"unknown: {digest}");
            }
        }

        Stored[path] = Stored[$"manifests/{DigestOf(manifest)}"] = manifest;
        return SimulatedSites.Answer(201, "", $"Location: {Repository}/manifests/{DigestOf(manifest)}\r\n");
    }
}
