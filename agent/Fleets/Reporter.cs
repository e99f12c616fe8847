using Cheops.Agent.Fleets.State;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Store;

namespace Cheops.Agent.Fleets;

/// <summary>Sends this site's report to the author until that has stored it, and passes the reports of neighbours on.</summary>
internal sealed class Reporter
{
    private const string FileName = "reported";

    /// <summary>How long a site works before it says so. Most are ready by then, which saves a report.</summary>
    private const int WorkingQuietMs = 3_000;

    /// <summary>How long a neighbour gathers reports.</summary>
    private const int GatherMs = 500;

    /// <summary>Most neighbours that one attempt asks.</summary>
    private const int TriedMax = 3;

    private const int BatchMax = 1_024;

    private readonly FleetParts _parts;
    private readonly Fleet _fleet;
    private readonly SmallFiles _files;
    private readonly Lock _gate = new();
    private Batch? _batch;
    private volatile Signed _stored;
    private Signed? _wanted;
    private long _wantedAt;
    private int _skipped;

    public Reporter(FleetParts parts, Fleet fleet, SmallFiles files)
    {
        (_parts, _fleet, _files) = (parts, fleet, files);
        var reader = new EntryReader(files.Read(FileName));
        _stored = new(reader.Text(64), Report.Read(ref reader));
        Chore = new(parts, $"the report on the fleet {fleet.Name}", SendAsync);
    }

    private sealed record Signed(string Key, Report Report)
    {
        // What a site waits for changes too often.
        public bool Says(Signed other) =>
            Key == other.Key && Report with { Number = 0, Detail = "" } == other.Report with { Number = 0, Detail = "" }
            && (Report.State is FollowState.Working or FollowState.Failed || Report.Detail == other.Report.Detail);
    }

    private sealed class Batch
    {
        public List<Statement> Reports { get; } = [];

        public Task<ReadOnlyMemory<byte>?> Sent { get; set; } = null!;
    }

    public Chore Chore { get; }

    public void Tick()
    {
        if (Current() is { } report && (_wanted is null || !report.Says(_wanted)))
        {
            (_wanted, _wantedAt) = (report, _parts.Time.GetTimestamp());
            Chore.Request();
        }

        Chore.Tick();
    }

    /// <summary>Responds to <see cref="FleetCall.Reports"/> with the digests of those that the author has stored.</summary>
    public async Task<ReadOnlyMemory<byte>?> ServeAsync(string site, List<Statement> reports)
    {
        if (_fleet.Author is { } author)
        {
            var taken = author.Waves.Take(reports);
            author.Chore.Request();
            return Numbers.Write(new EntryWriter(), taken).Written;
        }

        // A neighbour passes on only a site's own report, so none goes round in a circle.
        if (reports is not [var own] || _parts.Trust.NameOf(own.Signer) != site || !IsNeighbour(_fleet.Head.Author)) return Absent.Bytes;
        return Numbers.Write(new EntryWriter(), Has(await Gather(own), own) ? [own.Digest] : []).Written;
    }

    private static bool Has(ReadOnlyMemory<byte>? response, Statement report)
    {
        var reader = new EntryReader(response ?? default);
        return Numbers.Read(ref reader, BatchMax).Contains(report.Digest);
    }

    private bool IsNeighbour(string site) => _parts.Links.Neighbours.Any(neighbour => neighbour.Name == site);

    private Signed? Current()
    {
        var (head, progress) = (_fleet.Head, _fleet.Follower.Progress);
        return head.Author == _parts.Site || progress.State == FollowState.NotHeard
            ? null
            : new(_parts.Trust.Key, new(head.Name, head.Epoch, head.Round, progress.Edition, progress.State, progress.Detail));
    }

    private async Task<WorkResult> SendAsync()
    {
        if (Current() is not { } current || current.Says(_stored)) return WorkResult.Done;
        if (current.Report.State == FollowState.Working && !_parts.HasPassed(_wantedAt, WorkingQuietMs)) return WorkResult.Poll;
        if (_parts.Links.Neighbours.Count == 0) return WorkResult.Poll;

        // The author may store it although its response is lost.
        var report = current.Report with { Number = Math.Max(_stored.Report.Number + 1, _parts.NowUnixMs) };
        Keep(new("", report));
        var statement = Statement.Make(StatementKind.Report, report.Write(new EntryWriter()), current.Key, _parts.Trust.Sign);
        foreach (var way in Ways())
        {
            if (!Has(await SendAsync(way, [statement]), statement)) continue;
            Keep(current with { Report = report });
            return WorkResult.Done;
        }

        _skipped += TriedMax;
        return WorkResult.Retry;
    }

    private List<string> Ways()
    {
        var (author, all) = (_fleet.Head.Author, _parts.Links.Neighbours);
        if (IsNeighbour(author)) return [author];
        var others = all.Select((_, at) => all[(at + _skipped) % all.Count].Name);
        return [.. _parts.Links.Between(author).Take(TriedMax - 1).Union(others).Take(TriedMax)];
    }

    private Task<ReadOnlyMemory<byte>?> SendAsync(string site, List<Statement> reports) =>
        _parts.Links.CallAsync(site, FleetCall.Reports, Statement.WriteAll(new EntryWriter().Text(_fleet.Name), reports).Written);

    private Task<ReadOnlyMemory<byte>?> Gather(Statement report)
    {
        lock (_gate)
        {
            if (_batch is not { Reports.Count: < BatchMax })
            {
                _batch = new();
                _batch.Sent = PassOnAsync(_batch);
            }

            _batch.Reports.Add(report);
            return _batch.Sent;
        }
    }

    private async Task<ReadOnlyMemory<byte>?> PassOnAsync(Batch batch)
    {
        await Task.Delay(TimeSpan.FromMilliseconds(GatherMs), _parts.Time);
        lock (_gate)
        {
            if (_batch == batch) _batch = null;
        }

        return IsNeighbour(_fleet.Head.Author) ? await SendAsync(_fleet.Head.Author, batch.Reports) : Absent.Bytes;
    }

    // One without a key is not acknowledged. It needs the disk only if it replaces one that was.
    private void Keep(Signed signed)
    {
        if (signed.Key.Length + _stored.Key.Length > 0)
            _files.Write(FileName, signed.Report.Write(new EntryWriter().Text(signed.Key)).Written.Span);
        _stored = signed;
    }
}
