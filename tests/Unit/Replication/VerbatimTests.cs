using System.Collections.Immutable;
using Cheops.Agent.Api;
using Cheops.Agent.Hosting;
using Cheops.Agent.Identity;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using static Cheops.Tests.Unit.Replication.SimulatedRegistry;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Uploads, and resources that are stored byte for byte, at two registries. A third site is the witness.</summary>
[InSimulatedTime]
public sealed class VerbatimTests : IAsyncLifetime
{
    private const string Both = "Scope: Site1 & Site2\r\n";

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private readonly SimulatedRegistry _first = new("Site1");
    private readonly SimulatedRegistry _second = new("Site2");
    private SimulatedSites _sites = null!;
    private CredentialSeal _seal = null!;
    private string _service = "";

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        Assert.Empty(_sites["Site1"].Errors.Concat(_sites["Site2"].Errors));
        await _sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    [Theory]
    [InlineData("Site1")]
    [InlineData("Site3")]
    public async Task A_push_gives_both_sites_the_whole_image_and_the_next_one_only_what_is_new(string entry)
    {
        await StartAsync();
        var large = new string('x', 300_000);
        Assert.Equal("201", Status(await PushAsync(entry, Both, "latest", "base", large)));
        Assert.Equal(ManifestOf("base", large), _second.Stored["manifests/latest"]);
        Assert.Equal("201", Status(await PushAsync(entry, Both, "latest", "base", "new")));
        Assert.Equal((3, 3), (_first.Uploaded, _second.Uploaded));
        await AssertEqualAsync();
    }

    [Fact]
    public async Task An_upload_alone_reaches_both_sites_and_so_does_its_deletion()
    {
        await StartAsync();
        Assert.Equal("201", Status(await UploadAsync("Site1", Both, "lone")));
        Assert.Equal("lone", Assert.Single(_second.Stored).Value);
        Assert.Equal("202", Status(await AskAsync("Site1", "DELETE", $"{Repository}/blobs/{DigestOf("lone")}", Both)));
        Assert.Empty(_first.Stored.Concat(_second.Stored));
    }

    [Fact]
    public async Task A_later_push_without_a_scope_brings_its_layers_and_the_images_of_its_index()
    {
        await StartAsync();
        await PushAsync("Site1", Both, "latest", "old");
        string[] images = [ManifestOf("amd64"), ManifestOf("arm64")];
        await PushAsync("Site2", "", DigestOf(images[0]), "amd64");
        await PushAsync("Site2", "", DigestOf(images[1]), "arm64");
        Assert.DoesNotContain("amd64", _first.Stored.Values);
        Assert.Equal("201", Status(await PutAsync("Site2", "", "latest", ListOf("manifests", images))));
        await AssertEqualAsync();
    }

    [Fact]
    public async Task A_push_after_a_rejoin_makes_the_image_a_replica_under_both_names()
    {
        await StartAsync();
        await PushAsync("Site1", Both, "latest", "layer");
        var stopping = _sites["Site2"].Replication!.DisposeAsync().AsTask();
        await _sites.UntilAsync("the agent ends", () => stopping.IsCompleted);
        _sites.Down.Add("Site2");
        var removal = new ApiRequest(HttpMethod.Post, "/_cheops/v1/removed-sites/Site2", ImmutableDictionary<string, string>.Empty, true);
        Assert.Equal(200, (await _sites.WithTimeAsync(_sites["Site1"].Replication!.Api.AnswerAsync(removal).AsTask())).Status);

        _second.Stored.Clear();
        _sites.Groups!.Lose("Site2");
        (_sites["Site2"].Table, _) = (new(), _sites.Down.Remove("Site2"));
        await _sites["Site2"].ReplicateAsync(_sites.Groups, _seal, new Random(2));
        Assert.Equal("201", Status(await PushAsync("Site1", Both, "latest", "layer")));
        await AssertEqualAsync();
        await _sites.PassAsync(500);
        Assert.Equal([2, 2], _sites["Site2"].Replication!.Status.Records("", 10).Items
            .Where(record => record.Resource == "manifests").Select(record => record.LocalIds.Count));
    }

    [Fact]
    public async Task What_one_site_lacks_does_not_exist_for_a_client_that_is_about_to_push()
    {
        await StartAsync();
        await PushAsync("Site1", "", "latest", "layer");
        await PushAsync("Site2", "", "latest", "other");
        string[] paths = [$"{Repository}/blobs/{DigestOf("layer")}", $"{Repository}/manifests/latest"];
        var accept = $"Accept: {ManifestType}\r\n";
        foreach (var path in paths) Assert.NotEqual("200", Status(await AskAsync("Site1", "HEAD", path, Both + accept)));
        await PushAsync("Site2", "", "latest", "layer");
        foreach (var path in paths) Assert.Equal("200", Status(await AskAsync("Site1", "HEAD", path, Both + accept)));
    }

