using System.Collections.Immutable;
using Cheops.Agent.Health;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Links;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>What one site tells another of its findings, and of the alerts that only it can see.</summary>
internal sealed record HealthReport
{
    /// <summary>Most findings, alerts and unreachable sites in a report.</summary>
    public const int ListedMax = 100;

    /// <summary>Most bytes of a report.</summary>
    public const int SizeMax = 256 * 1024;

    private const byte Format = 1;

    public static HealthReport Empty { get; } = new();

    /// <summary>The digest that its site announced with it.</summary>
    public long Digest { get; init; } = Digests.Quiet;

    /// <summary>For each site, how many of the findings in the groups of both sites name it.</summary>
    public ImmutableArray<(string Site, int Count)> Counts { get; init; } = [];

    public int Unchecked { get; init; }

    public ImmutableArray<NamedFinding> Findings { get; init; } = [];

    public ImmutableArray<SharedAlert> Alerts { get; init; } = [];

    /// <summary>The sites that it should have a link with, and has not.</summary>
    public ImmutableArray<string> Unreachable { get; init; } = [];

    /// <summary>The groups that have replicants, and from which the reading site was removed.</summary>
    public ImmutableArray<GroupId> LeftOut { get; init; } = [];

    public bool IsEmpty =>
        Counts.IsEmpty && Unchecked == 0 && Findings.IsEmpty && Alerts.IsEmpty && Unreachable.IsEmpty && LeftOut.IsEmpty;

    /// <summary>The report without its finding on a replicant; null when it names none.</summary>
    public HealthReport? Without(ReplicantKey key) => Findings.FirstOrDefault(one => one.Key == key) is not { } named ? null : this with
    {
        Findings = Findings.Remove(named),
        Counts =
        [
            .. Counts.Select(one => one with { Count = one.Count - (named.Finding.Sites.Contains(one.Site) ? 1 : 0) })
                .Where(static one => one.Count > 0),
        ],
    };

    public ReadOnlyMemory<byte> Encode()
    {
        var writer = new EntryWriter().Byte(Format).Number(Digest).Small(Unchecked).Texts(Unreachable).Small(Counts.Length);
        foreach (var (site, count) in Counts) writer.Text(site).Small(count);
        writer.Small(Alerts.Length);
        foreach (var alert in Alerts) writer.Text(alert.Name).Text(Excerpts.Of(alert.Summary));
        writer.Small(Findings.Length);
        foreach (var (group, key, finding) in Findings)
            finding.Write(key.Write(writer.Id(new(group.Value))));
        if (!LeftOut.IsEmpty) writer.Small(LeftOut.Length);
        foreach (var group in LeftOut) writer.Id(new(group.Value));
        return writer.Written.Length <= SizeMax || Findings.IsEmpty
            ? writer.Written
            : (this with { Findings = Findings[..(Findings.Length / 2)] }).Encode();
    }

    /// <summary>Null when it is malformed, or of a later format.</summary>
    public static HealthReport? Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new EntryReader(bytes);
        if (reader.Byte() != Format) return null;
        var report = new HealthReport
        {
            Digest = reader.Number(),
            Unchecked = reader.Count(int.MaxValue),
            Unreachable = [.. reader.Texts(ListedMax, Bounds.SiteNameLengthMax)],
        };
        var (counts, alerts, findings) = (new List<(string, int)>(), new List<SharedAlert>(), new List<NamedFinding>());
        for (var left = reader.Count(ListedMax); left > 0; left--)
            counts.Add((reader.Text(Bounds.SiteNameLengthMax), reader.Count(int.MaxValue)));
        for (var left = reader.Count(ListedMax); left > 0; left--)
            alerts.Add(new(reader.Text(Bounds.SiteNameLengthMax), reader.Text(Bounds.ResponseExcerptSizeMax)));
        for (var left = reader.Count(ListedMax); left > 0; left--)
            findings.Add(new(new(reader.Id().Value), ReplicantKey.Read(ref reader), Finding.Read(ref reader)));
        for (var left = reader.IsWhole ? 0 : reader.Count(ListedMax); left > 0; left--)
            report = report with { LeftOut = report.LeftOut.Add(new(reader.Id().Value)) };
        return reader.IsWhole && findings.TrueForAll(static one => !one.Finding.Sites.IsEmpty)
            ? report with { Counts = [.. counts], Alerts = [.. alerts], Findings = [.. findings] }
            : null;
    }
}
