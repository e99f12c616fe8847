using Cheops.Proto;
using Cheops.Tests.Simulation.Ailing;
using Cheops.Tests.Simulation.Checkers;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Recovering;

/// <summary>
/// A world of recovery: 1. clients write while a site meets its fault; 2. whatever is wrong must be told; 3. a person repairs the site as
/// the manual says, and all must be right; 4. a change from each site must reach all.
/// Where sites were sick, <see cref="SickRun"/> judges first.
/// </summary>
internal sealed class LedgerRun
{
    public const string SelfRepair = "drift is repaired without a person";

    private const int LookMs = 5_000, CatchUpMs = 30_000, RepairsMax = 3, LastNumber = 9_000;

    // Each replica is read once in a round, and a site waits 30 s before it repairs itself.
    private const int CheckedMs = (2 * Bounds.SamplePauseMs) + 45_000;

    private readonly World _world;
    private readonly Ledgers _ledgers;
    private readonly AccountMover _mover;
    private readonly LedgerClients _clients;
    private readonly LedgerAdministrator _person;

    public LedgerRun(World world, Ledgers ledgers)
    {
        (_world, _ledgers, _mover) = (world, ledgers, new AccountMover(world, ledgers));
        (_clients, _person) = (new LedgerClients(world, ledgers, _mover), new LedgerAdministrator(world, ledgers, _mover));
    }

    private bool IsQuiet => _clients.AreQuiet && _mover.IsQuiet && _world.Disasters.AreOver;

    public Outcome Run()
    {
        var sick = _ledgers.Plan.HasSickSites ? new SickRun(_world, _ledgers, _clients) : null;
        sick?.Watch();
        _world.Play(Carry);
        sick?.Judge();
        _ledgers.AreWritten = false;
        foreach (var phase in (Action[])[JudgeUnrepaired, Repair, GoOn])
        {
            if (_world.Violations.Count == 0) phase();
        }

        _world.Encounters.OnJudged(Ledgers.Service);
        var accepted = _ledgers.Postings.Count(posting => posting.Told == Told.Accepted);
        return _world.End(
            $"{_world.Scenario.Sites.Length} sites, {accepted} of {_ledgers.Postings.Count} requests accepted, {_mover.Done} moves",
            _world.Violations.SelectMany(one => World.Words(one.Detail)).Intersect(_ledgers.Plan.Accounts.Select(one => one.Name)).Take(1));
    }

    private void Carry(Step step)
    {
        if (step is Post post) _clients.Begin(post);
        else if (step is MoveAccount move) _mover.Begin(move);
        else if (step is Drift drift) _ledgers.Carry(drift);
        else _world.Carry(step);
    }

    private void JudgeUnrepaired()
    {
        if (!Await(World.RestMaxMs, () => IsQuiet)) _world.Violate("comes to rest", "a move or a removal has not ended");
        Await(CatchUpMs, () => !_person.SeesOperations);

        // After a crash a site may not know whether it is the wrong one, and then only tells of the difference.
        if (_world.Scenario.RepairsDrift && _world.Scenario.Steps.All(step => step is Post or Drift))
            Require(judge => judge.Judge().Select(one => one with { Promise = SelfRepair }));
        else Require(judge => judge.JudgeUnrepaired());
    }

    private void Repair()
    {
        for (var left = RepairsMax; left > 0 && Find(judge => judge.Judge()).Count > 0; left--)
        {
            Do(_person.RepairAsync);
            Await(CatchUpMs, () => Find(judge => judge.Judge()).Count == 0);
        }

        Require(judge => judge.Judge());
    }

    private void GoOn()
    {
        var number = LastNumber;
        foreach (var site in _world.Scenario.Sites)
        {
            foreach (var account in _ledgers.Plan.Accounts)
            {
                _clients.Begin(new Post(0, ++number, account.Name, site, Booking.Add));
                _clients.Begin(new Post(0, ++number, account.Name, site, Booking.Set, Account.Seats));
            }

            _world.RunUntil(_world.NowMs + World.RestMaxMs, () => _clients.AreQuiet);
            _world.RunUntil(_world.NowMs + 500, static () => false);
        }

        Require(judge => judge.Judge());
    }

    private List<Violation> Find(Func<LedgerJudge, IEnumerable<Violation>> judge, Allowances? counted = null)
    {
        var found = _person.Look();
        return [.. _ledgers.Plan.Accounts.SelectMany(one => judge(new(one, _ledgers.Postings, found[one.Name], counted ?? new())))];
    }

    private void Require(Func<LedgerJudge, IEnumerable<Violation>> judge)
    {
        Await(CheckedMs, () => Find(judge).Count == 0);
        foreach (var broken in Find(judge, _world.Allowances)) _world.Violate(broken.Promise, broken.Detail);
    }

    // Meanwhile a person resolves what is in doubt.
    private bool Await(int maxMs, Func<bool> holds)
    {
        for (var until = _world.NowMs + maxMs; _world.NowMs < until;)
        {
            _world.RunUntil(_world.NowMs + LookMs, static () => false);
            if (holds()) return true;
            Do(_person.ResolveDoubtsAsync);
        }

        return false;
    }

    private void Do(Func<Task> work)
    {
        var task = _world.Life.Make(work);
        _world.Life.Run(() => _world.Watch("the administrator", task));
        _world.RunUntil(_world.NowMs + World.RestMaxMs, () => task.IsCompleted);
    }
}
