using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Fleets.State;

/// <summary>An admin's statement of the labels of a name. Of two, the higher number counts, and then the higher digest.</summary>
internal sealed record SiteLabels(string Site, Labels Labels, long Number, Statement Statement)
{
    public static SiteLabels Make(string site, Labels labels, long number, string key, Func<byte[], byte[]> sign)
    {
        var body = new EntryWriter().Text(site).Text(labels.ToString()).Number(number);
        return new(site, labels, number, Statement.Make(StatementKind.Labels, body, key, sign));
    }

    /// <summary>Null when the statement is malformed.</summary>
    public static SiteLabels? Read(Statement statement)
    {
        var reader = statement.Open();
        var (site, labels, number) = (reader.Text(Bounds.SiteNameLengthMax), Labels.Parse(reader.Text(Labels.LengthMax)), reader.Number());
        return reader.Failed || labels is null || !ScopeParser.IsName(site) ? null : new(site, labels, number, statement);
    }

    public bool Supersedes(SiteLabels? other) =>
        other is null || (Number != other.Number ? Number > other.Number : Statement.Digest > other.Statement.Digest);
}
