using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Fleets.State;

/// <summary>An admin's statement of the labels of a name. Of two, the higher number counts, and then the higher digest.</summary>
internal sealed record SiteLabels(string Site, Labels Labels, long Number, Statement Statement)
{
    private const int FormerSignersMax = 32;

    /// <summary>The latest keys that had signed the labels before another site signed them again, or suspended them.</summary>
    public string[] FormerSigners { get; private init; } = [];

    /// <summary>The labels that the site had from a stolen or suspended one. They count for nothing until an admin keeps them.</summary>
    public Labels Suspended { get; private init; } = Labels.None;

    public static SiteLabels Make(string site, Labels labels, long number, string key, Func<byte[], byte[]> sign) =>
        new(site, labels, number, Statement.Make(StatementKind.Labels, BodyOf(site, labels, number), key, sign));

    /// <summary>Whether one of some keys has signed it, now or before.</summary>
    public bool IsFrom(Func<string, bool> isKey) => isKey(Statement.Signer) || FormerSigners.Any(isKey);

    /// <summary>Whether it rests on a distrusted key. It is harmless that a trusted one says that a site has no labels.</summary>
    public bool RestsOn(Func<string, bool> isDistrusted) => Labels.IsEmpty ? isDistrusted(Statement.Signer) : IsFrom(isDistrusted);

    /// <summary>The same under another signature. The number stays below that of any later command.</summary>
    public SiteLabels SignedAgain(string key, Func<byte[], byte[]> sign) => (this with { Number = Number + 1 }).PassedOn(key, sign);

    /// <summary>The statement that the site has no labels for now, which earlier agents understand too.</summary>
    public SiteLabels Suspend(long number, string key, Func<byte[], byte[]> sign) =>
        (this with { Labels = Labels.None, Suspended = Labels.IsEmpty ? Suspended : Labels, Number = number }).PassedOn(key, sign);

    /// <summary>Null when the statement is malformed.</summary>
    public static SiteLabels? Read(Statement statement)
    {
        var reader = statement.Open();
        var (site, labels, number) = (reader.Text(Bounds.SiteNameLengthMax), Labels.Parse(reader.Text(Labels.LengthMax)), reader.Number());
        var signers = reader.IsWhole ? [] : reader.Texts(FormerSignersMax, 64);
        var suspended = reader.IsWhole ? Labels.None : Labels.Parse(reader.Text(Labels.LengthMax));
        return reader.Failed || labels is null || suspended is null || !ScopeParser.IsName(site)
            ? null
            : new(site, labels, number, statement) { FormerSigners = signers, Suspended = suspended };
    }

    public bool Supersedes(SiteLabels? other) =>
        other is null || (Number != other.Number ? Number > other.Number : Statement.Digest > other.Statement.Digest);

    private static EntryWriter BodyOf(string site, Labels labels, long number) =>
        new EntryWriter().Text(site).Text(labels.ToString()).Number(number);

    private SiteLabels PassedOn(string key, Func<byte[], byte[]> sign)
    {
        string[] signers = [.. FormerSigners.Append(Statement.Signer).TakeLast(FormerSignersMax)];
        var body = BodyOf(Site, Labels, Number).Texts(signers).Text(Suspended.ToString());
        return this with { FormerSigners = signers, Statement = Statement.Make(StatementKind.Labels, body, key, sign) };
    }
}
