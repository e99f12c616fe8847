namespace Cheops.Agent.Support;

/// <summary>A cancellation that comes after a time, or with another cancellation.</summary>
internal sealed class DeadlineScope : IDisposable
{
    private readonly CancellationTokenSource _source;
    private readonly CancellationTokenRegistration _link;

    public DeadlineScope(int ms, TimeProvider time, CancellationToken cancellation = default)
    {
        _source = new CancellationTokenSource(TimeSpan.FromMilliseconds(ms), time);
        _link = cancellation.UnsafeRegister(static source => ((CancellationTokenSource)source!).Cancel(), _source);
    }

    public CancellationToken Token => _source.Token;

    /// <inheritdoc/>
    public void Dispose()
    {
        _link.Dispose();
        _source.Dispose();
    }
}
