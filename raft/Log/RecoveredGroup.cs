using Cheops.Raft.Protocol;

namespace Cheops.Raft.Log;

/// <summary>What the log tells of a group: its durable state, without its entries' bytes.</summary>
internal sealed class RecoveredGroup
{
    /// <summary>How it was founded; null when that is not known.</summary>
    public FoundingRecord? Founding { get; set; }

    /// <summary>Which of its records says what no group can mean; null when all are sound.</summary>
    public string? Problem { get; set; }

    /// <summary>Where its entries are.</summary>
    public EntryIndex Entries { get; } = new();

    /// <summary>Where entries were written again, from the last time that they were.</summary>
    public EntryIndex Again { get; } = new();

    /// <summary>Index and term of the last entry that the group has let go of, by a snapshot or with the log's oldest part.</summary>
    public (long Index, long Term)? Begin { get; private set; }

    /// <summary>The term.</summary>
    public long Term { get; set; }

    /// <summary>Whom this site has voted for in it; null for nobody.</summary>
    public string? VotedFor { get; set; }

    /// <summary>Index of the last entry that is known as committed.</summary>
    public long CommitIndex { get; set; }

    /// <summary>Indices of entries that change the members' incarnations, with what they say.</summary>
    public SortedList<long, FoundingRecord> Rosters { get; } = [];

    /// <summary>Position of the oldest record that the group needs.</summary>
    public long OldestPosition { get; set; }

    /// <summary>Index and term of a snapshot with which the machine was about to be replaced.</summary>
    public (long Index, long Term)? Restoring { get; set; }

    /// <summary>Index from which the log has all entries, also counting those that were written again.</summary>
    public long HeldFrom => Begin is { } begin ? PastGapAfter(begin).Index + 1 : Entries.First;

    /// <summary>Takes an entry in place of all from its index on.</summary>
    /// <returns>False when the group has let go of that index, so that it cannot have written the entry.</returns>
    public bool TakeEntry(long index, long term, long position)
    {
        // An entry follows only its leader's entry before it. So a start has completed that snapshot, which leaves no record.
        if (Restoring is { } restoring && index == restoring.Index + 1 && TermOf(restoring.Index) != restoring.Term)
            TakeSnapshot(restoring.Index, restoring.Term);
        if (index <= (Begin?.Index ?? 0)) return false;
        DropFrom(index);

        // The first records of the entries before it have gone with the oldest part of the log.
        if (index != Entries.Last + 1) Entries.Reset(index - 1, 0);
        Entries.Add(term, position);
        return true;
    }

    /// <summary>Lets go of the entries up to one. Those after it stay, unless they have followed another entry of that index.</summary>
    public void TakeBegin(long index, long term)
    {
        Begin = (index, term);

        // The record of that entry may be gone, but terms never fall along a log.
        var nextTerm = TermOf(index + 1) ?? TermOf(Math.Max(index + 1, Entries.First));
        if (TermOf(index) is { } known ? known != term : nextTerm < term) DropFrom(index);
    }

    /// <summary>A snapshot stands for the entries up to one.</summary>
    public void TakeSnapshot(long index, long term)
    {
        if (index > (Begin?.Index ?? 0)) TakeBegin(index, term);
        (CommitIndex, Restoring) = (Math.Max(CommitIndex, index), null);
    }

    /// <summary>Puts together what was found, when all of it was. The entries then begin at <see cref="HeldFrom"/>.</summary>
    /// <exception cref="InvalidDataException">A record is unsound.</exception>
    public void Complete()
    {
        if (Problem is not null) throw new InvalidDataException(Problem);
        if (Begin is { } begin) BeginAfter(PastGapAfter(begin));
        for (var index = Math.Max(Again.First, Entries.First); index <= Math.Min(Again.Last, Entries.Last); index++)
        {
            Entries.Move(index, Again.PositionOf(index));
        }
    }

    private EntryIndex? HolderOf(long index) =>
        index >= Entries.First && index <= Entries.Last ? Entries : index >= Again.First && index <= Again.Last ? Again : null;

    private long? TermOf(long index) => HolderOf(index)?.TermOf(index);

    private void DropFrom(long index)
    {
        Entries.DropFrom(index);
        Again.DropFrom(index);
    }

    // Damage may have cut off entries that were written again after their first records had gone. The group then begins after the next
    // entry that is there, since it has to know the term of the last one that it lacks.
    private (long Index, long Term) PastGapAfter((long Index, long Term) begin)
    {
        var last = Entries.Last >= Math.Max(Entries.First, begin.Index + 1) ? Entries : Again;
        var isWhole = last.First <= begin.Index + 1 || (Again.First <= begin.Index + 1 && Again.Last >= last.First - 1);
        return !isWhole && last.TermOf(last.First) is { } term ? (last.First, term) : begin;
    }

    private void BeginAfter((long Index, long Term) begin)
    {
        var kept = new List<(long Term, long Position)>();
        for (var index = begin.Index + 1; HolderOf(index) is { } holder; index++)
            kept.Add((holder.TermOf(index)!.Value, holder.PositionOf(index)));
        Entries.Reset(begin.Index, begin.Term);
        foreach (var (term, position) in kept) Entries.Add(term, position);
    }
}
