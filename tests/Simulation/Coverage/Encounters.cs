namespace Cheops.Tests.Simulation.Coverage;

/// <summary>The faults that one world's replicants have met. A fault counts once its service's replicants are judged after it.</summary>
internal sealed class Encounters
{
    private readonly HashSet<(string Service, Encounter Encounter)> _unjudged = [];
    private readonly HashSet<Encounter> _judged = [];

    public IReadOnlySet<Encounter> Judged => _judged;

    /// <summary>A fault happens now.</summary>
    /// <param name="fault">The fault.</param>
    /// <param name="held">The replicas that it concerns.</param>
    public void OnFault(Fault fault, IEnumerable<Holding> held) =>
        _unjudged.UnionWith(held.Select(one => (one.Service, new Encounter(one.Operator, fault))));

    /// <summary>The replicants of some services are judged now.</summary>
    public void OnJudged(params IEnumerable<string> services) =>
        _judged.UnionWith(_unjudged.Where(one => services.Contains(one.Service)).Select(one => one.Encounter));
}