    [Theory]
    [InlineData("old", "201")]
    [InlineData("new", "201")]
    [InlineData("own", "409")]
    public async Task Another_sites_tag_is_replaced_only_if_it_is_this_sites_or_the_new_one(string there, string status)
    {
        await StartAsync();
        await PushAsync("Site1", "", "latest", "old");
        await PushAsync("Site2", "", "latest", there);
        Assert.Equal(status, Status(await PushAsync("Site1", Both, "latest", "new")));
        Assert.Equal(
            status == "201" ? (ManifestOf("new"), ManifestOf("new")) : (ManifestOf("old"), ManifestOf("own")),
            (_first.Stored["manifests/latest"], _second.Stored["manifests/latest"]));
    }

    [Fact]
    public async Task A_site_that_was_away_catches_up_in_order_and_keeps_a_tag_of_its_own()
    {
        await StartAsync();
        await PushAsync("Site1", Both, "first", "base");
        await PushAsync("Site2", "", "own", "own");
        SetAway(true);
        Assert.Equal("201", Status(await PushAsync("Site1", Both, "a", "base", "app")));
        var deletion = await AskAsync("Site1", "DELETE", $"{Repository}/manifests/{DigestOf(ManifestOf("base", "app"))}", Both);
        Assert.Equal("202", Status(deletion));
        await PushAsync("Site1", Both, "b", "base", "app");
        await PushAsync("Site1", Both, "own", "base");
        SetAway(false);
        await _sites.UntilAsync("only the refusal is open", () => OpenCount() == 1);
        Assert.Equal(ManifestOf("base", "app"), _second.Stored["manifests/b"]);
        Assert.Equal(ManifestOf("own"), _second.Stored["manifests/own"]);
        Assert.DoesNotContain("manifests/a", _second.Stored.Keys);
    }

    [Fact]
    public async Task A_deletion_by_digest_reaches_both_sites_without_a_scope_and_frees_the_tag()
    {
        await StartAsync();
        await PushAsync("Site1", Both, "latest", "layer");
        Assert.Equal("202", Status(await AskAsync("Site2", "DELETE", $"{Repository}/manifests/{DigestOf(ManifestOf("layer"))}", "")));
        await AssertEqualAsync();
        Assert.Equal("layer", Assert.Single(_first.Stored).Value);
        await PushAsync("Site1", "", "latest", "layer");
        Assert.Single(_second.Stored);
    }

    [Fact]
    public async Task A_site_that_takes_no_upload_fails_the_push_and_the_next_push_makes_up_for_it()
    {
        await StartAsync();
        _second.IsReadOnly = true;
        var refused = await PushAsync("Site1", Both, "latest", "layer");
        Assert.Equal("424", Status(refused));
        Assert.Contains("Site2 responds 405", refused.Content, StringComparison.Ordinal);
        Assert.Equal("424", Status(await PutAsync("Site1", Both, "latest", ManifestOf("layer"))));
        Assert.DoesNotContain("manifests/latest", _first.Stored.Keys);
        _second.IsReadOnly = false;
        Assert.Equal("201", Status(await PushAsync("Site1", Both, "latest", "layer")));
        await AssertEqualAsync();
    }

    [Fact]
    public async Task A_user_who_may_not_write_here_brings_nothing_to_another_site()
    {
        await StartAsync();
        await UploadAsync("Site1", "", "layer");
        _first.IsReadOnly = true;
        Assert.Equal("405", Status(await PutAsync("Site1", Both, "latest", ManifestOf("layer"))));
        Assert.Empty(_second.Stored);
    }

