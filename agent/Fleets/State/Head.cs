using System.Collections.Immutable;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Fleets.State;

/// <summary>The time of one author. Each take counts one further, and the tie-breaker orders two of one count.</summary>
internal readonly record struct Epoch(long Count, long Tie)
{
    /// <summary>More takes than a thief's agent makes.</summary>
    private const int TheftStep = 100_000;

    public static Epoch Read(ref EntryReader reader) => new(reader.Number(), reader.Number());

    public EntryWriter Write(EntryWriter writer) => writer.Number(Count).Number(Tie);

    public bool IsAfter(Epoch other) => Count != other.Count ? Count > other.Count : Tie > other.Tie;

    /// <summary>
    /// The same, above the takes that a thief may have told to sites that were cut off. All authors step alike, so their order stays.
    /// </summary>
    public Epoch AfterThefts(int stolenKeys) =>
        Count / TheftStep >= stolenKeys ? this : this with { Count = (Count % TheftStep) + ((long)stolenKeys * TheftStep) };
}

/// <summary>Names an edition, and orders it among others. The default value names none.</summary>
/// <param name="Root">The hash of its root.</param>
/// <param name="Epoch">The epoch in which it was signed.</param>
/// <param name="Stamp">The author's time in seconds, raised above that of the edition before. A backup sets numbers back.</param>
/// <param name="Number">Its number, for people.</param>
internal readonly record struct EditionName(ObjectHash Root, Epoch Epoch, long Stamp, long Number)
{
    public bool IsNone => Root.IsNone;

    public static EditionName Read(ref EntryReader reader) =>
        new(ObjectHash.Read(ref reader), Epoch.Read(ref reader), reader.Number(), reader.Number());

    public EntryWriter Write(EntryWriter writer) => Epoch.Write(Root.Write(writer)).Number(Stamp).Number(Number);

    public bool IsAfter(EditionName other) => Epoch != other.Epoch ? Epoch.IsAfter(other.Epoch) : Stamp > other.Stamp;
}

/// <summary>Why no further site begins the newest edition. Agents send each other the numbers.</summary>
internal enum Halt : byte
{
    None,

    /// <summary>Too many sites of the open wave have failed.</summary>
    Failures,

    /// <summary>The edition deletes most of the stable one.</summary>
    Deletions,

    /// <summary>Another author has taken the fleet before the edition was stable.</summary>
    Taken,

    /// <summary>Another author has taken the fleet from a stolen or suspended site.</summary>
    Stolen,
}

/// <summary>What an author says of its fleet: which editions there are, and how far the newest may go.</summary>
internal sealed record Head
{
    /// <summary>The wave of the sites that have none of the labels <c>wave=1</c> to <c>wave=9</c>.</summary>
    public const int LastWave = 10;

    public required string Name { get; init; }

    public required string Service { get; init; }

    /// <summary>The labels that a site must all have.</summary>
    public required Labels Labels { get; init; }

    public required string Author { get; init; }

    public required Epoch Epoch { get; init; }

    public long Number { get; init; }

    /// <summary>The start of the author's agent that has signed it.</summary>
    public long Start { get; init; }

    /// <summary>Sites report again when it changes.</summary>
    public long Round { get; init; }

    public EditionName Newest { get; init; }

    public EditionName Stable { get; init; }

    /// <summary>The open wave of the newest edition; 0 before the first, and when the edition is stable.</summary>
    public int Wave { get; init; }

    /// <summary>When that wave was opened, in milliseconds since 1970 by the author's clock.</summary>
    public long OpenedUnixMs { get; init; }

    public Halt Halt { get; init; }

    /// <summary>The notes of the newest deletions, oldest first. They stand here since an edition can take no further members.</summary>
    public ImmutableArray<DeletionNote> DeletionNotes { get; init; } = [];

    /// <summary>Null until it is signed.</summary>
    public Statement? Statement { get; private init; }

    public bool IsStable => Newest == Stable;

    public static int WaveOf(Labels labels) => labels["wave"] is [>= '1' and <= '9' and var digit] ? digit - '0' : LastWave;

    /// <summary>The edition that a site of some wave may begin.</summary>
    public EditionName EditionFor(int wave) => Halt == Halt.None && wave <= Wave ? Newest : Stable;

    public bool Supersedes(Head other) => Epoch != other.Epoch ? Epoch.IsAfter(other.Epoch)
        : Number != other.Number ? Number > other.Number
        : Statement!.Digest > other.Statement!.Digest;

    public Head Signed(string key, Func<byte[], byte[]> sign)
    {
        var body = Epoch.Write(new EntryWriter().Text(Name).Text(Service).Text(Labels.ToString()).Text(Author));
        Stable.Write(Newest.Write(body.Number(Number).Number(Start).Number(Round))).Byte((byte)Wave).Number(OpenedUnixMs).Byte((byte)Halt);
        if (!DeletionNotes.IsEmpty) DeletionNote.WriteAll(body, DeletionNotes);
        return this with { Statement = Statement.Make(StatementKind.Head, body, key, sign) };
    }

    /// <summary>Null when the statement is malformed. A halt of a later version still halts.</summary>
    public static Head? Read(Statement? statement)
    {
        if (statement is null) return null;
        var reader = statement.Open();
        var head = new Head
        {
            Name = reader.Text(Bounds.SiteNameLengthMax),
            Service = reader.Text(Bounds.ServiceNameLengthMax),
            Labels = Labels.Parse(reader.Text(Labels.LengthMax)) ?? Labels.None,
            Author = reader.Text(Bounds.SiteNameLengthMax),
            Epoch = Epoch.Read(ref reader),
            Number = reader.Number(),
            Start = reader.Number(),
            Round = reader.Number(),
            Newest = EditionName.Read(ref reader),
            Stable = EditionName.Read(ref reader),
            Wave = reader.Byte(),
            OpenedUnixMs = reader.Number(),
            Halt = (Halt)reader.Byte(),
            DeletionNotes = DeletionNote.ReadAll(reader),
            Statement = statement,
        };

        // An edition of a later epoch would keep sites from taking those of every later author.
        var isSound = !head.Labels.IsEmpty && !head.Newest.Epoch.IsAfter(head.Epoch) && !head.Stable.Epoch.IsAfter(head.Epoch);
        return !reader.Failed && isSound && ScopeParser.IsName(head.Name) && ScopeParser.IsName(head.Service) ? head : null;
    }
}
