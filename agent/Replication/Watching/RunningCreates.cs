using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Watching;

/// <summary>
/// The creates that this site's service executes, or has just executed. The service shows such a replica before the agent knows its path,
/// and a write would then change this site alone.
/// </summary>
/// <remarks>
/// A write waits for a create that has the end of its path as its name or in its body. Where the service chooses the id, each write to an
/// unknown item of the collection waits. That wait is short, since the write may be the service's own, and a part of the create.
/// </remarks>
internal sealed class RunningCreates(ReplicationContext context, ResourceIndex index)
{
    /// <summary>How long after its start a create holds up the writes of its collection.</summary>
    public const int HoldMs = 4_000;

    /// <summary>How long after its create the index may still lack a replica's path.</summary>
    private const int IndexedWithinMs = 1_000;

    /// <summary>How long a create that may have made its replica counts as running, while no attempt follows.</summary>
    private const int UnsettledMs = 60_000;

    private const int PollMs = 5;

    /// <summary>Most new replicas whose paths are remembered, and for how long.</summary>
    private const int MadeMax = 4_096, MadeKeptMs = 10_000;

    private readonly Lock _gate = new();
    private readonly List<Running> _running = [];
    private readonly ExpiringMap<string, Made> _made = new(MadeMax, TimeSpan.FromMilliseconds(MadeKeptMs), context.Time);
    private volatile int _count;
    private long _ended;
    private long _endedAt;

    private sealed record Made(ReplicantKey Key, byte[] Path, long Number, long At);

    /// <summary>A write's path. It is split and matched at most once, however many creates are running.</summary>
    public sealed class WrittenPath(string text)
    {
        private (string Kind, string? Item)? _matched;

        public string Text => text;

        public string[] Segments => field ??= text.Split('/');

        public string Id => field ??= Uri.UnescapeDataString(text[(text.LastIndexOf('/') + 1)..]);

        /// <summary>The item of a described kind that it names, by any of that kind's paths; null for none.</summary>
        public string? ItemOf(string kind, ServiceProfile profile)
        {
            _matched ??= profile.Paths.Match(Encoding.Latin1.GetBytes(text)) is { Kind: PathKind.Item or PathKind.Action } match
                ? (match.Resource!.RecordedName, text[..^match.Action.Length])
                : ("", null);
            return _matched.Value.Kind == kind ? _matched.Value.Item : null;
        }
    }

    /// <summary>A create, from its first attempt until its result is known. Each attempt disposes of it.</summary>
    public sealed class Running(RunningCreates all, DecodedOperation create, long startedAt) : IDisposable
    {
        private readonly TaskCompletionSource _over = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private string[]? _collection;
        private string _acceptedId = "";
        private bool? _isNamed;

        public OperationId Id => create.Id;

        public long StartedAt => startedAt;

        /// <summary>When its last attempt has ended without a result; null during an attempt.</summary>
        public long? PausedAt { get; set; }

        /// <summary>Whether the attempt has left open what the service has made.</summary>
        public bool IsUnsettled { get; set; }

        /// <summary>The replicant with the replica that the attempt has made; null for none.</summary>
        public ReplicantRecord? Record { get; set; }

        public Task Over => _over.Task;

        private bool IsNamed => _isNamed ??= create.Replicant.MetaId.Length > 0
            && (create.ResourceProfile is { IdChosenBy: IdChooser.Client }
                || (create.Method != "POST" && create.ResourceProfile is not { IsCreatedByPut: true })
                || (create.ResourceProfile is { Collection.IsConvention: true } && HasInBody($"\"{create.Replicant.MetaId}\"")));

        public void Note(AttemptResult result, RetryState retry)
        {
            _acceptedId = retry.Accepted?.Result.LocalId is { Length: > 0 } id ? ReplicaAddress.Parse(id).Id : "";
            var isOpen = result.Outcome is { } outcome
                ? outcome.Kind == OutcomeKind.InDoubt
                : retry.MayBeExecuted || retry.Accepted is not null;
            IsUnsettled = isOpen && !IsNamed;
        }

