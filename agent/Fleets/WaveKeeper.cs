using System.Collections.Immutable;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Store;

namespace Cheops.Agent.Fleets;

/// <summary>Keeps the reports at an author, and moves the newest edition through its waves.</summary>
internal sealed class WaveKeeper
{
    public const string FileName = "reports";

    /// <summary>How long the author believes its neighbours that a site is reachable.</summary>
    private const int AwakeAgeMaxMs = 15_000;

    /// <summary>Most neighbours that are asked for that at a time.</summary>
    private const int AskedAtOnceMax = 16;

    private readonly FleetParts _parts;
    private readonly Fleet _fleet;
    private readonly SmallFiles _files;
    private readonly Lock _gate = new();
    private volatile ImmutableDictionary<string, Received> _reports = ImmutableDictionary<string, Received>.Empty;
    private (long Number, long At, HashSet<string> Sites) _awake = (0, 0, []);

    /// <remarks>A damaged file counts as empty. Sites report again when the author starts during a roll-out.</remarks>
    public WaveKeeper(FleetParts parts, Fleet fleet, SmallFiles files)
    {
        (_parts, _fleet, _files) = (parts, fleet, files);
        var reader = new EntryReader(files.Read(FileName));
        while (!reader.Failed && !reader.IsWhole)
        {
            var (site, received) =
                (reader.Text(Bounds.SiteNameLengthMax), new Received(reader.Text(64), Report.Read(ref reader), reader.Number()));
            received = received with { Report = received.Report.WithoutQuotes() };
            if (!reader.Failed) _reports = _reports.SetItem(site, received);
        }
    }

    private sealed record Received(string Key, Report Report, long SinceUnixMs);

    /// <summary>Whether time alone may move the open wave on.</summary>
    public bool IsWaiting { get; private set; }

    /// <summary>Whether the open wave has neither passed nor a site to wait for.</summary>
    public bool StandsStill { get; private set; }

    /// <summary>Stores the reports that members have signed.</summary>
    /// <returns>A receipt for each that is meant for this author.</returns>
    /// <exception cref="IOException">They are not durable.</exception>
    public List<Receipt> Take(List<Statement> statements)
    {
        var (taken, signed) = (new List<Receipt>(), statements.ConvertAll(_parts.Trust.SignerOf));
        lock (_gate)
        {
            var reports = _reports;
            foreach (var (statement, site) in statements.Zip(signed))
            {
                var reader = statement.Open();
                var report = Report.Read(ref reader).WithoutQuotes();
                if (site is null || reader.Failed || report.Fleet != _fleet.Name || report.Epoch != _fleet.Head.Epoch) continue;
                var known = reports.GetValueOrDefault(site) is { } before && before.Key == statement.Signer ? before : null;
                taken.Add(new(statement.Digest, known?.Report.Number ?? 0));
                if (known?.Report.Number >= report.Number) continue;
                var goesOn = (known?.Report.Edition, known?.Report.State) == (report.Edition, report.State);
                reports = reports.SetItem(site, new(statement.Signer, report, goesOn ? known!.SinceUnixMs : _parts.NowUnixMs));
            }

            if (reports != _reports) Keep(reports.RemoveRange(reports.Keys.Except(_parts.Trust.Members)));
        }

        return taken;
    }

    /// <summary>The matching sites but the author, by their names. One without an instance reports nothing, and is left out.</summary>
    public List<WaveSite> Sites(Head head) =>
    [
        .. from site in _parts.Trust.Members.Order(StringComparer.Ordinal)
           let labels = _parts.Labels.Of(site)
           where site != _parts.Site && labels.Include(head.Labels)
           let judged = Judge(new(site, Head.WaveOf(labels), FollowState.NotHeard), head)
           where judged.State != FollowState.NotHeard || !_parts.Links.Lacks(site, head.Service)
           select judged,
    ];

    /// <summary>Signs the heads that the reports call for.</summary>
    public async Task AdvanceAsync(Author author)
    {
        while (await NextAsync(author.Head) is ({ } head, { } next))
        {
            using var turn = await _fleet.TakeTurnAsync();
            if (_fleet.Author != author) return;
            if (head != author.Head) continue;
            author.Publish(next);
            if (next.Halt == Halt.Failures)
                _parts.Warn($"the fleet {head.Name} is halted: too many sites have failed to apply edition {head.Newest.Number}");
            else if (next.IsStable) _parts.Tell($"edition {head.Newest.Number} of the fleet {head.Name} is stable");
        }
    }

