using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Store;

namespace Cheops.Agent.Replication.Index;

/// <summary>What a service has made of a write that may be broad.</summary>
internal enum WriteEnd
{
    /// <summary>It may still be executing the write, or nothing tells.</summary>
    Unfinished,

    Executed,

    /// <summary>It has refused the write, has never got it, or has only created a resource.</summary>
    Harmless,
}

/// <summary>
/// The writes that may have changed any replica of their service at this site, such as a change by a filter. No automatic repair touches
/// a replica that has had no clean check since such a write.
/// </summary>
/// <remarks>
/// A write gets a number when it ends, and a clean check stores the highest number from before its read in the replica's note. So the
/// order depends on no clock. A request is stored as open before it is sent, and stays open while it is repeated: only the first one waits
/// for the disk. After a crash, each open request counts as unfinished.
/// </remarks>
internal sealed class BroadWrites
{
    public const string FileName = "broad-writes";

    /// <summary>How long an unfinished write may still take effect, so that no check ends it.</summary>
    public const int UnfinishedMs = 60_000;

    /// <summary>Most requests that are remembered by name, that are open by name, and that a cause names.</summary>
    private const int RememberedMax = 64, OpenMax = 8, NamedMax = 3;

    /// <summary>How long an unused request stays open. The time doubles while requests are opened again.</summary>
    private const int QuietMinMs = 1_000, QuietMaxMs = 60_000;

    /// <summary>How long a write waits for the disk. A disk that hangs must not stop the service's clients.</summary>
    private const int StoreWaitMs = 2_000;

    /// <summary>More numbers than a run gives out between two stores.</summary>
    private const long UnstoredMax = 1L << 32;

    private const byte Format = 1;
    private const string Unnamed = "another request";

    private readonly Lock _gate = new(), _storing = new();
    private readonly ReplicationContext _context;
    private readonly ReplicaNotes _notes;
    private readonly SmallFiles _files;
    private readonly List<Request> _requests = [];
    private readonly List<Repair> _repairs = [];
    private Task _closing = Task.CompletedTask;
    private long _number;
    private long? _closedAt;
    private int _quietMs = QuietMinMs;
    private bool _isUnstored;

    /// <summary>All writes of one method and path. Without a service it stands for those of a damaged file.</summary>
    internal sealed class Request(string service, string name)
    {
        public string Service => service;

        public string Name => name;

        /// <summary>The number of the last one that may have changed something; 0 for none.</summary>
        public long Last { get; set; }

        /// <summary>How many wait for a repair, and how many the service has.</summary>
        public int Waiting { get; set; }

        /// <inheritdoc cref="Waiting"/>
        public int Running { get; set; }

        public long? UnfinishedAt { get; set; }

        public long UsedAt { get; set; }

        /// <summary>Ends when the file has it as open; null while it is closed.</summary>
        public Task? Opened { get; set; }

        public bool IsBusy => Waiting + Running > 0 || UnfinishedAt is not null;

        public bool IsOf(string other) => service.Length == 0 || service == other;
    }

    /// <summary>One write, from before it is sent until it is disposed of.</summary>
    public sealed class Write(BroadWrites all, Request request) : IDisposable
    {
        public WriteEnd End { get; set; }

        /// <summary>Whether it has stopped waiting for an automatic repair, which may overwrite it.</summary>
        public bool IsBesideRepair { get; init; }

        public void Dispose() => all.Finish(request, End);
    }

    /// <summary>One automatic repair. Writes wait until it is disposed of.</summary>
    public sealed class Repair(BroadWrites all, ReplicantKey key, string cause) : IDisposable
    {
        private readonly TaskCompletionSource _over = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public ReplicantKey Key => key;

        /// <summary>The requests that forbid the repair; empty when it may go on.</summary>
        public string Cause => cause;

        /// <summary>Why it may not go on, for a person.</summary>
        public string Refusal => $"a repair might undo {cause}. "
            + $"To repair the replica anyhow, run {key.Advice("repair", "--site", all._context.Site)}";

        public Task Over => _over.Task;

        public void Dispose()
        {
            lock (all._gate) all._repairs.Remove(this);
            _over.TrySetResult();
        }
    }

