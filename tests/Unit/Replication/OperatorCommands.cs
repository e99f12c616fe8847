using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Api;
using Cheops.Agent.Replication.Model;
using Cheops.Tests.Unit.Collaboration;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication;

/// <summary>What a person says to an agent's API.</summary>
internal static class OperatorCommands
{
    /// <summary>Gives a command, which must succeed.</summary>
    public static async Task SayAsync(this SimulatedSites sites, string site, string path, params (string Name, string Value)[] query)
    {
        var parameters = query.ToImmutableDictionary(static one => one.Name, static one => one.Value);
        var request = new ApiRequest(HttpMethod.Post, path, parameters, MayChange: true);
        var answer = await sites.WithTimeAsync(sites[site].Replication!.Api.AnswerAsync(request).AsTask());
        Assert.True(answer.Status == 200, Encoding.UTF8.GetString(answer.Body.Span));
    }

    /// <summary>Skips the one operation that has failed at a site.</summary>
    public static async Task SkipFailedAsync(this SimulatedSites sites, string site)
    {
        OperationView? Failed() => sites[site].Replication!.Protocol.Groups.SelectMany(group => group.Diverged()).SingleOrDefault();
        await sites.UntilAsync("an operation has failed", () => Failed() is not null);
        await sites.SayAsync(site, $"{ReplicationPaths.Operations}/{Failed()!.Id}/skip");
    }
}
