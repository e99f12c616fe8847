namespace Cheops.Tests.Simulation.Worlds;

/// <summary>What of a world is there only where several sites are one place.</summary>
internal sealed partial class World
{
    private readonly Herders? _herders;

    /// <summary>The application whose things are divided between sites; null in a world without.</summary>
    public Farms? Farms { get; }

    // When all is at rest, everybody sees the same.
    private void ListAtRest()
    {
        if (_herders is null) return;
        if (Farms is { IsInOrder: false }) foreach (var herd in Scenario.Herds.Keys) Farms.TellDivisions(herd);
        foreach (var site in Present) _herders.Clients.ListAtRest(site.Name);
        RunUntil(NowMs + RestMaxMs, () => AreQuiet && IsAtRest);
    }

    /// <summary>All who have to do with herds.</summary>
    private sealed class Herders
    {
        private readonly HerdOperators _operators;

        public Herders(World world, Farms farms)
        {
            _operators = new HerdOperators(world, farms);
            Clients = new HerdClients(world, farms, _operators);
        }

        public HerdClients Clients { get; }

        public bool AreQuiet => Clients.AreQuiet && _operators.AreQuiet;

        public string Counts =>
            $" {Clients.Accepted} changes of herds, {_operators.Done} of their sites and weights, {Clients.Lists} lists,";

        public void Begin(Step step)
        {
            switch (step)
            {
                case AskOfHerd ask:
                    Clients.Begin(ask);
                    break;
                case ListHerds ask:
                    Clients.Begin(ask);
                    break;
                case OperateHerd operate:
                    _operators.Begin(operate);
                    break;
            }
        }
    }
}
