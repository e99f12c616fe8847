using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Handovers;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Status;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Admin;

/// <summary><c>cheops groups</c>, its <c>lead</c>, and <c>cheops sites remove</c>.</summary>
/// <remarks>
/// <c>removeFromMesh</c> removes an invited site from the mesh for good: by its name, or by its name and the beginning of one machine's
/// key. All sites hear of that and take the site out of their groups. It returns false when there is no such site.
/// </remarks>
internal sealed class GroupCommands(
    ReplicationContext context,
    GroupRegistry groups,
    SiteAdministration administration,
    ReplicationStatus status,
    VitalsReader vitals,
    Func<string, string, Task<bool>> removeFromMesh,
    Func<string, string, string?> whyNotRemover)
{
    private readonly string _site = context.Site;

    public ApiAnswer List() => ApiAnswer.Json(200, new GroupsResponse
    {
        Site = _site,
        Groups = status.Groups().Select(group => GroupInfos.Of(group, vitals.MembersOf(group), context.Time.GetUtcNow())),
    });

    public async Task<ApiAnswer> LeadAsync(string id, string leader)
    {
        if (groups.All.FirstOrDefault(group => group.Id.ToString() == id) is not { } found)
            return ApiAnswer.Failure(_site, 404, "no-group", "There is no such group here", $"no group {id}; 'cheops groups' lists them");
        if (!found.Sites.Contains(leader)) return ApiRequests.NoMember(_site, leader, found.Sites);

        using var deadline = context.GroupDeadlineIn(Timeouts.ApiMs);
        try
        {
            await administration.LeadAsync(found.Id, leader, deadline.Token);
        }
        catch (OperationCanceledException)
        {
            var detail = $"{leader} has not become the leader within {Timeouts.ApiMs / 1000} s";
            return ApiAnswer.Failure(_site, 504, "not-led", "The site is not the leader yet", detail);
        }

        return ApiAnswer.Json(200, new LeadResponse { Leader = leader });
    }

    /// <summary>Takes <c>force=1</c> for a site that is up, and <c>key=…</c> for one of several machines that have the name.</summary>
    public async Task<ApiAnswer> RemoveSiteAsync(string name, ApiRequest request)
    {
        var key = request.Parameter("key");
        if (name != _site && whyNotRemover(name, key) is { } refusal) return NotRemovable(403, refusal);
        if (key.Length > 0)
        {
            return await removeFromMesh(name, key)
                ? Report(name, new SiteRemovalReport([], []), isForGood: true)
                : NotRemovable(
                    422,
                    $"the key prefix '{Shown.Of(key)}' does not identify exactly one other machine that joined as {name}. "
                    + "'cheops sites' shows the keys of machines that share a name");
        }

        var (known, isForced) = (administration.RemovableSites, request.Flag("force"));
        if (name == _site) return NotRemovable(422, $"{_site} cannot remove itself: run the command at another site");
        if (!known.Contains(name))
        {
            return NotRemovable(
                422, $"{name} is not a site of this mesh. The other sites are {string.Join(", ", known)}{NearestName.Hint(name, known)}");
        }

        // A site without a link counts as up, so a link is tried first.
        await context.Mesh.ReachAllAsync([name]);
        var isUp = context.Mesh.Sites.Any(site => site.Name == name && site.State is SiteState.Up or SiteState.Draining);
        if (isUp && !isForced)
        {
            return NotRemovable(
                409,
                $"{name} is up, and removing it excludes it from its groups. Stop its agent first, or use --force (force=1)");
        }

        // A lost machine leaves the mesh at once, so that it stays out if it is switched on again. A site that is up first gives its groups
        // the entries that only it has.
        var isForGood = !isUp && await removeFromMesh(name, "");
        var report = await administration.RemoveSiteAsync(name, isForced);
        return Report(name, report, isForGood || await removeFromMesh(name, ""));
    }

    private static ApiAnswer Report(string name, SiteRemovalReport report, bool isForGood) =>
        ApiAnswer.Json(200, GroupInfos.OfRemoval(name, report, isForGood));

    private ApiAnswer NotRemovable(int statusCode, string detail) =>
        ApiAnswer.Failure(_site, statusCode, "not-removed", "The site is not removed", detail);
}
