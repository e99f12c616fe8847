using System.Collections.Immutable;
using Cheops.Agent.Fleets.State;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Store;

namespace Cheops.Agent.Fleets;

/// <summary>A site's last report.</summary>
/// <param name="Key">The key that has signed it.</param>
/// <param name="Report">The report, without a service's text.</param>
/// <param name="SinceUnixMs">Since when the site has had that edition and that state.</param>
internal sealed record ReceivedReport(string Key, Report Report, long SinceUnixMs);

/// <summary>Keeps the reports at an author.</summary>
internal sealed class ReportBook
{
    public const string FileName = "reports";

    private readonly FleetParts _parts;
    private readonly Fleet _fleet;
    private readonly SmallFiles _files;
    private readonly Lock _gate = new();
    private volatile ImmutableDictionary<string, ReceivedReport> _reports = ImmutableDictionary<string, ReceivedReport>.Empty;

    /// <remarks>A damaged file counts as empty. Sites report again when the author starts during a roll-out.</remarks>
    public ReportBook(FleetParts parts, Fleet fleet, SmallFiles files)
    {
        (_parts, _fleet, _files) = (parts, fleet, files);
        var reader = new EntryReader(files.Read(FileName));
        var last = "";
        while (!reader.Failed && !reader.IsWhole)
        {
            // A record without a name has the later members of the one before it.
            var site = reader.Text(Bounds.SiteNameLengthMax);
            var received = site.Length > 0 ? new(reader.Text(64), Report.Read(ref reader), reader.Number())
                : _reports.GetValueOrDefault(last) is { } known && Report.ReadWhole(new(reader.Bytes(Statement.SizeMax))) is { } whole
                    ? known with { Report = whole }
                : null;
            reader.Require(received is not null);
            if (site.Length > 0) last = site;
            if (!reader.Failed) _reports = _reports.SetItem(last, received! with { Report = received.Report.WithoutQuotes() });
        }
    }

    /// <summary>The last report of a member's present box; null for none.</summary>
    public ReceivedReport? Of(string site) =>
        _reports.GetValueOrDefault(site) is { } received && _parts.Trust.NameOf(received.Key) == site ? received : null;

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
                if (site is null || Report.ReadWhole(statement.Open())?.WithoutQuotes() is not { } report
                    || report.Fleet != _fleet.Name || report.Epoch != _fleet.Head.Epoch)
                {
                    continue;
                }

                var known = reports.GetValueOrDefault(site);
                if (known is not null && known.Key != statement.Signer)
                {
                    TellIfLost(site, known.Report, report);
                    known = null;
                }

                taken.Add(new(statement.Digest, known?.Report.Number ?? 0));
                if (known?.Report.Number >= report.Number) continue;
                var goesOn = (known?.Report.Edition, known?.Report.State) == (report.Edition, report.State);
                reports = reports.SetItem(site, new(statement.Signer, report, goesOn ? known!.SinceUnixMs : _parts.NowUnixMs));
            }

            if (reports != _reports) Keep(reports);
        }

        return taken;
    }

    // A box that has only renewed its key reports the same fields.
    private void TellIfLost(string site, Report former, Report now)
    {
        if (former.OwnFields.Length == 0 || former.OwnFields == now.OwnFields) return;
        _parts.RaiseIncident(
            $"the new box of {site} lacks its predecessor's own fields in the fleet {_fleet.Name}: {Printable.Line(former.OwnFields)}. "
            + $"Set them with 'cheops fleets override {_fleet.Name}', which outlasts a box");
    }

    // The report of a removed site stays if the box that replaces it will lack something.
    private void Keep(ImmutableDictionary<string, ReceivedReport> reports)
    {
        var removed = reports.Keys.Except(_parts.Trust.Members).ToList();
        var awaited = removed.Where(site => reports[site].Report.OwnFields.Length > 0)
            .OrderByDescending(site => reports[site].SinceUnixMs).Take(Bounds.MembersMax);
        reports = reports.RemoveRange(removed.Except(awaited));

        var writer = new EntryWriter();
        foreach (var (site, (key, report, since)) in reports)
        {
            report.Write(writer.Text(site).Text(key)).Number(since);
            if (report is not { Marks: ReportMarks.None, OwnFields: "" }) writer.Text("").Bytes(report.WriteWhole(new()).Written.Span);
        }

        _files.Write(FileName, writer.Written.Span);
        _reports = reports;
    }
}
