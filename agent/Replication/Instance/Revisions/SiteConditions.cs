using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Changes;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance.Revisions;

/// <summary>
/// Finds the conditions that only the site at which a client has read can evaluate: revisions, entity tags and times. Another site
/// refuses a current revision, and accepts an outdated one whenever its own counter has reached that number.
/// </summary>
/// <remarks>A tag that an <see cref="ExpectedVersion"/> replaces is no such condition.</remarks>
internal static class SiteConditions
{
    /// <summary>Whether reads of a kind show a revision that changes may name.</summary>
    public static bool HasRevisions(this ResourceProfile kind) => kind.Revision is not null || kind.Traits.HasVersionInBody;

    /// <summary>Whether a change has such a condition. A large body is taken to have one.</summary>
    public static bool HasSiteCondition(this ReplicationContext context, DecodedOperation operation) =>
        operation.Kind != OperationKind.Create
        && (AreIn(operation.Header, ExpectedVersion.Of(operation) is { ReplacesTag: true }) || context.MayNameRevision(operation));

    /// <summary>Whether a change may have such a condition, as far as its head tells.</summary>
    public static bool MayHaveSiteCondition(this Exchange exchange, ResourceProfile kind)
    {
        var (head, revision) = (exchange.Request, kind.Revision);
        return AreIn(HeaderOf, isTagReplaced: false)
            || (head.Framing != BodyFraming.None && (kind.Traits.HasVersionInBody || revision is { Fields.IsEmpty: false }))
            || (revision is not null && (revision.Headers.Any(name => IsNamed(HeaderOf(name)))
                || Forms.Has(Encoding.ASCII.GetString(TargetParts.QueryOf(exchange.Target)), revision.Parameters)));

        string HeaderOf(string name) =>
            head.TryGet(Encoding.ASCII.GetBytes(name), out var line) ? Encoding.Latin1.GetString(head.Value(line)) : "";
    }

    /// <summary>Whether a change names a revision where its profile or its application has one, or has a large body that may.</summary>
    public static bool MayNameRevision(this ReplicationContext context, DecodedOperation operation) => operation.NamedRevision() is not null
        || (context.ResourceOf(operation) is { Traits.HasVersionInBody: true }
            && (!operation.BodyHash.IsEmpty || context.RulesOf(operation).Writes.VersionIn(operation.Body.Span).Length > 0));

    /// <summary>Whether the precondition headers of HTTP have such a condition.</summary>
    public static bool AreIn(Func<string, string> header, bool isTagReplaced) => (!isTagReplaced && IsNamed(header(OwnRevision.IfMatch)))
        || IsNamed(header("If-None-Match")) || IsNamed(header("If-Unmodified-Since"));

    private static bool IsNamed(string value) => value is not ("" or "*");
}
