using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Translation.Json;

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

    private static readonly HashSet<string>.AlternateLookup<ReadOnlySpan<char>> OfHeaders =
        new HashSet<string>(["-namespace", "-partition", "-realm", "-database"], StringComparer.OrdinalIgnoreCase)
            .GetAlternateLookup<ReadOnlySpan<char>>();

    private static readonly string[] OfFields = ["namespace", "Namespace", "tenant", "Tenant"];

    private static readonly byte[][] QuotedFields = Array.ConvertAll(OfFields, static name => Encoding.UTF8.GetBytes($"\"{name}\""));

    /// <summary>Whether the request has no such parameter, but a field of that name in its body.</summary>
    public bool AreGuessed { get; private init; }

    /// <summary>Whether they are <see cref="ActingHeaders"/>, in which a request differs from its replicant's create.</summary>
    public bool AreActing { get; init; }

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
            || (name.LastIndexOf('-') is >= 0 and var last && OfHeaders.Contains(name.AsSpan(last)))) && !ActingHeaders.Has(name);
    }

    /// <summary>The names, for a person.</summary>
    public override string ToString() => AreGuessed
        ? $"the body's {Parameters[0]}"
        : string.Join(", ", Parameters.Select(static sent => $"?{sent.Split('=')[0]}").Concat(Headers));

    private static bool HasFieldName(ReadOnlySpan<byte> body)
    {
        foreach (var name in QuotedFields)
        {
            if (body.IndexOf(name) >= 0) return true;
        }

        return false;
    }

    // A write may take its tenant from a field beside its name, or at the top of its body, unless its path has the tenant.
    private static TenantMarks? InBody(DecodedOperation operation)
    {
        if (operation is not { Body.IsEmpty: false, ResourceProfile: { } kind } || !operation.IsJson()) return null;

        // Most bodies have none of the words, and are not parsed.
        var body = operation.Body.Span;
        if (operation.Profile.Tenants.IsEmpty && !HasFieldName(body)) return null;
        var beside = kind.Id is { Segments: [_, _, ..] segments } ? segments[..^1] : [];
        var listed = operation.Profile.Tenants.Where(static name => name.StartsWith('?')).Select(static name => name[1..]);
        foreach (var name in OfFields.Concat(listed))
        {
            if (body.IndexOf(Encoding.UTF8.GetBytes($"\"{name}\"")) < 0) continue;
            if ((ValueAt([.. beside, name]) ?? (beside.IsEmpty ? null : ValueAt([name]))) is not { } value) continue;
            var (parameter, sent) = (OfFields.Contains(name) ? name.ToLowerInvariant() : name, Uri.EscapeDataString(value));
            return operation.Path.Split('/').Contains(sent) ? null : new([$"{parameter}={sent}"], []) { AreGuessed = true };
        }

        return null;

        string? ValueAt(ImmutableArray<string> path) =>
            JsonFields.Read(new FieldPath(path[^1], path), operation.Body.Span) is { Length: > 0 } value and not "null" ? value : null;
    }
}
