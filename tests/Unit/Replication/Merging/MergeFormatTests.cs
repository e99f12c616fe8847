using System.Text;
using Cheops.Agent.Identity;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Merging.Sync;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto.Operations;
using Cheops.Store.Log;
using Cheops.Tests.Twins;

namespace Cheops.Tests.Unit.Replication.Merging;

/// <summary>What sites of <c>&amp;~</c> store and send. Later versions must read it.</summary>
public sealed class MergeFormatTests : IDisposable
{
    private const string Pinned = """
        AQAAAAkAAAAAAAAABQAAAAAAAAAAAAAAAQAAAAEAAABzAgAAAC9jAQAAADEFAAAAAQACAAAAAAAAAAAAAAAAAAAAAQAAAHUBAAAAQQcAAAAAAAAAWBsAAAAAAAAAAAAA
        AQAAAAABAAAAAgAAAC9mAQAAADEAAgAAAAAAAAAAZQAAAAIAAQAAAHMCAAAAL2MBAAAAMQEAAAByEAAAACHlxDv41Y2lfDDkc8FF0wEAAAAAAAAAAAAAAAAAAAAAAAAA
        AAAAAAAAAAAABAAAAFBPU1QAAAAAAAAAAAEAAAABAAAAQQEAAAA1CQAAAAAAAAABAAAAAAAAAAEAAABBAAAAAAQCAgAAAC9mAQAAADEAAgEAAAB1AQAAAEEHAAAAAAAA
        AAMAAAB3aHkBAAAAMgAAAAAAAAAAAAAAAAAAAAAAAAAACQAAAAAAAAACAAAAAAAAAAEAAABBAAAAAAUJAAAAAAAAAAEAAAAAAAAAAQAAAEICAAAAAAEJAAAAAAAAAAMA
        AAAAAAAAAQAAAEEAAAAAAmUAAAACAAEAAABzAgAAAC9jAQAAADEBAAAAchAAAAAh5cQ7+NWNpXww5HPBRdMBAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAQAAABQ
        T1NUAAAAAAAAAAABAAAAAQAAAEEBAAAANQEAAAAJAAAAAAAAAAEAAAAAAAAACQAAAAAAAAAEAAAAAAAAAAEAAABBAAAAAAMBAAAACQAAAAAAAAABAAAAAAAAAAAAAAAC
        WBsAAAAAAABYGwAAAAAAAAAAAAAAAAAAAAkAAAAAAAAABQAAAAAAAAABAAAAQQAAAAABAAAABAAAAAAAAAABAAAAAAAAAAIAAAAvZwABIeXEO/jVjaV8MORzwUXTAQIA
        AAABAAAAQQEAAABCAgAAAAEAAABBAQAAAEIBAAAACQAAAAAAAAAFAAAAAAAAAAAAAAABAAAAAQAAAEIDAAAAAAAAAAAAAAAAAAAAAAAAAAQh5cQ7+NWNpXww5HPBRdMB
        AQAAAHMCAAAAL2MBAAAAMQAAAAAAAAAAAAAAAAAAAAAAAAAA
        """;

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");

    private static MergeLog Unwritten =>
        new(new(static (_, _) => new MemoryOperationLog(), Exists: false), null!, null!, Keyring.InMemory());

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public void Facts_transfers_and_frames_keep_their_bytes()
    {
        var (key, by) = (new ReplicantKey("s", "/c", "1"), new Author("u", "A", 7));
        var store = new RecordStore("A", ["A", "B"], Unwritten, writer: 9) { HeardSinceLoss = new() { ["B"] = 3 } };
        var replicant = new ReplicantRecord { Key = key, Resource = "r", Group = store.Id }.WithReplicaOf("A", "5", "");
        Field value = new("/f", "1", FieldKind.Leaf, FieldMarks.WriteOnly);
        store.Edit(key, edit =>
        {
            var create = edit.Make(new() { Kind = ChangeKind.Create, Id = new(2), Author = by, Values = [value], Replicant = replicant });
            edit.Replica = new(replicant, [create.Dot]);
            edit.Add(new ConflictNote(ConflictKind.Action, value, by, "why") { Kept = "2" });
            edit.Add(new Ruling(create.Dot, "B", Resolve.Skip, "", IsForWaiting: true));
            edit.Remove(new(new(4, 1), "/g"));
            edit.Mark(Deviation.Reordered);
        });

        var transfer = Transfer.Encode(store, VersionVector.Empty, null, out _);
        byte[] all = [.. transfer.Span, .. StoreFrames.OfGroup(store).Span, .. StoreFrames.OfUnderWay(store.Id, store.SlotOf(key)).Span];
        Assert.True(Convert.FromBase64String(Pinned).SequenceEqual(all), Convert.ToBase64String(all));

        var other = new RecordStore("B", store.Sites, Unwritten, writer: 8);
        other.Transact(() => Transfer.Decode(transfer)!.StepsFor(other).ForEach(static step => step()));
        Assert.Equal(transfer.ToArray(), Transfer.Encode(other, VersionVector.Empty, null, out _).ToArray());
    }

    [Fact]
    public async Task The_log_has_no_value_in_clear_and_opens_only_with_its_key()
    {
        var (path, frame) = (Path.Combine(_directory.FullName, "merge"), string.Concat(Enumerable.Repeat("password", 200_000)));
        using CredentialSeal own = CredentialSeal.Open($"{path}.own"), other = CredentialSeal.Open($"{path}.other");
        await using (var log = Open(own)) log.Append([new(Encoding.ASCII.GetBytes(frame)), new("last"u8.ToArray())]);
        Assert.All(Directory.GetFiles(path), file => Assert.Equal(-1, File.ReadAllBytes(file).AsSpan().IndexOf("password"u8)));

        var read = new List<string>();
        await using (var log = Open(other))
        {
            var refusal = Assert.ThrowsAny<IOException>(() => log.Recover((_, _) => { }));
            Assert.Contains("sealing.key", refusal.Message, StringComparison.Ordinal);
        }

        await using (var log = Open(own)) Assert.False(log.Recover((bytes, _) => read.Add(Encoding.ASCII.GetString(bytes.Span))));
        Assert.Equal([frame, "last"], read);

        MergeLog Open(CredentialSeal seal) => new(
            new((visit, _) => FasterOperationLog.Open(path, visit, MergeStorage.Options), true), seal, Random.Shared.NextBytes,
            Keyring.InMemory());
    }
}
