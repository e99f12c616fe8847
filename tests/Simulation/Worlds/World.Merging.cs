using Cheops.Tests.Simulation.Checkers;
using Cheops.Tests.Simulation.Merging;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>The run of a world with stores. It is at rest when no operation is open, and agents have stopped calling and writing.</summary>
internal sealed partial class World
{
    /// <summary>The application of a world of <c>&amp;~</c>; null in any other.</summary>
    public Stores? Stores { get; }

    private sealed class MergeRun
    {
        private const int SilenceMs = Stores.SilenceMs;
        private const int LookMs = 2_500;

        private readonly World _world;
        private readonly Stores _stores;
        private readonly StoreOperator _person;
        private readonly StoreClients _clients;

        public MergeRun(World world, Stores stores)
        {
            (_world, _stores, _person) = (world, stores, new StoreOperator(world, stores));
            _clients = new StoreClients(world, stores, _person);
        }

        private Scenario Scenario => _world.Scenario;

        private MergeHistory History => _stores.History;

        private List<Violation> Violations => _world._violations;

        public Outcome Run()
        {
            _world.Disasters.Struck = site => History.LostAtMs[site] = _world.NowMs;
            _world.Play(Carry);
            if (_stores.Plan.HasDetour) TakeDetour();
            Settle(SilenceMs);
            foreach (var item in _stores.Plan.Items) Judge(item);
            _world.Encounters.OnJudged(Stores.Service);
            foreach (var listed in _person.ListedActions) _world.Violate("an action leaves no replicant", listed);
            var conflicts = _stores.Plan.Items.Sum(item => _person.Look(item)[0].Conflicts.Count);
            if (Violations.Count == 0) EndConflicts();
            var flaw = Violations.Count == 0 ? new DriftTrial(_world, _stores, _person, _clients, Pass).Run() : null;
            var counts = $"{Scenario.Sites.Length} sites, {_stores.Plan.Dialect}, {History.Requests.Count(one => one.IsAcknowledged)} "
                + $"changes, {conflicts} conflicts, {_world._crashes} crashes, {History.LostAtMs.Count} disks lost";
            if (flaw is not null) counts += $", {flaw} found";
            if (_stores.Plan.IsMixed) counts += $", {MixedJudge.Counts(History, _stores.Plan)}";
            var named = _stores.Plan.Items.Where(item => Violations.Exists(one => Words(one.Detail).Contains(item.Name)));
            return _world.End(counts, named.SelectMany(item => (string[])[item.Name, item.Container ?? item.Name]));
        }

        private void Pass(long ms) => _world.RunUntil(_world.NowMs + ms, static () => false);

        private void Carry(Step step)
        {
            if (TroubledBy(step) is { } troubled) History.Troubled.Add(troubled);
            History.AreClocksWrong |= step is ClockJump;
            switch (step)
            {
                case AskOfItem ask:
                    _clients.Begin(ask);
                    break;
                case SetMode mode:
                    _person.Begin(mode);
                    break;
                case CrashAtWrite crash:
                    _stores[crash.Site].AtNextWrite = () => Carry(new Crash(0, crash.Site, crash.AfterSteps, crash.DownMs));
                    break;
                case Expire expire:
                    _stores[expire.Site].Expired.Add(expire.User);
                    _world.Later(expire.ForMs, () => _stores[expire.Site].Expired.Remove(expire.User));
                    break;
                case ClockJump jump:
                    _world.SiteNamed(jump.Site).Jump(TimeSpan.FromMilliseconds(jump.ByMs));
                    break;
                case LoseData lose when _world.SiteNamed(lose.Site).IsUp:
                    History.LostAtMs[lose.Site] = _world.NowMs;
                    _world.Carry(step);
                    break;
                default:
                    _world.Carry(step);
                    break;
            }
        }

        private static string? TroubledBy(Step step) => step switch
        {
            Crash crash => crash.Site,
            Stop stop => stop.Site,
            Freeze freeze => freeze.Site,
            DiskFull full => full.Site,
            Sickness sickness => sickness.Site,
            Trouble trouble => trouble.Site,
            LoseData lose => lose.Site,
            LoseDisk lose => lose.Site,
            _ => null,
        };

