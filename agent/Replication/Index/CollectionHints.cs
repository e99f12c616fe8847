using System.Collections.Concurrent;
using System.Collections.Immutable;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Index;

/// <summary>The collections that have had replicas here, for requests that name one in a way that no profile describes.</summary>
/// <remarks>One of the <see cref="PathHints"/>. Readers never block.</remarks>
internal sealed class CollectionHints
{
    /// <summary>Most collections that are kept, and most replicas without an id in each.</summary>
    private const int CountMax = 16_384;

    /// <summary>Most collections that are searched for one id: of a service, or with one noun.</summary>
    private const int SearchedMax = 64;

    private readonly ConcurrentDictionary<(string Service, string Path), Known> _known = new();

    // A null noun stands for all collections of the service.
    private readonly ConcurrentDictionary<(string Service, string? Noun), ImmutableArray<string>> _byNoun = new();

    // The paths above the collections.
    private readonly ConcurrentDictionary<(string Service, string Path), bool> _above = new();
    private readonly Lock _gate = new();
    private int _count;

    public bool HasAny(string service) => _count > 0 && _byNoun.ContainsKey((service, null));

    public bool Has(string service, string collection) => _known.ContainsKey((service, collection));

    /// <summary>Whether a collection is anywhere below a path.</summary>
    public bool HasBelow(string service, string path) => _above.ContainsKey((service, path));

    /// <summary>The shape of the ids in all of a collection's paths; null where they have several.</summary>
    public IdKind? ShapeOf(string service, string collection) => _known.GetValueOrDefault((service, collection))?.Shape;

    /// <summary>The meta-id of a replica in a collection of which neither a path nor an id is known; null for none.</summary>
    public string? UnnamedIn(string service, string collection) =>
        _known.GetValueOrDefault((service, collection))?.Unnamed.FirstOrDefault();

    /// <summary>The latest collections of a service that have an <see cref="IdNames.NounOf"/>; with null, any.</summary>
    public ImmutableArray<string> Named(string service, string? noun) => _byNoun.GetValueOrDefault((service, noun), []);

    public void Add(ReplicantKey key, ReplicaAddress address)
    {
        var path = address.Kind == AddressKind.Elsewhere ? IdNames.WithoutSuffix(address.Detail) : address.Id;
        var shape = address.IsUncertain ? (IdKind?)null : IdShape.Of(path.AsSpan(path.LastIndexOf('/') + 1));
        var (place, isUnnamed) = ((key.Service, key.Collection), address is { Kind: AddressKind.Unknown, Id: "" });
        lock (_gate)
        {
            if (!_known.TryGetValue(place, out var known))
            {
                if (_count == CountMax) return;
                _count++;
                _known[place] = known = new(shape, []);
                for (var above = key.Collection; above.LastIndexOf('/') is > 0 and var slash;)
                    _above[(key.Service, above = above[..slash])] = true;
                foreach (var noun in (string?[])[null, IdNames.NounOf(key.Collection)])
                    _byNoun[(key.Service, noun)] = [key.Collection, .. Named(key.Service, noun).Take(SearchedMax - 1)];
            }

            var unnamed = isUnnamed && known.Unnamed.Count < CountMax ? known.Unnamed.Add(key.MetaId) : known.Unnamed;
            if ((known.Shape is not null && known.Shape != shape) || unnamed != known.Unnamed)
                _known[place] = new(known.Shape == shape ? shape : null, unnamed);
        }
    }

    public void Remove(ReplicantKey key)
    {
        lock (_gate)
        {
            if (_known.TryGetValue((key.Service, key.Collection), out var known) && known.Unnamed.Contains(key.MetaId))
                _known[(key.Service, key.Collection)] = known with { Unnamed = known.Unnamed.Remove(key.MetaId) };
        }
    }

    private sealed record Known(IdKind? Shape, ImmutableHashSet<string> Unnamed);
}
