using System.Text.Json.Nodes;
using Cheops.Tests.Simulation.Checkers;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Recovering;

/// <summary>A person who reads what the agents tell, and brings a site back as <c>docs/operating.md</c> says.</summary>
internal sealed class LedgerAdministrator(World world, Ledgers ledgers, AccountMover mover)
{
    // Without a finding, 'differs' is the result of an earlier probe, which a person's listing would renew.
    private static readonly string[] Quiet = ["known", "knownByNameOnly", "same", "differs"];

    private readonly Random _chance = world.ChanceFor("administrator");

    private string Struck => ledgers.Plan.Struck ?? world.Sicknesses.Spells.LastOrDefault()?.Site ?? world.Scenario.Sites[0];

    /// <summary>Whether any site lists an unfinished operation.</summary>
    public bool SeesOperations => world.Present.Any(site => Commands.List(site, "operations").Length > 0);

    /// <summary>What the services hold of each account, and what the agents tell of it.</summary>
    public Dictionary<string, AccountAtRest> Look()
    {
        var alarms = world.Present.SelectMany(AlarmsAt).ToLookup(alarm => alarm.Account, alarm => alarm.Text);
        var lost = world.Present.SelectMany(site => Commands.List(site, "conflicts"))
            .Select(one => $"{one["field"]} {one["lost"]!["value"]}");
        var inConflicts = lost.SelectMany(text => ledgers.Postings.Where(one => text.Contains($"{one.Number}", StringComparison.Ordinal)))
            .Select(posting => posting.Number).ToHashSet();
        return ledgers.Plan.Accounts.ToDictionary(account => account.Name, account =>
            new AccountAtRest(mover.SurelyAt(account.Name), ledgers.CopiesOf(account.Name))
            {
                Alarms = [.. alarms[account.Name]],
                BypassedAtMs = ledgers.BypassingDeletionsOf(account.Name),
                InConflicts = inConflicts,
                OnlyOnLostMachine = ledgers.Postings.Where(IsOnlyOnLostMachine).Select(posting => posting.Number).ToHashSet(),
            });
    }

    /// <summary>Looks at the service for each operation that is in doubt, and says what has become of it.</summary>
    public async Task ResolveDoubtsAsync()
    {
        foreach (var (site, operation) in OperationsIn("in-doubt"))
        {
            var id = PostingOf(operation) is { } posting ? ledgers.IdShowing(site, posting.Number) : null;
            var how = (string?)operation["decision"] is "refused" or "notExecuted" ? "skip" : id is null ? "retry" : "done";
            (string, string)[] query = how == "done" && (string?)operation["kind"] == "create" ? [("localId", id!)] : [];
            await Commands.RunAsync(world, site, AccountOf(operation), $"operations/{operation["id"]}/{how}", query);
        }
    }

    /// <summary>Repairs the site that was struck, and ends what its alerts then still ask for.</summary>
    public async Task RepairAsync()
    {
        await ResolveDoubtsAsync();
        var sites = world.Scenario.Sites;
        await Commands.RunAsync(world, sites[_chance.Next(sites.Length)], null, "replicants/mend", ("site", Struck));

        // That has repaired only the fields that users wrote.
        foreach (var site in sites.Remove(Struck))
        {
            var (_, found) = await Commands.RunAsync(world, site, null, "replicants/check");
            foreach (var replicant in found?["replicants"]?.AsArray() ?? [])
            {
                var path = (string)replicant!["path"]!;
                if (replicant["sites"]!.AsObject().All(one => (string?)one.Value!["state"] == "same")) continue;
                await Commands.RunAsync(world, site, AccountAt(path), Commands.Of(path, "repair"));
            }
        }

        foreach (var (account, _) in Look().Where(one => one.Value.Alarms.Count > 0 && IsRevived(one.Key, one.Value)))
        {
            world.Tell(Struck, account, $"a person deletes {account} at the service");
            ledgers.Delete(Struck, account);
        }

        foreach (var (site, operation) in OperationsIn("failed"))
            await Commands.RunAsync(world, site, AccountOf(operation), $"operations/{operation["id"]}/skip");
        foreach (var site in world.Present) site.DismissIncidents();
    }

    private bool IsRevived(string account, AccountAtRest found) => found.Held is [var only] && only.Site == Struck
        && ledgers.Postings.Exists(one => one.Account == account && one is { Booking: Booking.Close, Told: not Told.Refused });

    private bool IsOnlyOnLostMachine(Posting posting) =>
        world.Disasters.Happened.Exists(one => one.Step.Site == posting.Site && one.AtMs >= posting.AtMs
            && one.Step is LoseDisk { WithService: true } or PutBack { WithService: true } or Rejoin { IsEmpty: true })
        && !world.Scenario.Sites.Any(site => site != posting.Site && ledgers.HasHeld(site, posting.Number));

    private List<(string Site, JsonNode Operation)> OperationsIn(string step) =>
    [
        .. from site in world.Present
           from operation in Commands.List(site, "operations")
           where (string?)(operation["sites"] as JsonObject)?[site.Name]?["step"] == step
           select (site.Name, operation),
    ];

    // A create without a response has told nobody its path.
    private string? AccountOf(JsonNode operation) => AccountAt((string?)operation["replicant"]) ?? PostingOf(operation)?.Account;

    // A site that has an operation from a snapshot lists it without its query, so the person looks at the other sites too.
    private Posting? PostingOf(JsonNode operation) => (
        from listed in world.Present.SelectMany(site => Commands.List(site, "operations"))
        where $"{listed["id"]}" == $"{operation["id"]}"
        from posting in ledgers.Postings
        where $"{listed["request"]}".EndsWith($"?request={posting.Number}", StringComparison.Ordinal)
        select posting).FirstOrDefault();

    private string? AccountAt(string? path) => ledgers.Paths.FirstOrDefault(known => known.Value == path).Key;

    private IEnumerable<(string? Account, string Text)> AlarmsAt(Site site)
    {
        foreach (var operation in Commands.List(site, "operations"))
            yield return (AccountOf(operation), $"{site.Name} lists {operation.ToJsonString()}");
        foreach (var incident in site.Incidents)
        {
            foreach (var (account, _) in ledgers.Paths.Where(known => incident.Summary.Contains(known.Value, StringComparison.Ordinal)))
                yield return (account, $"{site.Name} has the incident: {incident.Summary}");
        }

        foreach (var replicant in Commands.List(site, "replicants"))
        {
            var replicas = replicant["replicas"]!.AsObject().Select(one => one.Value!);
            if (replicant["finding"] is not null || replicas.Any(one => one["removed"] is not null || !Quiet.Contains($"{one["state"]}")))
                yield return (AccountAt((string?)replicant["path"]), $"{site.Name} lists {replicant.ToJsonString()}");
        }
    }
}
