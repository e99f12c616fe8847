using System.Globalization;
using System.Text;
using System.Text.Json;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Everyday.Conformance;

/// <summary>
/// Sends a day's requests with one scope to Site1's agent. After each change it reads, past the agents, what both sites hold. A step is
/// <i>right</i>; or <i>refused</i>, by an error, with nothing changed; or <i>warned</i> of, with each site as before or as asked; or wrong.
/// </summary>
internal sealed class DayJudge(Day day, EverydaySites sites, (string Name, string Value)[] credential, string scope)
{
    public const string OtherSite = "Site2", Otherwise = "Site1 ; Site2", Replicated = "Site1 & Site2", Everywhere = "everywhere";

    private readonly List<(string Verdict, string Step)> _steps = [];
    private readonly StringBuilder _log = new();
    private List<Thing>[] _held = [];

    /// <summary>The steps that were not right, with their requests.</summary>
    public string Log => _log.ToString();

    /// <returns>The day's cell of the table.</returns>
    public async Task<string> RunAsync()
    {
        var own = "";
        if (scope == Replicated && day.IsPlaceReplicated)
        {
            await IsWarnedAsync((await SendAsync(caller => day.PrepareAsync([caller]))).Caller);
        }
        else
        {
            // Site2 has more of its own than Site1. So a new resource has another number there, and Site1's is one of Site2's own.
            await day.PrepareAsync([Direct(1), Direct(2)]);
            await day.CreateAsync(Direct(1), new("first", "red"));
            foreach (var name in (string[])["second", "third", "fourth"]) own = await day.CreateAsync(Direct(2), new(name, "red"));
        }

        _held = await HeldAsync();

        var (thing, path) = (new Thing("new", "red"), (string?)null);
        int[] holders = scope switch { OtherSite => [2], Replicated => [1, 2], _ => [1] };
        await ChangeAsync("create", holders, held => [.. held, thing], async caller => path = await day.CreateAsync(caller, thing));
        await ListAsync();

        // With these scopes Site1 has to find what only Site2 has.
        if (scope is Otherwise or Everywhere)
        {
            await ReadAsync(own, new("fourth", "red"));
            if (scope == Everywhere || !day.AcceptsAnyChange) (thing, path, holders) = (new("fourth", "red"), own, [2]);
        }
        else if (path is not null)
        {
            await ReadAsync(path, thing);
        }

        if (path is not null) await UseAsync(thing, path, holders);
        if (scope == Replicated && day.HasUniqueNames) await TakeNameAsync(new("second", "blue"));
        if (day.HasDocument) await ChangeAsync("save", [], held => held, day.SaveAsync);
        await Task.WhenAll(day.ClearAsync(Direct(1)), day.ClearAsync(Direct(2)));
        var verdicts = _steps.GroupBy(step => step.Verdict, step => step.Step).Select(steps => $"{steps.Key}: {string.Join(", ", steps)}");
        return _steps.Count == 0 ? "right" : string.Join("; ", verdicts);
    }

    private async Task UseAsync(Thing thing, string path, int[] holders)
    {
        await ChangeAsync(
            "change", holders, With(one => one with { Value = "blue" }),
            async caller => path = await day.ChangeAsync(caller, path, thing with { Value = "blue" }));
        if (day.HasAction)
        {
            await ChangeAsync(
                "action", holders, With(one => one with { Actions = 1 }), async caller => path = await day.ActAsync(caller, path));
        }

        if (scope == Replicated && _steps.Count == 0) await CheckAsync();
        await ChangeAsync("delete", holders, held => held.Where(one => one.Name != thing.Name), caller => day.DeleteAsync(caller, path));

        Func<List<Thing>, IEnumerable<Thing>> With(Func<Thing, Thing> change) =>
            held => held.Select(one => one.Name == thing.Name ? change(one) : one);
    }

    private async Task ChangeAsync(string step, int[] holders, Func<List<Thing>, IEnumerable<Thing>> change, Func<Caller, Task> send)
    {
        string[] before = [.. _held.Select(Print)];
        string[] asked = [.. _held.Select((held, index) => Print(holders.Contains(index + 1) ? change(held) : held))];
        var (caller, error) = await SendAsync(send);
        var isWarned = await IsWarnedAsync(caller);
        string[] after = [.. (_held = await HeldAsync()).Select(Print)];
        var isRefused = (IsHonest(error) || (error == 404 && step != "delete")) && after.SequenceEqual(before);
        var verdict = error is not null ? (isRefused ? "refused" : "WRONG")
            : after.SequenceEqual(asked) ? null
            : isWarned && after.Index().All(site => site.Item == before[site.Index] || site.Item == asked[site.Index]) ? "warned"
            : "WRONG";
        Note(verdict, step, caller, string.Join(" | ", asked), string.Join(" | ", after));
    }

