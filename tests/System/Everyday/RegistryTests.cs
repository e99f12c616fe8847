using System.IO.Compression;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Everyday;

/// <summary>A real registry at each site, and <c>skopeo</c>.</summary>
[Collection(WithRegistry.Name)]
[Trait("Needs", "everyday")]
public sealed class RegistryTests(RegistryServers servers)
{
    private const int Both = 5001;
    private const int Nearest = 5002;
    private const int Everywhere = 5003;

    [Fact]
    public async Task Images_are_pushed_to_both_sites_pulled_from_the_nearest_and_listed_once()
    {
        await using var sites = await SitesAsync("oci-registry");
        var (shared, plain) = (RandomNumberGenerator.GetBytes(400_000), sites.Agent(2).Authority);
        var (first, index) = (Image.Write(sites, [shared]), Image.Write(sites, [shared, [1]], [[2]]));

        (await PushAsync(sites, first, $"{At(sites, 1, Both)}/shop/edge/web:v1")).Succeeded();
        await AssertHasAsync(sites, $"{sites.Direct(2).Authority}/shop/edge/web:v1", first);

        // The tag is a replicant now, so it needs no scope.
        (await PushAsync(sites, index, $"{plain}/shop/edge/web:v1")).Succeeded();
        await AssertHasAsync(sites, $"{sites.Direct(1).Authority}/shop/edge/web:v1", index);

        // Site1 alone has this tag and its repository, until the same layers are pushed for both.
        (await PushAsync(sites, first, $"{sites.Agent(1).Authority}/tool:own")).Succeeded();
        await AssertHasAsync(sites, $"{At(sites, 2, Nearest)}/tool:own", first);
        (await PushAsync(sites, first, $"{At(sites, 1, Both)}/tool:shared")).Succeeded();
        await AssertHasAsync(sites, $"{sites.Direct(2).Authority}/tool:shared", first);

        var tags = await sites.RunAsync("skopeo", "list-tags", "--tls-verify=false", $"docker://{At(sites, 2, Everywhere)}/tool");
        Assert.Equal("""["own","shared"]""", JsonNode.Parse(tags.Succeeded().Output)!["Tags"]!.ToJsonString());
        var catalog = JsonNode.Parse((await sites.SendAsync(2, "everywhere", "GET", "/v2/_catalog")).Body)!["repositories"]!.AsArray();
        Assert.Single(catalog, name => name!.ToString() == "shop/edge/web");

        (await sites.RunAsync("skopeo", "delete", "--tls-verify=false", $"docker://{plain}/shop/edge/web:v1")).Succeeded();
        Assert.Equal(404, (await sites.DirectAsync(1, "GET", $"/v2/shop/edge/web/manifests/{index.Digest}")).Status);
    }

    [Fact]
    public async Task Without_the_profile_a_push_to_both_sites_fails_and_names_it()
    {
        await using var sites = await SitesAsync(null);
        var push = await PushAsync(sites, Image.Write(sites, [RandomNumberGenerator.GetBytes(100)]), $"{At(sites, 1, Both)}/unprofiled:v1");
        Assert.NotEqual(0, push.ExitCode);
        Assert.Contains("CHEOPS_PROFILES=oci-registry", push.Error, StringComparison.Ordinal);
    }

    private static string At(EverydaySites sites, int site, int port) => $"{sites.Mesh[site].Address}:{port}";

    private static Task<Ran> PushAsync(EverydaySites sites, Image image, string name) =>
        CopyAsync(sites, $"oci:{image.Folder}", $"docker://{name}");

    private static Task<Ran> CopyAsync(EverydaySites sites, string from, string to) =>
        sites.RunAsync("skopeo", "--insecure-policy", "copy", "--all", "--src-tls-verify=false", "--dest-tls-verify=false", from, to);

    // skopeo checks each layer against its digest.
    private static async Task AssertHasAsync(EverydaySites sites, string name, Image image)
    {
        var folder = Path.Combine(sites.Mesh[1].Directory, Path.GetRandomFileName());
        (await CopyAsync(sites, $"docker://{name}", $"dir:{folder}")).Succeeded();
        Assert.Equal(image.Digest, Image.DigestOf(await File.ReadAllBytesAsync(Path.Combine(folder, "manifest.json"))));
    }

    private Task<EverydaySites> SitesAsync(string? profile) => servers.SitesAsync("registry", profile, setUp: site =>
        site.Settings["CHEOPS_SCOPED_LISTENERS_REGISTRY"] =
            $"{site.Address}:{Both}=Site1 & Site2, {site.Address}:{Nearest}=here ; Site1, {site.Address}:{Everywhere}=everywhere");

    /// <summary>An image in the OCI layout.</summary>
    private sealed record Image(string Folder, string Digest)
    {
        private const string Types = "application/vnd.oci.image.";

        public static string DigestOf(byte[] bytes) => "sha256:" + Convert.ToHexStringLower(SHA256.HashData(bytes));

        /// <summary>Writes an image with these layers, or an index with an image for each list of layers.</summary>
        public static Image Write(EverydaySites sites, params byte[][][] platforms)
        {
            var folder = Path.Combine(sites.Mesh[1].Directory, Path.GetRandomFileName());
            Directory.CreateDirectory(Path.Combine(folder, "blobs", "sha256"));
            var images = platforms.Select((layers, at) => Manifest(layers, at == 0 ? "amd64" : "arm64")).ToArray();
            var top = images.Length == 1 ? images[0] : Document("index.v1+json", new() { ["manifests"] = new JsonArray(images) });
            File.WriteAllText(Path.Combine(folder, "index.json"), $$"""{"schemaVersion": 2, "manifests": [{{top.ToJsonString()}}]}""");
            File.WriteAllText(Path.Combine(folder, "oci-layout"), """{"imageLayoutVersion": "1.0.0"}""");
            return new Image(folder, top["digest"]!.ToString());

            JsonNode Manifest(byte[][] layers, string architecture)
            {
                var ids = string.Join(',', layers.Select(layer => $"\"{DigestOf(layer)}\""));
                var config = $$"""{"architecture":"{{architecture}}","os":"linux","rootfs":{"type":"layers","diff_ids":[{{ids}}]} }""";
                var manifest = Document("manifest.v1+json", new()
                {
                    ["config"] = Blob("config.v1+json", Encoding.UTF8.GetBytes(config)),
                    ["layers"] = new JsonArray([.. layers.Select(layer => Blob("layer.v1.tar+gzip", Compressed(layer)))]),
                });
                manifest["platform"] = new JsonObject { ["architecture"] = architecture, ["os"] = "linux" };
                return manifest;
            }

            JsonNode Document(string type, JsonObject members)
            {
                (members["schemaVersion"], members["mediaType"]) = (2, Types + type);
                return Blob(type, Encoding.UTF8.GetBytes(members.ToString()));
            }

            JsonNode Blob(string type, byte[] bytes)
            {
                File.WriteAllBytes(Path.Combine(folder, "blobs", DigestOf(bytes).Replace(':', '/')), bytes);
                return new JsonObject { ["mediaType"] = Types + type, ["digest"] = DigestOf(bytes), ["size"] = bytes.Length };
            }
        }

        private static byte[] Compressed(byte[] layer)
        {
            using var output = new MemoryStream();
            using (var gzip = new GZipStream(output, CompressionLevel.Fastest)) gzip.Write(layer);
            return output.ToArray();
        }
    }
}
