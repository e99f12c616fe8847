using Cheops.Agent.Support;
using Cheops.Agent.Workflows;

namespace Cheops.Agent.Hosting;

/// <summary>
/// Keeps a book of loans in the data directory. Requests do not wait for the disk: what was noted just before a crash may be lost.
/// </summary>
internal sealed class LoanKeeper : IAsyncDisposable
{
    private readonly DataDirectory _data;
    private readonly string _file;
    private readonly Action<string> _warn;
    private readonly Lock _lock = new();
    private Task _writing = Task.CompletedTask;
    private bool _isAsked;

    /// <summary>Opens it.</summary>
    /// <exception cref="IOException">It cannot be read.</exception>
    public LoanKeeper(DataDirectory data, string file, Action<string> warn)
    {
        (_data, _file, _warn) = (data, file, warn);
        Book = LoanBook.Read(data.Read(file));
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
            _data.Keep(_file, Book.Write());
        }
        catch (IOException e)
        {
            _warn($"the list of resources that use other sites' resources cannot be saved, so a restart loses it: {e.Message}");
        }
    }

    /// <summary>Everything is written.</summary>
    public async ValueTask DisposeAsync() => await _writing;
}
