using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Revisions;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Spread.Asking;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Strong;

/// <summary>Turns the conditions of a change, which speak of one site's replica, into the <see cref="ExpectedVersion"/>.</summary>
/// <remarks>
/// A tag with a version needs no read. Any other tag, and a revision, is compared with a current replica as the client's user. What the
/// agent cannot confirm is left to this site's service, which judges it in the group's order.
/// <c>Cheops-Expects</c> carries the version, followed by <c>;tag</c> if it stands for <c>If-Match</c>, and by <c>;origin</c> if some
/// condition is left that only the origin's service can judge. The state machine does not read that header, so a witness of an earlier
/// release keeps the same state. Beside such a witness a snapshot has no versions, and its own index stands in.
/// </remarks>
internal sealed class StrongConditions(ReplicationContext context, CurrentReplicas replicas, ReplicaReader reader)
{
    /// <summary>A GET of a path with the client's credentials and media types.</summary>
    public static Question QuestionOf(in PlannedRequest request, string path)
    {
        path = ResourcePaths.ReadPathOf(request.Profile.Paths.Match(Encoding.ASCII.GetBytes(path))) ?? path;
        var target = QueryCredentials.Add(path, QueryCredentials.Redact(Encoding.ASCII.GetString(request.Exchange.Target)).Taken);
        return new(Encoding.ASCII.GetBytes(target))
        {
            Accept = AcceptedTypes.Of(request.Exchange.Request),
            TimeMaxMs = Bounds.OwnCallTimeMaxMs,
        };
    }

    /// <summary>Puts what a write expects into its operation.</summary>
    /// <returns>The refusal of a tag that no replica has; null when the write goes on.</returns>
    public async Task<WriteOutcome?> AddAsync(WriteContext write, bool isReplicant)
    {
        var (operation, version) = (write.Operation, "");
        var condition = string.Join(',', Array.ConvertAll(
            Encoding.Latin1.GetString(HeaderLines.Where(operation.Headers.Span, IsIfMatch)).Split("\r\n")[..^1],
            static line => line[(OwnRevision.IfMatch.Length + 1)..].Trim()));
        if (EntityTags.VersionIn(condition) is { } named)
        {
            version = named;
        }
        else if (isReplicant && EntityTags.AreIn(condition) && write.SiteClient is { } siteClient)
        {
            if (await VersionOfTagAsync(write, siteClient, condition) is not { } found) return ReplicationProblems.Outdated(412);
            version = found;
        }

        var replacesTag = version.Length > 0;
        var needsOrigin = SiteConditions.AreIn(name => IsIfMatch(name) ? condition : operation.Header(name), replacesTag);
        var untagged = replacesTag
            ? operation with { Headers = HeaderLines.Where(operation.Headers.Span, name => !IsIfMatch(name)) }
            : operation;
        if (isReplicant && context.MayNameRevision(untagged))
        {
            var ofRevision = await VersionOfRevisionAsync(write, untagged);
            needsOrigin |= ofRevision.Length == 0 || (replacesTag && ofRevision != version);
            if (!replacesTag) version = ofRevision;
        }

        // Another site would leave the star out with the rest.
        needsOrigin |= version.Length > 0 && operation.Header("If-None-Match") == "*";
        if (version.Length > 0 || needsOrigin) write.Operation = new ExpectedVersion(version, replacesTag, needsOrigin).AddTo(operation);
        return null;
    }

    private static bool IsIfMatch(string name) => name.Equals(OwnRevision.IfMatch, StringComparison.OrdinalIgnoreCase);

    // Null when the tag is outdated, and empty when the user may not read the replica. Only a hash is looked for at other sites.
    private async Task<string?> VersionOfTagAsync(WriteContext write, SiteClient siteClient, string condition)
    {
        var (request, key) = (write.Request with { IsStrong = true, Chosen = write.Plan }, write.Operation.Replicant);
        replicas.PrepareForOthers(request);
        var (path, item) = (Encoding.ASCII.GetString(request.Exchange.ResourcePath), StrongCalls.ItemOf(request));
        List<string> sites = [context.Site, .. EntityTags.HasHash(condition) ? replicas.Others(key, write.Group.Sites) : []];
        foreach (var site in sites)
        {
            // A part below the item may have a tag of its own.
            foreach (var asked in path == item || write.Operation.Method == "POST" ? [item] : (string[])[path, item])
            {
                using var read = new OwnedCall(await siteClient.AskAsync(request, site, QuestionOf(request, asked)));
                var call = read.Call;
                var (status, problem) = (call.HasAnswer ? call.Answer.Status : 0, call.Problem);
                var version = status != 200 ? "" : call.Version?.Version ?? StrongCalls.ValueIn(call.Answer, ShownVersion.Field);
                var matches = version.Length > 0 && EntityTags.Match(condition, StrongCalls.ValueIn(call.Answer, "etag"u8), version);
                if (matches) return version;
                if (status is 0 or 429 or >= 500)
                    throw new GroupException(GroupError.NoMajority, $"the resource's ETag cannot be read at {site}: "
                        + $"{problem?.Detail ?? $"{status}"}");
                if (site == context.Site && asked == item && status is not (200 or 404 or 410)) return "";
            }
        }

        return null;
    }

    // Empty unless the revision is the replica's. No barrier is needed: a version that is outdated already is refused in the log.
    private async Task<string> VersionOfRevisionAsync(WriteContext write, DecodedOperation operation)
    {
        if (!operation.BodyHash.IsEmpty) return "";
        using var hold = await replicas.HoldAsKnownAsync(write.Group.Id, operation.Replicant, write.Cancellation);
        if (hold is not { WhyUnfit: null, Record: { } record } || !record.LocalIds.TryGetValue(context.Site, out var localId)) return "";
        var read = await reader.GetAsync(operation, record.Key.ItemPath(localId), ReadOptions.Outline, write.Cancellation);
        return read.Response is { Status: 200 } replica && hold.IsIntact && HasRevisionOf(operation, replica)
            ? ExpectedVersion.VersionOf(record)
            : "";
    }

    private bool HasRevisionOf(DecodedOperation operation, BufferedResponse replica)
    {
        var rules = context.RulesOf(operation).Writes;
        if (operation.NamedRevision() is not { } profile)
            return rules.VersionIn(operation.Body.Span) == rules.VersionIn(replica.Body.Span);

        // It has, if the replica's revision in the place of the client's changes nothing.
        if (OwnRevision.Of(profile, replica) is not { } own) return false;
        var headers = own.InHeaders(operation.Headers.ToArray(), operation);
        return own.InTarget(operation.Target) == operation.Target
            && (!operation.HasRevisionFields() || own.InBody(operation, operation.Body).Span.SequenceEqual(operation.Body.Span))
            && profile.Headers.All(name => HeaderLines.ValueOf(headers, name) == operation.Header(name));
    }
}
