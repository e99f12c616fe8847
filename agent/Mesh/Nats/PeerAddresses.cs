using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;

namespace Cheops.Agent.Mesh.Nats;

/// <summary>
/// Looks up the host names by which peers are dialed. nats-server would compare a site's certificate with such a host name;
/// dialed by address, it compares it with the site's own name, which every mesh certificate has.
/// </summary>
/// <param name="lookUp">Asks for a host's addresses.</param>
internal sealed class PeerAddresses(Func<string, CancellationToken, Task<IPAddress[]>> lookUp)
{
    /// <summary>
    /// How long host names of other sites are waited for, also at the start: the own site must not wait for a name server.
    /// </summary>
    private const int PeerLookupMaxMs = 1_000;

    // Of a name with many, a few are enough to find one that answers.
    private const int AddressesMax = 4;

    private volatile ImmutableDictionary<string, ImmutableArray<IPAddress>> _known =
        ImmutableDictionary<string, ImmutableArray<IPAddress>>.Empty;

    /// <summary>The options with the addresses that are known.</summary>
    public MeshOptions In(MeshOptions options) => options with { Addresses = _known };

    /// <summary>Looks all names up, within <see cref="PeerLookupMaxMs"/>. What is not answered stays as it was.</summary>
    /// <returns>Whether a name has other addresses now, so that the server must be told.</returns>
    public async Task<bool> RefreshAsync(MeshOptions options)
    {
        if (options.Tls is null) return false;
        var names = options.Peers.Where(peer => NatsConfiguration.Dials(options, peer)).Select(peer => peer.Host).OfType<string>()
            .Where(host => !IPAddress.TryParse(host, out _)).Distinct().ToArray();
        if (names.Length == 0) return false;
        using var end = new CancellationTokenSource(PeerLookupMaxMs);
        var answers = await Task.WhenAll(names.Select(name => AskAsync(name, end.Token)));
        var changed = false;
        foreach (var (name, addresses) in names.Zip(answers))
        {
            // A name may stand for many, of which each answer has some: one that is still among them stays.
            if (addresses.IsEmpty || (_known.TryGetValue(name, out var before) && before.Any(addresses.Contains))) continue;
            _known = _known.SetItem(name, addresses);
            changed = true;
        }

        return changed;
    }

    private async Task<ImmutableArray<IPAddress>> AskAsync(string name, CancellationToken cancellation)
    {
        try
        {
            return [.. (await lookUp(name, cancellation).WaitAsync(cancellation)).Take(AddressesMax)];
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException or ArgumentException)
        {
            return [];
        }
    }
}
