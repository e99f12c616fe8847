using System.Globalization;
using Cheops.Proto;

namespace Cheops.Agent.Support;

/// <summary>
/// The short time-outs after which a client gets another response, though nothing has failed. They are those of <see cref="Bounds"/>,
/// unless a test has started this process: a busy machine misses them, so <see cref="SlackVariable"/> lengthens them all alike.
/// </summary>
public static class Timeouts
{
    /// <summary>The milliseconds that are added. It is no setting: agents refuse a <c>CHEOPS_</c> variable that they do not know.</summary>
    public const string SlackVariable = "TEST_CHEOPS_SLACK_MS";

    private static readonly int SlackMs =
        ushort.TryParse(Environment.GetEnvironmentVariable(SlackVariable), CultureInfo.InvariantCulture, out var ms) ? ms : 0;

    internal static int ApiMs => Bounds.ApiTimeMaxMs + SlackMs;

    internal static int HandoverDeletionMs => Bounds.HandoverDeletionMaxMs + SlackMs;

    internal static int KnownTellMs => Bounds.KnownTellTimeMaxMs + SlackMs;

    internal static int ListHeadsMs => Bounds.ListHeadsTimeMaxMs + SlackMs;

    internal static int ListProbeMs => Bounds.ListProbeWaitMs + SlackMs;

    internal static int MergeDeletionMs => Bounds.MergeDeletionWaitMaxMs + SlackMs;

    internal static int MergeFlushMs => Bounds.MergeFlushMaxMs + SlackMs;

    internal static int NameAskedMs => Bounds.NameAskedTimeMaxMs + SlackMs;

    internal static int PreflightMs => Bounds.PreflightTimeMaxMs + SlackMs;

    internal static int ProbeMs => Bounds.ProbeTimeMaxMs + SlackMs;

    internal static int ReadHoldMs => Bounds.ReadHoldMaxMs + SlackMs;

    internal static int ReliantReadMs => Bounds.ReliantReadTimeMaxMs + SlackMs;

    internal static int RemoteMs => Bounds.RemoteTimeMaxMs + SlackMs;

    internal static int ReplicaWaitMs => Bounds.ReplicaWaitMaxMs + SlackMs;

    internal static int ServiceLookMs => Bounds.ServiceLookTimeMaxMs + SlackMs;
}