    /// <exception cref="IOException">The file cannot be read.</exception>
    public BroadWrites(ReplicationContext context, ReplicaNotes notes, SmallFiles files)
    {
        (_context, _notes, _files) = (context, notes, files);

        // Notes may outlive the file. The time keeps new numbers above theirs then.
        _number = Math.Max(Load(files.Read(FileName)) + UnstoredMax, context.Time.GetUtcNow().ToUnixTimeMilliseconds() << 16);
    }

    private long Now => _context.Time.GetTimestamp();

    /// <summary>Enters a write that is about to be sent.</summary>
    /// <param name="service">Its service.</param>
    /// <param name="name">Its method and path, for a person.</param>
    public async ValueTask<Write> BeginAsync(string service, string name)
    {
        Request request;
        Task opened, repaired;
        lock (_gate)
        {
            request = Find(service, name);
            request.Waiting++;
            opened = Open(request);
            repaired = _repairs.Count == 0 ? Task.CompletedTask : EndOfRepairsIn(service);
        }

        await opened;
        if (!repaired.IsCompleted) await WaitAsync(repaired, Bounds.RecoveryTimeMaxMs);
        lock (_gate) (request.Waiting, request.Running) = (request.Waiting - 1, request.Running + 1);
        return new(this, request) { IsBesideRepair = !repaired.IsCompleted };
    }

    /// <summary>The number that a check takes before it reads, and gives to <see cref="NoteClean"/>.</summary>
    public long LastIn(string service)
    {
        var last = 0L;
        lock (_gate)
        {
            foreach (var request in _requests) last = request.IsOf(service) ? Math.Max(last, request.Last) : last;
        }

        return last;
    }

    /// <summary>Notes that a check has found a replica as it should be.</summary>
    public void NoteClean(ReplicantKey key, long last)
    {
        if (last > 0) _notes.Edit(key, note => note.CleanAfter < last ? note with { CleanAfter = last } : note);
    }

    /// <summary>The writes that may have changed a replica since its last clean check, for a person; empty for none.</summary>
    public string CauseOf(ReplicantKey key)
    {
        var clean = _notes.Of(key).CleanAfter;
        lock (_gate) return Describe(key.Service, clean, withWaiting: true);
    }

    /// <summary>Asks whether an automatic repair may write a replica now.</summary>
    public Repair BeginRepair(ReplicantKey key)
    {
        var clean = _notes.Of(key).CleanAfter;
        lock (_gate)
        {
            // Writes that wait for a repair do not stop its own steps.
            var repair = new Repair(this, key, Describe(key.Service, clean, withWaiting: !_repairs.Exists(one => one.Key == key)));
            if (repair.Cause.Length == 0) _repairs.Add(repair);
            return repair;
        }
    }

    public void Tick()
    {
        if (_closing.IsCompleted && Close(_quietMs)) _closing = StoreAsync();
    }

    /// <summary>Closes all finished requests, so that the next start knows them exactly.</summary>
    public Task StopAsync() => Close(quietMs: 0) ? WaitAsync(StoreAsync(), StoreWaitMs) : Task.CompletedTask;

    // A request that is repeated, such as a login, comes last.
    private string Describe(string service, long clean, bool withWaiting)
    {
        var names = _requests
            .Where(one => one.IsOf(service)
                && (one.Last > clean || one.Running > 0 || one.UnfinishedAt is not null || (withWaiting && one.Waiting > 0)))
            .OrderBy(one => one.Name == Unnamed || one.Last <= clean ? long.MaxValue : one.Last).Select(static one => one.Name).ToList();
        var named = names.Count > NamedMax ? names.Take(NamedMax).Append(Unnamed) : names;
        return names.Count == 0 ? "" : $"{string.Join(" or ", named)} at {_context.Site}";
    }

    private Task EndOfRepairsIn(string service) =>
        Task.WhenAll(_repairs.Where(one => one.Key.Service == service).Select(static one => one.Over));

    private Request Find(string service, string name)
    {
        foreach (var known in _requests)
        {
            if (known.Service == service && known.Name == name) return known;
        }

        if (name != Unnamed && _requests.Count >= RememberedMax && !TryForgetOldest()) return Find(service, Unnamed);
        _requests.Add(new(service, name));
        return _requests[^1];
    }

