using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Xml.Linq;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Everyday.Conformance;

/// <summary>Images under tags. A push uploads a layer and a configuration, and then puts the manifest.</summary>
internal sealed class RegistryDay : Day
{
    private const string ManifestType = "application/vnd.oci.image.manifest.v1+json";

    public override bool AcceptsAnyChange => true;

    public override bool HasAction => false;

    private string Repository => $"/v2/shop/{Place}";

    public override async Task<string> CreateAsync(Caller caller, Thing thing)
    {
        var manifest = new
        {
            schemaVersion = 2,
            mediaType = ManifestType,
            config = await UploadAsync(caller, "application/vnd.oci.image.config.v1+json", $$"""{"author":"{{Place}}"}"""),
            layers = new[] { await UploadAsync(caller, "application/vnd.oci.image.layer.v1.tar", $"{thing.Name}={thing.Value}") },
        };
        var path = $"{Repository}/manifests/{thing.Name}";
        await caller.SendAsync("PUT", path, JsonSerializer.Serialize(manifest), ManifestType);
        return path;
    }

    public override async Task<Thing> ReadAsync(Caller caller, string path)
    {
        var manifest = await ManifestAsync(caller, path);
        if (DigestOf(manifest.Body) != manifest.Fields.GetValueOrDefault("Docker-Content-Digest")) return new("altered", manifest.Body);
        var layer = await caller.GetAsync($"{Repository}/blobs/{manifest.Json.GetProperty("layers")[0].Text("digest")}");
        return new(layer.Body.Split('=')[0], layer.Body.Split('=')[^1]);
    }

    public override Task<string> ChangeAsync(Caller caller, string path, Thing changed) => CreateAsync(caller, changed);

    public override async Task DeleteAsync(Caller caller, string path) =>
        await caller.SendAsync("DELETE", $"{Repository}/manifests/{(await ManifestAsync(caller, path)).Fields["Docker-Content-Digest"]}");

    public override async IAsyncEnumerable<(string Name, string Path)> ListAsync(Caller caller)
    {
        for (var next = $"{Repository}/tags/list?n=2"; next is not null;)
        {
            var page = await caller.GetAsync(next);
            foreach (var tag in page.Json.GetProperty("tags").EnumerateArray()) yield return ($"{tag}", $"{Repository}/manifests/{tag}");
            next = Caller.NextOf(page);
        }
    }

    private static Task<Answer> ManifestAsync(Caller caller, string path) =>
        caller.SendAsync("GET", path, headers: ("Accept", ManifestType));

    private static string DigestOf(string text) => "sha256:" + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)));

    private async Task<object> UploadAsync(Caller caller, string mediaType, string data)
    {
        var begun = await caller.SendAsync("POST", $"{Repository}/blobs/uploads/");
        var sent = await caller.SendAsync("PATCH", Caller.TargetOf(begun.Fields["Location"]), data, "application/octet-stream");
        var (end, digest) = (Caller.TargetOf(sent.Fields["Location"]), DigestOf(data));
        await caller.SendAsync("PUT", $"{end}{(end.Contains('?', StringComparison.Ordinal) ? '&' : '?')}digest={digest}");
        return new { mediaType, digest, size = data.Length };
    }
}

/// <summary>Objects of a bucket, by signed requests. The action gives one a tag.</summary>
internal sealed class S3Day : Day
{
    public override bool AcceptsAnyChange => true;

    public override Task PrepareAsync(Caller[] sites) => Task.WhenAll(sites.Select(site => SendAsync(site, "PUT", $"/{Place}")));

    public override Task<string> CreateAsync(Caller caller, Thing thing) => ChangeAsync(caller, $"/{Place}/files/{thing.Name}", thing);

    public override async Task<Thing> ReadAsync(Caller caller, string path)
    {
        var read = await SendAsync(caller, "GET", path);
        return new(read.Body.Split('=')[0], read.Body.Split('=')[^1], read.Fields.ContainsKey("x-amz-tagging-count") ? 1 : 0);
    }

    public override async Task<string> ChangeAsync(Caller caller, string path, Thing changed)
    {
        await SendAsync(caller, "PUT", path, body: $"{changed.Name}={changed.Value}");
        return path;
    }

    public override async Task<string> ActAsync(Caller caller, string path)
    {
        await SendAsync(caller, "PUT", path, "tagging=", "<Tagging><TagSet><Tag><Key>seen</Key><Value>1</Value></Tag></TagSet></Tagging>");
        return path;
    }

    public override Task DeleteAsync(Caller caller, string path) => SendAsync(caller, "DELETE", path);

