using System.Text;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;

namespace Cheops.Tests.Unit.Profiles;

/// <summary>Paths whose names have slashes, and the members for uploads.</summary>
public sealed class RegistryProfileTests
{
    private static readonly ServiceProfile Registry = BuiltInProfiles.Find("oci-registry")!.Services["registry"];

    [Theory]
    [InlineData("manifests/latest", "manifests", PathKind.Item, "latest")]
    [InlineData("manifests/blobs", "manifests", PathKind.Item, "blobs")]
    [InlineData("blobs/sha256:ab", "blobs", PathKind.Item, "sha256:ab")]
    [InlineData("blobs/uploads/", "uploads", PathKind.Collection, "")]
    [InlineData("blobs/uploads/7", "uploads", PathKind.Item, "7")]
    [InlineData("tags/list", "tags", PathKind.Collection, "")]
    public void A_name_may_have_any_number_of_slashes_and_the_words_of_the_paths(string rest, string kind, PathKind named, string id)
    {
        foreach (var name in (string[])["web", "a/b/c/d/e/f/g/h/i/j", "blobs", "a/manifests", "a/blobs/b", "tags/list", "a/uploads"])
        {
            var path = $"/v2/{name}/{rest}";
            var match = Registry.Paths.Match(Encoding.ASCII.GetBytes(path));
            Assert.Equal(
                (kind, named, name, id),
                (match.Resource?.Name, match.Kind, Encoding.ASCII.GetString(match.Variable("name")), Encoding.ASCII.GetString(match.Id)));
            Assert.Equal($"/v2/{name}/blobs", Registry.CollectionBeside(Registry.Resources["blobs"], path));
        }
    }

    [Theory]
    [InlineData("""{"collection": "/a/{b+}/c/{d+}/e"}""", "'{d+}' is not a variable")]
    [InlineData("""{"collection": "/a/{b+}/{c}/d"}""", "literal segment")]
    [InlineData("""{"collection": "/a", "verbatim": "*/*"}""", "set idChosenBy: client")]
    [InlineData("""{"collection": "/a", "idChosenBy": "client", "verbatim": "json"}""", "is not a media type")]
    [InlineData("""{"collection": "/a", "upload": {"of": "r", "idParameter": "id"}}""", "'r' is not a verbatim kind")]
    [InlineData("""{"collection": "/a", "upload": {"of": "files", "idParameter": "id"}}""", "does not have the same variables")]
    [InlineData("""{"collection": "/{x}/a", "upload": {"of": "files", "idParameter": "a&b"}}""", "is not the name of a query parameter")]
    [InlineData("""{"collection": "/a", "places": "/{x}"}""", "is not a field, a path below an item")]
    public void A_mistake_is_named(string resource, string message)
    {
        var document = $$"""
            {"profile": "p", "services": {"s": {"resources": {
              "files": {"collection": "/{x}/files", "idChosenBy": "client", "verbatim": "*/*"}, "r": {{resource}} } } } }
            """;
        Assert.False(ProfileLoader.TryRead(Encoding.UTF8.GetBytes(document), out _, out var mistakes));
        Assert.Contains(message, Assert.Single(mistakes).ToString(), StringComparison.Ordinal);
    }
}
