using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Ordering;

/// <summary>
/// Judges whether an operation's refusal may only mean that an earlier operation is not executed here yet. Such a refusal does not count.
/// </summary>
/// <remarks>
/// Two operations are related when they concern the same resource, when one's resource contains or refers to the other's, or when both use
/// a third resource for life. The earlier one may also free capacity, or change the rules about permissions. Only the request is read: a
/// unique id counts wherever it stands, and a name counts only in a field that the profile declares as a reference.
/// </remarks>
internal sealed class OperationDependencies
{
    private readonly ServiceProfile _profile;
    private readonly DecodedOperation _operation;
    private readonly string _name;
    private readonly HashSet<string> _needs = new(StringComparer.Ordinal);
    private readonly HashSet<string> _uses = new(StringComparer.Ordinal);

    public OperationDependencies(DecodedOperation operation)
    {
        (_profile, _operation) = (operation.Profile, operation);
        _name = NameOf(operation.Replicant, operation.Resource);
        var references = operation.References;
        _needs.UnionWith(references.UniqueIds.Where(id => id != _name));
        _uses.UnionWith(_needs);
        foreach (var (reference, id) in references.Declared)
        {
            var name = NameOf(reference.Service, reference.Resource, id);
            _needs.Add(name);

            // Many operations use a requirement, such as an image, at once. So do all operations in one container.
            var isContainer = _profile.Resources.GetValueOrDefault(reference.Resource) is { Contains.Length: > 0 };
            if (reference.Dependency != Dependency.Requirement && !isContainer) _uses.Add(name);
        }
    }

    /// <summary>The ids of what the operation refers to, or may be in.</summary>
    public IEnumerable<string> NamedIds => _needs.Select(static name => name[(name.LastIndexOf('/') + 1)..])
        .Concat(_operation.Replicant.Collection.Split('/').Select(Uri.UnescapeDataString));

    /// <summary>Whether the operation refers to another resource, or is in it.</summary>
    public bool Needs(ReplicantKey other, string kind) => _needs.Contains(NameOf(other, kind))
        || (other.Service == _operation.Replicant.Service && Contains(other, kind, _operation.Replicant));

    /// <summary>Whether another resource is in the operation's, or below its path.</summary>
    public bool Holds(ReplicantKey other) =>
        other.Service == _operation.Replicant.Service && Contains(_operation.Replicant, _operation.Resource, other);

    /// <summary>Whether an unfinished earlier operation may have caused a refusal, judged without reading its request.</summary>
    public bool MayBeCausedBy(BufferedResponse refusal, OperationView earlier)
    {
        var (own, other) = (_operation.Replicant, earlier.Key);
        if (other == own || _needs.Contains(NameOf(other, earlier.Resource))) return true;
        if (other.Service != own.Service) return false;
        if (IsVerbatim(_operation.Resource) && IsVerbatim(earlier.Resource) && ParentOf(own) == ParentOf(other)) return true;
        if (Contains(other, earlier.Resource, own) || Contains(own, _operation.Resource, other)) return true;
        if (refusal.Status is 403 or 404 && _profile.IsGoverning(other)) return true;
        return earlier.Kind is OperationKind.Delete or OperationKind.Update && MayLackCapacity(refusal) && MayShareContainers(other);
    }

    /// <summary>Whether an earlier operation refers to this one's resource, or both use the same third resource.</summary>
    public bool IsRelatedTo(OperationDependencies earlier) =>
        (_name.Length > 0 && earlier._needs.Contains(_name)) || _uses.Overlaps(earlier._uses);

    private static string NameOf(string service, string resource, string id) => IdShape.IsUnique(id) ? id : $"{service}/{resource}/{id}";

    private static string NameOf(ReplicantKey key, string resource) =>
        key.MetaId.Length == 0 ? "" : NameOf(key.Service, resource, key.MetaId);

    // Verbatim resources of one parent may be the same under other names, so their order counts.
    private bool IsVerbatim(string kind) => _profile.Resources.GetValueOrDefault(kind) is { IsVerbatim: true };

    private static string ParentOf(ReplicantKey key) => key.Collection[..Math.Max(0, key.Collection.LastIndexOf('/'))];

    private bool Contains(ReplicantKey container, string containerKind, ReplicantKey item) =>
        container.MetaId.Length > 0
        && (item.Collection.StartsWith($"{container.Collection}/{container.MetaId}/", StringComparison.Ordinal)
            || (_profile.Resources.GetValueOrDefault(containerKind) is { Contains: { Length: > 0 } variable }
                && VariableOf(item, variable) == container.MetaId));

    private string VariableOf(ReplicantKey key, string variable) =>
        Encoding.ASCII.GetString(_profile.Paths.Match(Encoding.ASCII.GetBytes(key.Collection)).Variable(variable));

    private bool MayLackCapacity(BufferedResponse refusal)
    {
        if (refusal.Status == 413) return true;
        var isNamedByClient = _profile.Resources.GetValueOrDefault(_operation.Resource)?.IdChosenBy == IdChooser.Client;
        return _profile.Rules.Writes.MayLackCapacity(Encoding.UTF8.GetString(refusal.Body.Span), isNamedByClient);
    }

    /// <summary>False if another resource is in another container than the operation's. The two share no names and no capacity.</summary>
    public bool MayShareContainers(ReplicantKey other) =>
        _profile.Resources.Values.Where(kind => kind.Contains.Length > 0).All(kind =>
        {
            var (first, second) = (VariableOf(_operation.Replicant, kind.Contains), VariableOf(other, kind.Contains));
            return first.Length == 0 || second.Length == 0 || first == second;
        });
}
