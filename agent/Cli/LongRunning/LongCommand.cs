using System.Runtime.InteropServices;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Progress;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Cli.LongRunning;

/// <summary>The user's side of a long command: its progress line, its timeout, and what it says when it is interrupted.</summary>
/// <remarks>Every wait of such a command goes through <see cref="AwaitAsync"/>.</remarks>
internal sealed class LongCommand
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(Bounds.ProgressIntervalMs);

    private readonly Lock _gate = new();
    private readonly ProgressLine _line = new();
    private readonly Invocation _invocation;
    private readonly TimeSpan _timeout;
    private readonly long _start;
    private bool _isInterrupted;

    private LongCommand(Invocation invocation, ApiClient client, TimeSpan timeout) =>
        (_invocation, Client, _timeout, _start) = (invocation, client, timeout, invocation.Context.Time.GetTimestamp());

    public ApiClient Client { get; }

    /// <summary>Whether the user has asked to wait for the final result.</summary>
    public bool Waits => _invocation.Has(WaitOptions.Wait) || _invocation.Has(WaitOptions.Timeout);

    /// <summary>Whether there is a terminal for the progress line.</summary>
    public bool Draws => _invocation.Context.ErrorTerminal is { CanRedraw: true };

    /// <summary>What the line shows.</summary>
    public Func<ProgressView> View { get; set; } = static () => new(Phase.Working);

    /// <summary>What becomes of the work if the command ends now, and how to follow it; whole sentences.</summary>
    public string Afterwards { get; set; } = "";

    public TimeSpan Elapsed => _invocation.Context.Time.GetElapsedTime(_start);

    /// <summary>Runs a command that has the <see cref="WaitOptions"/>.</summary>
    public static async Task<int> RunAsync(Invocation invocation, Func<LongCommand, Task<int>> run)
    {
        var given = invocation.Value(WaitOptions.Timeout) ?? "0";
        if (WaitOptions.DurationOf(given) is not { } timeout)
            return invocation.Fail(ExitCode.Mistake, $"--timeout: '{given}' is not a duration. Write 90s, 10m or 1h30m, or 0 for none");
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        var command = new LongCommand(invocation, client, timeout);

        // The signal still ends the process, so that a shell sees an interruption, and ends its loop too.
        var isWatched = command.Waits || command.Draws;
        using var interrupt = isWatched ? PosixSignalRegistration.Create(PosixSignal.SIGINT, command.Interrupt) : null;
        using var terminate = isWatched ? PosixSignalRegistration.Create(PosixSignal.SIGTERM, command.Interrupt) : null;
        try
        {
            return await run(command);
        }
        catch (TimeoutException)
        {
            return command.End($"timed out after {given}");
        }
        finally
        {
            command.Clear();
        }
    }

    /// <summary>Waits for a task, and keeps the line up to date. The line stays until <see cref="Clear"/>.</summary>
    /// <exception cref="TimeoutException">The time of <c>--timeout</c> is over.</exception>
    public async Task AwaitAsync(Task task)
    {
        while (!task.IsCompleted)
        {
            if (_timeout > TimeSpan.Zero && Elapsed >= _timeout) throw new TimeoutException();
            lock (_gate)
            {
                // A command that is over at once shows no line.
                if (Draws && !_isInterrupted && Elapsed >= Interval) _invocation.Context.ErrorTerminal!.Redraw(_line.Next(View(), Elapsed));
            }

            await task.OrCancelled(Interval, _invocation.Context.Time, default).IgnoringErrors();
        }

        await task;
    }

    /// <inheritdoc cref="AwaitAsync"/>
    public async Task<ApiReply> ReplyAsync(Task<ApiReply> request)
    {
        await AwaitAsync(request);
        return await request;
    }

    /// <inheritdoc cref="AwaitAsync"/>
    public Task PauseAsync(int ms) => AwaitAsync(Task.Delay(TimeSpan.FromMilliseconds(ms), _invocation.Context.Time));

    public void Show(ProgressView view) => View = () => view;

    /// <summary>Erases the line. Call it before anything is printed.</summary>
    public void Clear()
    {
        lock (_gate) _invocation.Context.ErrorTerminal?.ClearLine();
    }

    /// <summary>Prints a line on standard error while the command goes on.</summary>
    public void Note(string text)
    {
        lock (_gate)
        {
            _invocation.Context.ErrorTerminal?.ClearLine();
            _invocation.Error.WriteLine(text);
        }
    }

    /// <summary>Tells a person who has not asked to wait what <c>--wait</c> would do. Scripts get no such line.</summary>
    public void SuggestWaiting(string text)
    {
        if (!Waits && _invocation.Context.ErrorTerminal is not null) Note(text);
    }

    private void Interrupt(PosixSignalContext signal) => End("interrupted");

    private int End(string how)
    {
        lock (_gate)
        {
            _isInterrupted = true;
            _invocation.Context.ErrorTerminal?.ClearLine();
            return _invocation.Fail(ExitCode.Failed, $"{how} while {ProgressLine.Describe(View())}. {Afterwards}".TrimEnd());
        }
    }
}
