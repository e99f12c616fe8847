using System.Text;
using System.Text.Json;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance.Credentials;

/// <summary>Finds the project of an operation's resource, for services that take the owner from the request's token.</summary>
internal static class ProjectResolver
{
    /// <returns>The project's id; empty when it is not known, or when the service reads it from the request itself.</returns>
    public static string ProjectOf(DecodedOperation operation)
    {
        // A path that names a project accepts only tokens of that project.
        var match = operation.MatchedPath.MatchOf(Encoding.ASCII.GetBytes(operation.Replicant.Collection));
        var inPath = operation.Rules.Identity is { } identity ? match.Variable(identity.ProjectVariable) : default;
        if (!inPath.IsEmpty) return Encoding.ASCII.GetString(inPath);

        if (OperationHeaders.ProjectOf(operation) is { Length: > 0 } ofCopy) return Uri.UnescapeDataString(ofCopy);
        if (operation.Kind != OperationKind.Create || operation.Body.IsEmpty) return "";
        if (operation.ResourceProfile?.Project is not { } field) return "";
        try
        {
            using var document = JsonDocument.Parse(operation.Body);
            var value = document.RootElement;
            foreach (var name in field.Segments)
            {
                if (value.ValueKind != JsonValueKind.Object || !value.TryGetProperty(name, out value)) return "";
            }

            return value.ValueKind == JsonValueKind.String ? value.GetString()! : "";
        }
        catch (JsonException)
        {
            return "";
        }
    }
}
