using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Store.Table;

namespace Cheops.Agent.Replication.Index;

/// <summary>How far a run is at this site. The numbers are stored.</summary>
internal enum RunState : byte
{
    Running,

    Succeeded,

    Failed,

    /// <summary>It is gone, as services remove what has ended, and no read has shown its end.</summary>
    Expired,

    /// <summary>Somebody has removed it past the agent before its end.</summary>
    Removed,

    /// <summary>Nothing waits for it: it does not run to an end, a user has deleted it before that, or a person has said so.</summary>
    Void,
}

/// <summary>One execution of a replica that runs to an end, such as a job. It outlives the replica and its record.</summary>
internal sealed class Run(ReplicantKey key, OperationId id, string resource)
{
    public ReplicantKey Key => key;

    /// <summary>The create that has started it. Records cannot tell: a site that is behind keeps one record for a name's runs.</summary>
    public OperationId Id => id;

    public string Resource => resource;

    public long Number { get; set; }

    public GroupId Group { get; set; }

    public string User { get; set; } = "";

    public string LocalId { get; set; } = "";

    public string Identity { get; set; } = "";

    /// <summary>Whether it is divided, and this site's share is nothing.</summary>
    public bool IsIdle { get; set; }

    public RunState State { get; set; }

    /// <summary>Whether all its sites have passed a wait for it, so that no further operation needs to name it.</summary>
    public bool IsSettled { get; set; }

    // ---- in memory only ----

    /// <summary>An operation that waits for it at the other sites; null when none is known.</summary>
    public OperationView? Witness { get; set; }

    public GroupId WitnessGroup { get; set; }

    /// <summary>The names of the release that has made it; empty when it has none, or nothing has shown them since the start.</summary>
    public string[] ReleaseNames { get; set; } = [];

    /// <summary>Whether a read has shown that the service will not remove it after its end.</summary>
    public bool Stays { get; set; }

    /// <summary>Why the last read has not shown its state; null when it has.</summary>
    public string? WhyUnread { get; set; }

    /// <summary>The user whose last read of all sites has shown it unfinished, though it has ended here; null for none.</summary>
    public string? UnfinishedFor { get; set; }

    /// <summary>Whether a read of all sites has shown its success. Reads overtake each other, so no other read takes that back.</summary>
    public bool WasShownSucceeded { get; set; }

    /// <summary>The user whom a read of all sites has shown its failure, at whichever site; null for none.</summary>
    public string? FailedFor { get; set; }

    public long ReadAt { get; set; }

    public int PauseMs { get; set; }

    /// <summary>Whether the log has its line.</summary>
    public bool IsReported { get; set; }
}

/// <summary>This site's latest runs, by their containers. The table stores them, and all are in memory.</summary>
/// <remarks>Runs are kept by the id of their create, because a run outlives its replica and a name has many.</remarks>
internal sealed class RunTable
{
    /// <summary>Most runs, such as jobs, whose ends a site remembers. The oldest that all sites have passed goes first.</summary>
    private const int RunsKeptMax = 4096;

    private const byte Version = 1;

    private readonly string _site;
    private readonly ProfileSet _profiles;
    private readonly IReplicantTable _table;
    private readonly Lock _gate = new();
    private readonly List<Run> _all = [];
    private readonly Dictionary<string, List<Run>> _byContainer = new(StringComparer.Ordinal);
    private volatile int _unsettled;
    private volatile int _changes;

    public RunTable(string site, ProfileSet profiles, IReplicantTable table)
    {
        (_site, _profiles, _table) = (site, profiles, table);
        if (!table.MayHold(IndexKeys.Runs)) return;
        var stored = new List<Run>();
        table.Visit(IndexKeys.Runs, (_, value) =>
        {
            if (Decode(value.ToArray()) is { } run) stored.Add(run);
            return true;
        });
        stored.Sort(static (one, other) => one.Number.CompareTo(other.Number));
        foreach (var run in stored) Insert(run);
    }

    public bool HasUnsettled => _unsettled > 0;

    /// <summary>Counts the changes that no replay of a log would make again.</summary>
    public int Changes => _changes;

    /// <summary>The container that a replicant is in, or is; empty for none.</summary>
    public string ContainerOf(ReplicantKey key, string resource)
    {
        var profile = _profiles.For(key.Service);
        foreach (var kind in profile.Resources.Values)
        {
            if (kind.Contains.Length == 0) continue;
            if ((kind.Name == resource ? key.MetaId : profile.NameOfContainer(kind, key)) is { Length: > 0 } name)
                return $"{key.Service}/{kind.Name}/{name}";
        }

        return "";
    }

    /// <summary>The runs that are not settled, newest first: those of one container, or with null all.</summary>
    public List<Run> Unsettled(string? container)
    {
        lock (_gate)
        {
            var runs = (container is null ? _all : _byContainer.GetValueOrDefault(container))?.FindAll(static run => !run.IsSettled) ?? [];
            runs.Reverse();
            return runs;
        }
    }

    /// <summary>A replicant's run with an id, or with the default id its latest; null for none.</summary>
    public Run? Find(ReplicantKey key, OperationId id = default)
    {
        var container = ContainerOf(key, "");
        lock (_gate) return _byContainer.GetValueOrDefault(container)?.FindLast(run => run.Key == key && (id == default || run.Id == id));
    }

