using Cheops.Agent.Membership;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Support;
using Microsoft.Extensions.Logging;

namespace Cheops.Agent.Hosting;

/// <summary>Joins the mesh with CHEOPS_JOIN, for images that carry their invitation: what needs no other site is served meanwhile.</summary>
/// <param name="members">This site as a member.</param>
/// <param name="log">Told why it is not in.</param>
/// <param name="time">The clock.</param>
internal sealed partial class JoinAtStart(Members members, ILogger log, TimeProvider time)
{
    private static readonly Backoff Pauses = new(1_000, 32_000);

    /// <summary>Why the last attempt has failed; empty before that, and once this site is in.</summary>
    public string Failure { get; private set; } = "";

    /// <summary>Tries until it is in, or refused for good.</summary>
    public async Task RunAsync(JoinLine line, CancellationToken ending)
    {
        for (var pauseMs = Pauses.MinMs; !ending.IsCancellationRequested; pauseMs = Pauses.After(pauseMs))
        {
            try
            {
                await members.JoinAsync(line, [], ending);
                Failure = "";
                return;
            }
            catch (JoinException e) when (e.IsFinal)
            {
                NotJoined(log, Failure = e.Message);
                return;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                NotJoinedYet(log, Failure = e.Message);
            }

            try
            {
                await Task.Delay(TimeSpan.FromMilliseconds(pauseMs), time, ending);
            }
            catch (OperationCanceledException)
            {
                return;
            }
        }
    }

    [LoggerMessage(EventId = 31, EventName = "NotJoined", Level = LogLevel.Error, Message = "CHEOPS_JOIN does not let this site in: {Reason}")]
    private static partial void NotJoined(ILogger log, string reason);

    [LoggerMessage(EventId = 32, EventName = "NotJoinedYet", Level = LogLevel.Warning, Message = "CHEOPS_JOIN is tried again: {Reason}")]
    private static partial void NotJoinedYet(ILogger log, string reason);
}
