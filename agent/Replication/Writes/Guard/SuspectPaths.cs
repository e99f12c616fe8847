using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Replication.Writes.Guard;

/// <summary>Chooses the writes whose resource is read first, since it may be a replica although its path names no replicant.</summary>
internal sealed class SuspectPaths(ReplicantStore store)
{
    private readonly PathHints _hints = store.Hints;

    /// <summary>Whether a request may be such a write; false is certain. It never blocks.</summary>
    public bool MayApply(in PlannedRequest request) => store.MayHaveUncertain(request.Service)
        || (_hints.MayHaveCollections(request.Service) && request.Match is { Kind: not PathKind.Collection, Resource: { } kind }
            && SecondPaths.MayHave(kind) && !IsCreateBesideReplicas(request));

    /// <summary>The part of a write's path that ends in the suspect item; null for none.</summary>
    /// <param name="request">The request.</param>
    /// <param name="shape">What it does.</param>
    /// <param name="namesSeveralSites">Whether its scope would replicate it.</param>
    public string? ItemOf(in PlannedRequest request, RequestShape shape, bool namesSeveralSites)
    {
        var (service, method) = (request.Service, request.Exchange.Request.Method);
        var path = Encoding.ASCII.GetString(request.Exchange.ResourcePath).TrimEnd('/');

        // The adoption that follows a PUT with such a scope reads the resource anyway.
        var isAlwaysRead = method == HttpMethod.Delete || (namesSeveralSites && method is not (HttpMethod.Put or HttpMethod.Post));
        if (!shape.Resource.Collection.IsConvention) return DescribedItemOf(request, shape, isAlwaysRead);

        for (var item = path; item.LastIndexOf('/') is > 0 and var slash; item = item[..slash])
        {
            if (IsReplicant(service, item)) return item == path ? null : Whole();
            var above = store.MetaPathOf(service, item[..slash]);
            if (above + IdNames.SuffixOf(path) is var formatted && HasReplicas(service, formatted)) above = formatted;
            var id = IdNames.WithoutSuffix(Uri.UnescapeDataString(item[(slash + 1)..]));
            if (IsUnsure(service, above)) return item;
            if (IsAmongNumbers(service, above, id)) return item == path ? null : Whole();
            if (HasReplicas(service, above) || IsIdElsewhere(service, above, id)) return item;
        }

        return Whole();

        string? Whole() => shape.MetaId.Length > 0 && shape.Collection.Length > 0 && (isAlwaysRead || store.MayHaveUncertain(service))
            ? path
            : null;
    }

    // A profile says what ends a path, so only an id of another shape is suspect. A PUT by a name may be a create.
    private string? DescribedItemOf(in PlannedRequest request, RequestShape shape, bool isAlwaysRead)
    {
        var (service, kind, id) = (request.Service, shape.Resource, shape.MetaId);
        if (id.Length == 0 || kind.HasNoItems) return null;
        var (item, above) = (new ReplicantKey(service, shape.Collection, id).ItemPath(), store.MetaPathOf(service, shape.Collection));
        if (IsReplicant(service, item)) return null;
        if (IsUnsure(service, above) || IsUnsure(service, ResourcePaths.CollectionOf(request.Profile.Paths, above) ?? above)) return item;
        if (!SecondPaths.MayHave(kind) || !HasReplicas(service, above) || IsAmongNumbers(service, above, id)) return null;

        var mayCreate = kind.IdChosenBy == IdChooser.Client && request.Exchange.Request.Method == HttpMethod.Put;
        var isUsual = IdShape.Of(id) == IdKind.Name ? mayCreate : _hints.Collections.ShapeOf(service, above) == IdShape.Of(id);
        return isAlwaysRead || !isUsual ? item : null;
    }

    private bool IsCreateBesideReplicas(in PlannedRequest request) =>
        request.Exchange.Request.Method == HttpMethod.Post && store.IsCollection(request.Service, request.Exchange.Path);

    private bool IsReplicant(string service, string item) => store.AtItem(service, Encoding.ASCII.GetBytes(item)) is not null;

    private bool IsUnsure(string service, string collection) =>
        store.MayHaveUncertain(service, collection) || _hints.HasEarlier(service, collection);

    private bool HasReplicas(string service, string collection) =>
        _hints.Collections.Has(service, collection) || store.IsCollection(service, Encoding.UTF8.GetBytes(collection));

    // A service could not tell two numbers apart that both end its paths.
    private bool IsAmongNumbers(string service, string collection, string id) =>
        IdShape.Of(id) == IdKind.Number && _hints.Collections.ShapeOf(service, collection) == IdKind.Number;

    private bool IsIdElsewhere(string service, string above, string id) => _hints.CollectionsWith(service, id)
        .Any(collection => !IdShape.IsCounted(id) || IdNames.NounOf(collection) == IdNames.NounOf(above));
}
