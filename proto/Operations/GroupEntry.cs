using System.Collections.Immutable;

namespace Cheops.Proto.Operations;

/// <summary>What the deciding site made of an operation.</summary>
public enum Decision : byte
{
    /// <summary>The application did it: every other site does it too.</summary>
    Accepted = 1,
    /// <summary>The application refused it: no other site does it.</summary>
    Refused = 2,
    /// <summary>It surely was not executed, and never will be.</summary>
    NotExecuted = 3,
    /// <summary>The replicant is another group's by now, and so is the operation: no site decides it here. Told by no entry.</summary>
    Moved = 4,
    /// <summary>It was in doubt when a later change needed its place. No further site executes it.</summary>
    GivenUp = 5,
}

/// <summary>What became of an operation at a site that follows.</summary>
public enum SiteResult : byte
{
    /// <summary>Carried out.</summary>
    Applied = 1,
    /// <summary>Refused by the application there: divergence.</summary>
    Failed = 2,
    /// <summary>Left out: by decision of a person, or since the site has no replica (<see cref="ServiceResult.NoReplica"/>).</summary>
    Skipped = 3,
    /// <summary>It may have been executed, and that cannot be told by looking: a person decides.</summary>
    InDoubt = 4,
}

/// <summary>One entry of a replicant group's log. <c>ENTRIES.md</c> beside this file draws its bytes.</summary>
public abstract record GroupEntry
{
    /// <summary>The newest version that this agent reads; older ones it reads too. Each site tells its own in its heartbeats.</summary>
    public const byte Newest = 14;

    /// <summary>The first version whose readers assert every user as it is (<see cref="UserNames"/>).</summary>
    public const byte WideUsers = 5;

    /// <summary>The first version whose readers know the operators <c>&amp;&amp;</c> and <c>&amp;~</c>.</summary>
    public const byte Operators = 6;

    /// <summary>The first version whose outcomes have an effect (<see cref="ServiceResult.Effect"/>).</summary>
    public const byte Effects = 9;

    /// <summary>The first version that has <see cref="Parts"/>.</summary>
    public const byte Sealing = 10;

    /// <summary>The first version whose readers take the marks of skipped changes from a snapshot.</summary>
    public const byte SkipMarks = 11;

    /// <summary>The first version whose readers find <see cref="ServiceResult.Generated"/> in a sealed response.</summary>
    public const byte Digests = 12;

    /// <summary>The first version whose readers know <see cref="Resolve.GiveUp"/> and <see cref="Decision.GivenUp"/>.</summary>
    public const byte Doubts = 13;

    private protected GroupEntry()
    {
    }

    private protected abstract byte Tag { get; }

    /// <summary>The lowest version that says all of it: in this one it is written, where all members of the group read it.</summary>
    public virtual byte Needs => 1;

    /// <summary>Whether it names a user who needs <see cref="WideUsers"/>. It is never written in an older version.</summary>
    public virtual bool HasWideUser => false;

    /// <summary>What is sealed of its requests and responses. An entry with any is never written in an older version.</summary>
    public ImmutableArray<SealedPart> Parts { get; init; } = [];

    private protected abstract void Write(EntryWriter writer);

    /// <summary>The entry with other requests and responses, for sealing and opening them.</summary>
    public virtual GroupEntry Map(Func<Operation, Operation> request, Func<OperationId, ServiceResult, ServiceResult> response) => this;

    /// <summary>The sealed part of an operation's request or response; null for none.</summary>
    public SealedPart? PartOf(OperationId id, bool isResponse) =>
        Parts.FirstOrDefault(part => part.Id == id && part.IsResponse == isResponse);

    /// <summary>Encodes it.</summary>
    /// <param name="read">The newest version that all members of the group read; what an older one has no place for is left out.</param>
    public ReadOnlyMemory<byte> Encode(byte read = Newest)
    {
        var version = Math.Max(Math.Min(read, Needs), !Parts.IsEmpty ? Sealing : HasWideUser ? WideUsers : (byte)0);
        var size = 256;
        foreach (var part in Parts) size += 32 + part.Keys.Length + part.Content.Length;
        if (this is ProposedEntry { Operation: var request }) size += request.Headers.Length + request.Body.Length;
        var writer = new EntryWriter(size) { Version = version }.Byte(version).Byte(Tag);
        if (version >= Sealing) SealedPart.Write(writer, Parts);
        Write(writer);
        return writer.Written;
    }

