using Cheops.Agent.Replication.Index;
using Cheops.Proto.Operations;
using Cheops.Store.Table;
using Cheops.Tests.Twins;

namespace Cheops.Tests.Unit.Replication;

/// <summary>A record that the table lacks as yet is seen by every reader, and reaches the table.</summary>
public sealed class StoredRecordsTests
{
    private readonly MemoryReplicantTable _table = new();
    private readonly StoredRecords _records;

    public StoredRecordsTests() => _records = new("Site1", _table);

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Readers_and_the_flushed_table_have_the_last_version_of_each_record(int seed)
    {
        var (chance, users) = (new Random(seed), new Dictionary<string, string>());
        for (var step = 0; step < 6_000; step++)
        {
            var record = Record(chance.Next(2 * RecordCache.RecordsMax), $"user{step}");
            var (id, key) = (record.Key.MetaId, ReplicantRecord.TableKey(record.Group, record.Key));
            Assert.Equal(users.GetValueOrDefault(id), _records.Read(key)?.User);
            users[id] = record.User;
            _records.Put(record, static _ => null, mayWait: chance.Next(8) > 0);
            if (chance.Next(20) == 0) _records.Flush(record.Group, record.Key);
            if (chance.Next(20) == 0 && users.Remove(id)) _records.Remove(record.Group, record.Key);
            if (chance.Next(500) == 0) _records.Age();
        }

        Assert.Equal(users, UsersIn(_records));
        Assert.InRange(users.Count - _table.Count, 1, RecordCache.RecordsMax);
        _records.Flush();
        Assert.Equal(users, UsersIn(new("Site1", _table)));
    }

    [Fact]
    public void A_record_for_which_the_disk_has_no_room_stays_until_it_has()
    {
        var record = Record(1, "ada");
        _records.Put(record, static _ => null, mayWait: true);
        _table.Capacity = 0;

        Assert.Throws<TableException>(() => _records.Flush(record.Group, record.Key));
        Assert.Equal("ada", Assert.Single(UsersIn(_records)).Value);

        _table.Capacity = long.MaxValue;
        _records.Flush(record.Group, record.Key);
        Assert.Equal("ada", Assert.Single(UsersIn(new("Site1", _table))).Value);
    }

    private static ReplicantRecord Record(int number, string user) =>
        new() { Group = new GroupId(1), Key = new("shop", "/things", $"n{number}"), Resource = "things", User = user };

    private static Dictionary<string, string> UsersIn(StoredRecords records)
    {
        var users = new Dictionary<string, string>();
        records.Visit((_, value) =>
        {
            var record = StoredRecords.RecordIn(value.ToArray())!;
            users.Add(record.Key.MetaId, record.User);
            return true;
        });
        return users;
    }
}
