using Cheops.Agent.Interception;
using Cheops.Agent.Transport;

namespace Cheops.Agent.Calls;

/// <summary>Ends one question whose answer is not awaited any longer. From any thread.</summary>
internal sealed class Patience
{
    private readonly Lock _gate = new();
    private IForClient? _call;
    private bool _isAnswered;
    private bool _isEnded;

    /// <summary>The way on which the answer is awaited; null for none.</summary>
    public ILine? Line { get; private set; }

    /// <summary>The question is sent.</summary>
    public void Attach(IForClient call, ILine? line)
    {
        lock (_gate)
        {
            (_call, Line) = (call, line);
            if (!_isEnded) return;
        }

        call.End();
    }

    /// <summary>The head of the answer is there: from now on the question is not ended.</summary>
    /// <returns>False when it was ended before.</returns>
    public bool TryKeep()
    {
        lock (_gate)
        {
            (_isAnswered, Line) = (true, null);
            return !_isEnded;
        }
    }

    /// <summary>Ends the question, unless it is answered.</summary>
    public void End()
    {
        IForClient? call;
        lock (_gate)
        {
            if (_isAnswered || _isEnded) return;
            (_isEnded, call) = (true, _call);
        }

        call?.End();
    }
}
