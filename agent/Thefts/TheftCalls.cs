using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Fleets;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Thefts;

/// <summary>What one site knows about a stolen one.</summary>
/// <param name="Holds">Whether it has shut the site out.</param>
/// <param name="Unproven">Its sites of <c>CHEOPS_PEERS</c>.</param>
/// <param name="Settings">Its settings that name the stolen site.</param>
/// <param name="Resources">The first of the replicants that it shared with the thief.</param>
/// <param name="IsCut">Whether it shared more.</param>
internal sealed record TheftReport(bool Holds, string[] Unproven, string[] Settings, string[] Resources, bool IsCut)
{
    /// <summary>Its fleets whose head a stolen or suspended site has signed.</summary>
    public string[] Fleets { get; init; } = [];
}

/// <summary>Asks other sites whether they have shut a stolen site out and what it leaves there, and responds to the same.</summary>
internal sealed class TheftCalls(TheftParts parts) : AgentServer(Report.Endpoint, parts.Mesh)
{
    /// <summary>Most resources that one site names.</summary>
    public const int ResourcesMax = 1_000;

    private const int TextMax = 2_048, SizeMax = 4 * ResourcesMax * TextMax;

    /// <summary>How long a site that was up is asked again. Ending a link restarts nats-server, which interrupts the others.</summary>
    private const int RetryTimeoutMs = 8_000, PauseMs = 250;

    private static readonly AgentCall<Theft, TheftReport> Report = new(new("cheops.thefts", SizeMax), "/")
    {
        ServesAnyPath = true,
        Request = new(static theft => new EntryWriter().Text(theft.Key).Texts(theft.Names).Written, DecodeTheft),
        Response = new(EncodeReport, DecodeReport),

        // Any site learns whether the key is shut out. Paths and settings are for admins alone.
        Right = CallRights.AnySite,
        Limits = new(SizeMax, Bounds.MemberLookMs),
    };

    private sealed record Theft(string Key, string[] Names);

    /// <summary>This site's own report.</summary>
    /// <param name="key">The stolen key; empty for a site of <c>CHEOPS_PEERS</c>.</param>
    /// <param name="names">The stolen site, and then those that are suspended with it.</param>
    public TheftReport ReportOn(string key, string[] names)
    {
        var (policy, shared) = (parts.Mesh.Policy, parts.SharedWith(names));
        string?[] settings =
        [
            policy.Admins?.Contains(names[0]) == true ? "CHEOPS_ADMINS" : null,
            (policy with { Admins = null }).Named.Contains(names[0]) ? "CHEOPS_ALLOW" : null,
            policy.StandIns.Values.Any(table => table.Sites.Contains(names[0])) ? "CHEOPS_USERS" : null,
        ];
        var resources = shared.Order(StringComparer.Ordinal).Take(ResourcesMax)
            .Select(static one => one[..Math.Min(one.Length, TextMax / 4)]);
        return new(
            parts.Trust.Distrust.IsStolen(key), [.. parts.Unproven()], [.. settings.OfType<string>()], [.. resources],
            shared.Count > ResourcesMax)
        {
            Fleets = [.. parts.Fleets()?.Site.Living.Where(static fleet => fleet.IsStolen).Select(static fleet => fleet.Name) ?? []],
        };
    }

    /// <summary>Another site's report, as of <see cref="ReportOn"/>; null when it does not respond.</summary>
    /// <param name="site">The site that is asked.</param>
    /// <param name="key">The stolen key.</param>
    /// <param name="names">The stolen site, and those that are suspended with it.</param>
    /// <param name="isExpected">Whether the site should accept the removal, so that another response is waited for.</param>
    public async Task<TheftReport?> AskAsync(string site, string key, string[] names, bool isExpected)
    {
        var client = new AgentClient(parts.Mesh, parts.Deadlines);
        var call = Report.With(new(key, names));
        var begun = parts.Time.GetTimestamp();
        while (true)
        {
            var report = (await client.SendAsync(site, call)).Value;
            var isFinal = report is not null && (report.Holds || !isExpected);
            if (isFinal || parts.Time.GetElapsedTime(begun).TotalMilliseconds >= RetryTimeoutMs) return report;
            await Task.Delay(TimeSpan.FromMilliseconds(PauseMs), parts.Time);
        }
    }

    /// <inheritdoc/>
    protected override CallRoute[] Routes() => [Report.HandledBy(HandleReport)];

    private CallReply<TheftReport> HandleReport(string site, Theft theft) => parts.Mesh.Honours(site)
        ? ReportOn(theft.Key, theft.Names)
        : new TheftReport(parts.Trust.Distrust.IsStolen(theft.Key), [], [], [], false);

    // Both bodies may have further fields, of a later release.
    private static Theft? DecodeTheft(ReadOnlyMemory<byte> body)
    {
        var reader = new EntryReader(body);
        var theft = new Theft(reader.Text(64), reader.Texts(Bounds.MembersMax, Bounds.SiteNameLengthMax));
        return reader.Failed || theft.Names.Length == 0 ? null : theft;
    }

    private static ReadOnlyMemory<byte> EncodeReport(TheftReport report) => new EntryWriter()
        .Byte(report.Holds ? (byte)1 : (byte)0).Texts(report.Unproven).Texts(report.Settings)
        .Texts(report.Resources).Byte(report.IsCut ? (byte)1 : (byte)0).Texts(report.Fleets).Written;

    private static TheftReport? DecodeReport(ReadOnlyMemory<byte> body)
    {
        var reader = new EntryReader(body);
        var report = new TheftReport(
            reader.Byte() == 1, Texts(ref reader, Bounds.MembersMax), Texts(ref reader, 8), Texts(ref reader, ResourcesMax),
            reader.Byte() == 1)
        {
            Fleets = Texts(ref reader, FleetSite.FleetsMax),
        };
        return reader.Failed ? null : report;
    }

    // They go to a person's terminal.
    private static string[] Texts(ref EntryReader reader, int countMax) =>
        Array.ConvertAll(reader.Texts(countMax, TextMax), static text => Printable.Line(text));
}
