namespace Cheops.Agent.Progress;

/// <summary>The phases of long commands, as the API names them.</summary>
internal static class Phase
{
    public const string Working = "working";
    public const string Comparing = "comparing";
    public const string Reading = "reading";
    public const string Moving = "moving";
    public const string Sending = "sending";
    public const string Waiting = "waiting";
    public const string Checking = "checking";
    public const string Connecting = "connecting";
    public const string Joining = "joining";
    public const string Linking = "linking";
}

/// <summary>How far a command is at one moment.</summary>
/// <param name="phase">One of <see cref="Progress.Phase"/>.</param>
internal sealed class ProgressView(string phase)
{
    public string Phase => phase;

    /// <summary>The sites that the phase is about.</summary>
    public string[] Sites { get; init; } = [];

    /// <summary>What holds the command up; empty for nothing. It may quote a service.</summary>
    public string Reason { get; init; } = "";

    public long ItemsDone { get; init; }

    /// <summary>Zero for a command that counts no items.</summary>
    public long ItemsTotal { get; init; }

    /// <summary>Of the transfers that are running, not of the whole command.</summary>
    public long BytesDone { get; init; }

    /// <summary>Zero when there is no transfer, or its size is not known.</summary>
    public long BytesTotal { get; init; }
}
