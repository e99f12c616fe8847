using Cheops.Agent.Identity;
using Cheops.Agent.Replication.Consensus.Groups;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Support;
using Cheops.Proto.Operations;
using Cheops.Raft;
using Cheops.Store;
using Cheops.Store.Contents;
using Cheops.Store.Log;
using Cheops.Store.Table;

namespace Cheops.Agent.Hosting;

/// <summary>What replication keeps under the data directory: the log of all groups, the replicant table, large bodies.</summary>
internal sealed class ReplicationStores : IAsyncDisposable
{
    private readonly FasterOperationLog _log;
    private readonly GroupLogRecovery _groups;
    private readonly LogRetention _retention = new();

    private ReplicationStores(
        FasterOperationLog log, GroupLogRecovery groups, Journal.Recovery journal, FasterReplicantTable table, FileContentStore contents,
        Keyring? keys)
    {
        (_log, _groups, Table, Contents) = (log, groups, table, contents);
        Journal = journal.Open(log, _retention, keys);
    }

    /// <summary>The replicant table; whoever replicates disposes of it.</summary>
    public FasterReplicantTable Table { get; }

    /// <summary>Large bodies.</summary>
    public FileContentStore Contents { get; }

    /// <summary>This site's own notes.</summary>
    public Journal Journal { get; }

    /// <summary>
    /// Opens everything; what a crash left is repaired. Data that have lost what others were told of get a new incarnation.
    /// </summary>
    /// <param name="data">The data directory.</param>
    /// <param name="time">The clock.</param>
    /// <param name="tell">Told what was recovered.</param>
    /// <param name="warn">Told what is found damaged, also after the start.</param>
    /// <param name="step">Called again and again as long as it gets on.</param>
    /// <param name="beforeLoss">Called before a log is begun anew, or loses a part.</param>
    /// <param name="keys">Has the keys of large bodies and of the journal.</param>
    /// <param name="disk">The state of the disk.</param>
    /// <exception cref="IOException">Something cannot be opened; the message says what and what to do.</exception>
    public static async ValueTask<ReplicationStores> OpenAsync(
        DataDirectory data, TimeProvider time, Action<string> tell, Action<string> warn, Action step, Action? beforeLoss = null,
        Keyring? keys = null, IDiskHealth? disk = null)
    {
        var begun = time.GetTimestamp();
        var (log, groups, journal) = OpenLog();
        var table = FasterReplicantTable.Open(data.PathOf("table"), step: step);
        if (table.Damage is { } damage) warn($"the replicant table was reset, and is rebuilt from the groups' logs: {damage}");
        var marks = CheckpointMark.Read(table.Mark);
        if (groups.Lacks(group => marks.GetValueOrDefault(group, 1)))
        {
            // Only the other sites have it still, and give it to data that begin anew. A crash after this finds no log, or a damaged one.
            warn("the operation log is too short to rebuild the replicant table, so the log is reset too");
            await log.DisposeAsync();
            Directory.Delete(data.PathOf("log"), recursive: true);
            (log, groups, journal) = OpenLog();
        }

        log.DamageFound = () => warn("a record of the operation log has changed on the disk: restart the agent, which cuts the log there");
        table.DamageFound = () => warn("the replicant table has changed on the disk: restart the agent, which rebuilds the table");
        table.Checkpointing = () =>
        {
            if (table.Count > 0) data.CloseToEarlierVersions();
        };
        var contents = new FileContentStore(data.PathOf("contents"), time, keys: keys) { Disk = disk };
        var stores = new ReplicationStores(log, groups, journal, table, contents, keys);
        tell(
            $"recovered {log.Recovery.Records} records of the operation log ({log.DiskBytes >> 20} MiB), groups: {groups.GroupCount}, "
            + $"and {table.Count} entries of the replicant table ({table.DiskBytes >> 20} MiB) in "
            + $"{time.GetElapsedTime(begun).TotalMilliseconds:F0} ms");
        return stores;

        (FasterOperationLog Log, GroupLogRecovery Groups, Journal.Recovery Journal) OpenLog()
        {
            var (found, notes) = (new GroupLogRecovery(), new Journal.Recovery());
            return (FasterOperationLog.Open(data.PathOf("log"), Visit, beforeRepair: Renew), found, notes);

            void Visit(long position, in LogRecord record, ReadOnlySpan<byte> payload)
            {
                found.Visit(position, record, payload);
                notes.Visit(position, record, payload);
                step();
            }
        }

        // Votes and acknowledgements may be among what is lost: these are other data now, and the others let the site in again. Known
        // before the log looks whole again: a crash in between finds the same.
        void Renew(LogDamage? lost)
        {
            beforeLoss?.Invoke();
            if (lost is null && data.IsNew) return;
            var hadLog = lost is not null || Directory.Exists(data.PathOf("table"));
            if (hadLog)
            {
                warn(
                    $"{lost?.ToString() ?? "the operation log is missing"}; "
                    + "this site votes in no group until the other sites have admitted it again");
            }

            data.Renew();
        }
    }

    /// <summary>Opens the groups.</summary>
    public ValueTask<IGroupHost> OpenHost(
        IGroupTransport transport, Func<GroupFounding, IGroupMachine> machines, TimeProvider time, bool isCopy, IDiskHealth disk) =>
        new(new GroupHost(_log, _groups, transport, machines, _retention, time, Random.Shared, isCopy: isCopy, disk: disk));

    /// <summary>Has the log and the table count for the state of the disk.</summary>
    public void ReportTo(DiskWatch disk)
    {
        disk.Add(_log.CheckDisk);
        disk.Add(Table.CheckDisk);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _log.DisposeAsync();
        await Contents.DisposeAsync();
    }
}
