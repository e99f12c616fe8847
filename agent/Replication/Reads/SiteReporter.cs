using System.Text;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Model;

namespace Cheops.Agent.Replication.Reads;

/// <summary>Gives a site without data its <see cref="SiteReport"/>. As a witness this site knows groups of other sites too.</summary>
internal sealed class SiteReporter(ReplicationContext context, GroupRegistry groups, PeerVersions versions)
    : AgentServer(Fetch.Endpoint, context.Mesh)
{
    public const string LinkService = "cheops.reports";

    /// <summary>The largest report.</summary>
    private const int ReportSizeMax = 4 * 1024 * 1024;

    public static readonly AgentCall<NoContent, SiteReport> Fetch = new(new(LinkService, requestSizeMax: 0), "/")
    {
        Method = "GET",
        ServesAnyPath = true,
        Request = Codec.None,
        Response = new(static report => Encoding.UTF8.GetBytes(report.Write()), static body => SiteReport.Read(body.Span))
        {
            MediaType = AgentResponse.TextType,
        },

        // A barred site gets an empty report. A refusal would pass for that of an earlier agent.
        Right = CallRights.AnySite,
        Limits = new(ReportSizeMax, ReportCollector.ReportTimeMaxMs),
    };

    /// <inheritdoc/>
    protected override CallRoute[] Routes() => [Fetch.HandledBy((site, _) => ReportFor(site))];

    private SiteReport ReportFor(string asker)
    {
        // Nothing of a group passes between two sites of which one bars the other.
        if (context.Mesh.WhyNotAmong(null, asker, [context.Site]) is not null) return SiteReport.Nothing;
        var shared = groups.All.Where(group => CanRestore(group, asker)).Select(static group => group.Id);
        var others = context.Mesh.Sites.Where(site => !site.IsSelf && site.Name != asker && MayBeUp(site)).Select(static site => site.Name);
        return new([.. shared], [.. others]);
    }

    // Where no other site of a group is left, nobody can bring its replicants back.
    private bool CanRestore(ISiteGroup group, string asker) =>
        group.RemainingSites is var sites && sites.Contains(asker)
        && sites.Remove(asker).Any(site => context.Mesh.Sites.Named(site) is not null);

    // A site that was known before this agent's start may be starting too, as after a power failure.
    private bool MayBeUp(SiteStatus site) =>
        !site.IsIdle && (site.State == SiteState.Up || (site.HeardAt is null && versions.Of(site.Name) > 0));
}