    /// <summary>Decodes an entry; null when it is malformed, breaks a bound, or is of a version or kind not known here.</summary>
    /// <param name="bytes">The entry; the result refers into it.</param>
    public static GroupEntry? Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new EntryReader(bytes);
        reader.Version = reader.Byte();
        if (reader.Version is 0 or > Newest) return null;
        var tag = reader.Byte();
        var parts = reader.Version >= Sealing ? SealedPart.Read(ref reader) : [];
        var entry = Read(tag, ref reader);
        if (!reader.IsWhole || entry is not { IsValid: true }) return null;
        if (parts.IsEmpty) return entry;

        entry = entry with { Parts = parts };
        return entry.Map(
            request => request with { IsSealed = entry.PartOf(request.Id, isResponse: false) is not null },
            static (_, response) => response with { Effect = Absent.Bytes });
    }

    private static GroupEntry? Read(byte tag, ref EntryReader reader) =>
        tag switch
        {
            1 => new ProposedEntry(Operation.Read(ref reader)),
            2 => OutcomeEntry.Read(ref reader),
            3 => AppliedEntry.Read(ref reader),
            4 => new DeciderEntry(reader.Id(), reader.Text(Bounds.SiteNameLengthMax), reader.Text(Bounds.SiteNameLengthMax)),
            5 => ResolvedEntry.Read(ref reader),
            6 => ClosingEntry.Read(ref reader),
            7 => OpeningEntry.Read(ref reader),
            8 => new MovedEntry(reader.Id(), ReplicantKey.Read(ref reader), reader.Number()),
            9 => new RemovedEntry(reader.Text(Bounds.SiteNameLengthMax)),
            10 => new FreedEntry(reader.Id(), ReplicantKey.Read(ref reader)),
            11 => AdoptedEntry.Read(ref reader),
            16 => AppliedManyEntry.Read(ref reader),
            32 => new ReturnedEntry(reader.Text(Bounds.SiteNameLengthMax), reader.Byte() != 0),
            33 => LapseEntry.Read(ref reader),
            34 => LeftEntry.Read(ref reader),
            37 => new ConfirmedEntry(
                ReplicantKey.Read(ref reader), reader.Text(Bounds.SiteNameLengthMax), reader.Text(Bounds.IdentitySizeMax)),
            _ => null,
        };

    private protected abstract bool IsValid { get; }

    private protected static void WriteResult(EntryWriter writer, OperationId id, string site, byte result, ServiceResult answer)
    {
        writer.Id(id).Text(site).Byte(result).Small(answer.Status).Text(answer.LocalId).Text(answer.Excerpt);
        if (writer.Version >= 2) writer.Text(answer.Identity);
    }

    private protected static byte NeededFor(ServiceResult answer) => answer.Identity.Length > 0 ? (byte)2 : (byte)1;

    private protected static ServiceResult ReadAnswer(ref EntryReader reader) =>
        new(reader.Small(), reader.Text(Bounds.LocalIdSizeMax),
            reader.Text(Bounds.ResponseExcerptSizeMax))
        { Identity = reader.Version >= 2 ? reader.Text(Bounds.IdentitySizeMax) : "" };
}

/// <summary>What a service instance answered, as far as the group remembers it.</summary>
/// <param name="Status">The status code; 0 when there was no answer.</param>
/// <param name="LocalId">The replica's id at the site; empty when the operation made none.</param>
/// <param name="Excerpt">The beginning of the answer's body, where it was a refusal; for people.</param>
public sealed record ServiceResult(int Status, string LocalId, string Excerpt)
{
    /// <summary>
    /// The status with which a site tells that it has no replica: of what it left out (<see cref="SiteResult.Skipped"/>), or was to decide
    /// (<see cref="Decision.NotExecuted"/>). Sites that know no such thing read the rest.
    /// </summary>
    public const int NoReplica = 410;

