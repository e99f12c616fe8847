using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Writes.Verbatim;
using Cheops.Agent.Requests;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Reads;

/// <summary>
/// Responds to the HEAD by which a client finds out whether it must upload something. The client skips what exists, so with <c>&amp;</c> a
/// verbatim resource exists only if all sites have the same, or are going to get it.
/// </summary>
internal sealed class ContentProbes(VerbatimParts parts, SiteBoundValues siteBound, ICollaboration oneSite)
{
    public async Task RespondAsync(PlannedRequest request, ImmutableArray<string> sites)
    {
        var (exchange, self) = (request.Exchange, parts.Context.Site);
        var path = Encoding.ASCII.GetString(exchange.Path);
        var kind = request.Match is { Kind: PathKind.Item } match ? match.Resource : null;
        if (!sites.Contains(self))
        {
            // The site that will get the writes judges. An earlier release would take the read of an item for an apply.
            var site = parts.Context.Mesh.Sites.Nearest(sites, request.Service);
            await oneSite.RunAsync(request with { Replicate = kind is null or { IsVerbatim: true } }, new SitePlan(site, IsLocal: false));
            return;
        }

        if (kind is not { IsVerbatim: true })
        {
            siteBound.NoteProbe(request.Service, exchange.Path);
        }
        else if (await FindLackingAsync(request, sites, kind, path) is { } lacking)
        {
            await exchange.RespondAsync(VerbatimProblems.NotAt(lacking, path));
            return;
        }

        await oneSite.RunAsync(request, new SitePlan(self, IsLocal: true));
    }

    // Null also when this site has nothing to show: its service says so in its own words.
    private async Task<string?> FindLackingAsync(PlannedRequest request, ImmutableArray<string> sites, ResourceProfile kind, string path)
    {
        var (self, withHash) = (parts.Context.Site, request.Profile.UploadsOf(kind) is null);
        var own = await parts.Contents.AskAsync(request, self, path, withHash);
        if (!own.Exists || VerbatimParts.KeyAt(request, path, kind.Name) is not { } key) return null;
        await parts.Context.Mesh.ReachAllAsync(sites);
        var group = parts.Groups.Find(GroupId.Of(sites.AsSpan()));
        var others = (group?.RemainingSites ?? sites).RemoveAll(site => site == self || SiteContents.UnderWayTo(site, group, key) is { });
        var found = await parts.Contents.AskAsync(request, others, path, withHash);
        return found.FirstOrDefault(site => !site.Exists || site.Hash != own.Hash)?.Site;
    }
}
