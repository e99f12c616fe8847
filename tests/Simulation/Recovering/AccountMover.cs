using System.Collections.Immutable;
using Cheops.Tests.Simulation.Coverage;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Recovering;

/// <summary>A person who changes the sites of accounts. Each change is repeated until it is done.</summary>
internal sealed class AccountMover(World world, Ledgers ledgers)
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(3);

    private readonly Dictionary<string, ImmutableArray<string>> _surely = [];
    private readonly HashSet<string> _moving = [];

    public bool IsQuiet => _moving.Count == 0;

    public int Done { get; private set; }

    public bool IsMoved(string account) => _surely.ContainsKey(account);

    /// <summary>The sites that have an account, whatever becomes of a change that is under way.</summary>
    public ImmutableArray<string> SurelyAt(string account) => _surely.GetValueOrDefault(account, ledgers.Plan[account].Sites);

    public void Begin(MoveAccount move) => world.Watch($"the move of {move.Account}", MoveAsync(move.Account, move.Other));

    private async Task MoveAsync(string account, string other)
    {
        var (isAdded, staying) = (!SurelyAt(account).Contains(other), SurelyAt(account).Remove(other));
        if (staying.Length < 2 || !ledgers.Paths.TryGetValue(account, out var path) || !_moving.Add(account)) return;
        _surely[account] = staying;
        (string, string)[] query = isAdded ? [("add", other)] : [("remove", other), ("replica", "delete")];
        for (var attempt = 0; ; attempt++)
        {
            var site = staying[attempt % staying.Length];
            if (await Commands.RunAsync(world, site, account, Commands.Of(path, "sites"), query) is (200, _))
            {
                world.OnFault(Fault.Move, site, record => record.Key.DisplayPath() == path);
                break;
            }

            await Task.Delay(Pause, world.Clock);
        }

        if (isAdded) _surely[account] = staying.Add(other);
        _moving.Remove(account);
        Done++;
    }
}