    /// <summary>How the excerpt ends when a site has no replica because its service has refused the change that was to adopt one.</summary>
    public const string NotAdopted = "so its equal resource was not adopted";

    /// <inheritdoc cref="NotAdopted"/>
    public bool IsRefusedTie => Status == NoReplica && Excerpt.EndsWith(NotAdopted, StringComparison.Ordinal);

    /// <summary>
    /// As <see cref="Identity"/>: a person has said what the replica is. What tells it from others is read when it is looked at first.
    /// </summary>
    public const string Given = "?";

    /// <summary>As <see cref="Identity"/>: a create has made its resource outside the default tenant, so that is no replica.</summary>
    public const string OfOtherTenant = "!tenant";

    /// <summary>What tells the replica that a create has made from another thing of its name; empty when nothing was told.</summary>
    public string Identity { get; init; } = "";

    /// <summary>
    /// The identity in clear, where it has values that the other sites must give their replicas; else empty. It is only ever sealed.
    /// </summary>
    public string Generated { get; init; } = "";

    /// <summary>What the operation has done to the deciding site's replica, in hashes; null when that is not known.</summary>
    public ReadOnlyMemory<byte>? Effect { get; init; }
}

/// <summary>An operation is proposed: from here it has its place among those on its replicant.</summary>
public sealed record ProposedEntry(Operation Operation) : GroupEntry
{
    private protected override byte Tag => 1;

    /// <inheritdoc/>
    public override bool HasWideUser => Operation.HasWideUser;

    /// <inheritdoc/>
    public override byte Needs => Operation.Operator == Operation.Divided ? (byte)3 : (byte)1;

    /// <inheritdoc/>
    public override GroupEntry Map(Func<Operation, Operation> request, Func<OperationId, ServiceResult, ServiceResult> response) =>
        this with { Operation = request(Operation) };

    private protected override void Write(EntryWriter writer) => Operation.Write(writer);

    private protected override bool IsValid => Operation is { IsValid: true, Kind: not OperationKind.Move };
}

/// <summary>The deciding site has decided. Only the first outcome, by whoever is the deciding site then, counts.</summary>
/// <param name="Id">The operation.</param>
/// <param name="Site">The deciding site.</param>
/// <param name="Decision">What came of it.</param>
/// <param name="MetaId">The replicant's meta-id, where the create did not have one yet; else empty.</param>
/// <param name="Answer">What its service answered.</param>
/// <param name="Claim">
/// Index of the entry by which the site last became the deciding one, 0 for the proposal itself: what an agent recorded
/// before it crashed, and what arrives late, does not count any more once it has claimed the operation anew.
/// </param>
public sealed record OutcomeEntry(OperationId Id, string Site, Decision Decision, string MetaId, ServiceResult Answer, long Claim = 0)
    : GroupEntry
{
    /// <summary>Most bytes of an effect.</summary>
    public const int EffectSizeMax = 4_096;

    private protected override byte Tag => 2;

    /// <inheritdoc/>
    public override byte Needs => Decision == Decision.GivenUp ? Doubts : Answer.Effect is null ? NeededFor(Answer) : Effects;

    /// <inheritdoc/>
    public override GroupEntry Map(Func<Operation, Operation> request, Func<OperationId, ServiceResult, ServiceResult> response) =>
        this with { Answer = response(Id, Answer) };

    private protected override void Write(EntryWriter writer)
    {
        WriteResult(writer, Id, Site, (byte)Decision, Answer);
        writer.Text(MetaId).Number(Claim);
        if (writer.Version >= Effects) writer.Bytes(Answer.Effect.GetValueOrDefault().Span);
    }

    internal static OutcomeEntry Read(ref EntryReader reader)
    {
        var id = reader.Id();
        var site = reader.Text(Bounds.SiteNameLengthMax);
        var decision = (Decision)reader.Byte();
        var answer = ReadAnswer(ref reader);
        var (metaId, claim) = (reader.Text(Bounds.LocalIdSizeMax), reader.Number());

        // An open operation must not keep the whole entry in memory.
        if (reader.Version >= Effects) answer = answer with { Effect = reader.Bytes(EffectSizeMax).ToArray() };
        return new OutcomeEntry(id, site, decision, metaId, answer, claim);
    }

    private protected override bool IsValid =>
        Site.Length > 0 && Decision is (Decision.Accepted or Decision.Refused or Decision.NotExecuted or Decision.GivenUp) && Claim >= 0;
}

