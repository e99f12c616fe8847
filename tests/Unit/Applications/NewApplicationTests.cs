using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Applications;
using Cheops.Agent.Applications.Rest;
using Cheops.Agent.Hosting;
using Cheops.Agent.Identity;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Problems;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Applications;

/// <summary>A made-up application, which is only the types in this file and one entry in the catalog.</summary>
[InSimulatedTime]
public sealed class NewApplicationTests
{
    private const string Document = """
        { "profile": "library", "services": { "shop": { "errors": "library", "resources": { "books": { "collection": "/books" } } } } }
        """;

    private static readonly Application Library = new("library")
    {
        Errors = new LibraryErrors(),
        Rules = RestApplication.Plain with
        {
            Fields = RestApplication.Plain.Fields with { Ids = FieldConventions.Paths("isbn") },
            Resources = new LibraryResources(),
        },
    };

    private static readonly ApplicationCatalog Catalog =
        new(KnownApplications.Catalog.DefaultRules, [.. KnownApplications.Catalog.Applications, Library]);

    private sealed class LibraryErrors : IErrorFormat
    {
        public string MediaType => "text/plain";

        public ReadOnlyMemory<byte> Write(Problem problem) => Encoding.UTF8.GetBytes($"Shh: {problem.Kind}");
    }

    private sealed class LibraryResources : IResourceRules
    {
        public bool IsOfControllers(ReadOnlyMemory<byte> resource) => false;

        public bool IsDefault(ReadOnlyMemory<byte> resource) => false;

        public ReadOnlyMemory<byte> WithoutSiteWritten(ReadOnlyMemory<byte> replica) => replica;

        public byte[]? WithWriters(ReadOnlyMemory<byte> copy, ReadOnlyMemory<byte> original) => null;

        public byte[]? PatchOfWriters(JsonNode? copy, ReadOnlyMemory<byte> replica) => null;

        public bool MayHaveControllerFields(JsonObject replica) => false;

        public Predicate<string>? FindWritten(JsonObject replica) => null;

        public JsonNode? WritersSetBy(ReadOnlyMemory<byte> patch) => null;

        public string? AdviseOnConflict(string itemPath) => null;

        public bool HasWritersOf(JsonNode? copy, ReadOnlyMemory<byte> replica) => true;

        public ReleaseRole RoleInRelease(string itemPath, JsonObject resource) => default;

        public string? ReleaseOfRecord(string itemPath) => null;

        public string ChartOf(string itemPath, JsonObject resource) => "";

        public bool RemoveToolState(JsonObject resource) => false;

        public (string Encoded, string Text)? Base64MembersOf(string itemPath) => null;

        public bool IsTerminating(JsonElement resource) => resource.TryGetProperty("withdrawn", out _);

        public bool ConfirmsDeletion(JsonElement response) => false;

        public ReadOnlyMemory<byte> WithoutControllerFields(ReadOnlyMemory<byte> body, ReadOnlyMemory<byte> replica) => body;
    }

    private static Profile Read(string document)
    {
        Assert.True(ProfileReader.TryRead(Encoding.UTF8.GetBytes(document), Catalog, out var profile, out var all), string.Join('\n', all));
        return profile;
    }

    [Fact]
    public async Task Its_profile_brings_its_rules_and_errors_into_replication()
    {
        var directory = Directory.CreateTempSubdirectory("cheops-library-");
        try
        {
            using var seal = CredentialSeal.Open(Path.Combine(directory.FullName, "key"));
            await using var sites = new SimulatedSites(Read(Document), new MemoryBodyStore(), "Site1", "Site2") { UsesErrorFormats = true };
            var got = new List<string>();
            sites["Site1"].Services["shop"] = _ => Task.FromResult<string?>(SimulatedSites.Answer(201, """{"isbn":"first"}"""));
            sites["Site2"].Services["shop"] = asked =>
            {
                got.Add(asked.FirstLine);
                return Task.FromResult<string?>(SimulatedSites.Answer(201, """{"isbn":"second"}"""));
            };
            await sites.ReplicateAsync(1, seal);

            const string Json = "Content-Type: application/json\r\n";
            await sites.WithTimeAsync(sites["Site1"].AskAsync("shop", "POST", "/books", Json + "Scope: Site1 & Site2\r\n", "{}"));
            await sites.WithTimeAsync(sites["Site1"].AskAsync("shop", "PUT", "/books/first", Json, """{"title":"a"}"""));
            await sites.UntilAsync("Site2 changes the book under its own id", () => got.Contains("PUT /books/second HTTP/1.1"));

            var refused = await sites.WithTimeAsync(sites["Site1"].AskAsync("shop", "GET", "/books", "Scope: Nowhere\r\n"));
            Assert.Equal("text/plain", refused.Field("Content-Type"));
            Assert.StartsWith("Shh: ", refused.Body, StringComparison.Ordinal);
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    [Fact]
    public void Only_a_profile_of_its_name_gets_its_rules_and_no_guesses()
    {
        var own = Read(Document).Services["shop"].Resources["books"].Rules;
        var other = Read(Document.Replace("\"profile\": \"library\"", "\"profile\": \"other\"", StringComparison.Ordinal)).Services["shop"];
        Assert.True(Termination.IsTerminating(own.Resources, """{"withdrawn":true}"""u8.ToArray()));
        Assert.False(Termination.IsTerminating(own.Resources, """{"metadata":{"deletionTimestamp":"now"}}"""u8.ToArray()));
        Assert.Same(Catalog.DefaultRules, other.Rules);
        Assert.Same(Library.Errors, other.Errors);
    }

    [Theory]
    [InlineData("\"errors\": \"libary\"", "did you mean 'library'")]
    [InlineData("\"identity\": \"frontProxy\"", "frontProxy is not supported")]
    public void A_profile_cannot_choose_a_part_that_no_application_offers(string member, string expected)
    {
        var document = Document.Replace("\"errors\": \"library\"", member, StringComparison.Ordinal);
        Assert.False(ProfileReader.TryRead(Encoding.UTF8.GetBytes(document), Catalog, out _, out var mistakes));
        Assert.Contains(expected, Assert.Single(mistakes).ToString(), StringComparison.Ordinal);
    }
}
