using System.Collections.Immutable;
using System.Text;

namespace Cheops.Proto.Operations;

/// <summary>What an operation does to its replicant.</summary>
public enum OperationKind : byte
{
    /// <summary>It makes the replicant.</summary>
    Create = 1,
    /// <summary>It changes it.</summary>
    Update = 2,
    /// <summary>It ends it.</summary>
    Delete = 3,
    /// <summary>It moves it to another set of sites.</summary>
    Move = 4,
}

/// <summary>How an operation in doubt is told to have been executed.</summary>
public enum RetrySafety : byte
{
    /// <summary>It need not be told: carrying it out twice is as once.</summary>
    Idempotent = 1,
    /// <summary>By looking for the resource: by its id or its natural key.</summary>
    VerifyByLookup = 2,
    /// <summary>Not at all: a durable mark is made before it is sent, and what the mark leaves open is for a person.</summary>
    JournalFirst = 3,
}

/// <summary>
/// One change to one replicant: the HTTP request as the group's log records it, with meta-ids. <c>ENTRIES.md</c> draws its
/// bytes.
/// </summary>
public record Operation
{
    /// <summary>Bytes of a credential sealed for one site.</summary>
    internal const int SealedSizeMax = 16 * 1024;

    /// <summary>The operator of what several sites have shares of (<c>%</c>).</summary>
    public const byte Divided = 3;

    /// <summary>The operator of what behaves as one copy (<c>&amp;&amp;</c>).</summary>
    public const byte Strong = 1;

    /// <summary>The operator whose changes each site accepts alone (<c>&amp;~</c>).</summary>
    public const byte Mergeable = 2;

    /// <summary>The operator of a fleet's resources. No entry has it: only this site's own records and requests.</summary>
    public const byte OfFleet = 4;

    private const int MethodSizeMax = 32, ResourceSizeMax = Bounds.ServiceNameLengthMax * 4;

    /// <summary>Its id.</summary>
    public required OperationId Id { get; init; }

    /// <summary>What it does.</summary>
    public required OperationKind Kind { get; init; }

    /// <summary>The operator of the scope (0: <c>&amp;</c>, 1: <c>&amp;&amp;</c>, 2: <c>&amp;~</c>, 3: <c>%</c>).</summary>
    public byte Operator { get; init; }

    /// <summary>How it is resolved when in doubt.</summary>
    public RetrySafety RetrySafety { get; init; } = RetrySafety.JournalFirst;

    /// <summary>The site where the request came in; it decides, if it is of the group.</summary>
    public required string Origin { get; init; }

    /// <summary>Whether the site that holds this object knows <see cref="Origin"/> to be true. No entry records it.</summary>
    public bool IsOriginProven { get; init; }

    /// <summary>Whether that site may lack the proof only because it has not heard the origin's keys. No entry records it.</summary>
    public bool IsOriginUnheard { get; init; }

    /// <summary>Whether the site that holds this object knows that the origin's service has accepted it. No entry records it.</summary>
    public bool IsAcceptedAtOrigin { get; init; }

    /// <summary>Whether this object lacks the query, headers, body and credentials, which a <see cref="SealedPart"/> has.</summary>
    public bool IsSealed { get; init; }

    /// <summary>The replicant; a create whose id the service chooses has an empty meta-id.</summary>
    public required ReplicantKey Replicant { get; init; }

    /// <summary>The resource's name in its profile.</summary>
    public required string Resource { get; init; }

    /// <summary>The method.</summary>
    public required string Method { get; init; }

    /// <summary>The target as the client sent it, without a scope's prefix, with meta-ids.</summary>
    public required string Target { get; init; }

    /// <summary>The field lines that go to the service, each with its CR LF; no credential is among them.</summary>
    public ReadOnlyMemory<byte> Headers { get; init; }

    /// <summary>The body; empty when there is none or when <see cref="BodyHash"/> names it.</summary>
    public ReadOnlyMemory<byte> Body { get; init; }

    /// <summary>SHA-256 of a body that is kept by its content; empty for none.</summary>
    public ReadOnlyMemory<byte> BodyHash { get; init; }