        public bool HasName(string service, string id) => create.Replicant.Service == service && id.Length > 0
            && (create.Replicant.MetaId == id || HasInBody($"\"{id}\"") || HasInBody($">{id}<") || HasInBody($"={id}"));

        /// <summary>The item in a path whose id the service may be choosing; null for none.</summary>
        public string? ItemIn(string service, WrittenPath path)
        {
            if (create.Replicant.Service != service || path.Text == create.Replicant.Collection || IsNamed) return null;
            if (_acceptedId.Length > 0 && !path.Segments.Contains(_acceptedId)) return null;
            var collection = _collection ??= create.Replicant.Collection.TrimEnd('/').Split('/');
            if (path.Segments.Length > collection.Length && collection.Zip(path.Segments).All(AreAlike))
                return string.Join('/', path.Segments.Take(collection.Length + 1));
            return create.ResourceProfile is { Collection.IsConvention: false } ? path.ItemOf(create.Resource, create.Profile) : null;
        }

        public void Dispose()
        {
            if (all.End(this)) _over.TrySetResult();
        }

        // A parent has its meta-id in the collection, and may have its local id in a client's path.
        private static bool AreAlike((string First, string Second) pair) =>
            pair.First == pair.Second || (IdShape.Of(pair.First) != IdKind.Name && IdShape.Of(pair.Second) != IdKind.Name);

        private bool HasInBody(string text) => create.Body.Span.IndexOf(Encoding.UTF8.GetBytes(text)) >= 0;
    }

    /// <summary>How many creates have made a replica. A write compares that before and after its service has executed it.</summary>
    public long Ended => Volatile.Read(ref _ended);

    public bool AreRunning => _count > 0;

    /// <summary>Whether the service may have a replica whose path the index lacks; false is certain. It never blocks.</summary>
    public bool MayBeUnindexed => AreRunning || (Ended > 0 && !HasPassed(Volatile.Read(ref _endedAt), IndexedWithinMs));

    public Running Begin(DecodedOperation create)
    {
        lock (_gate)
        {
            var running = _running.Find(one => one.PausedAt is not null && one.Id == create.Id);
            if (running is null) _running.Add(running = new(this, create, context.Time.GetTimestamp()));
            (running.PausedAt, running.IsUnsettled, _count) = (null, false, _running.Count);
            return running;
        }
    }

    /// <summary>A new replica is deleted already, so the index will not have it.</summary>
    public void NoteDeleted(ReplicantRecord record)
    {
        if (_made.MayHaveAny) _made.Remove(NameOf(record.Key.Service, PathOf(record)));
    }

    /// <summary>Waits until the index knows of a replica that is being made at a path, or until none is.</summary>
    /// <param name="service">The write's service.</param>
    /// <param name="path">Its path.</param>
    /// <param name="byName">Whether it also waits for a create that has its name.</param>
    public async Task AwaitIndexedAsync(string service, byte[] path, bool byName)
    {
        var awaited = await AwaitAsync(service, path, byName && !index.MayName(service, path));
        var paths = awaited.Select(static one => one.Record).OfType<ReplicantRecord>().Select(PathOf);
        foreach (var made in paths.Select(one => _made.Find(NameOf(service, one))).Append(MadeAt(service, path)).OfType<Made>())
        {
            while (!HasPassed(made.At, IndexedWithinMs) && !index.MayName(service, made.Path))
                await Task.Delay(TimeSpan.FromMilliseconds(PollMs), context.Time);
        }
    }

    /// <summary>Finds out whether a write that the service has executed has met a create.</summary>
    /// <returns>
    /// The replicant whose replica was made at the path since <see cref="Ended"/> had some value, or null; and whether a create that may
    /// have made it is still running.
    /// </returns>
    public async Task<(ReplicantKey? Made, bool IsRunning)> FindMetAsync(string service, byte[] path, long ended)
    {
        var awaited = await AwaitAsync(service, path, byName: true);
        var isRunning = awaited.Exists(static one => !one.Over.IsCompleted);
        return (MadeAt(service, path) is { } made && made.Number > ended ? made.Key : null, isRunning);
    }

