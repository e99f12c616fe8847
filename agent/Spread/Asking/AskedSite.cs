using Cheops.Agent.Calls;
using Cheops.Agent.Interception;

namespace Cheops.Agent.Spread.Asking;

/// <summary>
/// The observation of a site, with the call whose response waits to be read. It owns the call: disposing releases the call unless it
/// was taken. A released call may serve another request at once, so only its owner may release it, and only once.
/// </summary>
internal sealed class AskedSite : SiteObservation, IDisposable
{
    private Call? _call;

    /// <summary>Observes a call, and becomes its owner.</summary>
    public AskedSite(string site, Call call, bool isLate = false)
        : base(site, call.Outcome)
    {
        (_call, IsLate, Problem) = (call, isLate, call.Problem);
        ResponseStatus = call.HasAnswer ? call.Answer.Status : 0;
        if (call.HasAnswer && !isLate) Replicas = ReplicaStates.In(call.Answer);
    }

    /// <summary>The call, lent for reading its response.</summary>
    public Call Call => _call ?? throw new ObjectDisposedException(nameof(AskedSite));

    /// <summary>Moves the call to a new owner, which outlives this one.</summary>
    public AskedSite Take()
    {
        var owner = (AskedSite)MemberwiseClone();
        _call = null;
        return owner;
    }

    /// <summary>Takes the call out, for a method of it that releases it.</summary>
    public Call TakeCall()
    {
        var call = Call;
        _call = null;
        return call;
    }

    /// <summary>Reads the response to its end, which uses the call up.</summary>
    /// <exception cref="IOException">It broke off, took too long, or is too large.</exception>
    public Task<BufferedResponse> KeepAsync(CallLimits limits) => TakeCall().KeepAnswerAsync(limits);

    /// <inheritdoc/>
    public void Dispose()
    {
        _call?.Release();
        _call = null;
    }
}
