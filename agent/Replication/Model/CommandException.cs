namespace Cheops.Agent.Replication.Model;

/// <summary>An operator's command was refused, or could not be completed.</summary>
/// <param name="status">The status of the API's response.</param>
/// <param name="detail">What is wrong and what to do, for a person.</param>
internal sealed class CommandException(int status, string detail) : IOException(detail)
{
    public int Status { get; } = status;

    /// <summary>Whether the obstacle passes by itself, so that a command with <c>--wait</c> repeats its request.</summary>
    public bool IsTransient { get; init; }
}
