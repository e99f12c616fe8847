namespace Cheops.Agent.Support;

/// <summary>Marks a data directory that has begun empty, until other sites have reported what it lacks. So a restart still knows.</summary>
/// <remarks>
/// A group that never regains its quorum keeps the mark set. An administrator then deletes the file, and restarts the agent.
/// </remarks>
internal sealed class UnreportedMark(DataDirectory data, Action<string> warn)
{
    /// <summary>The file's name in the data directory.</summary>
    public const string FileName = "unreported";

    public bool IsSet { get; private set; } = File.Exists(data.PathOf(FileName));

    /// <summary>Sets it. An agent must start on a full disk too, so the mark then holds for this run alone.</summary>
    public void Set()
    {
        IsSet = true;
        try
        {
            data.Keep(FileName, "");
        }
        catch (IOException e)
        {
            warn($"the file '{FileName}' cannot be written, so an early restart may treat replicants as local resources: {e.Message}");
        }
    }

    /// <exception cref="IOException">It may be set again after a crash.</exception>
    public void Clear()
    {
        data.Delete(FileName);
        IsSet = false;
    }
}
