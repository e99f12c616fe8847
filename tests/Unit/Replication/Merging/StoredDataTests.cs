using System.Formats.Tar;
using System.IO.Compression;
using Cheops.Agent.Identity;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Store.Log;
using Cheops.Tests.Twins;

namespace Cheops.Tests.Unit.Replication.Merging;

/// <summary>What the log of <c>&amp;~</c> takes, and what a start reads of it.</summary>
public sealed class StoredDataTests : IDisposable
{
    private static readonly ReplicantKey Key = new("s", "/c", "1");

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private readonly Dictionary<GroupId, RecordStore> _stores = [];

    private static MergeLog Unwritten =>
        new(new(static (_, _) => new MemoryOperationLog(), Exists: false), null!, null!, Keyring.InMemory());

    private static Operation Request => new()
    {
        Id = new(2),
        Kind = OperationKind.Update,
        Origin = "A",
        Replicant = Key,
        Resource = "r",
        Method = "PUT",
        Target = "/c/1",
    };

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public async Task The_data_that_0_2_0_has_left_after_a_create_for_65_sites_are_read()
    {
        var archive = Path.Combine(Releases.Folder, "65-sites.tar.gz");
        await using (var packed = new GZipStream(File.OpenRead(archive), CompressionMode.Decompress))
            await TarFile.ExtractToDirectoryAsync(packed, _directory.FullName, overwriteFiles: false);
        using var seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "sealing.key"));
        var path = Path.Combine(_directory.FullName, "merge");
        var storage = new MergeStorage((visit, lost) => FasterOperationLog.Open(path, visit, MergeStorage.Options, lost), Exists: true);
        await using var log = new MergeLog(storage, seal, Random.Shared.NextBytes, Keyring.InMemory());

        Assert.False(log.Recover((frame, _) => Replay(frame)));
        var store = Assert.Single(_stores.Values);
        Assert.Equal(65, store.Sites.Length);
        Assert.Equal("tea", Assert.Single(store.Slots).Key.MetaId);
        Assert.Equal(65, Assert.Single(store.Slots).Record.Base!.Request!.Credentials.Length);
    }

    [Fact]
    public void Nothing_is_stored_that_a_start_would_refuse()
    {
        var store = new RecordStore("A", ["A", "B"], Unwritten, writer: 9);
        var intent = new Intent(Request with { Headers = new byte[Bounds.HeadSizeMax + 1] }, null);
        var refused = Assert.Throws<GroupException>(() => store.SaveUnderWay(store.SlotOf(Key), intent, null));
        Assert.Contains($"more than {Bounds.HeadSizeMax} bytes", refused.Message, StringComparison.Ordinal);
        Assert.True(refused.SurelyNotCommitted);

        var ruling = new Ruling(new(4, 1), "B", Resolve.Done, new('1', Bounds.LocalIdSizeMax + 1), IsForWaiting: false);
        Assert.False(Assert.Throws<GroupException>(() => store.Edit(Key, edit => edit.Add(ruling))).SurelyNotCommitted);
        Assert.True(store.IsUnused(store.SlotOf(Key)) && store.Seen.Dots.IsEmpty);
    }

    [Theory]
    [InlineData("kind of frame")]
    [InlineData("kind of fact")]
    [InlineData("version of entry")]
    [InlineData("more fields")]
    public void Data_of_a_newer_version_stop_the_start(string news)
    {
        var change = new Change { Kind = ChangeKind.Action, Id = new(2), Author = new("", "A", 7), Dot = new(9, 1), Request = Request };
        var frame = StoreFrames.OfDelta(new(1), new(Key, [change], [])).ToArray();
        Replay(frame);
        if (news == "kind of frame") frame[0] = 99;
        if (news == "kind of fact") frame[StoreFrames.HeadSize + new EntryWriter().Put(Key).Small(1).Written.Length] = 99;
        if (news == "version of entry") frame[frame.AsSpan().IndexOf(new ProposedEntry(Request).Encode().Span)] = GroupEntry.Newest + 1;
        if (news == "more fields") frame = [.. frame, 0];
        Assert.Contains("newer version", Assert.Throws<IOException>(() => Replay(frame)).Message, StringComparison.Ordinal);
    }

    private void Replay(ReadOnlyMemory<byte> frame) => StoreFrames.Replay(frame, id => _stores.GetValueOrDefault(id), sites =>
    {
        var store = new RecordStore(sites[0], sites, Unwritten, writer: 1);
        return _stores.TryAdd(store.Id, store) ? store : _stores[store.Id];
    });
}
