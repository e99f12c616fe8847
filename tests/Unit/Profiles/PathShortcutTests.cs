using System.Text;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
using CsCheck;

namespace Cheops.Tests.Unit.Profiles;

/// <summary>What spares a match must say what the match would have said.</summary>
public sealed class PathShortcutTests
{
    private static readonly string[] Segments = ["", "a", "v1", "v2", "api", "things", "pods", "namespaces", "servers", "manifests"];

    private static readonly Gen<byte[]> Paths = Gen.Int[0, Segments.Length - 1].Array[0, 7]
        .Select(chosen => Encoding.ASCII.GetBytes(string.Concat(chosen.Select(one => $"/{Segments[one]}"))));

    [Theory]
    [InlineData("rest", Profile.AnyService)]
    [InlineData("kubernetes", "kube")]
    [InlineData("openstack", "nova")]
    public void Shortcuts_and_kept_matches_agree_with_the_matcher(string profile, string service)
    {
        var paths = BuiltInProfiles.Find(profile)!.Services[service].Paths;
        Paths.Sample(
            path =>
            {
                var (match, matched) = (Describe(paths.Match(path)), new MatchedPath(paths, path));
                Assert.Equal([match, match], [Describe(matched.Match), Describe(matched.MatchOf([.. path]))]);

                var (kind, resource) = (paths.Match(path).Kind, paths.Match(path).Resource);
                Assert.Same(kind is PathKind.Item or PathKind.Convention ? resource : null, paths.KindOfItemAt(path));
                Assert.True(paths.IsDeepEnoughForItem(path) || kind is not (PathKind.Item or PathKind.Action));
            },
            iter: 3000);
    }

    private static string Describe(PathMatch match) =>
        $"{match.Kind} {match.Resource?.Name} {match.Template} {Text(match.Prefix)} {Text(match.Id)} {Text(match.Action)}";

    private static string Text(ReadOnlySpan<byte> bytes) => Encoding.ASCII.GetString(bytes);
}
