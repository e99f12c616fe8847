using System.Text;
using Cheops.Agent.Identity;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Proto.Operations;
using Cheops.Raft.Protocol;
using Cheops.Tests.Twins;

namespace Cheops.Tests.Unit.Replication.Sealing;

/// <summary>Reads all that a site's disk gives away to somebody who also has the sealing keys of some sites.</summary>
internal static class Thief
{
    /// <summary>What the site's table has now, and with <paramref name="withLogs"/> its logs, without any key.</summary>
    public static string ReadClear(RestorableShops shops, string site, bool withLogs = true)
    {
        var found = new StringBuilder();
        shops.Sites[site].Table.Visit([], (_, value) => found.Append(Encoding.Latin1.GetString(value)).Length >= 0);
        foreach (var log in withLogs ? [shops.Sites.Groups!.Logs[site], shops.Sites[site].OperationLog] : Array.Empty<MemoryOperationLog>())
            log.Copy(new Random(1), (_, in _, payload) => found.Append(Encoding.Latin1.GetString(payload)));
        return found.ToString();
    }

    public static string Read(RestorableShops shops, string site, params string[] keysOf) =>
        Read(shops, site, Array.ConvertAll(keysOf, shops.SealOf));

    /// <param name="keys">The keys for entries and credentials.</param>
    /// <param name="ofMerges">The key for the log of <c>&amp;~</c>; null for the site's own.</param>
    public static string Read(RestorableShops shops, string site, CredentialSeal[] keys, CredentialSeal? ofMerges = null)
    {
        var found = new StringBuilder();
        var keyring = new Keyring(shops.Sites[site].StoredKeyring, static _ => { });
        var readers = Array.ConvertAll(keys, static seal => new Envelopes(seal));

        shops.Sites.Groups!.Logs[site].Copy(new Random(1), (_, in record, payload) =>
        {
            Note(payload);
            if (record.Kind is 1 or 2) ReadEntry(payload[LoggedEntry.HeaderSize..].ToArray());
        });
        shops.Sites[site].Table.Visit([], (key, value) =>
        {
            Note(value);
            for (var at = 0; key is [(byte)'O', _, ..] && at < value.Length; at++)
                Note(keyring.Unlock(OperationId.Read(value[1..]).Value, value[at..]));
            return true;
        });
        if (shops.Sites[site].MergeLog is { } merges)
        {
            var storage = new MergeStorage((visit, _) => merges.Copy(new Random(1), visit), Exists: true);
            new MergeLog(storage, ofMerges ?? shops.SealOf(site), null!, keyring).Recover((stored, _) =>
            {
                var frame = StoreFrames.Unlock(stored, keyring).Frame;
                Note(frame.Span);
                foreach (var change in frame.IsEmpty ? [] : StoreFrames.DeltaIn(frame)?.Added.OfType<Change>() ?? [])
                    ReadCredentials(change.Request);
            });
        }

        return found.ToString();

        void Note(ReadOnlySpan<byte> bytes) => found.Append(Encoding.Latin1.GetString(bytes));

        void ReadEntry(byte[] stored)
        {
            var entry = GroupEntry.Decode(SealedPart.ReplaceKeys(stored, (id, keys) => keyring.Unlock(id.Value, keys.Span)));
            foreach (var part in (entry?.Parts ?? []).Concat(GroupEntry.Decode(stored)?.Parts ?? []))
            {
                foreach (var clear in readers.Select(reader => reader.Open(part)).OfType<byte[]>())
                {
                    Note(clear);
                    if (entry is ProposedEntry proposed) ReadCredentials(SealedPart.Complete(proposed.Operation, clear));
                }
            }
        }

        void ReadCredentials(Operation? request)
        {
            foreach (var (_, credential) in request?.Credentials ?? [])
            {
                foreach (var seal in keys) Note(seal.Open(credential, request!.Id).Span);
            }
        }
    }
}
