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

    /// <summary>The highest number that a receipt may name. A thief must not use up the numbers.</summary>
    private const long FormerMax = long.MaxValue / 2;

    private readonly FleetParts _parts;
    private readonly Fleet _fleet;
    private readonly SmallFiles _files;
    private readonly Lock _gate = new();
    private readonly bool _hadFollowed;
    private Batch? _batch;
    private volatile Signed _stored;
    private Signed? _wanted;
    private long _wantedAt;
    private int _skipped;

    public Reporter(FleetParts parts, Fleet fleet, SmallFiles files)
    {
        (_parts, _fleet, _files) = (parts, fleet, files);
        var reader = new EntryReader(files.Read(FileName));

        // The disk may have gone back, so each start reports again.
        _stored = new Signed(reader.Text(64), Report.Read(ref reader)) with { Key = "" };
        _hadFollowed = _stored.Report.State != FollowState.NotHeard;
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
        var report = Current();
        lock (_gate)
        {
            if (report is not null && (_wanted is null || !report.Says(_wanted)))
            {
                (_wanted, _wantedAt) = (report, _parts.Time.GetTimestamp());
                Chore.Request();
            }
        }

        Chore.Tick();
    }

    /// <summary>Responds to <see cref="FleetCall.Reports"/> with receipts for those that the author has stored.</summary>
    public async Task<ReadOnlyMemory<byte>?> ServeAsync(string site, List<Statement> reports)
    {
        if (_fleet.Author is { } author)
        {
            var taken = author.Waves.Reports.Take(reports);
            author.Chore.Request();
            return Receipt.WriteAll(taken);
        }

        // A neighbour passes on only a site's own report, so none goes round in a circle.
        if (reports is not [var own] || _parts.Trust.NameOf(own.Signer) != site || !IsNeighbour(_fleet.Head.Author)) return Absent.Bytes;
        return Receipt.WriteAll(Receipt.Find(await Gather(own), own, BatchMax) is { } receipt ? [receipt] : []);
    }

    private bool IsNeighbour(string site) => _parts.Links.Neighbours.Any(neighbour => neighbour.Name == site);

    private Signed? Current()
    {
        var (head, progress) = (_fleet.Head, _fleet.Follower.Progress);
        var detail = Quotes.Vouched(Quotes.Withheld(progress.Detail));

        // A site that waits for its first edition has nothing to say, unless the author may have a report from before a loss of its data.
        // The author of a deleted fleet waits to hear that the site has nothing of it.
        var isAwaited = head.IsDeleted ? _fleet.Ending.HasEnded || _hadFollowed : _fleet.MayHaveForgotten && _fleet.IsFollowedHere;
        if (head.Author == _parts.Site || (progress.State == FollowState.NotHeard && !isAwaited)) return null;

        var isOutside = progress.Edition != head.Newest && !_fleet.Follower.IsInWindow;
        return new(_parts.Trust.Key, new(head.Name, head.Epoch, head.Round, progress.Edition, progress.State, detail)
        {
            Marks = (progress.IsBroken ? ReportMarks.Broken : 0) | (isOutside ? ReportMarks.OutsideWindow : 0),
            OwnFields = progress.OwnFields,
        });
    }

    private async Task<WorkResult> SendAsync()
    {
        if (Current() is not { } current || current.Says(_stored)) return WorkResult.Done;
        if (current.Report.State == FollowState.Working && !_parts.HasPassed(_wantedAt, WorkingQuietMs)) return WorkResult.Poll;
        if (_parts.Links.Neighbours.Count == 0) return WorkResult.Poll;

        // The author may store it although its response is lost.
        var remembered = _stored.Report.Number;
        var report = current.Report with { Number = Math.Max(remembered + 1, _parts.NowUnixMs) };
        Keep(report);
        var statement = Statement.Make(StatementKind.Report, report.WriteWhole(new()), current.Key, _parts.Trust.Sign);
        foreach (var way in Ways())
        {
            if (Receipt.Find(await SendAsync(way, [statement]), statement, BatchMax) is not { Former: <= FormerMax and var former })
                continue;

            // The author has a report that this site has forgotten. If the clock is behind too, that one still counts.
            if (former > remembered && former != report.Number) _fleet.MayHaveForgotten = true;
            if (former > report.Number) Keep(report with { Number = former });
            else _stored = current with { Report = report };
            return former > report.Number ? WorkResult.Poll : WorkResult.Done;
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

    // One without a key is not acknowledged.
    private void Keep(Report report)
    {
        _files.Write(FileName, report.Write(new EntryWriter().Text("")).Written.Span);
        _stored = new("", report);
    }
}
