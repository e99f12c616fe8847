using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using Cheops.Agent.Applications;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Text;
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
    private Found? _found;

    /// <summary>The references of a recorded operation, whose ids are meta-ids.</summary>
    public static RequestReferences Of(ServiceProfile service, Operation operation) => new(
        service, service.Resources.GetValueOrDefault(operation.Resource), operation.Replicant.Collection, operation.Target, operation.Body);

    /// <summary>The values of the declared references in a JSON body. Of several kinds that one field may name, the last counts.</summary>
    public IReadOnlyList<DeclaredReference> Declared => (_found ??= Find()).Declared;

    /// <summary>
    /// The unique ids (<see cref="IdShape.IsUnique"/>) in the target, and in the strings of a JSON body outside declared references.
    /// </summary>
    public IReadOnlyList<string> UniqueIds => (_found ??= Find()).UniqueIds;

    /// <summary>
    /// The paths of the resources that the request's resource is a part of (<see cref="Dependency.Composition"/>), in the profile's order.
    /// </summary>
    /// <remarks>A kind with variables in its path is left out, because the request does not give their values.</remarks>
    public IEnumerable<(string Service, string Path)> Wholes()
    {
        var prefix = Encoding.ASCII.GetString(service.Paths.Match(Encoding.ASCII.GetBytes(collection)).Prefix);
        foreach (var reference in resource?.References ?? [])
        {
            if (reference.Dependency != Dependency.Composition) continue;
            if (service.Resources.GetValueOrDefault(reference.Resource) is not { Collection.Variables.IsEmpty: true } kind) continue;
            if (JsonFields.Read(reference.Field, body.Span) is { } id)
                yield return (reference.Service, $"{prefix}{kind.Collection.Text}/{Uri.EscapeDataString(id)}");
        }
    }

    /// <summary>The owners that the body names (<see cref="ResourceProfile.Owners"/>).</summary>
    public ImmutableArray<OwnerReference> Owners(bool isJsonPatch = false) =>
        resource?.Owners is { } field && service.Rules.Owners is { } rules ? rules.In(field, body.Span, isJsonPatch) : [];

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
        if (collection.Split('/').Contains(name)) return true;
        var wanted = Encoding.UTF8.GetBytes(name);
        var rest = body.Span;
        for (int at; (at = rest.IndexOf(wanted)) >= 0; rest = rest[(at + 1)..])
        {
            var end = at + wanted.Length;
            if (!IsJson || ((at == 0 || !IsOfWord(rest[at - 1])) && (end == rest.Length || !IsOfWord(rest[end])))) return true;
        }

        return false;

        static bool IsOfWord(byte one) => char.IsAsciiLetterOrDigit((char)one) || one is (byte)'-' or (byte)'_';
    }

    private bool IsJson => body.Span is [(byte)'{' or (byte)'[', ..];

    private Found Find()
    {
        var found = new Found([], [.. target.Split('/', '?', '&', '=').Where(word => IdShape.IsUnique(word))]);
        if (!IsJson) return found;
        var root = new FieldNode<Referring>();
        foreach (var reference in resource?.References ?? []) root.Reach(reference.Field.Segments).Data.To = reference;
        try
        {
            using var document = JsonDocument.Parse(body);
            Read(document.RootElement, root, found);
        }
        catch (JsonException)
        {
            // A malformed body has no references that could be found.
        }

        return found;
    }

    private static void Read(JsonElement value, FieldNode<Referring>? node, Found found)
    {
        switch (value.ValueKind)
        {
            case JsonValueKind.Object:
                foreach (var member in value.EnumerateObject()) Read(member.Value, node?.Find(Encoding.UTF8.GetBytes(member.Name)), found);
                break;
            case JsonValueKind.Array:
                foreach (var element in value.EnumerateArray()) Read(element, node?.Each, found);
                break;
            case JsonValueKind.String or JsonValueKind.Number when node?.Data.To is { } reference:
                found.Declared.Add(new DeclaredReference(reference, value.ToString()));
                break;
            case JsonValueKind.String when value.GetString() is { } text && IdShape.IsUnique(text):
                found.UniqueIds.Add(text);
                break;
        }
    }

    private sealed record Found(List<DeclaredReference> Declared, List<string> UniqueIds);

    private sealed class Referring
    {
        public ResourceReference? To { get; set; }
    }
}
