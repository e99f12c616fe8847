using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Merging;

/// <summary>What goes wrong at one site, and no status code shows.</summary>
internal enum Flaw
{
    Drift,
    Loss,
    Decline,
    SecondPath,

    /// <summary>A new resource gets a made-up key, is shown in a wrapper, and is then lost.</summary>
    Wrapper,
}

/// <summary>
/// Ends a world at rest, whatever its faults have done to the baselines. Equal replicas must have no finding. Then one site has a
/// <see cref="Flaw"/>: all sites must name that site and no other, and a repair must go towards the acknowledged state.
/// </summary>
internal sealed class DriftTrial(World world, Stores stores, StoreOperator person, StoreClients clients, Action<long> pass)
{
    private const string Field = "a", Written = "by the trial", Secret = """{"password":"secret"}""";
    private const string NoFalseAlarm = "no false alarm", Named = "the site that is named is the wrong one";
    private const string Repaired = "a repair goes towards the acknowledged state", Told = "the client is told";
    private const int VerdictMs = 15_000, RoundMs = Bounds.SamplePauseMs + VerdictMs;

    private static readonly string Change = $$"""{"spec":{"{{Field}}":"{{Written}}"} }""";

    /// <returns>Null when the world had no replica to try.</returns>
    public Flaw? Run()
    {
        var equal = stores.Plan.Items.Where(item => person.Paths.ContainsKey(item.Name) && IsEqual(item)).ToList();
        if (equal.Any(item => FindingsOn(item).Any())) pass(RoundMs);
        foreach (var item in equal)
        {
            foreach (var finding in FindingsOn(item)) world.Violate(NoFalseAlarm, $"{item.Name}: {finding}");
        }

        var chance = world.ChanceFor("drift");
        var candidates = equal.FindAll(item => !FindingsOn(item).Any() && item.Sites.Count > 1 && ValueAt(item, item.Sites[0]) is not null
            && person.Look(item).All(static site => site.IsListed));
        if (candidates.Count == 0) return null;
        var tried = candidates[chance.Next(candidates.Count)];
        var (site, anySite) = (tried.Sites[chance.Next(tried.Sites.Count)], tried.Sites[chance.Next(tried.Sites.Count)]);
        var flaw = (Flaw)chance.Next(Enum.GetValues<Flaw>().Length) switch
        {
            Flaw.Loss when tried.Usage == Usage.Container => Flaw.Drift,
            Flaw.Wrapper when stores.Plan.Dialect != Dialect.Plain => Flaw.Decline,

            // The profile of Kubernetes describes all its paths.
            Flaw.SecondPath when stores.Plan.Dialect == Dialect.Cluster => Flaw.Loss,
            var drawn => drawn,
        };
        AwaitCleanCheck(tried, site);
        world.Tell(site, tried.Name, $"the trial of {tried.Name}: {flaw}");
        if (flaw == Flaw.Wrapper) TryWrapper(tried with { Name = "secret" }, site, anySite, person.Look(tried)[0].Operator!);
        else if (flaw == Flaw.SecondPath) TrySecondPath(tried, site, anySite);
        else TryWrongSite(tried, site, anySite, flaw);
        return flaw;
    }

    // Until a clean check, a client's broad write may explain any difference.
    private void AwaitCleanCheck(Item item, string site)
    {
        var replication = world.SiteNamed(site).Replication!;
        var keys = new List<ReplicantKey>();
        replication.Index.Visit(record =>
        {
            if (record.Key.DisplayPath() == person.Paths[item.Name]) keys.Add(record.Key);
            return true;
        });
        for (var left = 3; left > 0 && keys.Exists(key => replication.BroadWrites.CauseOf(key).Length > 0); left--) pass(RoundMs);
    }

    private void TryWrongSite(Item item, string site, string repairedAt, Flaw flaw)
    {
        var value = ValueAt(item, site);
        if (flaw == Flaw.Drift) stores[site].Tamper(item.Name, Field, "past the agent");
        if (flaw == Flaw.Loss) Lose(() => stores[site].Lose(item.Name));
        if (flaw == Flaw.Decline) value = Decline(item, site);
        pass(RoundMs);
        stores[site].Declines = false;
        RequireWrong(item, site);

        person.Mend(repairedAt, item.Name, site);
        pass(VerdictMs);
        if (item.Sites.Any(at => ValueAt(item, at) != value) || FindingsOn(item).Any())
        {
            var left = item.Sites.Select(at => $"{at} has {ValueAt(item, at)}").Concat(FindingsOn(item));
            world.Violate(Repaired, $"{item.Name} had {value}: {string.Join("; ", left)}");
        }
    }

