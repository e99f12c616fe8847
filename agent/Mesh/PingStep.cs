namespace Cheops.Agent.Mesh;

/// <summary>What a link needs, in the order in which it needs it.</summary>
internal enum PingStep
{
    /// <summary>The host name has an address.</summary>
    Name,

    /// <summary>A port for links answers there.</summary>
    Connection,

    /// <summary>Each end takes the other's certificate.</summary>
    Tls,

    /// <summary>Packets of full size pass.</summary>
    PacketSize,

    /// <summary>The agent takes this site, and answers.</summary>
    Agent,
}

/// <summary>The step at which a link fails.</summary>
/// <param name="Step">The step.</param>
/// <param name="Detail">What was seen, and what to do, for a person.</param>
internal sealed record PingFailure(PingStep Step, string Detail)
{
    /// <summary>What helps where large packets vanish.</summary>
    public const string MtuRemedy =
        "let ICMP 'fragmentation needed' and 'packet too big' through, clamp the MSS at the router, or lower the MTU of this machine";

    /// <summary>Whether the other end fell silent after it had answered.</summary>
    public bool IsStall { get; init; }
}
