using System.Collections.Immutable;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Fleets.State;

/// <summary>An admin's statement of the labels of a name. Of two, the higher number counts, and then the higher digest.</summary>
internal sealed record SiteLabels(string Site, Labels Labels, long Number, Statement Statement)
{
    private const int FormerSignersMax = 32, AncestorsMax = 16;

    /// <summary>The latest keys that had signed some of the labels before another site carried them over, or suspended them.</summary>
    public string[] FormerSigners { get; private init; } = [];

    /// <summary>The labels that the site had from a stolen or suspended one. They count for nothing until an admin keeps them.</summary>
    public Labels Suspended { get; private init; } = Labels.None;

    /// <summary>The digests of the latest statements that led to this one; null in that of an earlier release.</summary>
    public ImmutableArray<long>? Ancestors { get; private init; }

    /// <summary>The first statement for a name.</summary>
    public static SiteLabels Make(string site, Labels labels, long number, string key, Func<byte[], byte[]> sign) =>
        new SiteLabels(site, labels, number, null!) { Ancestors = [] }.Signed(key, sign);

    /// <summary>The next statement. Where it carries labels over that its signer has not named, those still rest on their keys.</summary>
    public SiteLabels Next(Labels labels, bool carriesOver, long number, string key, Func<byte[], byte[]> sign) =>
        (this with { Labels = labels, Suspended = Labels.None, Number = number }).Following(carriesOver, key, sign);

    /// <summary>Whether its signer is known not to have heard of another statement, whose change is lost then.</summary>
    public bool Overlooks(SiteLabels other) =>
        Ancestors is { Length: < AncestorsMax } known && !known.Contains(other.Statement.Digest) && !Labels.Equals(other.Labels);

    /// <summary>Whether one of some keys has signed it, now or before.</summary>
    public bool IsFrom(Func<string, bool> isKey) => isKey(Statement.Signer) || FormerSigners.Any(isKey);

    /// <summary>Whether it rests on a distrusted key. It is harmless that a trusted one says that a site has no labels.</summary>
    public bool RestsOn(Func<string, bool> isDistrusted) => Labels.IsEmpty ? isDistrusted(Statement.Signer) : IsFrom(isDistrusted);

    /// <summary>The same under another signature. The number stays below that of any later command.</summary>
    public SiteLabels SignedAgain(string key, Func<byte[], byte[]> sign) =>
        (this with { Number = Number + 1 }).Following(carriesOver: true, key, sign);

    /// <summary>The statement that the site has no labels for now, which earlier agents understand too.</summary>
    public SiteLabels Suspend(long number, string key, Func<byte[], byte[]> sign) =>
        (this with { Labels = Labels.None, Suspended = Labels.IsEmpty ? Suspended : Labels, Number = number })
            .Following(carriesOver: true, key, sign);

    /// <summary>Null when the statement is malformed.</summary>
    public static SiteLabels? Read(Statement statement)
    {
        var reader = statement.Open();
        var (site, labels, number) = (reader.Text(Bounds.SiteNameLengthMax), Labels.Parse(reader.Text(Labels.LengthMax)), reader.Number());
        var signers = reader.IsWhole ? [] : reader.Texts(FormerSignersMax, 64);
        var suspended = reader.IsWhole ? Labels.None : Labels.Parse(reader.Text(Labels.LengthMax));
        var ancestors = reader.IsWhole ? (ImmutableArray<long>?)null : Numbers.Read(ref reader, AncestorsMax);
        return reader.Failed || labels is null || suspended is null || !ScopeParser.IsName(site)
            ? null
            : new(site, labels, number, statement) { FormerSigners = signers, Suspended = suspended, Ancestors = ancestors };
    }

    public bool Supersedes(SiteLabels? other) =>
        other is null || (Number != other.Number ? Number > other.Number : Statement.Digest > other.Statement.Digest);

    private SiteLabels Following(bool carriesOver, string key, Func<byte[], byte[]> sign) => (this with
    {
        FormerSigners = carriesOver ? [.. FormerSigners.Union([Statement.Signer]).TakeLast(FormerSignersMax)] : [],
        Ancestors = [.. (Ancestors ?? []).Add(Statement.Digest).TakeLast(AncestorsMax)],
    }).Signed(key, sign);

    private SiteLabels Signed(string key, Func<byte[], byte[]> sign)
    {
        var body = new EntryWriter().Text(Site).Text(Labels.ToString()).Number(Number).Texts(FormerSigners).Text(Suspended.ToString());
        return this with { Statement = Statement.Make(StatementKind.Labels, Numbers.Write(body, Ancestors!.Value), key, sign) };
    }
}
