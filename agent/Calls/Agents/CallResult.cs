using System.Runtime.ExceptionServices;
using System.Text;
using Cheops.Agent.Interception;
using Cheops.Proto;

namespace Cheops.Agent.Calls.Agents;

/// <summary>How a call to another site's agent has ended.</summary>
internal enum CallOutcome
{
    Succeeded,

    /// <summary>Not sent: the site is not up (<see cref="AgentCall.OnlyIfUp"/>).</summary>
    Down,

    /// <summary>Not sent: one of the two sites does not allow the other to write to the service whose data the request carries.</summary>
    NotAllowed,

    /// <summary>Not sent: the site's agent lacks the <see cref="AgentCall.Feature"/>.</summary>
    TooOld,

    /// <summary>The site is unreachable, or its response is lost, late or too large. It may have executed the call.</summary>
    Lost,

    /// <summary>The response has another status than 200.</summary>
    Refused,

    /// <summary>The response has the status 200, and cannot be decoded.</summary>
    Malformed,
}

/// <summary>The end of a call to another site's agent.</summary>
/// <param name="site">The called site.</param>
/// <param name="outcome">How the call has ended.</param>
/// <param name="reason">Why, where the outcome and the response do not say it.</param>
internal sealed class CallResult<T>(string site, CallOutcome outcome, string? reason = null)
    where T : class
{
    // A character takes up to three bytes of UTF-8, and a reason may go into a log entry.
    private const int ExcerptLengthMax = Bounds.ResponseExcerptSizeMax / 3;

    public CallOutcome Outcome => outcome;

    /// <summary>Null unless the call has succeeded.</summary>
    public T? Value { get; init; }

    /// <summary>Null unless the site has responded.</summary>
    public BufferedResponse? Response { get; init; }

    /// <summary>Null unless the call is lost.</summary>
    public Exception? Error { get; init; }

    /// <summary>0 without a response.</summary>
    public int Status => Response?.Status ?? 0;

    /// <summary>The body of a refusal; empty for any other outcome.</summary>
    public string Refusal => outcome == CallOutcome.Refused ? Encoding.UTF8.GetString(Response!.Body.Span) : "";

    /// <summary>Why the call has not succeeded, for a person.</summary>
    public string Reason => reason ?? Error?.Message ?? outcome switch
    {
        CallOutcome.Down => $"{site} is down",
        CallOutcome.TooOld => $"the agent of {site} is too old: upgrade {site}",
        CallOutcome.Refused when Response!.Body.IsEmpty => $"{site} responded with {Status}",
        CallOutcome.Refused => $"{site} responded with {Status}: {Quotes.Cut(Refusal, ExcerptLengthMax)}",
        CallOutcome.Malformed => $"the response of {site} is malformed",
        _ => "",
    };

    /// <exception cref="IOException">The call has not succeeded.</exception>
    public T ValueOrThrow() => ThrowIfLost().Value ?? throw new IOException(Reason);

    /// <summary>For a caller that repeats a lost call, and takes any other outcome as final.</summary>
    /// <exception cref="IOException">The call is lost.</exception>
    public CallResult<T> ThrowIfLost()
    {
        if (Error is IOException) ExceptionDispatchInfo.Throw(Error);
        return Error is null ? this : throw new IOException(Reason, Error);
    }
}
