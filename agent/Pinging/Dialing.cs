using System.Collections.Immutable;
using System.Net.Security;
using System.Security.Cryptography;
using Cheops.Agent.Mesh;
using Cheops.Agent.Mesh.Nats;

namespace Cheops.Agent.Pinging;

/// <summary>How the direct link with another site is made.</summary>
/// <param name="Addresses">Where that site listens, as far as is known here.</param>
/// <param name="Dials">Whether this site dials it.</param>
/// <param name="DialedAt">Where this site waits for it; null when it does not.</param>
internal sealed record Dialing(ImmutableArray<string> Addresses, bool Dials, string? DialedAt)
{
    /// <summary>Reads what it is dialed with; null where links have no certificates.</summary>
    public Func<SslClientAuthenticationOptions>? Tls { get; init; }

    /// <summary>What keeps this site from making any link; null for nothing.</summary>
    public string? Trouble { get; init; }

    /// <summary>Who dials whom, for a person.</summary>
    public string Describe(string site) =>
        Dials ? $"this site dials {string.Join(", ", Addresses)}"
        : string.IsNullOrEmpty(DialedAt) ? "neither site can dial the other"
        : $"{site} dials this site at {DialedAt}";

    /// <summary>Finds out why there is no such link.</summary>
    /// <param name="self">This site.</param>
    /// <param name="site">The other one.</param>
    /// <param name="seen">What the link itself says.</param>
    public async Task<PingFailure> WhyNotAsync(string self, string site, string seen)
    {
        if (Trouble is not null) return new(PingStep.Connection, Trouble);
        var there = string.IsNullOrEmpty(DialedAt) ? "" : $". {site} dials this site, so also run 'cheops ping {self}' there";
        if (Addresses.IsEmpty) return new(PingStep.Connection, $"{site} has no address that this site can dial ({seen}){there}");
        try
        {
            var tls = Tls?.Invoke();
            var hasNone = tls is { ClientCertificateContext: null };
            if (await new LeafProbe(tls, Dials && !hasNone).TryAsync(Addresses) is { } failure)
                return failure with { Detail = failure.Detail + there };
            if (Dials && hasNone)
                return new(PingStep.Tls, $"{site} has issued no certificate yet. If this lasts, run 'cheops invite {self} --again' there");
            return Dials
                ? new(PingStep.Agent, $"its nats-server responds, but its agent does not ({seen}). See 'cheops health' and the log there")
                : new(PingStep.Agent, $"its nats-server responds, but its agent does not ({seen}){there}");
        }
        catch (Exception e) when (e is IOException or CryptographicException)
        {
            return new(PingStep.Tls, e.Message);
        }
    }
}
