using System.Collections.Immutable;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>A user of a fleet's resource, as a follower acts for them. It has no credential.</summary>
/// <param name="Origin">The site that vouches for the user.</param>
/// <param name="User">The asserted user; empty for a named one, or for none.</param>
/// <param name="Groups">The groups of an asserted user.</param>
/// <param name="Headers">The client's address, and what else is said of the user.</param>
internal sealed record Actor(string Origin, string User, ImmutableArray<string> Groups, ReadOnlyMemory<byte> Headers)
{
    /// <summary>Whether a header of an operation says who its user is, or by which address they came.</summary>
    public static bool IsOfUser(string header, ServiceProfile profile) =>
        header is OperationHeaders.Via or OperationHeaders.Named or OperationHeaders.Role || OperationHeaders.Address.Contains(header)
        || ActingHeaders.Has(header) || profile.Rules.FrontProxy?.IsUserHeader(header) == true;

    /// <remarks>The author's signature stands for those of the sites that a name has passed.</remarks>
    public static Actor Of(DecodedOperation write)
    {
        var said = write with { Headers = HeaderLines.Where(write.Headers.Span, name => IsOfUser(name, write.Profile)) };
        if (OperationHeaders.NamedUserOf(write) is not { } named) return new(write.Origin, write.User, write.UserGroups, said.Headers);
        var headers = OperationHeaders.Naming(said.Headers.Span, new(named.Site, named.Name) { Role = named.Role, IsChange = true });
        return new(named.Site, "", [], HeaderLines.Where(headers, static name => name != OperationHeaders.Via));
    }

    /// <summary>The user's name, for people; empty for none.</summary>
    public string Name => OperationHeaders.NamedUserIn(Headers.Span)?.FullName ?? User;

    /// <summary>Some users, for people.</summary>
    public static string NamesOf(IEnumerable<Actor> users) =>
        string.Join(" and ", users.Select(static user => Printable.Line(user.Describe())));

    /// <remarks>Most headers differ with each token and each port of a client. Those that impersonate make another user.</remarks>
    public bool IsSameAs(Actor other) =>
        (Origin, User, Name) == (other.Origin, other.User, other.Name) && Groups.SequenceEqual(other.Groups)
        && ActingAs().SequenceEqual(other.ActingAs());

    /// <summary>An operation as this user's. The head's signature has proven where it comes from.</summary>
    public Operation Make(Operation operation, OperationId id) => operation with
    {
        Id = id,
        Operator = Operation.OfFleet,
        Origin = Origin,
        IsOriginProven = true,
        IsAcceptedAtOrigin = true,
        User = User,
        UserGroups = Groups,
        Headers = (byte[])[.. Headers.Span, .. operation.Headers.Span],
    };

    public EntryWriter Write(EntryWriter writer) => writer.Text(Origin).Text(User).Texts(Groups).Bytes(Headers.Span);

    public static Actor Read(ref EntryReader reader) => new(
        reader.Text(Bounds.SiteNameLengthMax), reader.Text(Bounds.UserSizeMax),
        [.. reader.Texts(Bounds.UserSizeMax / sizeof(int), Bounds.UserSizeMax)], reader.Bytes(Bounds.HeadSizeMax));

    private string Describe() => Name.Length == 0 ? "an anonymous user"
        : HeaderLines.ValueOf(Headers.Span, "Impersonate-User") is { Length: > 0 } other ? $"{other} (by {Name})"
        : Name;

    private byte[] ActingAs() => HeaderLines.Where(Headers.Span, ActingHeaders.SaysWho);
}