    /// <summary>Bytes of the body.</summary>
    public long BodySize { get; init; }

    /// <summary>Whether there is a body at all, be it an empty one.</summary>
    public bool HasBody { get; init; }

    /// <summary>The user that the agent has verified; empty for none.</summary>
    public string User { get; init; } = "";

    /// <summary>The groups of <see cref="User"/>.</summary>
    public ImmutableArray<string> UserGroups { get; init; } = [];

    /// <summary>Whether its user is beyond what released agents carry.</summary>
    public bool HasWideUser => UserNames.IsWide(User, UserGroups);

    /// <summary>The credential's field lines, sealed for each site that has a key; a site that has none is not among them.</summary>
    public ImmutableArray<(string Site, ReadOnlyMemory<byte> Sealed)> Credentials { get; init; } = [];

    /// <summary>When it came in, in milliseconds since 1970 by the clock of <see cref="Origin"/>: for people only.</summary>
    public long AtUnixMs { get; init; }

    /// <summary>The operation as a log records it, without what a derived type adds. Whoever keeps an operation keeps this.</summary>
    public Operation AsRecorded() => EqualityContract == typeof(Operation) ? this : new(this);

    /// <summary>
    /// What of it is larger than an entry may have it, so that other sites would not understand the entry; null when it
    /// fits. What is made of a client's request is asked this before it is proposed.
    /// </summary>
    public string? ExceededLimit() =>
        TooLong(Replicant.MetaId, Bounds.LocalIdSizeMax) ? $"the id in its path has more than {Bounds.LocalIdSizeMax} bytes"
        : TooLong(Method, MethodSizeMax) ? $"its method has more than {MethodSizeMax} bytes"
        : TooLong(Target, Bounds.TargetSizeMax)
            || TooLong(Replicant.Collection, Bounds.TargetSizeMax) ? $"its target has more than {Bounds.TargetSizeMax} bytes"
        : Kind != OperationKind.Delete && Replicant.ExceededLimit() is { } ofKey ? ofKey
        : TooLong(Resource, ResourceSizeMax) ? $"the name of its kind in the profile has more than {ResourceSizeMax} bytes"
        : Headers.Length > Bounds.HeadSizeMax ? $"its headers have more than {Bounds.HeadSizeMax} bytes"
        : Body.Length > Bounds.BodyMemorySizeMax ? $"its body, with ids translated, has more than {Bounds.BodyMemorySizeMax} bytes"
        : UserNames.SizeOf(User, UserGroups) > Bounds.RecordedUserSizeMax
            ? $"the names of its user and of the user's {UserGroups.Length} groups have more than {Bounds.RecordedUserSizeMax} bytes"
        : Credentials.Any(
            static one => one.Sealed.Length > SealedSizeMax) ? $"its credential, sealed for a site, has more than {SealedSizeMax} bytes"
        : SizeAtMost > Bounds.GroupEntrySizeMax && new ProposedEntry(this).Encode().Length > Bounds.GroupEntrySizeMax ? "with its "
            + $"credential for {Credentials.Length} sites, the change has more than {Bounds.GroupEntrySizeMax} bytes"
        : null;

    // Told without writing the entry: a text has at most three bytes a character.
    private long SizeAtMost =>
        1024 + Headers.Length + Body.Length + Credentials.Sum(static one => Bounds.SiteNameLengthMax + 8L + one.Sealed.Length)
        + (3L * (Target.Length + Replicant.Collection.Length + Replicant.MetaId.Length + Resource.Length + User.Length
            + UserGroups.Sum(static group => group.Length + 4L)));

    private static bool TooLong(string text, int sizeMax) => text.Length > sizeMax || Encoding.UTF8.GetByteCount(text) > sizeMax;

    internal void Write(EntryWriter writer)
    {
        writer.Id(Id).Byte((byte)Kind).Byte(Operator).Byte((byte)RetrySafety).Byte(HasBody ? (byte)1 : (byte)0).Number(AtUnixMs)
            .Text(Origin);
        Replicant.Write(writer);
        writer.Text(Resource).Text(Method).Text(Target).Bytes(Headers.Span).Bytes(Body.Span).Bytes(BodyHash.Span).Number(BodySize);
        WriteCredentials(writer.Text(User).Texts(UserGroups));
    }

