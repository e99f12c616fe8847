using Cheops.Agent.Planning;
using Cheops.Tests.Simulation.Checkers;
using Cheops.Tests.Simulation.Coverage;
using Cheops.Tests.Twins;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>A site as a backup holds it.</summary>
/// <param name="HasGroups">Whether the world had any group when the backup was made.</param>
/// <param name="RestoreService">Puts its service back.</param>
internal sealed record SiteBackup(MemoryReplicantTable Table, MemoryOperationLog? Log, bool HasGroups, Action RestoreService);

// What comes after a world was judged. A site that was lost joins again under its name, with its old data or as an empty machine. In a
// third of the worlds without any loss, a site is put back to a backup instead, with its service or without.
internal sealed partial class World
{
    private const int ComebackMs = 20_000;

    /// <summary>Whether the history is judged, so that only the judges of a comeback and of rights look at what follows.</summary>
    public bool IsJudged { get; private set; }

    private void ComeBack()
    {
        var chance = ChanceFor("comeback");
        var site = _sites.Values.FirstOrDefault(one => one.IsLost);
        if (site is null && (chance.Next(3) > 0 || Scenario.Steps.Any(step => step is LoseData or StartLate))) return;
        site ??= SiteNamed(Scenario.Sites[chance.Next(Scenario.Sites.Length)]);

        // What only this site had is lost with its data.
        if (Groups.IsOnlyVoter(site.Name)) return;
        IsJudged = true;
        var (before, isRejoining) = (History.Applied.ToHashSet(), site.IsLost);
        Life.Run(() => Bring(site, chance));
        RunUntil(NowMs + MeetMs, static () => false);

        // Another site is away for a moment, while the first one catches up.
        var other = Present.First(one => one != site);
        if (chance.Next(2) == 0) Life.Run(() => Begin(new Cut(0, site.Name, other.Name, BothWays: true, chance.Next(200, 3_000), 0)));
        RunUntil(NowMs + ComebackMs / 2, static () => false);

        string[] asked = isRejoining ? ["op9200"] : [];
        var entry = chance.Next(2) == 0 ? site : other;
        var thing = Scenario.LastThingOf(Scenario.Sites.IndexOf(site.Name));
        if (isRejoining) _clients.Begin(new Ask(0, 9200, entry.Name, Deed.Create, thing, false, 0));
        RunUntil(NowMs + RestMaxMs, () => _clients.AreQuiet);
        RunUntil(NowMs + ComebackMs / 2, static () => false);

        // A site verifies one replica after the other, each with a barrier, a comparison and a report.
        var unverified = site.Replication!.Index.Unverified;
        if (Scenario.Lines is { } slow)
        {
            RunUntil(NowMs + (10L * slow.RoundTripMs * unverified.All().Length), () => unverified.All().Length == 0);
            RunUntil(NowMs + (4 * slow.RoundTripMs), static () => false);
        }

        // An operation that was still undecided is new to all sites.
        var since = History.Applied.Except(before).ToList();
        var late = since.Where(one => one.Site != site.Name).Select(one => one.Operation)
            .Except(before.Select(one => one.Operation)).Except(asked).ToHashSet();
        string[] executed = [.. since.Where(one => one.Site == site.Name && !late.Remove(one.Operation)).Select(one => one.Operation)];
        if (isRejoining) OnFault(Fault.Join, site.Name);
        Encounters.OnJudged(Service);
        _violations.AddRange(Vaults?.Judge.Judge() ?? []);
        foreach (var wrong in ComebackJudge.Judge(site.Name, ReplicasOf(site), executed, asked)) Violate(wrong.Promise, wrong.Detail);
    }

    private void Bring(Site site, Random chance)
    {
        if (site.IsLost)
        {
            var isEmpty = chance.Next(2) == 0;
            Tell(site.Name, null, $"joins again under its name, {(isEmpty ? "as an empty machine" : "with its old data")}");
            site.Rejoin(isEmpty);
            return;
        }

        // A backup of a running agent may hold an operation as pending, which only a noticed copy doubts.
        var (backup, withService) = (site.Backup, chance.Next(3) > 0);
        var isNoticed = backup.HasGroups || chance.Next(2) == 0;
        Tell(site.Name, null, $"is put back to a backup{(withService ? ", and its service too" : "")}");
        OnFault(Fault.DiskImage, site.Name);
        site.Crash();
        if (withService) backup.RestoreService();
        site.Restore(backup, isNoticed);
    }

    private List<ReturnedReplica> ReplicasOf(Site site)
    {
        var replicas = new List<ReturnedReplica>();
        foreach (var teller in Present)
        {
            var replication = teller.Replication!;
            foreach (var record in replication.Index.Store.FindAll(record => record.Key.Service == Service))
            {
                // A site that no scope has named since its removal has not come back to this group.
                var states = replication.Replicants.Describe(new Replicant(record.Key.MetaId, default, [], record)).Split("; ");
                if (states.FirstOrDefault(state => state.StartsWith($"{site.Name}=", StringComparison.Ordinal)) is not { } told) continue;
                var right = record.LocalIds.Keys.Where(holder => holder != site.Name).Select(HeldAt).FirstOrDefault();
                replicas.Add(new(teller.Name, record.Key.ToString(), told[(site.Name.Length + 1)..], HeldAt(site.Name), right));

                string? HeldAt(string holder) => record.LocalIds.TryGetValue(holder, out var id)
                    && SiteNamed(holder).Service.Find(record.Key.Collection, id) is { } thing ? $"{thing.Key}: {thing.Value}" : null;
            }
        }

        return replicas;
    }
}