    [Fact]
    public async Task A_site_of_an_earlier_release_is_upgraded_first()
    {
        await StartAsync();
        _sites.Old.Add("Site2");
        Assert.Contains("upgrade-first", (await PushAsync("Site1", Both, "latest", "layer")).Content, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Lost_responses_change_nothing()
    {
        await StartAsync();
        await UploadAsync("Site1", "", "layer");
        (_first.LosesResponse, _second.LosesResponse) = (true, true);
        Assert.Equal("201", Status(await PutAsync("Site1", Both, "latest", ManifestOf("layer"))));
        await AssertEqualAsync();
        Assert.Equal(1, _second.Uploaded);
    }

    [Fact]
    public async Task Without_a_profile_an_upload_is_refused_before_its_first_byte()
    {
        await StartAsync("rest", "shop");
        AssertLacksProfile("422", "'_state'", await PushAsync("Site1", Both, "latest", "layer"));
        Assert.Empty(_first.Stored.Concat(_second.Stored));
    }

    [Fact]
    public async Task Without_a_profile_a_manifest_is_refused_whose_layer_one_site_lacks()
    {
        await StartAsync("rest", "shop");
        await UploadAsync("Site1", "", "layer");
        AssertLacksProfile("422", "Site2 lacks", await PushAsync("Site1", Both, "latest", "layer"));
        Assert.Single(_first.Stored);
        await UploadAsync("Site2", "", "layer");
        Assert.Equal("201", Status(await PushAsync("Site1", Both, "latest", "layer")));
        Assert.Contains("manifests/latest", _second.Stored.Keys);
    }

    [Fact]
    public async Task Without_a_profile_or_a_probe_the_refusal_of_a_site_is_an_error()
    {
        await StartAsync("rest", "shop");
        await UploadAsync("Site1", "", "layer");
        AssertLacksProfile("424", "Site2 responds 400", await PutAsync("Site1", Both, "latest", ManifestOf("layer")));
    }

    private static void AssertLacksProfile(string status, string reason, Asked answer)
    {
        Assert.Equal(status, Status(answer));
        Assert.Contains(reason, answer.Content, StringComparison.Ordinal);
        Wording.AssertNames(answer.Content, "profile", "'upload'", "'verbatim'");
    }

    private static string Status(Asked answer) => answer.FirstLine.Split(' ').ElementAtOrDefault(1) ?? "";

    // With blanks, so that a manifest which was parsed and written anew would have another digest.
    private static string ListOf(string member, string[] parts) =>
        $$""" { "{{member}}": [ {{string.Join(", ", parts.Select(part => $$"""{ "digest": "{{DigestOf(part)}}" }"""))}} ] }""";

    private static string ManifestOf(params string[] layers) => ListOf("layers", layers);

    private Task StartAsync(string profile = "oci-registry", string service = "registry")
    {
        (_sites, _service) = (new(BuiltInProfiles.Find(profile)!, new MemoryBodyStore(), "Site1", "Site2", "Site3"), service);
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        (_sites["Site1"].Services[service], _sites["Site2"].Services[service]) = (_first.AnswerAsync, _second.AnswerAsync);
        return _sites.ReplicateAsync(1, _seal);
    }

    private void SetAway(bool isAway)
    {
        _ = isAway ? _sites.Down.Add("Site2") : _sites.Down.Remove("Site2");
        _sites.Groups!.CutOff("Site2", isAway);
    }

    private int OpenCount() => _sites["Site1"].Replication!.Groups.Sum(runner => runner.Read(state => state.OpenCount));

    private async Task AssertEqualAsync()
    {
        await _sites.UntilAsync("nothing is open", () => OpenCount() == 0);
        Assert.Equal(_first.Stored, _second.Stored);
    }

    private Task<Asked> AskAsync(string site, string method, string target, string fields, string body = "") =>
        _sites.WithTimeAsync(_sites[site].AskAsync(_service, method, target, fields, body));

    private Task<Asked> PutAsync(string site, string scope, string name, string manifest) =>
        AskAsync(site, "PUT", $"{Repository}/manifests/{name}", $"{scope}Content-Type: {ManifestType}\r\n", manifest);

    // As clients do: the first error ends it.
    private async Task<Asked> PushAsync(string site, string scope, string name, params string[] layers)
    {
        foreach (var layer in layers)
        {
            if (Status(await AskAsync(site, "HEAD", $"{Repository}/blobs/{DigestOf(layer)}", scope)) == "200") continue;
            if (await UploadAsync(site, scope, layer) is var uploaded && Status(uploaded) != "201") return uploaded;
        }

        return await PutAsync(site, scope, name, ManifestOf(layers));
    }

    private async Task<Asked> UploadAsync(string site, string scope, string bytes)
    {
        var fields = scope + "Content-Type: application/octet-stream\r\n";
        var answer = await AskAsync(site, "POST", $"{Repository}/blobs/uploads/", fields);
        answer = await AskAsync(site, "PATCH", new Uri(answer.Field("Location")!).PathAndQuery, fields, bytes[..2]);
        if (Status(answer) != "202") return answer;
        var last = $"{new Uri(answer.Field("Location")!).PathAndQuery}&digest={DigestOf(bytes)}";
        return await AskAsync(site, "PUT", last, fields, bytes[2..]);
    }
}