    public override async IAsyncEnumerable<(string Name, string Path)> ListAsync(Caller caller)
    {
        for (var from = ""; from is not null;)
        {
            var page = XElement.Parse((await SendAsync(caller, "GET", $"/{Place}", $"{from}list-type=2&max-keys=2")).Body);
            foreach (var key in page.Descendants(page.Name.Namespace + "Key"))
                yield return (key.Value.Split('/')[^1], $"/{Place}/{key.Value}");
            var token = page.Element(page.Name.Namespace + "NextContinuationToken");
            from = token is null ? null : $"continuation-token={Uri.EscapeDataString(token.Value)}&";
        }
    }

    // Signature version 4. The query is in its canonical form already.
    private static Task<Answer> SendAsync(Caller caller, string method, string path, string query = "", string? body = null)
    {
        const string Signed = "host;x-amz-content-sha256;x-amz-date";
        var (time, hash) = (DateTime.UtcNow.ToString("yyyyMMdd'T'HHmmss'Z'", CultureInfo.InvariantCulture), HashOf(body ?? ""));
        var headers = $"host:{caller.Address.Authority}\nx-amz-content-sha256:{hash}\nx-amz-date:{time}\n";
        var credential = $"{time[..8]}/us-east-1/s3/aws4_request";
        var text = $"AWS4-HMAC-SHA256\n{time}\n{credential}\n{HashOf($"{method}\n{path}\n{query}\n{headers}\n{Signed}\n{hash}")}";
        var signature = Convert.ToHexStringLower(credential.Split('/').Append(text)
            .Aggregate("AWS4admin-secret"u8.ToArray(), static (key, part) => HMACSHA256.HashData(key, Encoding.UTF8.GetBytes(part))));
        return caller.SendAsync(
            method, query.Length > 0 ? $"{path}?{query}" : path, body, null, ("x-amz-date", time), ("x-amz-content-sha256", hash),
            ("Authorization", $"AWS4-HMAC-SHA256 Credential=admin/{credential}, SignedHeaders={Signed}, Signature={signature}"));
    }

    private static string HashOf(string text) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)));
}

/// <summary>Events of a calendar, changed under <c>If-Match</c>. The action moves one to another path.</summary>
internal sealed class DavDay : Day
{
    private const string Moved = "-moved.ics";

    private string Calendar => $"/ann/{Place}/";

    public override Task PrepareAsync(Caller[] sites) => Task.WhenAll(sites.Select(site => site.SendAsync("MKCALENDAR", Calendar)));

    public override async Task<string> CreateAsync(Caller caller, Thing thing)
    {
        var path = $"{Calendar}{thing.Name}.ics";
        await caller.SendAsync("PUT", path, EventOf(thing), "text/calendar", ("If-None-Match", "*"));
        return path;
    }

    public override async Task<Thing> ReadAsync(Caller caller, string path)
    {
        var lines = (await caller.GetAsync(path)).Body.Split("\r\n");
        return new(ValueOf("UID:"), ValueOf("SUMMARY:"), path.EndsWith(Moved, StringComparison.Ordinal) ? 1 : 0);

        string ValueOf(string name) => lines.Single(line => line.StartsWith(name, StringComparison.Ordinal))[name.Length..];
    }

    public override async Task<string> ChangeAsync(Caller caller, string path, Thing changed)
    {
        await caller.SendAsync("PUT", path, EventOf(changed), "text/calendar", ("If-Match", (await caller.GetAsync(path)).Fields["ETag"]));
        return path;
    }

    public override async Task<string> ActAsync(Caller caller, string path)
    {
        var to = path.Replace(".ics", Moved, StringComparison.Ordinal);
        await caller.SendAsync("MOVE", path, headers: ("Destination", $"http://{caller.Address.Authority}{to}"));
        return to;
    }

    public override Task DeleteAsync(Caller caller, string path) => caller.SendAsync("DELETE", path);

    public override async IAsyncEnumerable<(string Name, string Path)> ListAsync(Caller caller)
    {
        const string Question = """<propfind xmlns="DAV:"><prop><getetag/></prop></propfind>""";
        var list = XElement.Parse((await caller.SendAsync("PROPFIND", Calendar, Question, "text/xml", ("Depth", "1"))).Body);
        foreach (var path in list.Descendants("{DAV:}href").Select(href => href.Value).Where(path => path[^1] != '/'))
            yield return (path.Split('/')[^1].Split('-', '.')[0], path);
    }

    private static string EventOf(Thing thing) => string.Join(
        "\r\n", "BEGIN:VCALENDAR", "VERSION:2.0", "PRODID:cheops", "BEGIN:VEVENT", $"UID:{thing.Name}", "DTSTAMP:20300101T000000Z",
        "DTSTART:20300101T100000Z", $"SUMMARY:{thing.Value}", "END:VEVENT", "END:VCALENDAR", "");
}
