using Cheops.Agent.Support;
using Cheops.Agent.Workflows;

namespace Cheops.Agent.Hosting;

/// <summary>Keeps the book of loans in the data directory. Requests do not wait for the disk: what was noted just before a crash may be lost.</summary>
internal sealed class LoanKeeper : IAsyncDisposable
{
    private const string File = "loans";

    private readonly DataDirectory _data;
    private readonly Action<string> _warn;
    private readonly Lock _lock = new();
    private Task _writing = Task.CompletedTask;
    private bool _isAsked;

    /// <summary>Opens it.</summary>
    /// <exception cref="IOException">It cannot be read.</exception>
    public LoanKeeper(DataDirectory data, Action<string> warn)
    {
        (_data, _warn) = (data, warn);
        Book = LoanBook.Read(data.Read(File));
        Book.Changed = Ask;
    }

    /// <summary>The book.</summary>
    public LoanBook Book { get; }

    // One writes at a time, and takes along what was noted meanwhile.
    private void Ask()
    {
        lock (_lock)
        {
            if (_isAsked) return;
            _isAsked = true;
            _writing = WriteAsync(_writing);
        }
    }

    private async Task WriteAsync(Task before)
    {
        await before.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        lock (_lock) _isAsked = false;
        try
        {
            _data.Keep(File, Book.Write());
        }
        catch (IOException e)
        {
            _warn($"which resources were made with another site's is not kept, and is forgotten at the next start: {e.Message}");
        }
    }

    /// <summary>Everything is written.</summary>
    public async ValueTask DisposeAsync() => await _writing;
}