    // Only its name is lost.
    private bool TryForgetOldest()
    {
        var idle = _requests.Where(static one => one is { Name: not Unnamed, IsBusy: false, Opened: null });
        if (idle.MinBy(static one => one.Last) is not { } oldest) return false;
        _requests.Remove(oldest);
        var unnamed = Find(oldest.Service, Unnamed);
        unnamed.Last = Math.Max(unnamed.Last, oldest.Last);
        return true;
    }

    // Paths with ids are all different, so beyond the bound one open request stands for the others.
    private Task Open(Request request)
    {
        if (request.Opened is null && _requests.Count(static one => one.Opened is not null) >= OpenMax)
            request = Find(request.Service, Unnamed);
        request.UsedAt = Now;
        if (request.Opened is not null) return request.Opened;
        _quietMs = _closedAt is { } at && !HasPassed(at, QuietMaxMs) ? Math.Min(2 * _quietMs, QuietMaxMs) : QuietMinMs;
        return request.Opened = WaitAsync(StoreAsync(), StoreWaitMs);
    }

    private void Finish(Request request, WriteEnd end)
    {
        lock (_gate)
        {
            (request.Running, request.UsedAt) = (request.Running - 1, Now);
            if (end != WriteEnd.Harmless) request.Last = ++_number;
            if (end == WriteEnd.Unfinished) request.UnfinishedAt = request.UsedAt;
        }
    }

    // True when the file is to be stored.
    private bool Close(int quietMs)
    {
        lock (_gate)
        {
            foreach (var request in _requests)
            {
                if (request.UnfinishedAt is { } at && HasPassed(at, UnfinishedMs)) (request.UnfinishedAt, request.Last) = (null, ++_number);
                if (request is { Opened: not null, IsBusy: false } && HasPassed(request.UsedAt, quietMs))
                    (request.Opened, _closedAt, _isUnstored) = (null, Now, true);
            }

            _requests.RemoveAll(static one => one is { Last: 0, IsBusy: false, Opened: null });
            return _isUnstored;
        }
    }

    private bool HasPassed(long timestamp, int ms) => _context.Time.GetElapsedTime(timestamp).TotalMilliseconds >= ms;

    private async Task WaitAsync(Task awaited, int ms)
    {
        using var deadline = _context.DeadlineIn(ms);
        await awaited.OrCancelled(deadline.Token).IgnoringErrors();
    }

    private async Task StoreAsync()
    {
        await Scheduling.Yield();
        lock (_storing)
        {
            try
            {
                _files.Write(FileName, Encode().Span);
            }
            catch (IOException)
            {
                // The disk has an alert of its own, and each tick tries again.
                lock (_gate) _isUnstored = true;
            }
        }
    }

    private ReadOnlyMemory<byte> Encode()
    {
        lock (_gate)
        {
            _isUnstored = false;
            var writer = new EntryWriter().Byte(Format).Number(_number).Small(_requests.Count);
            foreach (var request in _requests)
            {
                // The request that has stood for this one may be closed by now.
                if (request.IsBusy) request.Opened ??= Task.CompletedTask;
                writer.Text(request.Service).Text(request.Name).Number(request.Last).Byte(request.Opened is null ? (byte)0 : (byte)1);
            }

            return writer.Written;
        }
    }

    // Returns the stored number.
    private long Load(byte[] stored)
    {
        if (stored.Length == 0) return 0;
        var reader = new EntryReader(stored);
        reader.Require(reader.Byte() == Format);
        var number = reader.Number();
        for (var left = reader.Count(stored.Length); left > 0 && !reader.Failed; left--)
        {
            var request = new Request(reader.Text(Bounds.ServiceNameLengthMax), reader.Text(Bounds.ResponseExcerptSizeMax));
            request.Last = reader.Number();
            _requests.Add(reader.Byte() == 0 ? request : Unfinished(request));
        }

        if (reader.IsWhole) return number;
        _requests.Clear();
        _requests.Add(Unfinished(new("", Unnamed)));
        return 0;

        Request Unfinished(Request request)
        {
            (request.UnfinishedAt, request.Opened) = (Now, Task.CompletedTask);
            return request;
        }
    }
}
