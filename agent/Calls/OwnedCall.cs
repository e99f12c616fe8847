namespace Cheops.Agent.Calls;

/// <summary>
/// Owns a call whose response waits to be read: disposing releases the call unless it was taken. A released call may serve another
/// request at once, so only its owner may release it, and only once.
/// </summary>
internal sealed class OwnedCall(Call call) : IDisposable
{
    private Call? _call = call;

    /// <summary>The call, lent for reading its response.</summary>
    public Call Call => _call ?? throw new ObjectDisposedException(nameof(OwnedCall));

    /// <summary>The status of the response; 0 if there is none.</summary>
    public int Status => Call.HasAnswer ? Call.Outcome.Status : 0;

    /// <summary>Takes the call out, for another owner or for a method of it that releases it.</summary>
    public Call Take()
    {
        var taken = Call;
        _call = null;
        return taken;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _call?.Release();
        _call = null;
    }
}
