using System.Globalization;
using Cheops.Proto;

namespace Cheops.Agent.Support;

/// <summary>
/// The short time-outs after which a client gets another response, though nothing has failed. A busy machine misses them, so a test
/// that starts this process can lengthen them all alike with <see cref="SlackVariable"/>.
/// </summary>
public static class Timeouts
{
    /// <summary>How long a client waits for the looks at the replicas that its unrecognized write names.</summary>
    private const int UnrecognizedLookMaxMs = 1_000;

    /// <summary>How long a deletion waits for the read that shows whether its user may learn of a resource that relies on it.</summary>
    private const int ReliantReadTimeMaxMs = 3_000;

    /// <summary>How long a site has to take in the states of mirrored resources.</summary>
    private const int MirrorSendTimeMaxMs = 2_000;

    /// <summary>How long the heads of all sites' answers are awaited before a list begins with those that are there.</summary>
    private const int ListHeadsTimeMaxMs = 5_000;

    /// <summary>How long other sites are awaited that are asked whether a new name is free: who is not heard holds nothing up.</summary>
    internal const int NameAskedTimeMaxMs = 1_000;

    /// <summary>How long a site may take to report what it has under a replicant's name.</summary>
    internal const int ProbeTimeMaxMs = 3_000;

    /// <summary>How long a list of replicants waits for its probes.</summary>
    private const int ListProbeWaitMs = 1_000;

    /// <summary>How long an operation waits for the reads before it. A read that has no response by then fails.</summary>
    internal const int ReadHoldMaxMs = 2_000;

    /// <summary>How long a site may take to respond whether a path names a replicant of its own.</summary>
    internal const int RemoteTimeMaxMs = 1_000;

    /// <summary>How long a client's deletion waits for earlier changes under <c>&amp;~</c>, where they need no other site.</summary>
    private const int MergeDeletionWaitMaxMs = 1_000;

    /// <summary>How long the leaving or the return of a site waits for mergeable changes to be passed on, in milliseconds.</summary>
    private const int MergeFlushMaxMs = 3_000;

    /// <summary>How long a site that a handover leaves out tries to delete its replica, in milliseconds.</summary>
    private const int HandoverDeletionMaxMs = 3_000;

    /// <summary>Milliseconds within which a service must take a connection, and respond to a probe or to any other request.</summary>
    internal const int ServiceLookTimeMaxMs = 3_000;

    /// <summary>How long an address that refuses connections is tried, since the server behind it may be restarting.</summary>
    internal const int ServerRestartMaxMs = 4_000;

    /// <summary>The milliseconds that are added. It is no setting: agents refuse a <c>CHEOPS_</c> variable that they do not know.</summary>
    public const string SlackVariable = "TEST_CHEOPS_SLACK_MS";

    private static readonly int SlackMs =
        ushort.TryParse(Environment.GetEnvironmentVariable(SlackVariable), CultureInfo.InvariantCulture, out var ms) ? ms : 0;

    internal static int UnrecognizedLookMs => UnrecognizedLookMaxMs + SlackMs;

    internal static int ApiMs => Bounds.ApiTimeMaxMs + SlackMs;

    internal static int HandoverDeletionMs => HandoverDeletionMaxMs + SlackMs;

    internal static int MirrorSendMs => MirrorSendTimeMaxMs + SlackMs;

    internal static int ListHeadsMs => ListHeadsTimeMaxMs + SlackMs;

    internal static int ListProbeMs => ListProbeWaitMs + SlackMs;

    internal static int MergeDeletionMs => MergeDeletionWaitMaxMs + SlackMs;

    internal static int MergeFlushMs => MergeFlushMaxMs + SlackMs;

    internal static int NameAskedMs => NameAskedTimeMaxMs + SlackMs;

    internal static int PreflightMs => Bounds.PreflightTimeMaxMs + SlackMs;

    internal static int ProbeMs => ProbeTimeMaxMs + SlackMs;

    internal static int ReadHoldMs => ReadHoldMaxMs + SlackMs;

    internal static int ReliantReadMs => ReliantReadTimeMaxMs + SlackMs;

    internal static int RemoteMs => RemoteTimeMaxMs + SlackMs;

    internal static int ReplicaWaitMs => Bounds.ReplicaWaitMaxMs + SlackMs;

    internal static int ServerRestartMs => ServerRestartMaxMs + SlackMs;

    internal static int ServiceLookMs => ServiceLookTimeMaxMs + SlackMs;

    /// <summary>What is added to the time for which another site may be silent, and by which its frames may be late.</summary>
    internal static int LinkSlackMs => SlackMs;
}
