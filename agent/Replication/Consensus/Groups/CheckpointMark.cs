using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>The note that a checkpoint of the table carries: for each group, the index from which a start replays its log.</summary>
internal static class CheckpointMark
{
    private const byte Version = 1;

    public static ReadOnlyMemory<byte> Write(IEnumerable<(GroupId Group, long ReplayFrom)> groups)
    {
        var all = groups.ToArray();
        var writer = new EntryWriter().Byte(Version).Small(all.Length);
        var id = new byte[GroupId.Size];
        foreach (var (group, from) in all)
        {
            group.Write(id);
            writer.Bytes(id).Number(from);
        }

        return writer.Written;
    }

    /// <summary>A malformed mark, or the empty one of a new table, names no group.</summary>
    public static Dictionary<GroupId, long> Read(ReadOnlyMemory<byte> mark)
    {
        var reader = new EntryReader(mark);
        var groups = new Dictionary<GroupId, long>();
        if (reader.Byte() != Version) return groups;
        var count = reader.Count(Bounds.TableMarkSizeMax / GroupId.Size);
        for (var i = 0; i < count; i++)
        {
            var id = reader.Bytes(GroupId.Size);
            var from = reader.Number();
            if (reader.Failed || id.Length != GroupId.Size) return [];
            groups[GroupId.Read(id.Span)] = from;
        }

        return reader.IsWhole ? groups : [];
    }
}