        private void Settle(int silenceMs, bool isLinked = true)
        {
            var begin = _world.NowMs;
            while (_world.NowMs < begin + RestMaxMs)
            {
                Pass(LookMs);
                _person.Resolve();
                var isSilent = _clients.AreQuiet && _world.NowMs - Math.Max(begin, _stores.LastWork.AtMs) >= silenceMs;
                if (isSilent && !(isLinked && _person.Open.Any())) return;
            }

            _world.Violate("comes to rest", _person.Open.FirstOrDefault() ?? $"at {_stores.LastWork.AtMs} ms, {_stores.LastWork.What}");
        }

        private void TakeDetour()
        {
            Cut(true);
            Settle(SilenceMs, isLinked: false);
            var judge = new DetourJudge(History, _stores.Plan.Items, [.. Scenario.Sites.Take(2)], [.. _person.Open], _world.Allowances);
            foreach (var item in _stores.Plan.Items.Where(item => item.Sites.Count > 2))
                Violations.AddRange(judge.Judge(item, _person.Look(item)));
            Cut(false);

            void Cut(bool isCut)
            {
                _world.Tell("world", null, $"the first two sites are {(isCut ? "cut" : "linked")}");
                _world.SetCut(Scenario.Sites[0], Scenario.Sites[1], isCut);
                _world.SetCut(Scenario.Sites[1], Scenario.Sites[0], isCut);
            }
        }

        private MergeJudge JudgeOf(Item item) => new(History, item, _person.Look(item), _world.Allowances);

        private void Judge(Item item)
        {
            Violations.AddRange(_stores.Plan.IsMixed
                ? new MixedJudge(History, item, _person.Look(item)).Judge(_stores.Plan.Items)
                : JudgeOf(item).JudgeWaits());
            if (item.IsNeed) return;
            Violations.AddRange(JudgeOf(item).Judge());
            if (_person.Look(item).Any(site => site.IsToldApart) || !_person.Paths.TryGetValue(item.Name, out var path)) return;
            foreach (var wrong in Leftovers.Of(item.Sites.Select(_world.SiteNamed), path))
                _world.Violate("only live values and conflicts remain", $"{item.Name}: {wrong}");
        }

        // A person restores a value of each item and dismisses the rest. Then all agents start anew, which must change nothing.
        private void EndConflicts()
        {
            const string Promise = "conflicts end";
            foreach (var site in Scenario.Sites) _stores[site].AtNextWrite = null;
            foreach (var item in _stores.Plan.Items)
            {
                var sites = _person.Look(item);
                if (sites.Any(site => site.IsToldApart || site.Replica.Count == 0)) continue;
                if (sites[0].Conflicts.FirstOrDefault(one => one is { Kind: "field", Field: "spec.a" }) is not { } conflict) continue;
                _person.Command(item.Sites[^1], $"conflicts/{conflict.Id}/restore");
                Settle(LookMs);
                if (_person.Look(item).Any(site => site.Replica.GetValueOrDefault("a", "(removed)") != conflict.Lost.Trim('"')))
                    _world.Violate(Promise, $"{item.Name}: {conflict} is restored, and does not show everywhere");
            }

            var (writes, listed) = (History.Writes.Count, _stores.Plan.Items.ToDictionary(item => item.Name, ListedAt));
            foreach (var site in Scenario.Sites.Take(2)) _person.Command(site, "conflicts/dismiss");
            Settle(LookMs);
            foreach (var site in _world.Present) _world.Life.Run(site.Crash);
            foreach (var site in _world.Present) _world.Life.Run(site.Start);
            Settle(2 * LookMs);
            foreach (var write in History.Writes.Skip(writes).Where(write => write.Changed.Any()))
                _world.Violate(Promise, $"{write.Item}: a dismissal or a start has changed the replica at {write.Site}");
            foreach (var item in _stores.Plan.Items)
            {
                if (ListedAt(item) != listed[item.Name]) _world.Violate(Promise, $"{item.Name}: a start has changed who lists it");
                foreach (var conflict in _person.Look(item).SelectMany(site => site.Conflicts))
                    _world.Violate(Promise, $"{item.Name}: {conflict} stays");
            }

            string ListedAt(Item item) => string.Concat(_person.Look(item).Select(site => site.IsListed));
        }
    }
}
