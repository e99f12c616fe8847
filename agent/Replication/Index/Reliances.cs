using System.Buffers;
using System.Security.Cryptography;
using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Store.Table;

namespace Cheops.Agent.Replication.Index;

/// <summary>
/// What each replica of this site relies on (<see cref="Dependency.Reliance"/>), and the scope in which it was made. Containers are left
/// out: everything is in one.
/// </summary>
/// <remarks>
/// A row under <c>N</c> has a replicant's key, its scope, and the addresses of what it relies on. Under <c>n</c> and the hash of such an
/// address stand the keys of its rows. Both only serve warnings and copies, so no operation fails when they cannot be written.
/// </remarks>
internal sealed class Reliances(ProfileSet profiles, IReplicantTable table, ReplicantStore store)
{
    private const byte Version = 1;
    private const int RowKeySize = 1 + SHA256.HashSizeInBytes;

    private readonly Lock _gate = new();

    /// <summary>Counts the notes, which no replay of a log would make again.</summary>
    public int Changes { get; private set; }

    /// <summary>Whether a replicant's kind can rely on anything.</summary>
    public bool MayRely(ReplicantKey key, string resource) => ReferencesOf(key, resource, default).MayRely;

    /// <summary>Notes what a replica relies on after a request.</summary>
    /// <param name="request">The request, which this site's service has accepted.</param>
    /// <param name="key">The replicant.</param>
    /// <param name="response">The response; null for none.</param>
    public void Note(DecodedOperation request, ReplicantKey key, BufferedResponse? response)
    {
        var (scope, mayRely) = (OperationHeaders.ScopeOf(request), MayRely(key, request.Resource));
        if (scope.Length == 0 && !mayRely) return;
        try
        {
            lock (_gate)
            {
                var before = Read(RowKey(key));
                var row = new Row(key) { Scope = scope.Length > 0 ? scope : before?.Scope ?? "" };
                if (mayRely) Fill(row, before, request, response);
                if (Write(before, row)) Changes++;
            }
        }
        catch (TableException)
        {
            // The next change of the replicant notes it again.
        }
    }

    /// <summary>Forgets a replicant.</summary>
    /// <exception cref="TableException">The table cannot be written.</exception>
    public void Remove(ReplicantKey key)
    {
        lock (_gate) Write(Read(RowKey(key)), new Row(key));
    }

    /// <summary>The last scope that a replicant's operations have recorded; empty for none.</summary>
    public string ScopeOf(ReplicantKey key) => Read(RowKey(key))?.Scope ?? "";

    /// <summary>The addresses (<see cref="MetaAddressOf"/>) of what a replicant relies on.</summary>
    public List<string> AddressesOf(ReplicantKey key) => Read(RowKey(key))?.All() ?? [];

    /// <summary>Whether a replicant may rely on the item at a path with meta-ids; false is certain. It never blocks.</summary>
    public bool MayBeReliedOn(string service, ReadOnlySpan<byte> path) =>
        table.Count > 0 && table.MayHold(ListKey(AddressOf(service, path)));

    /// <summary>The replicants that rely on the item at a path, and are not being deleted.</summary>
    public List<ReplicantRecord> On(string service, string path)
    {
        var (found, rows) = (new List<ReplicantRecord>(), Get(ListKey(MetaAddressOf(service, path))));
        for (var at = 0; at + RowKeySize <= rows.Length; at += RowKeySize)
        {
            if (Read(rows.AsSpan(at, RowKeySize)) is { } row && store.Find(row.Key) is { IsTerminating: false } record) found.Add(record);
        }

        return found;
    }

    private static byte[] RowKey(ReplicantKey key) => IndexKeys.Hashed('N', key);

    private static byte[] ListKey(string address) => [(byte)'n', .. SHA256.HashData(Encoding.UTF8.GetBytes(address))];

    // A representation replaces what an earlier one has shown. What only a request has said stays, as a server's networks do, until a
    // DELETE below the item names it.
    private void Fill(Row row, Row? before, DecodedOperation request, BufferedResponse? response)
    {
        var path = request.Path;
        var isWhole = response is { Status: < 300 } && request.Match.Kind != PathKind.Action
            && request.ResourceProfile?.Id is { } id && JsonFields.Read(id, response.Body.Span) is not null;
        if (isWhole) Add(row.Shown, response!.Body);
        else row.Shown.AddRange(before?.Shown ?? []);
        row.Said.AddRange(before?.Said.FindAll(address => !row.Shown.Contains(address)) ?? []);
        if (request.Kind == OperationKind.Create) Add(isWhole ? row.Said : row.Shown, request.Body);
        else if (!isWhole) Add(row.Said, request.Body);
        if (request.Method != "DELETE") return;

        var last = $"/{Uri.UnescapeDataString(path[(path.LastIndexOf('/') + 1)..])}";
        row.Shown.RemoveAll(address => address.EndsWith(last, StringComparison.Ordinal));
        row.Said.RemoveAll(address => address.EndsWith(last, StringComparison.Ordinal));

        void Add(List<string> addresses, ReadOnlyMemory<byte> body)
        {
            foreach (var need in ReferencesOf(row.Key, request.Resource, body).Needs(profiles))
            {
                if (need is not { Reference.Dependency: Dependency.Reliance, IsOptional: false }) continue;
                var address = MetaAddressOf(need.Key.Service, need.Key.ItemPath());
                if (row.Shown.Count + row.Said.Count < Bounds.NeedsMax && !row.Has(address)) addresses.Add(address);
            }
        }
    }