    /// <summary>Responds to <see cref="FleetCall.Awake"/>.</summary>
    public static ReadOnlyMemory<byte> ServeAwake(FleetParts parts, Fleet fleet, int wave) => Packing.Pack(new EntryWriter().Texts(
        [.. parts.Links.Neighbours.Where(static one => !one.IsSick).Select(static one => one.Name)
            .Where(site => fleet.Matches(site) && Head.WaveOf(parts.Labels.Of(site)) == wave)])
        .Written.Span);

    private async Task<(Head Head, Head? Next)> NextAsync(Head head)
    {
        if (!Rollout.IsJudged(head))
        {
            (IsWaiting, StandsStill) = (false, false);
            return (head, null);
        }

        var sites = Sites(head);
        if (Rollout.WithHalt(head, sites) is var halted && halted.Halt != head.Halt) return (head, halted);

        var isWorking = sites.Exists(site => site.Wave == head.Wave && site.State == FollowState.Working);
        var unheard = Rollout.Unheard(head, sites, _parts.NowUnixMs);
        var isAwaited = isWorking || (head.Halt == Halt.None && unheard.Count > 0 && (await AwakeAsync(head)).Overlaps(unheard));
        var passes = !isAwaited && Rollout.MayPass(head, sites);
        (IsWaiting, StandsStill) = (isAwaited, !isAwaited && !passes);
        return (head, passes ? Rollout.Pass(head, sites, _parts.NowUnixMs) : null);
    }

    private async Task<HashSet<string>> AwakeAsync(Head head)
    {
        if (_awake.Number == head.Number && !_parts.HasPassed(_awake.At, AwakeAgeMaxMs)) return _awake.Sites;

        // A site with a sick disk could not even report, so a wave passes without it.
        var neighbours = _parts.Links.Neighbours;
        HashSet<string> awake = [.. neighbours.Where(static one => !one.IsSick).Select(static one => one.Name)];
        var request = new EntryWriter().Text(head.Name).Byte((byte)head.Wave).Written;
        foreach (var asked in neighbours.Select(static one => one.Name).Order(StringComparer.Ordinal).Chunk(AskedAtOnceMax))
        {
            if (Sites(head).TrueForAll(site => site.Wave != head.Wave || awake.Contains(site.Name))) break;
            foreach (var response in await Task.WhenAll(asked.Select(site => _parts.Links.CallAsync(site, FleetCall.Awake, request))))
                awake.UnionWith(NamesIn(response));
        }

        return (_awake = (head.Number, _parts.Time.GetTimestamp(), awake)).Sites;
    }

    private static string[] NamesIn(ReadOnlyMemory<byte>? response) =>
        new EntryReader(Packing.Unpack(response.GetValueOrDefault().Span, Bounds.MembersMax * (Bounds.SiteNameLengthMax + 8)) ?? default)
            .Texts(Bounds.MembersMax, Bounds.SiteNameLengthMax);

    private WaveSite Judge(WaveSite site, Head head)
    {
        if (_reports.GetValueOrDefault(site.Name) is not var (key, report, since) || _parts.Trust.NameOf(key) != site.Name) return site;
        if (report.Edition != head.Newest)
        {
            var kept = $"the site keeps edition {report.Edition.Number} of a former author until the next edition";
            return report.Edition.IsAfter(head.Newest) ? site with { State = FollowState.Differs, Detail = kept } : site;
        }

        var detail = Printable.Line(report.Detail);
        return report.State == FollowState.Working && _parts.NowUnixMs - since >= Rollout.PatienceMs
            ? site with { State = FollowState.Failed, Detail = $"not ready after {Rollout.PatienceMs / 60_000} minutes: {detail}" }
            : site with { State = report.State, Detail = detail };
    }

    private void Keep(ImmutableDictionary<string, Received> reports)
    {
        var writer = new EntryWriter();
        foreach (var (site, (key, report, since)) in reports) report.Write(writer.Text(site).Text(key)).Number(since);
        _files.Write(FileName, writer.Written.Span);
        _reports = reports;
    }
}