    // Site2 cannot do as asked, and must keep its own.
    private Task TakeNameAsync(Thing thing) =>
        ChangeAsync("taken name", [1, 2], held => [.. held, thing], caller => day.CreateAsync(caller, thing));

    // A check makes at once the verdicts that the sweep would come to.
    private async Task CheckAsync()
    {
        var site = sites.Mesh[2];
        using var response = await site.Api.PostAsync($"{site.ApiUrl}/_cheops/v1/replicants/check", null);
        var told = await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
        Note(told.Contains("\"finding\"", StringComparison.Ordinal) ? "WRONG" : null, "alarm", Direct(2), "no finding", told);
    }

    private async Task ReadAsync(string path, Thing thing)
    {
        Thing? read = null;
        var (caller, error) = await SendAsync(async caller => read = await day.ReadAsync(caller, path));
        var verdict = read == thing ? null : IsHonest(error) ? "refused" : read is null && await IsWarnedAsync(caller) ? "warned" : "WRONG";
        Note(verdict, "read", caller, $"{thing}", $"{read}");
    }

    private async Task ListAsync()
    {
        var held = scope switch { OtherSite => _held[1], Otherwise => _held[0], _ => [.. _held[0], .. _held[1]] };
        string[] names = [.. held.Select(thing => thing.Name).Distinct().Order(StringComparer.Ordinal)];
        var listed = new List<string>();
        var (caller, error) = await SendAsync(async caller =>
        {
            await foreach (var (name, _) in day.ListAsync(caller)) listed.Add(name);
        });
        listed.Sort(StringComparer.Ordinal);
        var verdict = error is not null ? (IsHonest(error) ? "refused" : "WRONG")
            : listed.SequenceEqual(names) ? null
            : await IsWarnedAsync(caller) && IsPartOf(listed, day.MayRepeatReplicants ? held.Select(thing => thing.Name) : names) ? "warned"
            : "WRONG";
        Note(verdict, "list", caller, string.Join(' ', names), string.Join(' ', listed));
    }

    private static bool IsPartOf(List<string> listed, IEnumerable<string> held) =>
        listed.CountBy(name => name).All(name => name.Value <= held.Count(one => one == name.Key));

    // Every resource of the day exists. To a read or a deletion "not found" is a result, and a wrong one. A redirection is no error.
    private static bool IsHonest(int? error) => error is 0 or (>= 400 and not 404);

    private static string Print(IEnumerable<Thing> things) =>
        string.Join(' ', things.Select(one => $"{one}").Order(StringComparer.Ordinal));

    private async Task<(Caller Caller, int? Error)> SendAsync(Func<Caller, Task> send)
    {
        var caller = new Caller(sites.Agent(1), scope, credential);
        try
        {
            await send(caller);
            return (caller, null);
        }
        catch (StepFailedException e)
        {
            return (caller, e.Status);
        }
    }

    // On a busy machine any change may be warned of as still under way. That is no excuse once Site2 has reported it as applied.
    private async Task<bool> IsWarnedAsync(Caller caller)
    {
        var isWarned = false;
        foreach (var response in caller.Responses.Where(response => response.Fields.ContainsKey("Warning")))
        {
            var isPending = response.Fields.GetValueOrDefault("Cheops-Replicas", "").Contains("=pending", StringComparison.Ordinal);
            isWarned |= !isPending || !response.Fields.TryGetValue("Cheops-Operation", out var id) || !await IsAppliedAsync(id);
        }

        return isWarned;
    }

    private async Task<bool> IsAppliedAsync(string operation)
    {
        var (site, step) = (sites.Mesh[2], "");
        await Wait.UntilAsync($"Site2 executes {operation}, or says why it does not", async () =>
        {
            using var status = JsonDocument.Parse(await site.Api.GetStringAsync($"{site.ApiUrl}/_cheops/v1/operations/{operation}"));
            var here = status.RootElement.GetProperty("sites").GetProperty(site.Name);
            step = here.Text("step");
            return step != "pending" || (here.TryGetProperty("waits", out var reason) && IsRefusal($"{reason}"));
        });
        return step == "applied";

        // A site repeats for half a minute what its service refuses as forbidden or unknown.
        static bool IsRefusal(string reason) =>
            ((string[])["401", "403", "404"]).Any(code => reason.Contains(code, StringComparison.Ordinal));
    }

    private void Note(string? verdict, string step, Caller caller, string asked, string got)
    {
        if (verdict is null) return;
        _steps.Add((verdict, step));
        _log.AppendLine(CultureInfo.InvariantCulture, $"{scope}, {step}: {verdict}\n  asked: {asked}\n  got:   {got}\n{caller.Transcript}");
    }

    private Caller Direct(int site) => new(sites.Direct(site), null, credential);

    private Task<List<Thing>[]> HeldAsync() => Task.WhenAll(day.HeldAsync(Direct(1)), day.HeldAsync(Direct(2)));
}
