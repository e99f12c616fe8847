using System.Text;

namespace Cheops.Agent.Profiles;

/// <summary>
/// Says that a kind's resources are uploads. A POST to the collection begins one, and each response's <c>Location</c> says where it goes
/// on. That location holds at its site alone. The last response is a 201 with the location of what was uploaded.
/// </summary>
/// <param name="Of">The kind that an upload makes. Its ids name its content, so two of one id are equal.</param>
/// <param name="IdParameter">The query parameter that names the id in the PUT that ends an upload.</param>
public sealed record UploadProfile(string Of, string IdParameter)
{
    internal static UploadProfile? Read(ProfileObject document)
    {
        if (document.Object("upload") is not { } upload) return null;
        var read = new UploadProfile(upload.Text("of", required: true) ?? "", upload.Text("idParameter", required: true) ?? "");
        if (read.IdParameter.Any(static c => !char.IsAsciiLetterOrDigit(c) && c is not ('-' or '_' or '.')))
            upload.Mistake(upload.PathOf("idParameter"), $"'{read.IdParameter}' is not the name of a query parameter");
        upload.Done();
        return read;
    }

    /// <summary>Checks that the path of each upload and of each verbatim reference follows from the path of what it belongs to.</summary>
    internal static void Check(ServiceProfile service, ProfileObject document)
    {
        foreach (var kind in service.Resources.Values)
        {
            var path = $"{document.PathOf("resources")}.{kind.Name}";
            if (kind is { IsVerbatim: true, IdChosenBy: not IdChooser.Client })
                document.Mistake($"{path}.verbatim", "the ids of a verbatim kind are the same at all sites: set idChosenBy: client");
            if (kind.Upload is { Of.Length: > 0 } upload)
            {
                if (service.Resources.GetValueOrDefault(upload.Of) is { IsVerbatim: true } made) CheckVariables(kind, made, "upload.of");
                else document.Mistake($"{path}.upload.of", $"'{upload.Of}' is not a verbatim kind of this service");
            }

            foreach (var reference in kind.IsVerbatim ? kind.References : [])
            {
                if (service.VerbatimKindOf(reference) is { } other) CheckVariables(kind, other, "references");
            }

            void CheckVariables(ResourceProfile first, ResourceProfile second, string member)
            {
                if (!first.Collection.Variables.SequenceEqual(second.Collection.Variables))
                    document.Mistake($"{path}.{member}", $"'{second.Collection}' does not have the same variables as '{first.Collection}'");
            }
        }
    }
}

/// <summary>Relates the kinds whose resources are stored byte for byte.</summary>
public static class VerbatimKinds
{
    /// <summary>The kind of the uploads that make a kind's resources; null when a PUT makes them.</summary>
    public static ResourceProfile? UploadsOf(this ServiceProfile service, ResourceProfile kind) =>
        service.Resources.Values.FirstOrDefault(other => other.Upload?.Of == kind.Name);

    /// <summary>The kind that a reference names, if it is a verbatim kind of the same service.</summary>
    public static ResourceProfile? VerbatimKindOf(this ServiceProfile service, ResourceReference reference) =>
        reference.Service == service.Name && service.Resources.GetValueOrDefault(reference.Resource) is { IsVerbatim: true } kind
            ? kind
            : null;

    /// <summary>The path of a kind's collection, with the variables of another path of the service.</summary>
    public static string CollectionBeside(this ServiceProfile service, ResourceProfile kind, string path)
    {
        var match = service.Paths.Match(Encoding.ASCII.GetBytes(path));
        var (collection, variable) = (new StringBuilder(Encoding.ASCII.GetString(match.Prefix)), 0);
        foreach (var segment in kind.Collection.Segments)
        {
            var isVariable = segment == PathTemplate.VariableSegment;
            collection.Append('/');
            collection.Append(isVariable ? Encoding.ASCII.GetString(match.Variable(kind.Collection.Variables[variable++])) : segment);
        }

        return collection.ToString();
    }
}
