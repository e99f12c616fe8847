using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Requests;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Changes;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;
using Cheops.Store.Bodies;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Replication.Writes;

/// <summary>
/// Sends a request into the write pipeline that may concern replicants although its plan names none: the deletion of a collection, and a
/// create of a part of a replicant, of a replicant that was just deleted, or under a default scope. Other requests go to the next
/// collaboration.
/// </summary>
internal sealed class CollectionRequests(
    WriteParts parts, WritePipeline pipeline, DefaultScopes defaults, UserFinder users, IBodyStore bodies, ICollaboration next)
    : ICollaboration
{
    // Stands in until the body, or the list, shows the sites.
    private static readonly AllPlan Unplaced = new(ReplicationOperator.Eventual, []);

    /// <inheritdoc/>
    public ValueTask RunAsync(PlannedRequest request, Plan plan) =>
        request.Exchange.Request.Method is HttpMethod.Delete or HttpMethod.Post or HttpMethod.Put or HttpMethod.Patch
        && request.Exchange.About is null && (MayConcernReplicants(request) || defaults.MayApply(request))
            ? InspectAsync(request, plan)
            : next.RunAsync(request, plan);

    private bool MayConcernReplicants(in PlannedRequest request)
    {
        if (!parts.Index.Any && !parts.Deletions.MayHaveAny) return false;
        var path = request.Exchange.ResourcePath;
        var match = request.Profile.Paths.Match(path);
        return match.Resource is { Visibility: Visibility.Global } resource && request.Exchange.Request.Method switch
        {
            HttpMethod.Delete => match.Kind == PathKind.Collection,
            HttpMethod.Post when !RequestShape.IsPutByPost(request) => match.Kind == PathKind.Collection
                && (resource.IsPart || resource is { IsCreatedByPut: true, IdChosenBy: IdChooser.Client }
                    || (resource.IsOfParent && parts.Index.MayBeNested(request.Service, path))
                    || parts.Deletions.AnyIn(request.Service, path)),
            _ => match.Kind == PathKind.Item && parts.Deletions.Has(request.Service, path),
        };
    }

    private async ValueTask InspectAsync(PlannedRequest request, Plan plan)
    {
        await Scheduling.Yield();
        var exchange = request.Exchange;
        var isDeletion = exchange.Request.Method == HttpMethod.Delete;
        var members = isDeletion ? MembersOf(request) : [];
        if ((isDeletion && members.IsEmpty) || ShapeOf(request) is not { } shape)
        {
            await next.RunAsync(request with { Replicate = !members.IsEmpty }, plan);
            return;
        }

        // Over a link, the other site's agent has named the user already.
        var (user, problem) = exchange.Origin.Link is null ? await users.FindAsync(exchange, request.Profile, Unplaced) : default;
        var asUser = request with { User = user ?? request.User };
        var (place, placeProblem) = problem is null && defaults.MayApply(request) ? await defaults.PlaceOfAsync(asUser) : default;
        if (!MayConcernReplicants(request) && place is null && placeProblem is null)
        {
            await next.RunAsync(request, plan);
            return;
        }

        // A collaboration above may spool the body already.
        var needsSpool = request.Kept is null && exchange.Request.Framing != BodyFraming.None;
        await using var spooled = needsSpool ? new ReplayableBody(exchange.Body, bodies) : null;
        var body = request.Kept ?? spooled;
        var unplanned = new UnplannedWrite(request with { Kept = body }, problem ?? placeProblem, defaults, place);
        var source = isDeletion ? SiteSource.Collection : SiteSource.Unresolved;
        var write = pipeline.NewWrite(asUser with { Kept = body }, Unplaced, [parts.Context.Site], source, unplanned);
        (write.Shape, write.Members) = (shape, members);
        await pipeline.HandleAsync(write);
    }

    // A deletion at an item's path that stands for the collection means only the ids that begin so.
    private ImmutableArray<Replicant> MembersOf(in PlannedRequest request)
    {
        var all = parts.Index.ListCollection(request.Service, request.Exchange.ResourcePath, withNested: true);
        if (request.Exchange.StandsFor is null || request.Match.Kind != PathKind.Item) return all;
        var start = Uri.UnescapeDataString(Encoding.ASCII.GetString(request.Exchange.Path));
        return all.RemoveAll(member => !Uri.UnescapeDataString(member.Record!.Key.ItemPath()).StartsWith(start, StringComparison.Ordinal));
    }

    // Null for a request that is never replicated, such as a dry run.
    private static RequestShape? ShapeOf(in PlannedRequest request)
    {
        var exchange = request.Exchange;
        var resource = request.Match.Resource!;
        if (RequestMarks.AnyIn(resource, Encoding.ASCII.GetString(TargetParts.QueryOf(exchange.Target)))) return null;
        if (exchange.Request.Method == HttpMethod.Delete)
            return new(
                resource, Encoding.ASCII.GetString(exchange.ResourcePath).TrimEnd('/'), "", OperationKind.Delete, IsIdempotent: true);
        return RequestShape.Of(request, null).Shape is { Kind: not null } shape ? shape : null;
    }
}
