using System.Collections.Immutable;
using System.Text.Json;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Profiles;

/// <summary>Reads the members <c>references</c> and <c>embeds</c> of one service's resources.</summary>
/// <param name="readTarget">Splits the name of a kind into its service and its own name.</param>
/// <param name="mistakes">Gets what is wrong.</param>
internal sealed class ReferenceReader(Func<string, (string Service, string Resource)> readTarget, List<ProfileMistake> mistakes)
{
    private readonly Dictionary<string, ResourceProfile> _earlier = [];

    /// <summary>Lets later kinds embed one that has been read.</summary>
    public void Remember(ResourceProfile resource) => _earlier[resource.Name] = resource;

    /// <summary>A kind's references; null when it has neither member.</summary>
    public ImmutableArray<ResourceReference>? Read(ProfileObject document)
    {
        var (own, embeds) = (document.Object("references"), document.Object("embeds"));
        if (own is null && embeds is null) return null;
        var references = new List<ResourceReference>();
        foreach (var (name, element, path) in own?.Members ?? [])
        {
            if (element.ValueKind != JsonValueKind.Array) Add(references, name, new ProfileObject(element, path, mistakes));
            for (var at = 0; element.ValueKind == JsonValueKind.Array && at < element.GetArrayLength(); at++)
                Add(references, name, new ProfileObject(element[at], $"{path}[{at}]", mistakes));
        }

        foreach (var (name, element, path) in embeds?.Members ?? [])
        {
            if (embeds!.TextOf(element, path) is { } kind) Embed(references, name, kind, path);
        }

        return [.. references];
    }

    private void Add(List<ResourceReference> references, string name, ProfileObject reference)
    {
        var targets = reference.Texts("resource");
        if (!reference.Has("resource")) reference.Mistake(reference.Path, "'resource' is missing");
        var dependency = reference.Choice(
            "dependency", Dependency.Requirement,
            ("requirement", Dependency.Requirement), ("reliance", Dependency.Reliance), ("composition", Dependency.Composition));
        if (!reference.Has("dependency")) reference.Mistake(reference.Path, "'dependency' is missing");
        var (isRequired, when, optional) = (reference.Flag("required"), ReadBeside(reference, "when"), ReadBeside(reference, "optional"));
        reference.Done();
        if (FieldPath.Parse(name) is not { } field)
        {
            reference.Mistake(reference.Path, $"'{name}' is not {ResourceReader.AField}");
            return;
        }

        foreach (var target in targets)
        {
            var (service, resource) = readTarget(target);
            references.Add(new(field, service, resource, dependency) { IsRequired = isRequired, When = when, Optional = optional });
        }
    }

    // A template is only stored, so the service does not check what it names.
    private void Embed(List<ResourceReference> references, string name, string kind, string path)
    {
        if (!_earlier.TryGetValue(kind, out var embedded))
        {
            mistakes.Add(new ProfileMistake(path, $"no resource '{kind}' is defined before this one in its service"));
            return;
        }

        foreach (var reference in embedded.References)
        {
            if (FieldPath.Parse($"{name}.{reference.Field}") is not { } field)
            {
                mistakes.Add(new ProfileMistake(path, $"'{name}' is not {ResourceReader.AField}"));
                return;
            }

            references.Add(reference with { Field = field, IsRequired = false });
        }
    }

    private static FieldValue? ReadBeside(ProfileObject reference, string member)
    {
        if (reference.Text(member) is not { } text) return null;
        if (FieldValue.Parse(text) is { Field.Segments.Length: 1 } value) return value;
        reference.Mistake(reference.PathOf(member), $"'{text}' is not a member beside the field with a value, such as kind=Role");
        return null;
    }
}
