using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Agent.Identity;
using Cheops.Agent.Translation.Text;
using Cheops.Tests.Unit.Collaboration;
using static Cheops.Tests.Unit.Collaboration.SimulatedSites;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication;

[InSimulatedTime]
public sealed class AbbreviatedIdTests
{
    [Fact]
    public async Task A_prefix_of_two_operations_resolves_neither_and_names_both()
    {
        var directory = Directory.CreateTempSubdirectory("cheops-unit-");
        using var seal = CredentialSeal.Open(Path.Combine(directory.FullName, "key"));
        directory.Delete(recursive: true);
        await using var sites = new SimulatedSites("Site1", "Site2");
        var created = 0;
        sites["Site1"].Services["shop"] = sites["Site2"].Services["shop"] = _ =>
            Task.FromResult<string?>(Answer(201, $$"""{"id":{{++created}}}""", "Content-Type: application/json\r\n"));
        await sites.ReplicateAsync(1, seal);

        // Ids are random, so two of some hundred begin alike.
        var byPrefix = new Dictionary<string, string>();
        var id = "";
        do
        {
            Assert.True(byPrefix.Count < 1_000);
            var fields = "Scope: Site1 & Site2\r\nContent-Type: application/json\r\n";
            id = (await sites.WithTimeAsync(sites["Site1"].AskAsync("shop", "POST", "/things", fields, "{}"))).Field("Cheops-Operation")!;
        }
        while (byPrefix.TryAdd(id[..4], id));

        var refused = (await ApiAsync(HttpMethod.Post, $"{id[..4]}/skip")).Problem!;
        Assert.Equal(422, refused.Status);
        foreach (var one in (string[])[id, byPrefix[id[..4]]])
        {
            Assert.Contains(one, refused.Detail, StringComparison.Ordinal);
            foreach (var text in (string[])[one[..12], IdAbbreviation.Of(one)])
                Assert.Equal(one, (string?)JsonNode.Parse((await ApiAsync(HttpMethod.Get, text)).Body.Span)!["id"]);
        }

        Assert.Equal(404, (await ApiAsync(HttpMethod.Post, $"{id[..3]}/skip")).Status);

        Task<ApiAnswer> ApiAsync(HttpMethod method, string path) => sites.WithTimeAsync(sites["Site1"].Replication!.Api.AnswerAsync(
            new(method, $"{ReplicationPaths.Operations}/{path}", ImmutableDictionary<string, string>.Empty, MayChange: true)).AsTask());
    }
}
