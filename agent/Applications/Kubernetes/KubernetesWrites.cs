using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>
/// Predicts how an API server treats a change, and leaves the media types that are not Kubernetes' own to <paramref name="others"/>.
/// </summary>
/// <remarks>
/// Verified with a real API server: a representation, each kind of patch and an applied configuration may all have <c>metadata.uid</c>,
/// also below <c>/scale</c>. With another UID than the object's they get 409 or 422, and change nothing.
/// </remarks>
internal sealed class KubernetesWrites(IWriteRules others) : IWriteRules
{
    private const string ApplyPatch = "apply-patch";

    // The options of a DELETE's query. The API server ignores the query once there is a body, so they are copied into it.
    private static readonly ImmutableArray<string> DeleteOptions = ["gracePeriodSeconds", "orphanDependents", "propagationPolicy"];

    private static readonly ImmutableArray<FieldValue> Orphaning =
        [FieldValue.Parse("propagationPolicy=Orphan")!, FieldValue.Parse("orphanDependents=true")!];

    /// <inheritdoc/>
    public bool Covers(string mediaType, JsonElement resource, JsonElement sent) =>
        MergesElements(mediaType) ? StrategicMerge.Covers(resource, sent) : others.Covers(mediaType, resource, sent);

    /// <inheritdoc/>
    public bool MergesElements(string mediaType) =>
        mediaType.Contains("strategic-merge", StringComparison.Ordinal) || mediaType.Contains(ApplyPatch, StringComparison.Ordinal);

    /// <inheritdoc/>
    public bool RemovesElement(JsonObject element) => element["$patch"]?.ToString() == "delete";

    /// <inheritdoc/>
    public bool ReplacesCounterpart(JsonNode? value) => value is JsonArray list
        ? list.Any(element => element is JsonObject { Count: 1 } && ReplacesCounterpart(element))
        : (value as JsonObject)?["$patch"]?.ToString() == "replace";

    /// <inheritdoc/>
    public bool ResetsOmittedFields(string contentType) =>
        contentType.Contains(ApplyPatch, StringComparison.Ordinal) || others.ResetsOmittedFields(contentType);

    /// <inheritdoc/>
    public byte[] DeleteBody(FieldPath guard, string target, string identity)
    {
        var options = new StringBuilder("""{"kind":"DeleteOptions","apiVersion":"v1",""");
        var query = target.IndexOf('?', StringComparison.Ordinal);
        foreach (var parameter in query >= 0 ? target[(query + 1)..].Split('&') : [])
        {
            if (parameter.Split('=') is not [var name, { Length: > 0 } value] || !DeleteOptions.Contains(name)) continue;
            var isPlain = value is "true" or "false" || long.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out _);
            options.Append(CultureInfo.InvariantCulture, $"{Quoted(name)}:{(isPlain ? value : Quoted(Uri.UnescapeDataString(value)))},");
        }

        foreach (var name in guard.Segments[..^1]) options.Append(CultureInfo.InvariantCulture, $"{Quoted(name)}:{{");
        options.Append(CultureInfo.InvariantCulture, $"{Quoted(guard.Segments[^1])}:{Quoted(identity)}").Append('}', guard.Segments.Length);
        return Encoding.UTF8.GetBytes(options.ToString());
    }

    /// <summary><c>DeleteOptions</c> in a body replace the query.</summary>
    public string? DryRunOptionIgnoredInQuery => "dryRun";

    /// <summary>kubectl fails without a body.</summary>
    public byte[]? DeletionConfirmed() => """{"kind":"Status","apiVersion":"v1","metadata":{},"status":"Success"}"""u8.ToArray();

    /// <summary>By default the Pods of a Job outlive it.</summary>
    public byte[]? DeletionWithDependents() =>
        """{"kind":"DeleteOptions","apiVersion":"v1","propagationPolicy":"Background"}"""u8.ToArray();

    /// <inheritdoc/>
    public bool KeepsDependents(string query, ReadOnlySpan<byte> body)
    {
        if (body.StartsWith(KubernetesObject.Magic)) return new ProtobufSearch(WantedValues.TreeOf(Orphaning)).Feed(body);
        return JsonTree.TryParse(body) is JsonObject options
            ? Orphaning.Any(one => options[one.Field.Text]?.ToString() == one.Value)
            : Orphaning.Any(one => query.TrimStart('?').Split('&').Contains($"{one.Field.Text}={one.Value}"));
    }

    /// <inheritdoc/>
    public bool IsAlreadyExists(string errorBody) =>
        ResponseText.TextIn(errorBody, "reason") == StatusErrors.AlreadyExists || others.IsAlreadyExists(errorBody);

    /// <inheritdoc/>
    public string VersionIn(ReadOnlySpan<byte> body) => OwnVersions.In(body);

    public bool MayLackCapacity(string errorBody, bool isNamedByClient) => others.MayLackCapacity(errorBody, isNamedByClient);

    /// <summary>The authorizer says <c>User "a" cannot patch resource "b" in API group "c"</c>. Admission has other words.</summary>
    public bool LacksRole(string errorBody) =>
        errorBody.Contains("\" cannot ", StringComparison.Ordinal) && errorBody.Contains("\" in API group ", StringComparison.Ordinal);

    /// <summary>The agent's requests name no program, so the API server gives their fields to the manager <c>unknown</c>.</summary>
    public string? OverruleOwnWrites(ReadOnlySpan<byte> errorBody) =>
        ((JsonTree.TryParse(errorBody) as JsonObject)?["details"] as JsonObject)?["causes"] is JsonArray { Count: > 0 } causes
        && causes.All(static cause =>
            (cause as JsonObject)?["message"]?.ToString().StartsWith("conflict with \"unknown\"", StringComparison.Ordinal) == true)
            ? "force=true"
            : null;

    /// <summary>Readiness includes the check <c>informer-sync</c>, which covers the caches of RBAC.</summary>
    public string RolesProbe => "/readyz";

    private static string Quoted(string text) => $"\"{JsonEncodedText.Encode(text)}\"";
}
