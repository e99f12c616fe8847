using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Fleets.State;

/// <summary>An admin's statement of the labels of a name. Of two, the higher number counts, and then the higher digest.</summary>
internal sealed record SiteLabels(string Site, Labels Labels, long Number, Statement Statement)
{
    /// <summary>The key that gave the labels, if another site has only signed them again or suspended them; else empty.</summary>
    public string Origin { get; private init; } = "";

    /// <summary>The labels that the site had from a stolen or suspended one. They count for nothing until an admin keeps them.</summary>
    public Labels Suspended { get; private init; } = Labels.None;

    /// <summary>The key that has given the labels.</summary>
    public string Giver => Origin.Length > 0 ? Origin : Statement.Signer;

    public static SiteLabels Make(string site, Labels labels, long number, string key, Func<byte[], byte[]> sign) =>
        new(site, labels, number, Statement.Make(StatementKind.Labels, BodyOf(site, labels, number), key, sign));

    /// <summary>The same under another signature. The number stays below that of any later command.</summary>
    public SiteLabels SignedAgain(string key, Func<byte[], byte[]> sign) => (this with { Number = Number + 1 }).PassedOn(Giver, key, sign);

    /// <summary>The statement that the site has no labels for now, which earlier agents understand too.</summary>
    /// <param name="giver">The key that is distrusted.</param>
    /// <param name="number">The statement's number.</param>
    /// <param name="key">This site's key.</param>
    /// <param name="sign">Signs with it.</param>
    public SiteLabels Suspend(string giver, long number, string key, Func<byte[], byte[]> sign) =>
        (this with { Labels = Labels.None, Suspended = Labels.IsEmpty ? Suspended : Labels, Number = number }).PassedOn(giver, key, sign);

    /// <summary>Null when the statement is malformed.</summary>
    public static SiteLabels? Read(Statement statement)
    {
        var reader = statement.Open();
        var (site, labels, number) = (reader.Text(Bounds.SiteNameLengthMax), Labels.Parse(reader.Text(Labels.LengthMax)), reader.Number());
        var (origin, suspended) = reader.IsWhole ? ("", Labels.None) : (reader.Text(64), Labels.Parse(reader.Text(Labels.LengthMax)));
        return reader.Failed || labels is null || suspended is null || !ScopeParser.IsName(site)
            ? null
            : new(site, labels, number, statement) { Origin = origin, Suspended = suspended };
    }

    public bool Supersedes(SiteLabels? other) =>
        other is null || (Number != other.Number ? Number > other.Number : Statement.Digest > other.Statement.Digest);

    private static EntryWriter BodyOf(string site, Labels labels, long number) =>
        new EntryWriter().Text(site).Text(labels.ToString()).Number(number);

    private SiteLabels PassedOn(string origin, string key, Func<byte[], byte[]> sign)
    {
        var body = BodyOf(Site, Labels, Number).Text(origin).Text(Suspended.ToString());
        return this with { Origin = origin, Statement = Statement.Make(StatementKind.Labels, body, key, sign) };
    }
}