    /// <summary>Notes that this site has a replica, if its kind runs to an end. It is idempotent.</summary>
    /// <exception cref="IOException">The table cannot be written.</exception>
    public void Begin(ReplicantRecord record, OperationId id, string localId, string identity)
    {
        var key = record.Key;
        if (_profiles.For(key.Service).Resources.GetValueOrDefault(record.Resource) is not { Runs: true }) return;
        if (ContainerOf(key, "") is not { Length: > 0 } container) return;
        if (identity == ServiceResult.Given) identity = "";
        lock (_gate)
        {
            var known = _byContainer.GetValueOrDefault(container)?.FindLast(
                run => run.Key == key && (run.Id == id || (identity.Length > 0 && run.Identity == identity)));
            if (known is not null)
            {
                if (known.Group == record.Group || known.IsSettled) return;
                known.Group = record.Group;
                Store(known);
                return;
            }

            Add(new Run(key, id, record.Resource)
            {
                Group = record.Group,
                User = record.User,
                LocalId = localId,
                Identity = identity,
                IsIdle = Division.Parse(record.Shares) is { Totals: [var total, ..] } division && division.ShareOf(_site, total.Name) == 0,
            });
        }
    }

    /// <summary>Makes a run void, also one that has not reached this site.</summary>
    /// <exception cref="IOException">The table cannot be written.</exception>
    public void GiveUp(ReplicantKey key, OperationId id)
    {
        lock (_gate)
        {
            if (Find(key, id) is not { } run) Add(run = new Run(key, id, ""));
            Change(run, RunState.Void, isSettled: true);
            Store(run);
        }
    }

    /// <summary>Records what a read has shown. The first end counts, until nothing waits for it any more.</summary>
    public void End(Run run, RunState state)
    {
        lock (_gate)
        {
            if (run.State != RunState.Running && state != RunState.Void) return;
            Change(run, state, isSettled: run.IsSettled || state is RunState.Void or RunState.Removed);
            TryStore(run);
        }
    }

    /// <inheritdoc cref="Run.IsSettled"/>
    public void Settle(Run run)
    {
        lock (_gate)
        {
            Change(run, run.State, isSettled: true);
            TryStore(run);
        }
    }

    private void Change(Run run, RunState state, bool isSettled)
    {
        if (isSettled && !run.IsSettled) _unsettled--;
        (run.State, run.IsSettled) = (state, isSettled);
        if (isSettled) run.Witness = null;
        _changes++;
    }

    private void Add(Run run)
    {
        if (_all.Count == 0) _table.Put(IndexKeys.Runs, [0]);
        if (_all.Count >= RunsKeptMax)
        {
            var oldest = _all.Find(static one => one.IsSettled) ?? _all[0];
            _table.Remove(KeyOf(oldest));
            Change(oldest, oldest.State, isSettled: true);
            _all.Remove(oldest);
            oldest.Number = 0;
            var container = ContainerOf(oldest.Key, "");
            if (_byContainer[container].Remove(oldest) && _byContainer[container].Count == 0) _byContainer.Remove(container);
        }

        run.Number = _all.Count == 0 ? 1 : _all[^1].Number + 1;
        Store(run);
        Insert(run);
    }

    private void Insert(Run run)
    {
        var container = ContainerOf(run.Key, "");
        if (!_byContainer.TryGetValue(container, out var runs)) _byContainer[container] = runs = [];
        runs.Add(run);
        _all.Add(run);
        if (!run.IsSettled) _unsettled++;
    }

    private void TryStore(Run run)
    {
        try
        {
            if (run.Number > 0) Store(run);
        }
        catch (TableException)
        {
            // The memory has it, and after a start the service is read again.
        }
    }

    private void Store(Run run)
    {
        var writer = new EntryWriter().Byte(Version).Text(run.Key.Service).Text(run.Key.Collection).Text(run.Key.MetaId).Id(run.Id);
        writer.Text(run.Resource).Number(run.Number).Id(new OperationId(run.Group.Value)).Text(run.User).Text(run.LocalId);
        writer.Text(run.Identity).Byte((byte)run.State).Byte((byte)((run.IsSettled ? 1 : 0) | (run.IsIdle ? 2 : 0)));
        _table.Put(KeyOf(run), writer.Written.Span);
    }

    private static byte[] KeyOf(Run run) => IndexKeys.Hashed('W', run.Key with { MetaId = $"{run.Key.MetaId}\0{run.Id}" });

    private static Run? Decode(ReadOnlyMemory<byte> bytes)
    {
        const int Max = Bounds.TableValueSizeMax;
        var reader = new EntryReader(bytes);
        if (reader.Byte() != Version) return null;
        var run = new Run(new ReplicantKey(reader.Text(Max), reader.Text(Max), reader.Text(Max)), reader.Id(), reader.Text(Max))
        {
            Number = reader.Number(),
            Group = new GroupId(reader.Id().Value),
            User = reader.Text(Max),
            LocalId = reader.Text(Max),
            Identity = reader.Text(Max),
            State = (RunState)reader.Byte(),
        };
        var flags = reader.Byte();
        (run.IsSettled, run.IsIdle) = ((flags & 1) != 0, (flags & 2) != 0);
        return reader.IsWhole ? run : null;
    }
}
