using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using Cheops.Agent.Applications;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Translation.Changes;

/// <summary>A resource that a request names in a field that the profile declares as a reference.</summary>
/// <param name="Reference">The declaration, with the other resource's kind and the kind of dependency.</param>
/// <param name="Id">The field's value.</param>
internal readonly record struct DeclaredReference(ResourceReference Reference, string Id);

/// <summary>Finds the other resources that a request refers to, from the request and its profile alone. For one thread.</summary>
/// <param name="service">The profile of the request's service.</param>
/// <param name="resource">The request's kind; null for an unknown one.</param>
/// <param name="collection">The path of the collection that the request is about.</param>
/// <param name="target">The request's target.</param>
/// <param name="body">The request's body; empty when it is too large for memory.</param>
internal sealed class RequestReferences(
    ServiceProfile service, ResourceProfile? resource, string collection, string target, ReadOnlyMemory<byte> body)
{
    private readonly ResourceProfile? _kind = KindOf(service, resource, collection);
    private Found? _found;

    /// <summary>The references of a recorded operation, whose ids are meta-ids.</summary>
    public static RequestReferences Of(ServiceProfile service, Operation operation) => new(
        service, service.Resources.GetValueOrDefault(operation.Resource), operation.Replicant.Collection, operation.Target, operation.Body);

    /// <summary>Whether the request's kind can rely on another resource (<see cref="Dependency.Reliance"/>).</summary>
    public bool MayRely => _kind is not null && _kind.References.Any(static reference => reference.Dependency == Dependency.Reliance);

    /// <summary>The values of the declared references in a JSON body. Of several kinds that one field may name, the last counts.</summary>
    public IReadOnlyList<DeclaredReference> Declared => (_found ??= Find()).Declared;

    /// <summary>
    /// The unique ids (<see cref="IdShape.IsUnique"/>) in the target, and in the strings of a JSON body outside declared references.
    /// </summary>
    public IReadOnlyList<string> UniqueIds => (_found ??= Find()).UniqueIds;

    /// <summary>
    /// What the request's resource needs, each once: its containers first, then what a JSON body refers to. Where a field may name
    /// several kinds, each is among them. Left out are the resource itself, its parts, and what each site has built in.
    /// </summary>
    /// <param name="profiles">Has the kinds of other services.</param>
    public List<Need> Needs(ProfileSet profiles)
    {
        var (needs, path) = (new List<Need>(), Encoding.UTF8.GetBytes(collection));
        var match = service.Paths.Match(path);
        foreach (var container in service.Containers)
        {
            var values = (container.Contains.Length > 0 ? container.Contains : container.Defines).Split('.');
            for (var at = 0; at < values.Length; at++) values[at] = Encoding.UTF8.GetString(match.Variable(values[at]));
            if (Array.IndexOf(values, "") < 0) Add(service.Name, container, Uri.UnescapeDataString(string.Join('.', values)), null);
        }

        foreach (var named in _kind is { References.IsEmpty: false } ? (_found ??= Find()).Named : [])
        {
            var of = named.Reference.Service == Profile.AnyService ? service.Name : named.Reference.Service;
            if ((of == service.Name ? service : profiles.For(of)).Resources.GetValueOrDefault(named.Reference.Resource) is { } kind
                && !kind.References.Any(back => back.Dependency == Dependency.Composition && back.Resource == _kind!.Name))
            {
                Add(of, kind, named.Id, named);
            }
        }

        return needs;

        void Add(string of, ResourceProfile kind, string id, Named? named)
        {
            // Nova takes a resource's URL for its id.
            if (id.StartsWith("http", StringComparison.Ordinal) && id.Contains("://", StringComparison.Ordinal))
                id = id[(id.LastIndexOf('/') + 1)..];
            if (id is "" or "." or ".." || id.Length > Bounds.NeededIdLengthMax || id.Any(static c => c is '/' or < ' ')) return;
            var said = new Dictionary<string, string>(kind.UsualValues);
            foreach (var variable in kind.Item.Variables)
            {
                if (named?.Beside.GetValueOrDefault(variable) is { Length: > 0 } value and not ("." or ".."))
                    said[variable] = Uri.EscapeDataString(value);
            }

            var above = ResourcePaths.AboveReferent(kind, of == service.Name ? service.Paths.Match(path) : default, said);
            var isItself = kind.Name == _kind?.Name && target.Split('/', '?').Contains(id);
            if (above is null || isItself || kind.BuiltIn.Contains(id) || kind.IsVerbatim) return;
            var need = new Need(new(of, above, id), kind, named?.Reference, named?.Has(named.Reference.Optional) == true);
            var earlier = needs.FindIndex(other => other.Key == need.Key);
            if (earlier < 0) needs.Add(need);
            else if (needs[earlier].IsOptional || (need.IsRequired && !needs[earlier].IsRequired)) needs[earlier] = need;
        }
    }

    /// <summary>
    /// The paths of the resources that the request's resource is a part of (<see cref="Dependency.Composition"/>), in the profile's order.
    /// </summary>
    /// <remarks>A kind with variables in its path is left out, because the request does not give their values.</remarks>
    public IEnumerable<(string Service, string Path)> Wholes()
    {
        var prefix = Encoding.ASCII.GetString(service.Paths.Match(Encoding.ASCII.GetBytes(collection)).Prefix);
        foreach (var reference in _kind?.References ?? [])
        {
            if (reference.Dependency != Dependency.Composition) continue;
            if (service.Resources.GetValueOrDefault(reference.Resource) is not { Collection.Variables.IsEmpty: true } kind) continue;
            if (JsonFields.Read(reference.Field, body.Span) is { } id)
                yield return (reference.Service, $"{prefix}{kind.Collection.Text}/{Uri.EscapeDataString(id)}");
        }
    }

    /// <summary>The owners that the body names (<see cref="ResourceProfile.Owners"/>).</summary>
    public ImmutableArray<OwnerReference> Owners(bool isJsonPatch = false) =>
        _kind?.Owners is { } field && service.Rules.Owners is { } rules ? rules.In(field, body.Span, isJsonPatch) : [];

    /// <summary>The paths at which one of the <see cref="Owners"/> may be, the most likely first.</summary>
    public IEnumerable<string> PathsOf(OwnerReference owner)
    {
        if (service.Rules.Owners is not { } rules) return [];
        var match = service.Paths.Match(Encoding.ASCII.GetBytes(collection));
        var prefix = Encoding.ASCII.GetString(match.Prefix);
        return rules.PathsOf(owner, Encoding.ASCII.GetString(match.Variable(rules.ContainerVariable))).Select(path => prefix + path);
    }

    /// <summary>Whether the collection's path or the body contains a name anywhere. It finds references that no profile declares.</summary>
    /// <remarks>
    /// In JSON the name must be a whole word, so "api" is not in "apiVersion". In a binary body any byte may surround it.
    /// </remarks>
    public bool Mentions(string name)
    {
        if (name.Length == 0) return false;
        if (collection.Contains(name, StringComparison.Ordinal) && collection.Split('/').Contains(name)) return true;

        Span<byte> room = stackalloc byte[128];
        ReadOnlySpan<byte> wanted = Encoding.UTF8.TryGetBytes(name, room, out var length) ? room[..length] : Encoding.UTF8.GetBytes(name);
        var rest = body.Span;
        for (int at; (at = rest.IndexOf(wanted)) >= 0; rest = rest[(at + 1)..])
        {
            var end = at + wanted.Length;
            if (!IsJson || ((at == 0 || !IsOfWord(rest[at - 1])) && (end == rest.Length || !IsOfWord(rest[end])))) return true;
        }

        return false;

        static bool IsOfWord(byte one) => char.IsAsciiLetterOrDigit((char)one) || one is (byte)'-' or (byte)'_';
    }

    private bool IsJson => body.Span.TrimStart(" \t\r\n"u8) is [(byte)'{' or (byte)'[', ..];

    // Operations name some kinds by a more general one, which earlier agents know too.
    private static ResourceProfile? KindOf(ServiceProfile service, ResourceProfile? recorded, string collection) =>
        recorded is not null && service.Paths.Has(PathFeatures.RecordedAs)
        && service.Paths.Match(Encoding.UTF8.GetBytes(collection)).Resource is { } kind && kind.RecordedAs == recorded.Name
            ? kind
            : recorded;

    private Found Find()
    {
        var found = new Found();
        found.UniqueIds.AddRange(target.Split('/', '?', '&', '=').Where(word => IdShape.IsUnique(word)));
        if (!IsJson) return found;
        var root = new FieldNode<List<ResourceReference>>();
        foreach (var reference in _kind?.References ?? []) root.Reach(reference.Field.Segments).Data.Add(reference);
        try
        {
            using var document = JsonDocument.Parse(body);
            Read(document.RootElement, default, root, found);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // A malformed body, or a string that is no Unicode, has no references that could be found.
        }

        return found;
    }

    private static void Read(JsonElement value, JsonElement holder, FieldNode<List<ResourceReference>>? node, Found found)
    {
        switch (value.ValueKind)
        {
            case JsonValueKind.Object:
                foreach (var member in value.EnumerateObject())
                    Read(member.Value, value, node?.Find(Encoding.UTF8.GetBytes(member.Name)), found);
                break;
            case JsonValueKind.Array:
                foreach (var element in value.EnumerateArray()) Read(element, holder, node?.Each, found);
                break;
            case JsonValueKind.String or JsonValueKind.Number when node is { Data.Count: > 0 }:
                var (before, beside) = (found.Named.Count, ScalarsOf(holder));
                foreach (var reference in node.Data)
                {
                    var named = new Named(reference, value.ToString(), beside);
                    if (reference.When is null || named.Has(reference.When)) found.Named.Add(named);
                }

                if (found.Named.Count > before) found.Declared.Add(new DeclaredReference(found.Named[^1].Reference, value.ToString()));
                break;
            case JsonValueKind.String when value.GetString() is { } text && IdShape.IsUnique(text):
                found.UniqueIds.Add(text);
                break;
        }
    }

    private static Dictionary<string, string> ScalarsOf(JsonElement holder)
    {
        var scalars = new Dictionary<string, string>();
        if (holder.ValueKind != JsonValueKind.Object) return scalars;
        foreach (var member in holder.EnumerateObject())
        {
            if (member.Value.ValueKind is JsonValueKind.Object or JsonValueKind.Array or JsonValueKind.Null) continue;
            scalars[member.Name] = JsonElements.TextOf(member.Value) ?? member.Value.GetRawText();
        }

        return scalars;
    }

    private sealed class Found
    {
        public List<DeclaredReference> Declared { get; } = [];

        public List<Named> Named { get; } = [];

        public List<string> UniqueIds { get; } = [];
    }

    /// <summary>One value of a declared field, with the members that stand beside it.</summary>
    private sealed class Named(ResourceReference reference, string id, Dictionary<string, string> beside)
    {
        public ResourceReference Reference => reference;

        public string Id => id;

        public Dictionary<string, string> Beside => beside;

        public bool Has(FieldValue? mark) => mark is not null && beside.GetValueOrDefault(mark.Field.Segments[0]) == mark.Value;
    }
}
