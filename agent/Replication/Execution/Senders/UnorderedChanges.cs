using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto.Operations;
using Cheops.Store.Log;

namespace Cheops.Agent.Replication.Execution.Senders;

/// <summary>
/// Journals that changes of replicas are in flight which no group knows of: a repeated write, or one with <c>only</c>. If the agent ends
/// meanwhile, its next run takes every replicant for in flight.
/// </summary>
/// <remarks>Changes that follow each other closely share one note, so that a tool which applies many manifests costs two syncs.</remarks>
internal sealed class UnorderedChanges
{
    /// <summary>How long the journal's note of a change outside any group stays open, for the next such change.</summary>
    internal const int UnorderedNoteKeptMs = 1_000;

    // No set of sites has this id, and ids of operations are random.
    private static readonly GroupId Owner = new(2);
    private static readonly OperationId Note = new(1);

    private readonly ReplicationContext _context;
    private readonly Journal _journal;
    private readonly RequestsInFlight _inFlight;
    private readonly Lock _gate = new();
    private Task _lastWrite = Task.CompletedTask;
    private int _open;

    public UnorderedChanges(ReplicationContext context, Journal journal, RequestsInFlight inFlight)
    {
        (_context, _journal, _inFlight) = (context, journal, inFlight);
        if (journal.Find(Note) is not { Status: 0 })
        {
            journal.Forget(Note);
            return;
        }

        inFlight.NoteEarlierRunOfAny();
        _open = 1;
        _ = EndAsync(inFlight.EarlierRunOverAsync());
    }

    /// <summary>Sends a change once the note is durable. Without room for the note, the reply says that nothing was sent.</summary>
    public async Task<ServiceReply> SendAsync(DecodedOperation change, Func<Task<ServiceReply>> send)
    {
        Task noted;
        lock (_gate) noted = _open++ == 0 ? _lastWrite = OpenNoteAsync(_lastWrite) : _lastWrite;
        try
        {
            await noted;
            return await send();
        }
        catch (OperationLogException e)
        {
            return new(ReplyKind.Unreachable, null, e.Message);
        }
        finally
        {
            _ = EndAsync(_inFlight.OverAsync(change, _context.Closing));
        }
    }

    private async Task EndAsync(Task over)
    {
        await over.IgnoringErrors();
        await Task.Delay(TimeSpan.FromMilliseconds(UnorderedNoteKeptMs), _context.Time, _context.Closing).IgnoringErrors();

        // At a shutdown the note stays open, since requests are abandoned then.
        lock (_gate)
        {
            if (--_open == 0 && !_context.Closing.IsCancellationRequested) _lastWrite = CloseNoteAsync(_lastWrite);
        }
    }

    private async Task OpenNoteAsync(Task previous)
    {
        await previous.IgnoringErrors();
        await _journal.NoteSendingAsync(Owner, 0, Note);
    }

    private async Task CloseNoteAsync(Task previous)
    {
        await previous.IgnoringErrors();
        await _journal.NoteResponseAsync(Note, 200, "");
        await _journal.TrySyncAsync();
        _journal.Forget(Note);
    }
}
