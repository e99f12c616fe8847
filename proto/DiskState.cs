namespace Cheops.Proto;

/// <summary>Whether a site can make anything durable. Of two that apply, the later one counts.</summary>
public enum DiskState
{
    /// <summary>Writes complete, however slowly.</summary>
    Working,
    /// <summary>There is no room to begin an operation.</summary>
    Full,
    /// <summary>A write is waiting, and none has completed for some seconds.</summary>
    Stalled,
    /// <summary>A sync has failed. If it was one of a log or of the table, only a restart of the agent ends this.</summary>
    Failed,
}

/// <summary>The words for a <see cref="DiskState"/>.</summary>
public static class DiskStates
{
    /// <summary>Its name in heartbeats, metrics and the API.</summary>
    public static string Name(this DiskState state) => state switch
    {
        DiskState.Working => "working",
        DiskState.Full => "full",
        DiskState.Stalled => "stalled",
        _ => "failed",
    };

    /// <summary>The rest of a sentence about the disk.</summary>
    public static string Predicate(this DiskState state) => $"{(state == DiskState.Failed ? "has" : "is")} {state.Name()}";
}
