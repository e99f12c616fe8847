using System.Collections.Immutable;
using Cheops.Agent.Fleets.State;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Fleets;

/// <summary>What an author must not forget beside its changes.</summary>
/// <param name="Head">The last head that it has signed. Its draft builds on that one's newest edition.</param>
/// <param name="Signed">For each of its latest starts, the number of the last head that it has signed.</param>
internal sealed record AuthorState(Head Head, ImmutableArray<WritePlace> Signed)
{
    private const int StartsMax = 256;

    /// <summary>The state after another head.</summary>
    public AuthorState With(Head head) =>
        new(head, [.. Signed.Where(one => one.Start != head.Start).TakeLast(StartsMax - 1), new(head.Start, head.Number)]);

    /// <summary>Whether a head shows that another agent is the author, or was while this one's disk lay in a backup.</summary>
    public bool IsEndedBy(Head heard)
    {
        if (heard.Epoch != Head.Epoch) return heard.Epoch.IsAfter(Head.Epoch);
        var isForgotten = Signed.Length == StartsMax && heard.Number < Signed[0].Place;
        return !isForgotten && !Signed.Any(one => one.Start == heard.Start && one.Place >= heard.Number);
    }

    public ReadOnlyMemory<byte> Write() => Signed.Aggregate(
        new EntryWriter().Bytes(Head.Statement!.Written).Small(Signed.Length),
        static (writer, one) => writer.Number(one.Start).Number(one.Place)).Written;

    /// <summary>Null when it is malformed.</summary>
    public static AuthorState? Read(ReadOnlyMemory<byte> written)
    {
        var reader = new EntryReader(written);
        var head = Head.Read(Statement.Read(StatementKind.Head, reader.Bytes(Statement.SizeMax).Span));
        var signed = new WritePlace[reader.Count(StartsMax)];
        for (var at = 0; at < signed.Length; at++) signed[at] = new(reader.Number(), reader.Number());
        return head is null || reader.Failed ? null : new(head, [.. signed]);
    }
}