    private RequestReferences ReferencesOf(ReplicantKey key, string resource, ReadOnlyMemory<byte> body)
    {
        var profile = profiles.For(key.Service);
        return new(profile, profile.Resources.GetValueOrDefault(resource), key.Collection, body.IsEmpty ? "" : key.ItemPath(), body);
    }

    /// <summary>The address of the item at a path: its service, a space, and a path without the prefix or <c>/UNIQUE-ID</c>.</summary>
    public string MetaAddressOf(string service, string path) =>
        AddressOf(service, Encoding.UTF8.GetBytes(store.MetaPathOf(service, path.TrimEnd('/'))));

    // A request to one service does not show below which prefix another one is mounted, and a unique id needs no path.
    private string AddressOf(string service, ReadOnlySpan<byte> path)
    {
        var match = profiles.For(service).Paths.Match(path);
        var id = Encoding.UTF8.GetString(match.Id);
        var item = IdShape.IsUnique(id) ? $"/{id}" : Encoding.UTF8.GetString((CommonPath.Of(match) ?? path)[match.Prefix.Length..]);
        return $"{service} {Uri.UnescapeDataString(item).TrimEnd('/')}";
    }

    // False when nothing has changed.
    private bool Write(Row? before, Row row)
    {
        var (rowKey, value) = (RowKey(row.Key), row.Encode());
        if (value.Span.SequenceEqual(before is null ? default : before.Encode().Span)) return false;
        foreach (var address in row.All())
        {
            if (before?.Has(address) != true) List(address, rowKey, isListed: true);
        }

        if (value.IsEmpty) table.Remove(rowKey);
        else table.Put(rowKey, value.Span);
        foreach (var address in before?.All() ?? [])
        {
            if (!row.Has(address)) List(address, rowKey, isListed: false);
        }

        return true;
    }

    private void List(string address, byte[] rowKey, bool isListed)
    {
        var key = ListKey(address);
        var rows = Get(key);
        var at = rows.AsSpan().IndexOf(rowKey);
        if (isListed == (at >= 0) || (isListed && rows.Length >= Bounds.ReliantsMax * RowKeySize)) return;
        rows = isListed ? [.. rows, .. rowKey] : [.. rows.AsSpan(0, at), .. rows.AsSpan(at + RowKeySize)];
        if (rows.Length == 0) table.Remove(key);
        else table.Put(key, rows);
    }

    private byte[] Get(ReadOnlySpan<byte> key)
    {
        if (!table.MayHold(key)) return [];
        var value = new ArrayBufferWriter<byte>();
        return table.TryGet(key, value) ? value.WrittenSpan.ToArray() : [];
    }

    private Row? Read(ReadOnlySpan<byte> rowKey)
    {
        const int TextMax = Bounds.TableValueSizeMax;
        var reader = new EntryReader(Get(rowKey));
        if (reader.Byte() != Version) return null;
        var row = new Row(new(reader.Text(TextMax), reader.Text(TextMax), reader.Text(TextMax))) { Scope = reader.Text(TextMax) };
        row.Shown.AddRange(reader.Texts(2 * Bounds.NeedsMax, TextMax));
        row.Said.AddRange(reader.Texts(2 * Bounds.NeedsMax, TextMax));
        return reader.IsWhole ? row : null;
    }

    private sealed class Row(ReplicantKey key)
    {
        public ReplicantKey Key => key;

        public string Scope { get; init; } = "";

        /// <summary>The addresses in the last representation.</summary>
        public List<string> Shown { get; } = [];

        /// <summary>The addresses that only requests have had.</summary>
        public List<string> Said { get; } = [];

        public List<string> All() => [.. Shown, .. Said];

        public bool Has(string address) => Shown.Contains(address) || Said.Contains(address);

        /// <summary>Empty for a row that says nothing.</summary>
        public ReadOnlyMemory<byte> Encode() => Scope.Length + Shown.Count + Said.Count == 0 ? default : new EntryWriter()
            .Byte(Version).Text(key.Service).Text(key.Collection).Text(key.MetaId).Text(Scope).Texts(Shown).Texts(Said).Written;
    }
}