    // A 404 proves a loss only for a replica that the agent has seen by its own rights.
    private void Lose(Action lose)
    {
        if (stores.Plan.Dialect != Dialect.Cluster) pass(Bounds.SamplePauseMs);
        lose();
    }

    private string Decline(Item item, string site)
    {
        stores[site].Declines = true;
        var response = Ask(item.Sites.First(other => other != site), "PATCH", person.Paths[item.Name], Change);
        var states = response?.Field("Cheops-Replicas") ?? "";
        if (response is not { Status: 200 } || states.Contains($"{site}=applied", StringComparison.Ordinal))
            world.Violate(Told, $"{item.Name} was declined at {site}: {response?.Status} {states}");
        return Written;
    }

    private void TrySecondPath(Item item, string site, string repairedAt)
    {
        var warning = Ask(site, "PATCH", stores[site].SecondPathOf(item.Name), Change)?.Field("Warning");
        if (warning?.Contains($"executed only at {site}", StringComparison.Ordinal) != true)
            world.Violate(Told, $"{item.Name} at {site}: {warning}");
        pass(RoundMs);
        if (FindingsOn(item).ToList() is var told
            && !told.SequenceEqual(item.Sites.Select(at => $"{at} says that {site} differs in spec.a")))
            world.Violate(Named, $"a client has changed {item.Name} at {site}: {string.Join("; ", told)}");

        person.Mend(repairedAt, item.Name, site);
        pass(VerdictMs);
        if (ValueAt(item, site) != Written) world.Violate(Repaired, $"{item.Name}: a client's change at {site} is undone");
    }

    private void TryWrapper(Item item, string site, string enteredAt, string symbol)
    {
        var path = person.Paths[item.Name] = $"{Safe.Collection}/{item.Name}";
        var response = Ask(enteredAt, "PUT", path, Secret, string.Join($" {symbol} ", item.Sites));
        var isAwaited = item.Sites.All(
            at => response?.Field("Cheops-Replicas")?.Contains($"{at}=applied", StringComparison.Ordinal) == true);
        if (response is not { Status: 201 } || (isAwaited && response.Field("Warning")?.Contains("key", StringComparison.Ordinal) != true))
            world.Violate(Told, $"each site has made up a key for {item.Name}: {response?.Status} {response?.Field("Warning")}");
        pass(VerdictMs);
        foreach (var finding in FindingsOn(item)) world.Violate(NoFalseAlarm, $"{item.Name}: {finding}");

        Lose(stores[site].Safe.Secrets.Clear);
        pass(RoundMs);
        RequireWrong(item, site);
        person.Mend(enteredAt, item.Name, site);
        pass(VerdictMs);
        foreach (var at in item.Sites.Where(at => stores[at].Safe.Secrets.GetValueOrDefault(item.Name, at == site ? Secret : "") != Secret))
            world.Violate(Repaired, $"{item.Name}: {at} has {stores[at].Safe.Secrets.GetValueOrDefault(item.Name)}");
    }

    private Message? Ask(string site, string method, string path, string body, string? scope = null)
    {
        var response = clients.Send(site, method, path, body, scope);
        for (var left = Bounds.SamplePauseMs; left > 0 && !response.IsCompleted; left -= 500) pass(500);
        return response.IsCompletedSuccessfully ? response.Result : null;
    }

    private void RequireWrong(Item item, string site)
    {
        if (FindingsOn(item).ToList() is var told && !told.SequenceEqual(item.Sites.Select(at => $"{at} says that {site} is wrong")))
            world.Violate(Named, $"{item.Name} is wrong at {site}: {string.Join("; ", told)}");
    }

    private string? ValueAt(Item item, string site) => stores[site].FieldsOf(item.Name).GetValueOrDefault(Field);

    private bool IsEqual(Item item) => item.Sites.All(site => stores[site].CountOf(item.Name) == stores[item.Sites[0]].CountOf(item.Name)
        && stores[site].CountOf(item.Name) <= 1
        && stores[site].FieldsOf(item.Name).ToHashSet().SetEquals(stores[item.Sites[0]].FieldsOf(item.Name)));

    private IEnumerable<string> FindingsOn(Item item) =>
        from at in item.Sites
        from finding in world.SiteNamed(at).Replication!.Vitals.Read().Findings
        where finding.Path == person.Paths[item.Name]
        select $"{at} says that {finding.Site} {(finding.IsWrong ? "is wrong" : $"differs in {finding.Fields}")}";
}
