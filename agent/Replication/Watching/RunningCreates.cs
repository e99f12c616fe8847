using System.Text;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Watching;

/// <summary>
/// The creates that this site's service executes, or has just executed. The service shows such a replica before the agent knows its path,
/// and a write without a scope would then change this site alone.
/// </summary>
/// <remarks>
/// A write waits only for a create that has the end of its path as its name or in its body, so other writes are not held up.
/// </remarks>
internal sealed class RunningCreates(ReplicationContext context, ResourceIndex index)
{
    /// <summary>How long after its create the index may still lack a replica's path.</summary>
    private const int IndexedWithinMs = 1_000;

    private const int PollMs = 5;

    /// <summary>Most new replicas whose paths are remembered, and for how long.</summary>
    private const int MadeMax = 4_096, MadeKeptMs = 10_000;

    private readonly Lock _gate = new();
    private readonly List<Running> _running = [];
    private readonly ExpiringMap<string, Made> _made = new(MadeMax, TimeSpan.FromMilliseconds(MadeKeptMs), context.Time);
    private volatile int _count;
    private long _ended;
    private long _endedAt;

    private sealed record Made(ReplicantKey Key, long Number, long At);

    /// <summary>One attempt of a create.</summary>
    public sealed class Running(RunningCreates all, DecodedOperation create) : IDisposable
    {
        private readonly TaskCompletionSource _over = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>The replicant with the replica that the attempt has made; null for none.</summary>
        public ReplicantRecord? Record { get; set; }

        public Task Over => _over.Task;

        public bool MayMake(string service, string id) => create.Replicant.Service == service && id.Length > 0
            && (create.Replicant.MetaId == id || HasInBody($"\"{id}\"") || HasInBody($">{id}<") || HasInBody($"={id}"));

        public void Dispose()
        {
            all.End(this);
            _over.TrySetResult();
        }

        private bool HasInBody(string text) => create.Body.Span.IndexOf(Encoding.UTF8.GetBytes(text)) >= 0;
    }

    /// <summary>How many creates have made a replica. A write compares that before and after its service has executed it.</summary>
    public long Ended => Volatile.Read(ref _ended);

    public bool AreRunning => _count > 0;

    /// <summary>Whether the service may have a replica whose path the index lacks; false is certain. It never blocks.</summary>
    public bool MayBeUnindexed => AreRunning || (Ended > 0 && IsRecent(Volatile.Read(ref _endedAt)));

    public Running Begin(DecodedOperation create)
    {
        var running = new Running(this, create);
        lock (_gate)
        {
            _running.Add(running);
            _count = _running.Count;
        }

        return running;
    }

    /// <summary>A new replica is deleted already, so the index will not have it.</summary>
    public void NoteDeleted(ReplicantRecord record)
    {
        if (_made.MayHaveAny) _made.Remove(NameOf(record));
    }

    /// <summary>Waits until the index knows of a replica that is being made at a path, or until none is.</summary>
    public async Task AwaitIndexedAsync(string service, byte[] path)
    {
        if (await FindAsync(service, path) is not { } made) return;
        while (IsRecent(made.At) && !index.MayName(service, path)) await Task.Delay(TimeSpan.FromMilliseconds(PollMs), context.Time);
    }

    /// <summary>The replicant whose replica was made at a path since <see cref="Ended"/> had some value; null for none.</summary>
    public async Task<ReplicantKey?> FindMadeSinceAsync(string service, byte[] path, long ended) =>
        await FindAsync(service, path) is { } made && made.Number > ended ? made.Key : null;

    /// <summary>Whether a create is still running that may make the resource at a path.</summary>
    public bool MayBeMaking(string service, byte[] path) => RunningFor(service, path).Count > 0;

    private static string NameOf(string service, ReadOnlySpan<byte> path) => service + Encoding.Latin1.GetString(path.TrimEnd((byte)'/'));

    private string NameOf(ReplicantRecord record) =>
        NameOf(record.Key.Service, IndexKeys.ItemPath(record.Key, record.LocalIds[context.Site]));

    private bool IsRecent(long at) => context.Time.GetElapsedTime(at).TotalMilliseconds < IndexedWithinMs;

    private async Task<Made?> FindAsync(string service, byte[] path)
    {
        if (RunningFor(service, path) is [_, ..] awaited)
        {
            using var deadline = context.DeadlineIn(Bounds.RecoveryTimeMaxMs, context.Closing);
            await Task.WhenAll(awaited.ConvertAll(static one => one.Over)).OrCancelled(deadline.Token).IgnoringErrors();
        }

        return _made.Find(NameOf(service, path));
    }

    // The bodies are searched outside the lock, which every create takes.
    private List<Running> RunningFor(string service, byte[] path)
    {
        if (!AreRunning) return [];
        var name = NameOf(service, path);
        var id = Uri.UnescapeDataString(name[(name.LastIndexOf('/') + 1)..]);
        List<Running> all;
        lock (_gate) all = [.. _running];
        return all.FindAll(one => one.MayMake(service, id));
    }

    private void End(Running running)
    {
        lock (_gate)
        {
            if (running.Record is { } record)
            {
                Volatile.Write(ref _endedAt, context.Time.GetTimestamp());
                _made.Set(NameOf(record), new(record.Key, _ended + 1, _endedAt));
                Volatile.Write(ref _ended, _ended + 1);
            }

            _running.Remove(running);
            _count = _running.Count;
        }
    }
}
