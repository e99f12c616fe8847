using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using Cheops.Agent.Api;
using Cheops.Agent.Support;
using Cheops.Tests.Simulation.Checkers;
using Cheops.Tests.Simulation.Coverage;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>
/// The people who set the weights of divided herds, and give them other sites, by the agents' API. Of each herd one, who does one thing
/// after the other, and tries again until it is done or the herd is gone.
/// </summary>
internal sealed class HerdOperators(World world, Farms farms)
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);

    // Longer than what is under way to other sites when its sender ends.
    private static readonly TimeSpan AnswerMax = TimeSpan.FromSeconds(15);

    private readonly Life _life = world.NewLife("herd operators");
    private readonly Dictionary<string, Task> _last = new(StringComparer.Ordinal);
    private int _working;

    /// <summary>Whether nobody has anything left to try.</summary>
    public bool AreQuiet => _working == 0;

    /// <summary>How often weights or sites were changed.</summary>
    public int Done { get; private set; }

    /// <summary>Whether somebody is about to change where a herd is, or how it is divided.</summary>
    public bool AreBusyWith(string herd) => _last.TryGetValue(herd, out var last) && !last.IsCompleted;

    /// <summary>Begins what an operator does.</summary>
    public void Begin(OperateHerd step) => _life.Run(() => world.Watch(
        $"operator of {step.Herd}", _last[step.Herd] = WorkAsync(step, _last.GetValueOrDefault(step.Herd, Task.CompletedTask))));

    private async Task WorkAsync(OperateHerd step, Task before)
    {
        _working++;
        try
        {
            await before;
            var isAdded = !farms.JudgeOf(step.Herd).Sites.Contains(step.Other);
            while (farms.JudgeOf(step.Herd).IsThere && !world.Places.Lost.Contains(step.Other)
                && !await (step.Weights.IsEmpty ? TryMoveAsync(step, isAdded) : TryWeighAsync(step)))
                await Task.Delay(Pause, world.Clock);
        }
        finally
        {
            _working--;
        }
    }

    // Whether it is done, or cannot be.
    private async Task<bool> TryWeighAsync(OperateHerd step)
    {
        var judge = farms.JudgeOf(step.Herd);
        Weighed[] weights = [.. judge.Sites.Select((site, i) => new Weighed(site, step.Weights[i % step.Weights.Length]))];
        if (weights.All(one => one.Weight == 0)) return true;
        var text = string.Join(',', weights.Select(one => string.Create(CultureInfo.InvariantCulture, $"{one.Site}={one.Weight}")));
        if (await AskAsync(step, "divide", ("weights", text)) is not { } answer) return false;
        judge.OnWeights(weights, isSure: answer.Status == 200);
        if (answer.Status == 200) Done++;
        return answer.Status is 200 or 422;
    }

    private async Task<bool> TryMoveAsync(OperateHerd step, bool isAdded)
    {
        var judge = farms.JudgeOf(step.Herd);
        if (!isAdded && !judge.StaysWithout(step.Other)) return true;
        judge.OnMoving(step.Other);
        if (await AskAsync(step, "sites", isAdded ? ("add", step.Other) : ("remove", step.Other), ("replica", isAdded ? "keep" : "delete"))
            is not { Status: 200 } answer)
            return false;
        Done++;
        world.OnFault(Fault.Move, farms.SiteKnowing(step.Herd, step.Site)?.Name ?? step.Site, record => record.Key.MetaId == step.Herd);
        using var told = JsonDocument.Parse(answer.Body);
        judge.OnMoved([.. told.RootElement.GetProperty("sites").EnumerateArray().Select(one => one.GetString()!)]);
        return true;
    }

    // An agent that ends answers nothing.
    private async Task<ApiAnswer?> AskAsync(OperateHerd step, string what, params (string Name, string Value)[] query)
    {
        if (farms.SiteKnowing(step.Herd, step.Site) is not { } site) return null;
        world.Tell(site.Name, step.Herd,
            $"an operator asks for {what} of {step.Herd}: {string.Join('&', query.Select(one => $"{one.Name}={one.Value}"))}");
        var asked = site.AskApiAsync(new ApiRequest(
            HttpMethod.Post, $"/_cheops/v1/replicants/{Uri.EscapeDataString($"{Farms.Herds}/{step.Herd}")}/{what}",
            query.ToImmutableDictionary(one => one.Name, one => one.Value), MayChange: true));
        var answer = await asked.EndsWithinAsync(AnswerMax, world.Clock) ? await asked : null;
        world.Tell(site.Name, step.Herd, $"the operator of {step.Herd} is told "
            + (answer is null
                ? "nothing"
                : $"{answer.Status} {System.Text.Encoding.UTF8.GetString(answer.Body.Span).ReplaceLineEndings(" ")}"));
        return answer ?? new ApiAnswer(504, "", default);
    }
}