    /// <summary>Whether a create may make the resource at a path, and has run for longer than writes wait. It never blocks.</summary>
    public bool IsOverdueAt(string service, ReadOnlySpan<byte> path)
    {
        var written = new WrittenPath(TextOf(path));
        return All().Exists(one => HasPassed(one.StartedAt, HoldMs)
            && (one.HasName(service, written.Id) || one.ItemIn(service, written) is not null));
    }

    private static string TextOf(ReadOnlySpan<byte> path) => Encoding.Latin1.GetString(path.TrimEnd((byte)'/'));

    private static string NameOf(string service, ReadOnlySpan<byte> path) => service + TextOf(path);

    private byte[] PathOf(ReplicantRecord record) => IndexKeys.ItemPath(record.Key, record.LocalIds[context.Site]);

    private bool HasPassed(long at, int ms) => context.Time.GetElapsedTime(at).TotalMilliseconds >= ms;

    // Without a profile, an action is the segment after its item.
    private Made? MadeAt(string service, ReadOnlySpan<byte> path)
    {
        path = path.TrimEnd((byte)'/');
        for (var item = path; !item.IsEmpty; item = item[..Math.Max(0, item.LastIndexOf((byte)'/'))])
        {
            if (_made.Find(NameOf(service, item)) is not { } made) continue;
            var below = path[item.Length..];
            if (below.IsEmpty) return made;
            var match = context.Profiles.For(service).Paths.Match(path);
            return match.Action.Length == below.Length || (match.Kind == PathKind.Convention && below.Count((byte)'/') == 1) ? made : null;
        }

        return null;
    }

    // Returns the creates that may make the resource at a path. Their bodies are searched outside the lock, which every create takes.
    private async Task<List<Running>> AwaitAsync(string service, byte[] path, bool byName)
    {
        var (written, waitMs, awaited) = (new WrittenPath(TextOf(path)), 0.0, new List<Running>());
        foreach (var running in All())
        {
            var isNamesake = byName && running.HasName(service, written.Id);
            if (!isNamesake && (running.ItemIn(service, written) is not { } item || await IsKnownAsync(service, item))) continue;
            awaited.Add(running);
            var leftMs = HoldMs - context.Time.GetElapsedTime(running.StartedAt).TotalMilliseconds;
            waitMs = Math.Max(waitMs, isNamesake ? Bounds.RecoveryTimeMaxMs : leftMs);
        }

        if (waitMs <= 0) return awaited;
        using var deadline = context.DeadlineIn((int)Math.Ceiling(waitMs), context.Closing);
        await Task.WhenAll(awaited.ConvertAll(static one => one.Over.Seen())).OrCancelled(deadline.Token).IgnoringErrors();
        return awaited;
    }

    private async ValueTask<bool> IsKnownAsync(string service, string item)
    {
        var path = Encoding.Latin1.GetBytes(item);
        if (!index.MayName(service, path)) return false;
        await Scheduling.Yield();
        return index.Find(service, path) is not null || index.ExpectedAt(service, path) is not null;
    }

    private List<Running> All()
    {
        lock (_gate)
        {
            _running.RemoveAll(one => one.PausedAt is { } at && HasPassed(at, UnsettledMs));
            _count = _running.Count;
            return [.. _running];
        }
    }

    // False when the create goes on.
    private bool End(Running running)
    {
        lock (_gate)
        {
            if (running.IsUnsettled)
            {
                running.PausedAt = context.Time.GetTimestamp();
                return false;
            }

            if (running.Record is { } record)
            {
                Volatile.Write(ref _endedAt, context.Time.GetTimestamp());
                var path = PathOf(record);
                _made.Set(NameOf(record.Key.Service, path), new(record.Key, path, _ended + 1, _endedAt));
                Volatile.Write(ref _ended, _ended + 1);
            }

            _running.Remove(running);
            _count = _running.Count;
            return true;
        }
    }
}
