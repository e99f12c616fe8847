using Cheops.Agent.Calls;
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
internal sealed class TheftCalls(TheftParts parts) : AgentService(LinkService, SizeMax)
{
    public const string LinkService = "cheops.thefts";

    /// <summary>Most resources that one site names.</summary>
    public const int ResourcesMax = 1_000;

    private const int TextMax = 2_048, SizeMax = 4 * ResourcesMax * TextMax;

    /// <summary>How long a site that was up is asked again. Ending a link restarts nats-server, which interrupts the others.</summary>
    private const int PatienceMs = 8_000, PauseMs = 250;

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
            Fleets = [.. parts.Fleets()?.Site.All.Where(static fleet => fleet.IsStolen).Select(static fleet => fleet.Name) ?? []],
        };
    }

    /// <summary>Another site's report, as of <see cref="ReportOn"/>; null when it does not respond.</summary>
    /// <param name="site">The site that is asked.</param>
    /// <param name="key">The stolen key.</param>
    /// <param name="names">The stolen site, and those that are suspended with it.</param>
    /// <param name="isExpected">Whether the site should accept the removal, so that another response is waited for.</param>
    public async Task<TheftReport?> AskAsync(string site, string key, string[] names, bool isExpected)
    {
        var (request, begun) = (new EntryWriter().Text(key).Texts(names).Written, parts.Time.GetTimestamp());
        while (true)
        {
            var report = await TryAskAsync(site, request);
            var isFinal = report is not null && (report.Holds || !isExpected);
            if (isFinal || parts.Time.GetElapsedTime(begun).TotalMilliseconds >= PatienceMs) return report;
            await Task.Delay(TimeSpan.FromMilliseconds(PauseMs), parts.Time);
        }
    }

    protected override Task<AgentResponse> HandleAsync(AgentRequest request)
    {
        var reader = new EntryReader(request.Body ?? default);
        var (key, names) = (reader.Text(64), reader.Texts(Bounds.MembersMax, Bounds.SiteNameLengthMax));
        if (reader.Failed || names.Length == 0) return Task.FromResult(new AgentResponse(400));

        // Paths and settings are for admins alone.
        var report = parts.Mesh.Honours(request.Site) ? ReportOn(key, names) : new(parts.Trust.Distrust.IsStolen(key), [], [], [], false);
        var writer = new EntryWriter().Byte(report.Holds ? (byte)1 : (byte)0).Texts(report.Unproven).Texts(report.Settings);
        writer.Texts(report.Resources).Byte(report.IsCut ? (byte)1 : (byte)0).Texts(report.Fleets);
        return Task.FromResult(AgentResponse.Binary(writer.Written));
    }

    private async Task<TheftReport?> TryAskAsync(string site, ReadOnlyMemory<byte> request)
    {
        try
        {
            var client = new AgentClient(LinkService, new CallLimits(SizeMax, Bounds.MemberLookMs), parts.Mesh, parts.Deadlines);
            var response = await client.PostAsync(site, "/", request);
            var reader = new EntryReader(response.Body);
            var report = new TheftReport(
                reader.Byte() == 1, Texts(ref reader, Bounds.MembersMax), Texts(ref reader, 8), Texts(ref reader, ResourcesMax),
                reader.Byte() == 1)
            {
                Fleets = Texts(ref reader, FleetSite.FleetsMax),
            };
            return response.Status == 200 && !reader.Failed ? report : null;
        }
        catch (IOException)
        {
            return null;
        }
    }

    // They go to a person's terminal.
    private static string[] Texts(ref EntryReader reader, int countMax) =>
        Array.ConvertAll(reader.Texts(countMax, TextMax), static text => Printable.Line(text));
}
