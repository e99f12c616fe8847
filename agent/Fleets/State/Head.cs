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

    /// <summary>Whether it is a fleet's first. Of two foundings the earlier wins, so only their tie-breakers are negative.</summary>
    public bool IsFounding => Tie < 0;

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

    /// <summary>Only in the bytes of a head: earlier agents take a pause for a halt.</summary>
    Paused,

    /// <summary>The edition drops or renames the target of an override.</summary>
    Targets,
}

/// <summary>What an author says of its fleet: which editions there are, and how far the newest may go.</summary>
internal sealed record Head
{
    /// <summary>The wave of the sites that have none of the labels <c>wave=1</c> to <c>wave=9</c>.</summary>
    public const int LastWave = 10;

    // No site has these labels, so earlier agents leave a fleet whose sites they cannot tell.
    private static readonly Labels OfLaterSelector = Labels.Parse("cheops.upgrade=needed")!;
    private static readonly Labels OfDeleted = Labels.Parse("cheops.fleet=deleted")!;

    private Selector? _selector;

    public required string Name { get; init; }

    public required string Service { get; init; }

    /// <summary>The labels that a site must all have, as earlier agents are told. <see cref="Selector"/> has the last word.</summary>
    public required Labels Labels
    {
        get;
        init => (field, _selector) = (value, null);
    }

    /// <summary>The fleet's sites.</summary>
    public Selector Selector
    {
        get => _selector ?? Selector.Of(Labels);
        init
        {
            Labels = value.IsPlain ? value.Required : OfLaterSelector;
            _selector = value.IsPlain ? null : value;
        }
    }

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

    /// <summary>When that wave was opened or has last admitted sites, in milliseconds since 1970 by the author's clock.</summary>
    public long OpenedUnixMs { get; init; }

    public Halt Halt { get; init; }

    /// <summary>The notes of the newest deletions, oldest first. They stand here since an edition can take no further members.</summary>
    public ImmutableArray<DeletionNote> DeletionNotes { get; init; } = [];

    public FleetSettings Settings { get; init; } = FleetSettings.Released;

    /// <summary>
    /// Under <see cref="FleetSettings.AtOnce"/>: the <see cref="Entry.NameOf"/> each site that may begin the newest edition.
    /// </summary>
    public ImmutableArray<long> Admitted { get; init; } = [];

    /// <summary>How many editions in a row, up to the newest, have replaced one that was rolling out.</summary>
    public int Replacements { get; init; }

    /// <summary>The last wave that a person has passed. Failures up to that wave no longer halt the newest edition.</summary>
    public int Forgiven { get; init; }

    /// <summary>The latest deletion of a fleet of this name; null for none.</summary>
    public FleetEnd? End { get; init; }

    /// <summary>Whether no fleet has been founded since <see cref="End"/>.</summary>
    public bool IsDeleted { get; private init; }

    /// <summary>Tells the fleets of one name apart.</summary>
    public long Generation => End?.Count ?? 0;

    /// <summary>Whether it has members that agents up to 0.3.0 neither read nor write.</summary>
    public bool HasLaterMembers => _selector is not null || End is not null || !Admitted.IsEmpty || Replacements + Forgiven > 0
        || Settings is not { SoakSeconds: 0, GatesSites: false, IsPaused: false, Pins: [] };

    /// <summary>Null until it is signed.</summary>
    public Statement? Statement { get; private init; }

    public bool IsStable => Newest == Stable;

    public static int WaveOf(Labels labels) => labels["wave"] is [>= '1' and <= '9' and var digit] ? digit - '0' : LastWave;

    /// <summary>The edition that a site of some wave may begin.</summary>
    public EditionName EditionFor(int wave) => Halt == Halt.None && !Settings.IsPaused && wave <= Wave ? Newest : Stable;

    /// <summary>The edition that one site may begin, within its window; none for a pinned site.</summary>
    public EditionName EditionFor(string site, Labels labels) => Settings.IsPinned(site) ? default
        : Settings.AtOnce > 0 && !Admitted.Contains(Entry.NameOf(site)) ? Stable
        : EditionFor(WaveOf(labels));

    /// <summary>Whether a site with some labels is one of the fleet's.</summary>
    public bool Matches(Labels labels) => !IsDeleted && (_selector?.Matches(labels) ?? labels.Include(Labels));

    /// <summary>The head that deletes the fleet. It has no editions, and no settings.</summary>
    public Head Deleted(bool removes) => new()
    {
        Name = Name,
        Service = Service,
        Labels = OfDeleted,
        Author = Author,
        Epoch = Epoch,
        Round = Round,
        DeletionNotes = DeletionNotes,
        End = new(Generation + 1, Author, Selector, removes),
        IsDeleted = true,
    };

    public bool Supersedes(Head other) => Epoch != other.Epoch ? Epoch.IsAfter(other.Epoch)
        : Number != other.Number ? Number > other.Number
        : Statement!.Digest > other.Statement!.Digest;

    public Head Signed(string key, Func<byte[], byte[]> sign)
    {
        var body = Epoch.Write(new EntryWriter().Text(Name).Text(Service).Text(Labels.ToString()).Text(Author));
        Stable.Write(Newest.Write(body.Number(Number).Number(Start).Number(Round))).Byte((byte)Wave).Number(OpenedUnixMs)
            .Byte((byte)(Halt == Halt.None && Settings.IsPaused ? Halt.Paused : Halt));
        if (!DeletionNotes.IsEmpty || HasLaterMembers) DeletionNote.WriteAll(body, DeletionNotes);
        if (HasLaterMembers)
        {
            Numbers.Write(Settings.Write(body.Text(_selector?.ToString() ?? "")), Admitted).Byte((byte)Replacements).Byte((byte)Forgiven);
            FleetEnd.Write(body, End).Byte(IsDeleted ? (byte)1 : (byte)0);
        }

        // A later note stands in for an earlier one. With a single note, the bounds of all members fit a statement.
        return body.Written.Length > Statement.BodySizeMax && DeletionNotes.Length > 1
            ? (this with { DeletionNotes = DeletionNotes[1..] }).Signed(key, sign)
            : this with { Statement = Statement.Make(StatementKind.Head, body, key, sign) };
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
            Statement = statement,
        };
        if (!reader.Failed && !reader.IsWhole) head = head with { DeletionNotes = DeletionNote.ReadAll(ref reader) };
        if (!reader.Failed && !reader.IsWhole) head = head.WithLaterMembers(ref reader);

        // An edition of a later epoch would keep sites from taking those of every later author.
        var isSound = !head.Labels.IsEmpty && !head.Newest.Epoch.IsAfter(head.Epoch) && !head.Stable.Epoch.IsAfter(head.Epoch);
        return !reader.Failed && isSound && ScopeParser.IsName(head.Name) && ScopeParser.IsName(head.Service) ? head : null;
    }

    private Head WithLaterMembers(ref EntryReader reader)
    {
        var conditions = reader.Text(Selector.LengthMax);
        var selector = conditions.Length == 0 ? Selector : Selector.Parse(conditions);
        var head = this with
        {
            Selector = selector ?? Selector,
            Settings = FleetSettings.Read(ref reader),
            Admitted = Numbers.Read(ref reader, FleetSettings.AtOnceMax),
            Replacements = reader.Byte(),
            Forgiven = reader.Byte(),
            End = FleetEnd.Read(ref reader),
            IsDeleted = reader.Byte() != 0,
            Halt = Halt == Halt.Paused ? Halt.None : Halt,
        };
        reader.Require(selector is not null && (!head.IsDeleted || head.End is not null));
        return head;
    }
}
