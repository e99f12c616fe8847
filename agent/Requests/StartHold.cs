using Cheops.Agent.Interception;

namespace Cheops.Agent.Requests;

/// <summary>
/// Holds the requests of an agent without data, which would take its former replicants for local resources. It holds first, may warn for a
/// while after that, and is then over for good.
/// </summary>
/// <param name="site">This site.</param>
/// <remarks>
/// Once one site has reported, no warning tells of a group whose other sites and witness are all down. An agent of 0.2.0 or earlier gives
/// no report, and has 2 s to tell of its groups.
/// </remarks>
internal sealed class StartHold(string site)
{
    private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>What requests are told once they wait no longer.</summary>
    public StandingWarning Warning { get; } = new(site)
    {
        Text = $"{site} started without data, and has not yet learned its replicants from other sites. "
            + "Until then, it treats them as local resources",
    };

    /// <summary>Whether requests wait.</summary>
    public bool IsHolding => !_released.Task.IsCompleted;

    /// <summary>Whether the agent knows its replicants.</summary>
    public bool IsOver => Warning.Text is null;

    /// <summary>Lets requests go on, with a warning.</summary>
    public void Release() => _released.TrySetResult();

    /// <summary>Lets requests go on as at any agent.</summary>
    public void End()
    {
        Warning.Text = null;
        Release();
    }

    /// <summary>Completes when a request may go on.</summary>
    public async ValueTask PassAsync(Exchange exchange)
    {
        await _released.Task;
        Warning.AddTo(exchange);
    }
}
