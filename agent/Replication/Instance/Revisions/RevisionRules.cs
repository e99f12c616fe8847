using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance.Revisions;

/// <summary>Decides whether a change gets a following site's <see cref="OwnRevision"/>, and says what a profile lacks for that.</summary>
internal static class RevisionRules
{
    private const int MessageLengthMax = 100;

    /// <summary>Where a change has the deciding site's revision; null when it has none that the profile names.</summary>
    public static RevisionProfile? NamedRevision(this DecodedOperation operation) =>
        operation.Kind != OperationKind.Create && operation.ResourceProfile?.Revision is { } profile
        && OwnRevision.IsIn(profile, operation, operation.HasRevisionFields())
            ? profile
            : null;

    /// <summary>Whether a body may name a revision. What is PUT below an item is a user's data, such as an attachment.</summary>
    public static bool HasRevisionFields(this DecodedOperation operation) =>
        operation.Method != "PUT" || operation.KindOfBody is not null;

    /// <summary>Whether a refusal may mean that the service insists on a conditional header, which following sites leave out.</summary>
    public static bool MayDemandTag(this DecodedOperation operation, int status) =>
        status is 400 or 409 or 412 or 428
        && (operation.Header("If-None-Match") == "*" || operation.Header(OwnRevision.IfMatch) == "*"
            || (operation.Header(OwnRevision.IfMatch).Length > 0 && operation.NamedRevision()?.Headers.IsEmpty != false));

    /// <summary>Why no other site could put its revision into a change; null when each can, or the change names none.</summary>
    public static string? WhyRevisionDoesNotFit(this DecodedOperation operation)
    {
        if (operation.ResourceProfile?.Revision is not { Fields: [var field, ..] } profile) return null;
        if (operation.BodySize == 0 || !operation.HasRevisionFields()) return null;
        var isEncoded = operation.Header("Content-Encoding") is not ("" or "identity");
        var isUnfit = isEncoded || (operation.BodyHash.IsEmpty
            ? !OwnRevision.IsInBody(profile, operation) && JsonTree.TryParse(operation.Body.Span) is null && Mentions(operation, profile)
            : operation.IsJsonPatch() || (!operation.IsJson() && !OwnRevision.IsIn(profile, operation, hasFields: false)));
        return !isUnfit ? null
            : $"each site needs its own '{field}' in the body, and the agent can set that field only in plain JSON or a small form. "
                + "Send the change as "
            + "application/json without a Content-Encoding";
    }

    /// <summary>The members of <c>revision</c> that a change seems to need, and that its profile lacks; empty for none.</summary>
    public static string LackedRevision(this DecodedOperation operation)
    {
        var resource = operation.ResourceProfile;
        if (resource is { Traits.HasVersionInBody: true } || operation.NamedRevision() is not null) return "";
        var body = operation.HasRevisionFields() ? JsonTree.TryParse(operation.Body.Span) as JsonObject : null;
        var fields = body?.Select(static member => member.Key).Except(resource?.SiteSpecific.Select(static field => field.Text) ?? []);
        var parameters = operation.Target.Split('?', 2) is [_, var query] ? query.Split('&').Select(Forms.NameOf) : [];
        var headers = operation.DecodedHeaders.Names.Where(name => !OperationHeaders.IsForAgents(name));
        string?[] members =
        [
            Member("field", fields?.FirstOrDefault(IsUsual)),
            Member("parameter", parameters.FirstOrDefault(IsUsual)),
            Member("header", headers.FirstOrDefault(static name => name.EndsWith("If-Match", StringComparison.OrdinalIgnoreCase))),
        ];
        return string.Join(", ", members.OfType<string>());

        static string? Member(string member, string? name) => name is null ? null : $"\"{member}\": \"{name}\"";
    }

    /// <summary>Explains a following site's refusal that may come of another site's revision; null when it cannot.</summary>
    /// <remarks>The advice comes first, because a warning is cut short.</remarks>
    public static string? ExplainByRevision(this DecodedOperation operation, BufferedResponse refusal)
    {
        // A create's conflict is one of names, unless it is a copy that brings another site's revision along.
        var lacking = operation.LackedRevision();
        var isOfRevision = operation.Kind == OperationKind.Create
            ? refusal.Status == 428 || (refusal.Status == 409 && lacking.Contains("rev", StringComparison.OrdinalIgnoreCase))
            : refusal.Status is 409 or 412 or 428 || (refusal.Status is 404 or 410 && operation.Kind == OperationKind.Delete);
        var resource = operation.ResourceProfile;
        if (!isOfRevision || resource is { Traits.HasVersionInBody: true }) return null;

        var message = ResponseText.MessageIn(Excerpts.Of(refusal));
        var kind = resource is null or { Collection.IsConvention: true } ? "" : $" for {resource.Name}";
        if (lacking.Length > 0)
            return $"revisions differ between sites, and the profile lacks \"revision\": {{{lacking}}}{kind}: {message}";
        if (message.Length > MessageLengthMax) message = $"{Quotes.Cut(message, MessageLengthMax)}...";
        return resource?.Revision is null ? $"{message}; if revisions differ between sites, the profile lacks \"revision\"{kind}" : null;
    }

    private static bool Mentions(DecodedOperation operation, RevisionProfile profile) =>
        profile.Fields.Any(field => operation.Body.Span.IndexOf(Encoding.UTF8.GetBytes(field.Segments[^1])) >= 0);

    private static bool IsUsual(string name) => FieldOwnership.Of(name, default).IsAny(FieldOwner.ExpectedRevision);
}
