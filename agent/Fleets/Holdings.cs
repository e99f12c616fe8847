using System.Collections.Immutable;
using System.Globalization;
using Cheops.Agent.Fleets.State;
using Cheops.Store;

namespace Cheops.Agent.Fleets;

/// <summary>What this site has from one fleet, each resource in a file. It is changed only in the fleet's turn.</summary>
internal sealed class Holdings
{
    private const string Prefix = "h";

    private readonly FleetParts _parts;
    private readonly Fleet _fleet;
    private readonly SmallFiles _files;
    private volatile ImmutableSortedDictionary<long, Holding> _all;

    /// <remarks>A damaged file counts as none: its resource is adopted again if it is equal.</remarks>
    public Holdings(FleetParts parts, Fleet fleet, SmallFiles files)
    {
        (_parts, _fleet, _files) = (parts, fleet, files);
        _all = files.Names.Where(static name => name.StartsWith(Prefix, StringComparison.Ordinal))
            .Select(name => Holding.Read(files.Read(name))).OfType<Holding>()
            .ToImmutableSortedDictionary(static one => one.Id, static one => one);
    }

    public IEnumerable<Holding> All => _all.Values;

    public Holding? Find(long id) => _all.GetValueOrDefault(id);

    /// <summary>The resource that exists at an address; null for none.</summary>
    public Holding? At(string address) => All.FirstOrDefault(holding => holding.Exists && holding.Entry.Address == address);

    /// <exception cref="IOException">It is not durable.</exception>
    public Holding Put(Holding holding)
    {
        _files.Write(FileOf(holding.Id), holding.Write().Span);
        _all = _all.SetItem(holding.Id, holding);
        return holding;
    }

    /// <summary>Forgets a holding whose resource goes on under another id.</summary>
    public void Forget(Holding holding)
    {
        _files.Remove(FileOf(holding.Id));
        _all = _all.Remove(holding.Id);
    }

    /// <summary>Forgets a holding, and leaves its path to the site.</summary>
    public void Release(Holding holding)
    {
        if (holding.Exists) _parts.Resources.Release(_fleet.Head, holding);
        Forget(holding);
    }

    private static string FileOf(long id) => Prefix + id.ToString("x", CultureInfo.InvariantCulture);
}
