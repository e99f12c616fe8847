using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Cheops.Agent.Translation.Text;
using Cheops.Agent.Transport;

namespace Cheops.Agent.Settings;

/// <summary>The proxies before the agent that are believed what they say of clients (<c>CHEOPS_TRUSTED_PROXIES</c>). Immutable.</summary>
public sealed class TrustedProxies : IEquatable<TrustedProxies>
{
    private readonly ImmutableArray<IPNetwork> _networks;

    private TrustedProxies(ImmutableArray<IPNetwork> networks) => _networks = networks;

    /// <summary>Those on this machine: what is trusted when nothing is said.</summary>
    public static TrustedProxies Loopback { get; } = new([new(new IPAddress([127, 0, 0, 0]), 8), new(IPAddress.IPv6Loopback, 128)]);

    /// <summary>Whether an address is that of such a proxy.</summary>
    public bool Contains(IPAddress address)
    {
        var plain = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
        foreach (var network in _networks)
        {
            if (network.Contains(plain)) return true;
        }

        return false;
    }

    /// <summary>Reads addresses and networks.</summary>
    /// <returns>Null when all are; else what is wrong with the first that is none.</returns>
    internal static string? TryParse(IEnumerable<string> entries, out TrustedProxies proxies)
    {
        var networks = ImmutableArray.CreateBuilder<IPNetwork>();
        proxies = Loopback;
        foreach (var entry in entries)
        {
            if (TryParse(entry) is not { } network)
                return $"'{Shown.Of(entry)}' is neither an address nor a network, such as 192.0.2.7, 10.0.0.0/8 or 2001:db8::/32";
            networks.Add(network);
        }

        proxies = new TrustedProxies(networks.ToImmutable());
        return null;
    }

    private static IPNetwork? TryParse(string entry)
    {
        var slash = entry.IndexOf('/', StringComparison.Ordinal);
        var host = slash < 0 ? entry : entry[..slash];
        if (!HostPort.TryParseAddress(host, out var address)) return null;
        var bits = address.AddressFamily == AddressFamily.InterNetwork ? 32 : 128;
        if (slash < 0) return new IPNetwork(address, bits);
        return HostPort.ParseNumber(entry[(slash + 1)..], bits) is { } length ? new IPNetwork(Masked(address, length), length) : null;
    }

    // An address with the length of its network's prefix means that network.
    private static IPAddress Masked(IPAddress address, int length)
    {
        var bytes = address.GetAddressBytes();
        for (var i = 0; i < bytes.Length; i++)
            bytes[i] &= (byte)(0xFF00 >> Math.Clamp(length - 8 * i, 0, 8));
        return new IPAddress(bytes);
    }

    /// <inheritdoc/>
    public bool Equals(TrustedProxies? other) => other is not null && _networks.SequenceEqual(other._networks);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as TrustedProxies);

    /// <inheritdoc/>
    public override int GetHashCode() => _networks.Length;

    /// <summary>As it is written in a setting.</summary>
    public override string ToString() => string.Join(',', _networks);
}