/// <summary>What became of an operation at a following site.</summary>
/// <param name="Id">The operation.</param>
/// <param name="Site">The site.</param>
/// <param name="Result">What came of it.</param>
/// <param name="Answer">What its service answered.</param>
public sealed record AppliedEntry(OperationId Id, string Site, SiteResult Result, ServiceResult Answer) : GroupEntry
{
    private protected override byte Tag => 3;

    /// <inheritdoc/>
    public override byte Needs => NeededFor(Answer);

    /// <inheritdoc/>
    public override GroupEntry Map(Func<Operation, Operation> request, Func<OperationId, ServiceResult, ServiceResult> response) =>
        this with { Answer = response(Id, Answer) };

    private protected override void Write(EntryWriter writer) => WriteResult(writer, Id, Site, (byte)Result, Answer);

    internal static AppliedEntry Read(ref EntryReader reader)
    {
        var id = reader.Id();
        var site = reader.Text(Bounds.SiteNameLengthMax);
        var result = (SiteResult)reader.Byte();
        return new AppliedEntry(id, site, result, ReadAnswer(ref reader));
    }

    private protected override bool IsValid => Site.Length > 0 && Enum.IsDefined(Result);
}

/// <summary>
/// Another site decides an operation, since the one that was to has fallen silent; or the same site claims it anew, after
/// a crash, before it looks at what it may have executed.
/// </summary>
/// <param name="Id">The operation.</param>
/// <param name="Before">Who was to decide; when that is somebody else by now, nothing changes.</param>
/// <param name="Now">Who decides.</param>
public sealed record DeciderEntry(OperationId Id, string Before, string Now) : GroupEntry
{
    private protected override byte Tag => 4;

    private protected override void Write(EntryWriter writer) => writer.Id(Id).Text(Before).Text(Now);

    private protected override bool IsValid => Before.Length > 0 && Now.Length > 0;
}

/// <summary>How a person resolves what failed, or is in doubt, at a site.</summary>
public enum Resolve : byte
{
    /// <summary>Carry it out, again if need be.</summary>
    Retry = 1,
    /// <summary>Leave it out.</summary>
    Skip = 2,
    /// <summary>It was executed there.</summary>
    Done = 3,
    /// <summary>In entries only: if it still waits, the site may use its own credential. Otherwise nothing changes.</summary>
    Permit = 4,
    /// <summary>In entries only: if it is an undecided change that is still in doubt at the site, it is given up.</summary>
    GiveUp = 5,
}

/// <summary>A person has resolved what failed, or is in doubt, at a site.</summary>
/// <param name="Id">The operation.</param>
/// <param name="Site">The site.</param>
/// <param name="How">What is to be done there, or was.</param>
/// <param name="LocalId">The id that the replica got there, of a create that was executed; else empty.</param>
/// <param name="MetaId">The replicant's meta-id, where it has none yet; <see cref="Superseded"/>; else empty.</param>
public sealed record ResolvedEntry(OperationId Id, string Site, Resolve How, string LocalId = "", string MetaId = "") : GroupEntry
{
    /// <summary>The <see cref="MetaId"/> of a skip that follows a repair. Earlier agents read no meta-id in a skip.</summary>
    public const string Superseded = "superseded";

    /// <inheritdoc/>
    public override byte Needs => How switch
    {
        Resolve.Permit => Operators,
        Resolve.GiveUp => Doubts,
        _ => 1,
    };

    private protected override byte Tag => 5;

    private protected override void Write(EntryWriter writer) => writer.Id(Id).Text(Site).Byte((byte)How).Text(LocalId).Text(MetaId);

    internal static ResolvedEntry Read(ref EntryReader reader) => new(
        reader.Id(), reader.Text(Bounds.SiteNameLengthMax), (Resolve)reader.Byte(), reader.Text(Bounds.LocalIdSizeMax),
        reader.Text(Bounds.LocalIdSizeMax));

    private protected override bool IsValid => Site.Length > 0 && Enum.IsDefined(How);
}
