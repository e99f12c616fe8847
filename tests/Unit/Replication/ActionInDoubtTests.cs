using System.Collections.Immutable;
using Cheops.Agent.Api;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Replication.Merging;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication;

/// <summary>A POST below a replicant that no profile describes, whose response is lost.</summary>
public sealed class ActionInDoubtTests : MergingSites
{
    [Theory]
    [InlineData("Site1")]
    [InlineData("Site2")]
    public async Task Later_actions_wait_until_a_person_says_that_it_was_executed(string doubting)
    {
        const string All = "Scope: Site1 & Site2 & Site3\r\n";
        await Sites.WithTimeAsync(Sites["Site1"].AskAsync(Service, "PUT", Item, Json + All, """{"price":1}"""));
        var executed = Names.ToDictionary(static name => name, static _ => new List<string>());
        foreach (var name in Names)
        {
            Sites[name].Services[Service] = asked =>
            {
                if (asked.FirstLine.Split(' ') is not ["POST", var target, _]) return Stores[name].AnswerAsync(asked);
                executed[name].Add(target.Split('/')[^1]);
                var isLost = name == doubting && executed[name].Count == 1;
                return Task.FromResult(isLost ? null : SimulatedSites.Answer(200, "{}", Json));
            };
        }

        var first = await Sites.WithTimeAsync(Sites["Site1"].AskAsync(Service, "POST", $"{Item}/double", Json + All, "{}"));
        var second = Sites["Site1"].AskAsync(Service, "POST", $"{Item}/increment", Json + All, "{}");
        await Sites.PassAsync(10_000);
        Assert.Equal(["double"], executed[doubting]);

        Assert.Equal(422, await DoneAsync(""));
        Assert.Equal(200, await DoneAsync("none"));
        await Sites.WithTimeAsync(second);
        await QuietAsync();
        Assert.All(executed.Values, static actions => Assert.Equal(["double", "increment"], actions));

        async Task<int> DoneAsync(string localId)
        {
            var path = $"/_cheops/v1/operations/{first.Field("Cheops-Operation")}/done";
            var request = new ApiRequest(HttpMethod.Post, path, ImmutableDictionary<string, string>.Empty.Add("localId", localId), true);
            return (await Sites.WithTimeAsync(Sites[doubting].Replication!.Api.AnswerAsync(request).AsTask())).Status;
        }
    }
}
