using Cheops.Agent.Hosting;
using Cheops.Proto;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication.Copies;

/// <summary>A resource that is stored byte for byte is compared byte for byte.</summary>
public sealed class TagCheckTests : CommandedSites
{
    private const string Tag = $"{SimulatedRegistry.Repository}/manifests/latest";
    private const string Manifest = """{ "layers": [] }""";

    private readonly SimulatedRegistry _second = new("Site2");

    public TagCheckTests() : base(new SimulatedSites(BuiltInProfiles.Find("oci-registry")!, new MemoryBodyStore(), Names))
    {
        Sites["Site1"].Services["registry"] = new SimulatedRegistry("Site1").AnswerAsync;
        Sites["Site2"].Services["registry"] = _second.AnswerAsync;
    }

    [Theory]
    [InlineData("""{ "layers": [], "annotations": { "a": "b" } }""")]
    [InlineData("""{"layers":[]}""")]
    public async Task A_tag_that_names_another_image_differs_until_it_is_pushed_again(string other)
    {
        await PushAsync();
        Assert.Equal("", await CheckAsync());
        _second.Stored["manifests/latest"] = other;
        Assert.Equal("Site2 differs its content", await CheckAsync());
        await FailsAsync(RepairAsync(Tag), "push it again to restore it");
        await PushAsync();
        Assert.Equal("", await CheckAsync());
    }

    [Fact]
    public async Task The_sweep_finds_a_tag_that_was_moved_at_one_site()
    {
        await PushAsync();
        _second.Stored["manifests/latest"] = """{ "layers":[ ] }""";
        await Sites.PassAsync(Bounds.SamplePauseMs + 15_000);
        var finding = Assert.Single(Sites["Site1"].Replication!.Vitals.Read().Findings);
        Assert.Equal(("Site2", Tag, true), (finding.Site, finding.Path, finding.IsWrong));
        Assert.Contains("push it again", (await CommandAsync("mend", "site=Site2")).Told, StringComparison.Ordinal);

        await PushAsync();
        await Sites.PassAsync(15_000);
        Assert.Empty(Sites["Site1"].Replication!.Vitals.Read().Findings);
    }

    private async Task PushAsync()
    {
        var headers = $"{Both}Content-Type: {SimulatedRegistry.ManifestType}\r\n";
        await Sites.WithTimeAsync(Sites["Site1"].AskAsync("registry", "PUT", Tag, headers, Manifest));
        await QuietAsync();
    }
}
