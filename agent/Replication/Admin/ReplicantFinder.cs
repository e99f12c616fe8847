using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Admin;

/// <summary>Finds the replicant, or the ordinary resource, that an operator names in a command.</summary>
internal sealed class ReplicantFinder(ReplicationContext context, ReplicantSearch search)
{
    /// <summary>Finds a replicant by path or meta-id, whole or abbreviated, in one service or, with an empty name, in all.</summary>
    /// <exception cref="CommandException">The name means none, or several.</exception>
    public ReplicantRecord Find(string name, string service) => Search(name, service, mayBeAbbreviated: true) switch
    {
        { IsExhaustive: false } => throw new CommandException(
            422,
            $"there are too many replicants to find {name} among them in time; "
            + $"give its whole path, {(name.StartsWith('/') ? "with the whole id" : $"such as /v1/orders/{name}")}, "
            + "which 'cheops replicants -o wide' lists"),
        { Found: [var record] } => record,
        { Found: [] } => throw new CommandException(404, $"{context.Site} knows no replicant {name}; 'cheops replicants' lists them"),
        { Found: var several } => throw new CommandException(
            409, $"{name} matches several replicants: "
                + $"{string.Join(", ", several.Select(record => record.Key))}; give the whole path, or the service"),
    };

    /// <summary>Whether a path names a replicant that some site has a replica of.</summary>
    /// <remarks>A mere prefix of a meta-id does not count: it may be the whole id of an ordinary resource.</remarks>
    public bool IsReplicant(string path, string service) =>
        Search(path, service, IdAbbreviation.HasGap(path)) is { Found: [{ LocalIds.IsEmpty: false }, ..] } or { IsExhaustive: false };

    /// <inheritdoc cref="ReplicantSearch.Containing"/>
    public NamedReplicants Containing(string text, string service, int countMax) => search.Containing(text, service, countMax);

    /// <summary>The key and the kind of this site's ordinary resource at a path; null when the path names no item.</summary>
    /// <exception cref="CommandException">The path fits several services, or the resource cannot be replicated.</exception>
    public (ReplicantKey Key, string Resource)? ResourceAt(string path, string service)
    {
        string[] services = service.Length > 0
            ? [service]
            : [.. context.Mesh.Sites.Where(site => site.IsSelf).SelectMany(site => site.Services.Keys).Order(StringComparer.Ordinal)];
        var bytes = Encoding.UTF8.GetBytes(path);

        // A service whose profile names the path goes before those that fit it by convention only.
        var meant = Matching(PathKind.Item) is { Length: > 0 } declared ? declared : Matching(PathKind.Convention);
        if (meant.Length > 1)
            throw new CommandException(422, $"{path} may belong to {string.Join(" or ", meant)}: choose one with --service");
        path = path.TrimEnd('/');
        if (meant is not [var found] || path.LastIndexOf('/') is not (> 0 and var slash)) return null;
        if (context.Profiles.For(found).Paths.Match(bytes).Resource is not { Visibility: Visibility.Global } resource)
            throw new CommandException(422, $"{path} is of a kind that belongs to one site, so it cannot be replicated");
        return (new ReplicantKey(found, path[..slash], path[(slash + 1)..]), resource.RecordedName);

        string[] Matching(PathKind kind) => [.. services.Where(name => context.Profiles.For(name).Paths.Match(bytes).Kind == kind)];
    }

    // A whole name always goes before an abbreviation.
    private NamedReplicants Search(string name, string service, bool mayBeAbbreviated)
    {
        string[] services = service.Length > 0
            ? [service]
            : [.. context.Mesh.Sites.SelectMany(site => site.Services.Keys).Concat(context.Profiles.ServiceNames).Distinct()];
        name = name.Length > 1 ? name.TrimEnd('/') : name;
        var found = search.Find(name, services);
        return mayBeAbbreviated && found is { Found: [], IsExhaustive: true } && !IdAbbreviation.IsLong(name[(name.LastIndexOf('/') + 1)..])
            ? search.FindAbbreviated(name, services)
            : found;
    }
}