    internal void WriteCredentials(EntryWriter writer)
    {
        writer.Small(Credentials.Length);
        foreach (var (site, @sealed) in Credentials) writer.Text(site).Bytes(@sealed.Span);
    }

    internal static Operation Read(ref EntryReader reader)
    {
        var id = reader.Id();
        var kind = (OperationKind)reader.Byte();
        var op = reader.Byte();
        var repetition = (RetrySafety)reader.Byte();
        var hasBody = reader.Byte() != 0;
        return new Operation
        {
            Id = id,
            Kind = kind,
            Operator = op,
            RetrySafety = repetition,
            HasBody = hasBody,
            AtUnixMs = reader.Number(),
            Origin = reader.Text(Bounds.SiteNameLengthMax),
            Replicant = ReplicantKey.Read(ref reader),
            Resource = reader.Text(ResourceSizeMax),
            Method = reader.Text(MethodSizeMax),
            Target = reader.Text(Bounds.TargetSizeMax),
            Headers = reader.Bytes(Bounds.HeadSizeMax),
            Body = reader.Bytes(Bounds.BodyMemorySizeMax),
            BodyHash = reader.Bytes(32),
            BodySize = reader.Number(),
            User = reader.Text(Bounds.UserSizeMax),
            UserGroups = [.. reader.Texts(Bounds.UserSizeMax / sizeof(int), Bounds.UserSizeMax)],
            Credentials = ReadCredentials(ref reader),
        };
    }

    // The copies of one entry are mostly one user's, whose groups would not fit in it several times.
    internal static void WriteCopies(EntryWriter writer, ReplicantRecord? record, ImmutableArray<Operation> copies)
    {
        var before = record?.UserGroups ?? [];
        writer.Small(copies.Length);
        foreach (var copy in copies)
        {
            var isSame = writer.Version >= GroupEntry.WideUsers && copy.UserGroups.SequenceEqual(before);
            if (writer.Version >= GroupEntry.WideUsers) writer.Byte(isSame ? (byte)1 : (byte)0);
            var inner = new EntryWriter();
            (isSame ? copy with { UserGroups = [] } : copy).Write(inner);
            writer.Bytes(inner.Written.Span);
            before = copy.UserGroups;
        }
    }

    // The default value when one is malformed.
    internal static ImmutableArray<Operation> ReadCopies(ref EntryReader reader, ReplicantRecord? record)
    {
        var before = record?.UserGroups ?? [];
        var copies = ImmutableArray.CreateBuilder<Operation>();
        for (var left = reader.Count(Bounds.MoveCopiesMax); left > 0; left--)
        {
            var isSame = reader.Version >= GroupEntry.WideUsers && reader.Byte() != 0;
            var inner = new EntryReader(reader.Bytes(Bounds.GroupEntrySizeMax));
            var copy = Read(ref inner);
            if (!inner.IsWhole) return default;
            copies.Add(isSame ? copy with { UserGroups = before } : copy);
            before = copies[^1].UserGroups;
        }

        return copies.ToImmutable();
    }

    internal static ImmutableArray<(string, ReadOnlyMemory<byte>)> ReadCredentials(ref EntryReader reader)
    {
        var count = reader.Count(Bounds.GroupSitesReadMax);
        var credentials = ImmutableArray.CreateBuilder<(string, ReadOnlyMemory<byte>)>(count);
        for (var i = 0; i < count; i++) credentials.Add((reader.Text(Bounds.SiteNameLengthMax), reader.Bytes(SealedSizeMax)));
        return credentials.MoveToImmutable();
    }

    internal bool IsValid =>
        Id.Value != UInt128.Zero && Enum.IsDefined(Kind) && Enum.IsDefined(RetrySafety) && Operator <= Divided && Origin.Length > 0
        && Replicant.Service.Length > 0 && Replicant.Collection.Length > 0 && Method.Length > 0 && Target.StartsWith('/')
        && BodyHash.Length is 0 or 32 && BodySize >= 0 && (HasBody || (Body.IsEmpty && BodyHash.IsEmpty));
}
