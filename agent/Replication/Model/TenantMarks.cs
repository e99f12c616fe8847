using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Json;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>
/// The query parameters and headers of a request that may choose a tenant, such as <c>?namespace=prod</c>, and that the agent's own reads
/// lack. Their names only give a reason to look.
/// </summary>
/// <param name="Parameters">Each as it was sent, with its value.</param>
/// <param name="Headers">Their names.</param>
internal sealed record TenantMarks(List<string> Parameters, List<string> Headers)
{
    private static readonly string[] OfParameters =
    [
        "namespace", "ns", "tenant", "partition", "project", "org", "organization", "workspace", "account", "realm", "dc", "datacenter",
        "region", "db", "database", "env", "environment",
    ];

    private static readonly string[] OfHeaders = ["-namespace", "-partition", "-realm", "-database"];

    private static readonly string[] OfFields = ["namespace", "Namespace", "tenant", "Tenant"];

    /// <summary>Whether the request has no such parameter, but a field of that name in its body.</summary>
    public bool AreGuessed { get; private init; }

    /// <summary>The marks of an operation; null when it has none.</summary>
    public static TenantMarks? Of(DecodedOperation operation)
    {
        var listed = operation.Profile.Tenants;
        List<string> parameters = operation.Query is ['?', .. var query] ? [.. query.Split('&').Where(IsParameter)] : [];
        List<string> headers = [.. HeaderLines.Names(operation.Headers.Span).Where(IsHeader)];
        return parameters.Count + headers.Count > 0 ? new(parameters, headers) : InBody(operation);

        bool IsParameter(string sent) => sent.Split('=', 2) is [var name, [_, ..]] && (listed.Contains($"?{name}")
            || string.Concat(name.Where(char.IsAsciiLetter)).ToLowerInvariant() is var plain
            && Array.Exists(OfParameters, word => plain == word || plain == $"{word}id"));

        bool IsHeader(string name) => (listed.Contains(name, StringComparer.OrdinalIgnoreCase)
            || Array.Exists(OfHeaders, word => name.EndsWith(word, StringComparison.OrdinalIgnoreCase))) && !ActingHeaders.Has(name);
    }

    /// <summary>The names, for a person.</summary>
    public override string ToString() => AreGuessed
        ? $"the body's {Parameters[0]}"
        : string.Join(", ", Parameters.Select(static sent => $"?{sent.Split('=')[0]}").Concat(Headers));

    // A create that takes its name from its body may take its tenant from the field beside it, unless its path has the tenant.
    private static TenantMarks? InBody(DecodedOperation operation)
    {
        if (operation is not { Kind: OperationKind.Create, Match: { Kind: PathKind.Collection, Resource: { } kind } }
            || kind is not { IdChosenBy: IdChooser.Client, Id: { } id } || !operation.IsJson())
        {
            return null;
        }

        foreach (var name in OfFields)
        {
            var field = new FieldPath(name, [.. id.Segments[..^1], name]);
            if (JsonFields.Read(field, operation.Body.Span) is not { Length: > 0 } value || value == "null") continue;
            var sent = Uri.EscapeDataString(value);
            return operation.Path.Split('/').Contains(sent) ? null : new([$"{name.ToLowerInvariant()}={sent}"], []) { AreGuessed = true };
        }

        return null;
    }
}
