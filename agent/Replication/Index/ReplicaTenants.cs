using System.Buffers;
using Cheops.Agent.Identity;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Store.Table;

namespace Cheops.Agent.Replication.Index;

/// <summary>The headers, such as <c>X-Tenant</c>, with which each replica was made (<see cref="DecodedHeaders.Tenant"/>).</summary>
/// <remarks>
/// A row has the create's id and the lines. Those are locked, since a header such as <c>X-Tenant-Key</c> is a credential too. A replica
/// that was made without such a header has no row.
/// </remarks>
internal sealed class ReplicaTenants(string site, IReplicantTable table, ReplicantStore store, Keyring keyring)
{
    // Random names are odd.
    private static readonly UInt128 KeyName = 2;

    private int _changes;

    /// <summary>Counts the rows, which no replay of a log would write again.</summary>
    public int Changes => Volatile.Read(ref _changes);

    /// <summary>The names of the keys that the rows need.</summary>
    public UInt128[] KeyNames => table.MayHold(IndexKeys.Tenants) ? [KeyName] : [];

    /// <summary>A replicant's lines; empty for none.</summary>
    public byte[] Of(ReplicantKey key) => Read(key)?.Lines ?? [];

    /// <summary>A replica's create and lines, if these are not the lines of a request; else null.</summary>
    public (OperationId Create, byte[] Lines)? FindOther(ReplicantKey key, byte[] ofRequest)
    {
        var lines = Of(key);
        return !lines.AsSpan().SequenceEqual(ofRequest) && store.Find(key) is { } record && record.LocalIds.ContainsKey(site)
            ? (record.CreatedBy, lines)
            : null;
    }

    /// <summary>Whether a request gives a header of a replica's create another value. A header that one lacks proves nothing.</summary>
    public bool NamesOther(ReplicantKey key, ReadOnlyMemory<byte> headers)
    {
        var lines = Of(key);
        return HeaderLines.Names(lines).Any(name =>
            HeaderLines.ValueOf(headers.Span, name) is { Length: > 0 } value && value != HeaderLines.ValueOf(lines, name));
    }

    public void Note(ReplicantKey key, OperationId create, byte[] lines)
    {
        if (lines.Length == 0 && Read(key) is null) return;
        try
        {
            table.Put(IndexKeys.Tenants, [1]);
            keyring.RequireStored();
            table.Put(KeyOf(key), new EntryWriter().Id(create).Bytes([]).Bytes(keyring.Lock(KeyName, lines)).Written.Span);
            Interlocked.Increment(ref _changes);
        }
        catch (IOException)
        {
            // The create is executed. The look before the next change finds the tenant again, or refuses that change.
        }
    }

    /// <summary>Forgets a replicant. The replay of a log may end an earlier one of the name, which leaves the row alone.</summary>
    /// <exception cref="TableException">The table cannot be written.</exception>
    public void Remove(ReplicantRecord record)
    {
        if (Read(record.Key) is { } row && (row.Create == record.CreatedBy || store.MirroredGroups.Contains(record.Group)))
            table.Remove(KeyOf(record.Key));
    }

    private static byte[] KeyOf(ReplicantKey key) => IndexKeys.Hashed('t', key);

    private (OperationId Create, byte[] Lines)? Read(ReplicantKey key)
    {
        if (!table.MayHold(IndexKeys.Tenants)) return null;
        var value = new ArrayBufferWriter<byte>();
        if (!table.TryGet(KeyOf(key), value)) return null;
        var reader = new EntryReader(value.WrittenMemory);
        var (create, clear) = (reader.Id(), reader.Bytes(Bounds.HeadSizeMax));
        return (create, reader.IsWhole ? clear.ToArray() : keyring.Unlock(KeyName, reader.Bytes(Bounds.TableValueSizeMax).Span) ?? []);
    }
}
