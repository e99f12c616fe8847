using System.Collections.Immutable;
using System.Globalization;
using System.Numerics;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>How a field has come to its users. Agents send each other the numbers.</summary>
internal enum ClaimKind : byte
{
    /// <summary>A request has named or changed it.</summary>
    Written,

    /// <summary>The service has filled it in. It goes with its user, and does not keep that user among the writers.</summary>
    Filled,

    Removed,
}

/// <summary>Whose a field is.</summary>
/// <param name="Users">A bit for each of <see cref="Writers.Users"/>. Only a list that was patched in part has several.</param>
/// <param name="Kind">How it has come to them.</param>
internal readonly record struct Claim(ulong Users, ClaimKind Kind = ClaimKind.Written);

/// <summary>The users whose values a fleet's resource has.</summary>
/// <param name="Users">The users. The first is the maker, who creates replicas, and has each field without a claim.</param>
/// <param name="Claims">The claims by their fields' paths, oldest first.</param>
internal sealed record Writers(ImmutableArray<Actor> Users, OrderedDictionary<string, Claim> Claims)
{
    /// <summary>With so many users, a resource takes no write of another one.</summary>
    public const int UsersMax = 32;

    /// <summary>The bit of the maker.</summary>
    public const ulong Maker = 1;

    /// <summary>The path of the claim that stands for all removals which are too old to be listed.</summary>
    public const string Forgotten = "";

    // Any user can put a part's name into a document, but not a header into an edition.
    private const string Header = "Cheops-Writers", Part = "cheops:writers";

    /// <summary>All users' bits.</summary>
    public ulong All => ulong.MaxValue >> (64 - Users.Length);

    public static Writers Only(Actor user) => new([user], []);

    /// <summary>How many users a content has, without a look at its document.</summary>
    public static int CountIn(FleetContent content) =>
        int.TryParse(content.Repair.Header(Header), CultureInfo.InvariantCulture, out var count) ? count : 1;

    /// <summary>A content without writers is its last user's. Null when they are malformed, or of a later version.</summary>
    public static Writers? In(FleetContent content)
    {
        if (content.Repair.Header(Header).Length == 0) return Only(content.Actor);
        var reader = new EntryReader(ResourceContent.Decode(content.Repair.Body.Span)?.Attachment(Part));
        var (claims, users) = (new OrderedDictionary<string, Claim>(), ImmutableArray.CreateBuilder<Actor>());
        for (var left = reader.Count(Edition.ContentSizeMax); left > 0 && !reader.Failed; left--)
            claims[reader.Text(Edition.ContentSizeMax)] = new((ulong)reader.Number(), (ClaimKind)reader.Byte());
        for (var left = reader.Count(64); left > 0 && !reader.Failed; left--) users.Add(Actor.Read(ref reader));
        var writers = new Writers(users.ToImmutable(), claims);
        return !reader.Failed && users.Count > 0 && claims.Values.All(claim => claim.Users != 0 && (claim.Users & ~writers.All) == 0)
            ? writers
            : null;
    }

    /// <summary>A repair with these writers, where earlier agents do not look.</summary>
    public T Into<T>(T repair) where T : Operation
    {
        if (Users.Length == 1 && Claims.Count == 0) return repair;
        var writer = new EntryWriter().Small(Claims.Count);
        foreach (var (path, claim) in Claims) writer.Text(path).Number((long)claim.Users).Byte((byte)claim.Kind);
        var content = ResourceContent.Decode(repair.Body.Span)!;
        content.Attach(Part, Users.Aggregate(writer.Small(Users.Length), static (to, user) => user.Write(to)).Written.Span);
        return repair.WithBody(content.Encode(content.File?.MediaType, content.File?.Bytes))
            .WithHeader(Header, Users.Length.ToString(CultureInfo.InvariantCulture));
    }

    /// <summary>The users of a value, or of a removal.</summary>
    public ulong Of(Field field) =>
        Claims.TryGetValue(field.Path, out var claim) || (field.Content is null && Claims.TryGetValue(Forgotten, out claim))
            ? claim.Users
            : Maker;

    /// <summary>The users with some bits.</summary>
    public List<Actor> With(ulong bits) => [.. Users.Where((_, at) => (bits >> at & 1) != 0)];

    /// <summary>The position of a user; -1 for none.</summary>
    public int IndexOf(Actor user) => Users.ToList().FindIndex(user.IsSameAs);

    /// <summary>The users' bits one by one, then the combinations that claims have.</summary>
    public IEnumerable<ulong> Groups() => Enumerable.Range(0, Users.Length).Select(static at => 1UL << at)
        .Union(Claims.Values.Select(static claim => claim.Users)).OrderBy(BitOperations.PopCount);

    public bool IsSameAs(Writers other) =>
        Users.Length == other.Users.Length && Users.Zip(other.Users).All(static both => both.First.IsSameAs(both.Second))
        && Claims.Count == other.Claims.Count && Claims.All(one => other.Claims.GetValueOrDefault(one.Key) == one.Value);
}
